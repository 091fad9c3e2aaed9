package operation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Options of Run, Resume and Rollback.
type Options struct {
	// BreakQuorum allows steps that are predicted to lose the quorum.
	BreakQuorum bool
	// Planned is called under the lock, with the steps that are about to be done. If it fails, the
	// operation ends with its error and nothing was changed. It may be nil.
	Planned func(name string, steps []Step) error
	// Backup is called before the first step. If it fails, the operation ends and
	// nothing was changed. It may be nil.
	Backup func(ctx context.Context, e *lab.Env) error
	// BackupMayFollow lets a LateBackup save the backup itself.
	BackupMayFollow bool
	// ListsBackup says that the plan which people were shown has that backup as a step, as Change.ListSteps then does.
	ListsBackup bool
	// Numbering is for an operation that is only a part of that plan.
	Numbering Numbering
	// ConfirmLoss is called before a rollback that takes writes away from clients, with a text
	// that names them. If it fails or is nil, nothing is undone. A rollback that follows
	// an error never calls it, and leaves the operation unfinished instead.
	ConfirmLoss func(writes string) error
	// HasOwnWayOut says that the journal is not the one that `rollback --abandon` ends.
	HasOwnWayOut bool
	// Wrap is called instead of Decide and of each function of a step, and calls it. Tests
	// use it to end timeouts early. what is "decide", or such as "verify: start m1". It may be nil.
	Wrap func(ctx context.Context, what string, call func(context.Context) error) error
	// Written is called after every record, with the number of records in the journal.
	// If it fails, the operation stops at once, as if the process was killed; see Cut.
	// It may be nil.
	Written func(records int) error
}

// Cut stops an operation after n records, as kill -9 would. Drills show with it that
// this does no harm. WasCut recognises the error.
func Cut(n int) func(records int) error {
	return func(records int) error {
		if records >= n {
			return fmt.Errorf("%w after %d records, as asked for", errCut, records)
		}
		return nil
	}
}

// WasCut tells whether Cut stopped the operation.
func WasCut(err error) bool { return errors.Is(err, errCut) }

const (
	decideLimit = 10 * time.Minute // a snapshot may have to be fetched and read
	stepLimit   = time.Minute      // for each function of a step without a Limit
)

// runner does and undoes the steps of an operation.
type runner struct {
	Options
	e     *lab.Env
	j     *journal
	steps []Step
	guard *dataGuard // nil until there is a journal

	backsUpItself bool     // see LateBackup
	uncopied      []string // see dataGuard
}

// open continues a journal.
func (r *runner) open(j *journal, op Operation, steps []Step) {
	j.written = r.Written
	r.j = j
	r.steps = steps
	r.guard = &dataGuard{e: r.e, op: op, dir: CopiesDir(r.e.Cluster, j.state.ID), uncopied: r.uncopied}
}

// performParts performs the parts of a Sequence, as long as their steps are the planned ones. All decide on the survey
// of the plan, so only the last one may change a member.
func (r *runner) performParts(ctx context.Context, name string, parts []Part, planned []Step, reader *survey.Reader) error {
	for i, part := range parts {
		var steps []Step
		var err error
		if i == 0 {
			steps, err = stepsOf(part.Operation, r.e)
		} else {
			steps, err = r.prepare(ctx, part.Operation, reader)
		}
		for n := 0; err == nil && n < len(steps); n++ {
			if n >= len(planned) || steps[n].Name != planned[n].Name || steps[n].GivesUp != planned[n].GivesUp {
				err = lab.Failf("the cluster has changed, and the step %q is not in the plan", steps[n].Name)
			}
		}
		if err != nil {
			return fmt.Errorf("%s stopped before its part %s: %w. Run it again for a new plan", name, part.Name, err)
		}
		if err := r.perform(ctx, part.Name, part.Operation, steps); err != nil {
			return err
		}
		planned = planned[len(steps):]
		r.Numbering = r.Numbering.after(len(steps))
	}
	return nil
}

// perform writes the plan into a new journal, and does the steps.
func (r *runner) perform(ctx context.Context, name string, op Operation, steps []Step) error {
	plan, err := json.Marshal(op)
	if err != nil {
		return err
	}
	before := r.observe(ctx)
	j, err := createJournal(r.e.Cluster, name)
	if err != nil {
		return err
	}
	defer j.close()
	r.open(j, op, steps)
	first := Record{Mark: markPlan, Name: name, Plan: plan, Before: before, Numbering: r.Numbering, Uncopied: r.uncopied}
	if err := j.write(first); err != nil {
		return err
	}
	return r.explainUnfinished(ctx, r.doSteps(ctx))
}

// prepare decides, and computes the steps.
func (r *runner) prepare(ctx context.Context, op Operation, reader *survey.Reader) ([]Step, error) {
	if err := r.wrap(ctx, "decide", func(ctx context.Context) error { return decide(ctx, r.e, reader, op) }); err != nil {
		return nil, err
	}
	if err := refusal(op); err != nil {
		return nil, err
	}
	canWait := r.BackupMayFollow && !r.e.NeedsBackupFirst()
	if late, ok := op.(LateBackup); ok && r.Backup != nil && canWait {
		r.backsUpItself = late.TakeOverBackup()
	}
	steps, err := stepsOf(op, r.e)
	if err != nil {
		return nil, err
	}
	// What the hosts show comes first, because those refusals have the commands that help.
	err = r.wrap(ctx, "check the next starts", func(ctx context.Context) error { return checkMembers(ctx, asGuarded(r.e), steps) })
	return steps, cmp.Or(err, Foresee(reader.Cluster, steps, r.BreakQuorum))
}

func (r *runner) wrap(ctx context.Context, what string, call func(context.Context) error) error {
	if r.Wrap == nil {
		return call(ctx)
	}
	return r.Wrap(ctx, what, call)
}

func decide(ctx context.Context, e *lab.Env, reader *survey.Reader, op Operation) error {
	ctx, cancel := e.WithTimeout(ctx, decideLimit)
	defer cancel()
	ctx, stop := e.ShowProgress(ctx, "", "plan the operation")
	defer stop()
	return op.Decide(ctx, e, reader)
}

// stepsOf computes the steps. Their names must differ, because the journal has only
// the names.
func stepsOf(op Operation, e *lab.Env) ([]Step, error) {
	steps, err := op.Steps(e)
	if err != nil {
		return nil, err
	}
	for i := range steps {
		steps[i].title = TitleOf(e.Cluster, steps[i].Name)
	}
	if _, ok := op.(Sequence); ok {
		return steps, nil // each part has its own journal
	}
	var names []string
	for _, s := range steps {
		if s.Name == "" || slices.Contains(names, s.Name) {
			return nil, fmt.Errorf("two steps named %q", s.Name)
		}
		names = append(names, s.Name)
	}
	return steps, nil
}

// adviseWaysOut ends the errors that leave an operation unfinished.
func (r *runner) adviseWaysOut() lab.Message {
	if r.j.state.NoReturn != "" {
		return lab.Messagef("Once the cause is fixed, %s", r.j.state.adviseEnd())
	}
	return lab.Messagef("Once the cause is fixed, `%s` continues the operation. `%s` undoes it",
		lab.StepCommand("resume"), lab.StepCommand("rollback"))
}

// doSteps does the steps that are not done yet.
func (r *runner) doSteps(ctx context.Context) error {
	for i, s := range r.steps {
		if r.j.state.isDone(s) {
			continue
		}
		if err := r.j.write(Record{Mark: markBegin, Step: s.Name, isScratch: s.IsScratch}); err != nil {
			return err
		}
		r.Numbering.Announce(r.e, r.Numbering.of(i), s.Title())
		if err := r.doStep(ctx, s); err != nil {
			err = fmt.Errorf("step %s, %s: %w", r.Numbering.place(r.Numbering.of(i)), s.Title(), err)
			if ctx.Err() != nil {
				return lab.Errorf("the operation is unfinished (%s): %w", r.j.state.adviseEnd(), err)
			}
			return r.undoSteps(context.WithoutCancel(ctx), err)
		}
		if err := r.j.write(Record{Mark: markDone, Step: s.Name, NoReturn: s.NoReturn}); err != nil {
			return err
		}
	}
	if err := r.j.write(Record{Mark: markEnd}); err != nil {
		return err
	}
	var err error
	for _, s := range r.steps {
		if err = r.call(ctx, s, "outcome", s.Outcome); err != nil {
			break
		}
	}
	r.removeCopies(ctx, err == nil)
	return err
}

// removeCopies is dataGuard.finish. The operation has ended, whatever that can't remove.
func (r *runner) removeCopies(ctx context.Context, isWell bool) {
	ctx, cancel := r.e.WithTimeout(ctx, stepLimit)
	defer cancel()
	if err := r.guard.finish(ctx, isWell); err != nil {
		r.e.Note("", "not all temporary copies of the data were removed: %s", err)
	}
}

// PreconditionError says that a step was not done, because its precondition doesn't hold or can't be checked. A *lab.Failure
// in it compares what only etcdrill's developers can interpret.
type PreconditionError struct{ Cause error }

func (e *PreconditionError) Error() string { return "precondition: " + e.Cause.Error() }

func (e *PreconditionError) Unwrap() error { return e.Cause }

func (r *runner) doStep(ctx context.Context, s Step) error {
	if err := r.call(ctx, s, "before", s.Before); err != nil {
		return &PreconditionError{Cause: err}
	}
	if err := r.call(ctx, s, "do", s.Do); err != nil {
		return err
	}
	if err := r.call(ctx, s, "verify", s.Verify); err != nil {
		return fmt.Errorf("verification: %w", err)
	}
	return nil
}

func (r *runner) call(ctx context.Context, s Step, part string, f func(context.Context, *lab.Env) error) error {
	if f == nil {
		return nil
	}
	e := r.e
	return r.wrap(ctx, part+": "+s.Name, func(ctx context.Context) error {
		withTimeout := e.WithTimeout
		if r.guard != nil {
			withTimeout = r.guard.withTimeout
		}
		ctx, cancel := withTimeout(ctx, cmp.Or(s.Limit, stepLimit)+e.StartDelay)
		defer cancel()
		ctx, stop := e.ShowProgress(ctx, "", s.Title())
		defer stop()
		if r.guard == nil {
			return f(ctx, e)
		}
		r.guard.step = s.Name
		if err := r.guard.settleAll(ctx); err != nil {
			return err
		}
		return f(ctx, r.guard.attach(e))
	})
}
