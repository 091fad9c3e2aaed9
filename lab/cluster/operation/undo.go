package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/retry"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/nextstart"
)

// LossError says that a rollback was not done, because clients would lose writes and nobody has confirmed that.
type LossError struct {
	Writes string // names them
}

func (e *LossError) Error() string {
	return "the rollback would give up " + e.Writes + ". `lose-writes` rolls back anyway"
}

// Unwrap makes it a refusal.
func (e *LossError) Unwrap() error { return lab.Failf("%s", e.Error()) }

// NoReturnError refuses the rollback of an operation that has done a step with NoReturn.
type NoReturnError struct{ text lab.Message }

func (e *NoReturnError) Error() string { return e.text.String() }

// Unwrap makes it a refusal.
func (e *NoReturnError) Unwrap() error { return lab.Failf("%s", e.text) }

// refuseReturn returns nil if the operation can still be rolled back.
func refuseReturn(state State, steps []Step, numbering Numbering) *NoReturnError {
	for i, s := range slices.Backward(steps) {
		if s.NoReturn != "" && state.isDone(s) {
			return &NoReturnError{text: lab.Messagef("%s can't be rolled back past step %s, %s: %s. Fix the cause of the error, then `%s` continues",
				numbering.Name, numbering.of(i), s.Title(), s.NoReturn, lab.StepCommand("resume"))}
		}
	}
	return nil
}

// undoSteps undoes the steps that were done or begun, the last one first. cause is the
// error that led to the rollback, or nil. It is returned together with the error of
// the undo.
func (r *runner) undoSteps(ctx context.Context, cause error) error {
	ctx = retry.Extend(ctx)
	state, reason := r.j.state, ""
	if cause != nil {
		reason = cause.Error()
	}
	switch refusal := refuseReturn(state, r.steps, r.Numbering); {
	case refusal != nil && cause != nil:
		return lab.Errorf("%w\n%s", cause, refusal.text) // the verdict is that of the cause
	case refusal != nil:
		return refusal
	}
	var touched []int
	for i, s := range slices.Backward(r.steps) {
		if state.isTouched(s) {
			touched = append(touched, i)
		}
	}
	for _, i := range touched {
		if err := r.checkLoss(ctx, r.steps[i], cause); err != nil {
			return err
		}
	}
	for _, i := range touched {
		s := r.steps[i]
		if err := r.j.write(Record{Mark: markUndo, Step: s.Name, Error: reason}); err != nil {
			return errors.Join(cause, err)
		}
		if s.Undo != nil {
			r.e.Note("", "%s, undo step %s: %s", r.Numbering.Name, r.Numbering.of(i), s.Title())
			if err := r.call(ctx, s, "undo", guardStops(s.Undo)); err != nil {
				err = fmt.Errorf("undo of step %s, %s: %w", r.Numbering.of(i), s.Title(), err)
				return errors.Join(cause, lab.Errorf("the rollback is unfinished (`%s` continues it): %w", lab.StepCommand("rollback"), err))
			}
		}
		if err := r.j.write(Record{Mark: markUndone, Step: s.Name}); err != nil {
			return errors.Join(cause, err)
		}
	}
	return r.endRollback(ctx, cause)
}

// guardStops keeps an undo from stopping a member whose data would end with its process. Which members an undo stops depends
// on how far its step has come, so each stop is checked when it is due.
func guardStops(undo func(context.Context, *lab.Env) error) func(context.Context, *lab.Env) error {
	return func(ctx context.Context, e *lab.Env) error {
		guarded := *e
		guarded.StopGuard = func(ctx context.Context, m *lab.Node) error {
			process, err := m.Etcd.State(ctx)
			if err != nil {
				return fmt.Errorf("process of %s: %w", m.Name, err)
			}
			if !process.Running {
				return nil
			}
			return nextstart.CheckStops(ctx, e, []*lab.Node{m})
		}
		return undo(ctx, &guarded)
	}
}

// endRollback looks whether the cluster is as it was, and says so.
func (r *runner) endRollback(ctx context.Context, cause error) error {
	remains := r.findRemains(ctx)
	if err := r.j.write(Record{Mark: markBack, Remains: remains}); err != nil {
		return errors.Join(cause, err)
	}
	isServing := slices.ContainsFunc(r.j.state.before, func(was MemberState) bool { return was.Serving })
	r.removeCopies(ctx, isServing && len(remains) == 0)

	warning := lab.Messagef("not everything is as before: %s. `%s` shows whether the cluster needs a repair",
		strings.Join(remains, "; "), r.e.Etcdrill("recover"))
	switch {
	case cause != nil && len(remains) > 0:
		return lab.Errorf("%w\nIt was rolled back, but %s", cause, warning)
	case cause != nil:
		return fmt.Errorf("all steps were undone after an error in %w", cause)
	case len(remains) > 0:
		r.e.Note("", "rolled back, but %s", warning)
	}
	return nil
}

// findUndoLoss names the writes that the undo of a step would take away from clients.
func (r *runner) findUndoLoss(ctx context.Context, s Step) (writes string, err error) {
	if s.UndoGivesUp == nil {
		return "", nil
	}
	err = r.call(ctx, s, "loss", func(ctx context.Context, e *lab.Env) (err error) {
		writes, err = s.UndoGivesUp(ctx, e)
		return err
	})
	return writes, err
}

// checkLoss returns nil if the undo of a step takes no write away from clients, or if that was confirmed.
func (r *runner) checkLoss(ctx context.Context, s Step, cause error) error {
	writes, err := r.findUndoLoss(ctx, s)
	switch {
	case err != nil:
		return errors.Join(cause, lab.Errorf("nothing was rolled back, because etcdrill can't tell whether clients would lose writes: %w. %s",
			err, r.adviseWaysOut()))
	case writes == "":
		return nil
	case cause != nil:
		return lab.Errorf("%w\nIt was not rolled back, because that would give up %s. %s", cause, writes, r.adviseWaysOut())
	case r.ConfirmLoss == nil:
		return &LossError{Writes: writes}
	}
	return r.ConfirmLoss(writes)
}
