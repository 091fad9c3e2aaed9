// Package operation performs changes of a cluster that survive the death of
// etcdrill.
//
// An [Operation] first decides everything that must stay the same from then on,
// such as a token or an order, and writes it into a journal. Its [Step]s follow
// from the journal alone. So another process can resume or roll back an operation
// that was killed, if it has the journal and reaches the hosts.
//
// A step has a precondition, an action, a verification and an undo. The journal
// says when a step begins and when it was verified. If a part of a step fails,
// all steps are undone, the last one first, unless that would take writes away from
// clients. A step that was interrupted may have been done in part or in full: actions
// and undos can be repeated, and preconditions hold in both cases.
//
// Steps refer to each other by name, see [Extend]. A [Table] declares operations:
// the action of drills, the command and all else is made of its entries.
//
// Steps run only with a permit of package gate, see [Change] and [Ending]. One operation
// at a time works on a lab. A new one is refused while another is unfinished.
package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/harm"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Operation is a pointer to a struct whose exported fields are its arguments
// and what it has decided. They are written down as JSON and must be enough to
// compute the steps.
type Operation interface {
	// Decide takes its facts from the survey, refuses what must not be tried and fills the
	// exported fields. It changes nothing. A refusal is a *lab.Failure.
	Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) error
	// Steps computes the steps from the exported fields and the lab's nodes: the
	// same ones whenever it is asked, whatever the cluster looks like. It needs no
	// host and no store.
	Steps(e *lab.Env) ([]Step, error)
}

// Guarded is an operation that is only done if an argument allows it, such as `force`. DryRun
// plans it without that.
type Guarded interface {
	Operation
	// Refusal says after Decide why the operation is not done, and which argument allows it.
	// It is nil if it can be done.
	Refusal() error
}

// LateBackup is an operation that may leave the old data untouched, and save the backup from it once clients are served again.
type LateBackup interface {
	// TakeOverBackup is called after Decide. If it returns true, the backup is one of the steps.
	TakeOverBackup() bool
}

// Step is one step of an operation. All functions may be nil, and are called
// with a context that ends with the step's limit.
type Step struct {
	// Name says what is done, such as "restore m2". It is unique in its operation.
	Name string
	// Identity stands for the step in a confirmation code. It is needed if Name has a figure that changes by
	// itself, or leaves out something that matters.
	Identity string

	// Details are further lines for the plan, such as what a restore changes.
	Details []string
	// Edits reads which of the owner's files the step would change, and returns that as further Details. It is called once, for
	// the plan, and its error refuses the operation.
	Edits func(ctx context.Context, e *lab.Env) ([]string, error)
	edits []string
	// Advice has those of the lines that advise a command. Journals store only their text.
	Advice []lab.Message
	// Acts are what the step does to members, in their order. The operation is refused if they do harm that it doesn't declare, or if
	// the platform of a member would not stop or start it.
	Acts []lab.Act
	// Interrupts says that the step may take the quorum away on purpose, as in a restore.
	Interrupts bool
	// Forecast is the predicted state of the cluster after the step. [Foresee] sets it.
	Forecast *harm.Forecast
	// Limit is how long each of the functions may take; a minute when 0. Large data adds
	// to it, see lab.Cluster.Timeout.
	Limit time.Duration

	// Before is what must hold so that Do is right, also when Do was cut short
	// before. It notices what was changed meanwhile by others.
	Before func(ctx context.Context, e *lab.Env) error
	// Do is the action. It may be called again after it did all or a part.
	Do func(ctx context.Context, e *lab.Env) error
	// Verify returns nil if the effect is there. It changes nothing.
	Verify func(ctx context.Context, e *lab.Env) error
	// Undo reverts what Do did, whether that was all, a part or nothing, and verifies
	// it. It is nil if there is nothing to undo. It stops members through the Env that it is given, which refuses a stop that
	// would destroy data.
	Undo func(ctx context.Context, e *lab.Env) error
	// IsScratch says that Do only writes to etcdrill's own directories. Other machines then need not know that it has begun.
	IsScratch bool
	// Lasting says what stays changed after a rollback, such as "the history stays compacted".
	Lasting string
	// Restarts are the members that the step or its undo stops or starts with the settings that they have.
	// The operation is refused if such a start would do harm.
	Restarts []*lab.Node
	// Stops are running members that the step stops, whether or not they start again with their data. The operation is
	// refused if a stop of one of these or of Restarts would destroy data.
	Stops []*lab.Node
	// GivesUp names the writes that clients lose by this step, for the plan. It is empty
	// if they lose none. It is part of the confirmation code, so it has no figure that grows.
	GivesUp string
	// NoUndo says why no command will bring back all that the step gives up, once the operation has ended.
	NoUndo string
	// UndoGivesUp names the writes that clients would lose if the step was undone now. It
	// returns an empty text only if it knows that there are none. It changes nothing.
	UndoGivesUp func(ctx context.Context, e *lab.Env) (string, error)
	// NoReturn says why no step can be undone once this one is done, such as "the new
	// cluster has accepted writes". It is empty if they can.
	NoReturn string
	// Outcome is called after the whole operation has ended, and says whether it has helped. Its
	// error is that of the operation, but nothing is undone and nothing stays unfinished.
	Outcome func(ctx context.Context, e *lab.Env) error

	title string
}

// Extend adds the functions and details of another step to the step with this name.
// They are called after its own.
func Extend(steps []Step, name string, more Step) error {
	i := slices.IndexFunc(steps, func(s Step) bool { return s.Name == name })
	if i < 0 {
		return fmt.Errorf("no step is named %q", name)
	}
	s := &steps[i]
	s.Details = append(s.Details, more.Details...)
	s.IsScratch = s.IsScratch && more.Do == nil
	s.Before, s.Do, s.Verify = Chain(s.Before, more.Before), Chain(s.Do, more.Do), Chain(s.Verify, more.Verify)
	s.NoReturn, s.GivesUp = cmp.Or(more.NoReturn, s.NoReturn), cmp.Or(more.GivesUp, s.GivesUp)
	return nil
}

// Chain calls functions of steps one after the other, until one fails. Those that
// are nil are left out.
func Chain(functions ...func(context.Context, *lab.Env) error) func(context.Context, *lab.Env) error {
	return func(ctx context.Context, e *lab.Env) error {
		for _, f := range functions {
			if f == nil {
				continue
			}
			if err := f(ctx, e); err != nil {
				return err
			}
		}
		return nil
	}
}

// ForEach makes the function of a step that works on all items at the same time, and returns all their errors.
func ForEach[T any](items []T, do func(context.Context, *lab.Env, T) error) func(context.Context, *lab.Env) error {
	return func(ctx context.Context, e *lab.Env) error {
		return lab.Each(items, func(_ int, item T) error { return do(ctx, e, item) })
	}
}

// Together makes checks that don't depend on each other at the same time, and returns all their errors.
func Together(checks ...func(context.Context, *lab.Env) error) func(context.Context, *lab.Env) error {
	return func(ctx context.Context, e *lab.Env) error {
		return lab.Each(checks, func(_ int, check func(context.Context, *lab.Env) error) error { return check(ctx, e) })
	}
}

// DryRun lets an operation decide, and describes its steps instead of doing them.
func DryRun(ctx context.Context, e *lab.Env, name string, op Operation) (gate.Plan, error) {
	reader := survey.New(e)
	if err := decide(ctx, e, reader, op); err != nil {
		return gate.Plan{}, err
	}
	steps, err := stepsOf(op, e)
	if err != nil {
		return gate.Plan{}, err
	}
	err = errors.Join(refusal(op), cmp.Or(checkMembers(ctx, asGuarded(e), steps), Foresee(reader.Cluster, steps, true)))
	plan := describeSteps(name, steps)
	findUncopied(ctx, e, op, steps).AddTo(&plan)
	if err != nil {
		refused := lab.Messagef("It would be refused: %s\n", err)
		plan.Text += refused.String()
		plan.Advice = append(plan.Advice, refused)
	}
	return plan, nil
}

// checkMembers refuses steps whose stops or starts would do harm.
func checkMembers(ctx context.Context, e *lab.Env, steps []Step) error {
	if err := CheckHolds(ctx, listHeld(e, steps)); err != nil {
		return err
	}
	restarted := listRestarted(steps)
	others := slices.DeleteFunc(listStopped(steps), func(m *lab.Node) bool { return slices.Contains(restarted, m) })
	return errors.Join(nextstart.Check(ctx, e, restarted), nextstart.CheckStops(ctx, e, others), addEdits(ctx, e, steps))
}

func listStopped(steps []Step) []*lab.Node {
	return listMembers(steps, func(s Step) []*lab.Node { return slices.Concat(s.Stops, s.Restarts) })
}

func listRestarted(steps []Step) []*lab.Node {
	return listMembers(steps, func(s Step) []*lab.Node { return s.Restarts })
}

func listMembers(steps []Step, of func(Step) []*lab.Node) []*lab.Node {
	var members []*lab.Node
	for _, s := range steps {
		for _, m := range of(s) {
			if !slices.Contains(members, m) {
				members = append(members, m)
			}
		}
	}
	return members
}

func refusal(op Operation) error {
	if g, ok := op.(Guarded); ok {
		return g.Refusal()
	}
	return nil
}

// Plan writes the steps of an operation. The forecast is written where it changes.
func Plan(w io.Writer, name string, steps []Step) {
	fmt.Fprintf(w, "%s: %s\n", name, lab.Counted(len(steps), "step"))
	var last harm.Forecast
	for i, s := range steps {
		fmt.Fprintf(w, "%3d  %s\n", i+1, s.Title())
		for _, d := range s.Details {
			fmt.Fprintf(w, "       %s\n", d)
		}
		if s.GivesUp != "" {
			fmt.Fprintf(w, "       gives up %s\n", s.GivesUp)
		}
		if s.NoUndo != "" {
			_, _ = fmt.Fprintf(w, "       no command undoes this: %s\n", s.NoUndo)
		}
		if s.Forecast != nil && *s.Forecast != last {
			fmt.Fprintf(w, "       then %s\n", s.Forecast)
			last = *s.Forecast
		}
		if s.NoReturn != "" {
			fmt.Fprintf(w, "       no rollback after this step: %s\n", s.NoReturn)
		}
	}
}
