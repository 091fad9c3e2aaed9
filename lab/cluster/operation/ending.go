package operation

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/nextstart"
)

// Direction is the way in which an unfinished operation is ended. It is the name of the command.
type Direction string

// The directions.
const (
	// Forward continues the operation, or its rollback. If the precondition of the next step does not hold, the
	// cluster was changed meanwhile. Then nothing is done, and the error says what differs.
	Forward Direction = "resume"
	// Backward undoes the operation. It is refused after a step with NoReturn.
	Backward Direction = "rollback"
)

// Ending is the resume or the rollback of the unfinished operation, on its way through the gate.
type Ending struct {
	Direction Direction
	Table     Table
	Options
	Access gate.Access

	state State
	op    Operation
	steps []Step
}

// Resume continues the unfinished operation of a lab.
func Resume(ctx context.Context, e *lab.Env, table Table, o Options) error {
	return gate.PassUnasked(ctx, e, &Ending{Direction: Forward, Table: table, Options: o})
}

// Rollback undoes the unfinished operation of a lab.
func Rollback(ctx context.Context, e *lab.Env, table Table, o Options) error {
	return gate.PassUnasked(ctx, e, &Ending{Direction: Backward, Table: table, Options: o})
}

// State is the operation as Plan has found it.
func (n *Ending) State() State { return n.state }

// Plan reads the journal.
func (n *Ending) Plan(ctx context.Context, e *lab.Env) (gate.Plan, error) {
	if err := n.readUnfinished(e); err != nil {
		return gate.Plan{}, n.adviseAbandon(e, err)
	}
	plan := gate.Plan{
		Name:   string(n.Direction),
		Steps:  []string{n.state.ID},
		Access: n.Access,
		Text:   fmt.Sprintf("%s %s\n", n.Direction, n.state),
	}
	if !n.goesBack() {
		return plan, nil
	}

	if refusal := refuseReturn(n.state, n.steps, n.number()); refusal != nil {
		return gate.Plan{}, n.adviseAbandon(e, refusal)
	}
	plan.Steps = append(plan.Steps, "undo")
	r := &runner{e: e, Options: n.Options}
	for _, s := range n.steps {
		if !n.state.isTouched(s) {
			continue
		}
		writes, err := r.findUndoLoss(ctx, s)
		if err != nil {
			writes = "an unknown number of writes: " + err.Error()
		}
		if writes != "" {
			plan.Loss.Writes = []string{"all writes to the restored cluster until it stops"}
			plan.Text += "the rollback gives up " + writes + "\n"
		}
	}
	return plan, nil
}

// adviseAbandon adds the last way out to the refusal to end an operation.
func (n *Ending) adviseAbandon(e *lab.Env, refusal error) error {
	if n.state.ID == "" || n.HasOwnWayOut {
		return refusal
	}
	return lab.Errorf("%w\nIf it can't be ended, `%s` gives up on it, and says where the data is", refusal, AdviseAbandon(e.Cluster))
}

func (n *Ending) number() Numbering { return n.state.numbering.complete(n.state.Name, len(n.steps)) }

func (n *Ending) goesBack() bool { return n.Direction == Backward || n.state.Back }

func (n *Ending) readUnfinished(e *lab.Env) error {
	s, err := Unfinished(e.Cluster)
	if err != nil {
		return err
	}
	if s == nil {
		return lab.Failf("%s has no unfinished operation", e.Title())
	}
	n.state = *s

	op, ok := n.Table.New(s.Name)
	if !ok {
		return fmt.Errorf("operation %s: this version of etcdrill has no operation %q", s.ID, s.Name)
	}
	if err := json.Unmarshal(s.Plan, op); err != nil {
		return fmt.Errorf("operation %s: its plan: %w", s.ID, err)
	}
	n.op = op
	if n.steps, err = stepsOf(op, e); err != nil {
		return err
	}

	// Another version of etcdrill may compute other steps from the same plan.
	for i, name := range s.Done {
		if i >= len(n.steps) || n.steps[i].Name != name {
			return fmt.Errorf("operation %s was started by another version of etcdrill: in this version, step %d is not %q", s.ID, i+1, name)
		}
	}
	return nil
}

// Apply continues the journal.
func (n *Ending) Apply(ctx context.Context, permit gate.Permit) error {
	e := permit.Env()
	j, err := reopenJournal(e.Shared, n.state)
	if err != nil {
		return err
	}
	defer j.close()

	r := &runner{Options: n.Options, e: e, uncopied: n.state.uncopied}
	r.open(j, n.op, n.steps)
	r.Numbering = n.number()
	if permit.IsConfirmed() && len(permit.Plan().Loss.Writes) > 0 {
		r.ConfirmLoss = func(string) error { return nil }
	}
	isDeclined := false
	if confirm := r.ConfirmLoss; confirm != nil {
		r.ConfirmLoss = func(writes string) error {
			err := confirm(writes)
			isDeclined = err != nil
			return err
		}
	}
	if err = n.end(ctx, r); isDeclined {
		return err
	}
	return r.explainUnfinished(ctx, err)
}

func (n *Ending) end(ctx context.Context, r *runner) error {
	e := r.e
	if err := r.guard.dropOutdated(n.state); err != nil {
		return err
	}
	err := r.wrap(ctx, "check the next starts", func(ctx context.Context) error {
		var stopped []*lab.Node
		if !n.goesBack() {
			stopped = listStopped(n.steps[len(n.state.Done):])
		}
		return nextstart.CheckRest(ctx, asGuarded(e), stopped, listRestarted(n.steps))
	})
	if err != nil {
		return err
	}

	if n.Direction == Backward {
		e.Note("", "roll back %s", n.state)
	} else {
		e.Note("", "resume %s", n.state)
	}
	if n.goesBack() {
		return r.undoSteps(ctx, nil)
	}
	if err := r.checkNextStep(ctx); err != nil {
		return lab.Errorf("%s is not resumed, because %w. %s", n.state.ID, err, r.adviseWaysOut())
	}
	return r.doSteps(ctx)
}

func (r *runner) checkNextStep(ctx context.Context) error {
	next := len(r.j.state.Done)
	if next == len(r.steps) {
		return nil
	}

	s := r.steps[next]
	switch err := r.call(ctx, s, "before", s.Before); lab.VerdictOf(err) {
	case lab.Fail:
		return fmt.Errorf("the cluster was changed since it stopped: step %q: %w", s.Name, err)
	case lab.Error:
		return fmt.Errorf("the precondition of step %q could not be checked: %w", s.Name, err)
	}
	return nil
}
