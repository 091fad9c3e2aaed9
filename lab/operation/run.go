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
)

// Options of Run, Resume and Rollback.
type Options struct {
	// BreakQuorum allows steps that are predicted to lose the quorum.
	BreakQuorum bool
	// Confirm is called with the steps before anything is changed, and just these steps are
	// done. If it fails, the operation ends with its error. It may be nil.
	Confirm func(name string, steps []Step) error
	// Backup is called before the first step. If it fails, the operation ends and
	// nothing was changed. It may be nil.
	Backup func(ctx context.Context, e *lab.Env) error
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

// Run performs an operation. If a step fails, Run undoes it and all steps before it,
// and the error says whether that worked. If ctx ends or an undo fails, the operation
// stays unfinished, for Resume or Rollback.
func Run(ctx context.Context, e *lab.Env, name string, op Operation, o Options) error {
	release, err := lockLab(ctx, e.Cluster)
	if err != nil {
		return err
	}
	defer release()
	if err := RefuseUnfinished(e.Cluster); err != nil {
		return err
	}
	steps, err := prepare(ctx, e, op, o)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if o.Confirm != nil {
		if err := o.Confirm(name, steps); err != nil {
			return err
		}
	}
	if o.Backup != nil {
		if err := o.Backup(ctx, e); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
	}
	plan, err := json.Marshal(op)
	if err != nil {
		return err
	}
	j, err := createJournal(e.Cluster, name)
	if err != nil {
		return err
	}
	defer j.file.Close()
	j.written = o.Written
	if err := j.write(Record{Mark: markPlan, Name: name, Plan: plan}); err != nil {
		return err
	}
	return doSteps(ctx, e, j, steps)
}

// prepare decides, and computes the steps.
func prepare(ctx context.Context, e *lab.Env, op Operation, o Options) ([]Step, error) {
	if err := decide(ctx, e, op); err != nil {
		return nil, err
	}
	if err := refusal(op); err != nil {
		return nil, err
	}
	steps, err := stepsOf(op, e)
	if err != nil {
		return nil, err
	}
	if !o.BreakQuorum {
		if err := checkQuorum(steps); err != nil {
			return nil, err
		}
	}
	return steps, nil
}

func decide(ctx context.Context, e *lab.Env, op Operation) error {
	ctx, cancel := e.WithTimeout(ctx, decideLimit)
	defer cancel()
	ctx, stop := e.ShowProgress(ctx, "", "plan the operation")
	defer stop()
	return op.Decide(ctx, e)
}

// stepsOf computes the steps. Their names must differ, because the journal has only
// the names.
func stepsOf(op Operation, e *lab.Env) ([]Step, error) {
	steps, err := op.Steps(e)
	if err != nil {
		return nil, err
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

// reopenUnfinished reads the unfinished operation of a lab, to continue it.
func reopenUnfinished(e *lab.Env, table Table, o Options) (*journal, []Step, error) {
	s, err := Unfinished(e.Cluster)
	if err != nil {
		return nil, nil, err
	}
	if s == nil {
		return nil, nil, lab.Failf("lab %s has no unfinished operation", e.ID)
	}
	op, ok := table.New(s.Name)
	if !ok {
		return nil, nil, fmt.Errorf("operation %s: this version of etcdrill has no operation %q", s.ID, s.Name)
	}
	if err := json.Unmarshal(s.Plan, op); err != nil {
		return nil, nil, fmt.Errorf("operation %s: its plan: %w", s.ID, err)
	}
	steps, err := stepsOf(op, e)
	if err != nil {
		return nil, nil, err
	}
	// Another version of etcdrill may compute other steps from the same plan.
	for i, name := range s.Done {
		if i >= len(steps) || steps[i].Name != name {
			return nil, nil, fmt.Errorf("operation %s was started by another version of etcdrill: this version has another step %d than %q", s.ID, i+1, name)
		}
	}
	j, err := reopenJournal(e.Cluster, *s)
	if err != nil {
		return nil, nil, err
	}
	j.written = o.Written
	return j, steps, nil
}

// withUnfinished calls a function with the unfinished operation of a lab, under the
// lab's lock.
func withUnfinished(ctx context.Context, e *lab.Env, table Table, o Options, do func(*journal, []Step) error) error {
	release, err := lockLab(ctx, e.Cluster)
	if err != nil {
		return err
	}
	defer release()
	j, steps, err := reopenUnfinished(e, table, o)
	if err != nil {
		return err
	}
	defer j.file.Close()
	return do(j, steps)
}

// Resume continues the unfinished operation of a lab, or its rollback. If the
// precondition of the next step does not hold, the cluster was changed meanwhile.
// Resume then does nothing, and the error says what differs.
func Resume(ctx context.Context, e *lab.Env, table Table, o Options) error {
	return withUnfinished(ctx, e, table, o, func(j *journal, steps []Step) error {
		e.Note("", "resume %s", j.state)
		if j.state.Back {
			return undoSteps(ctx, e, j, steps, nil)
		}
		for _, s := range steps {
			if j.state.isDone(s) {
				continue
			}
			if err := call(ctx, e, s, s.Before); err != nil {
				return fmt.Errorf("%s is not resumed, because the cluster was changed since it stopped: step %q: %w", j.state.ID, s.Name, err)
			}
			break
		}
		return doSteps(ctx, e, j, steps)
	})
}

// Rollback undoes the unfinished operation of a lab. It is refused after a step with
// NoReturn.
func Rollback(ctx context.Context, e *lab.Env, table Table, o Options) error {
	return withUnfinished(ctx, e, table, o, func(j *journal, steps []Step) error {
		e.Note("", "roll back %s", j.state)
		return undoSteps(ctx, e, j, steps, nil)
	})
}

// doSteps does the steps that are not done yet.
func doSteps(ctx context.Context, e *lab.Env, j *journal, steps []Step) error {
	for i, s := range steps {
		if j.state.isDone(s) {
			continue
		}
		if err := j.write(Record{Mark: markBegin, Step: s.Name}); err != nil {
			return err
		}
		e.Note("", "%s, step %d of %d: %s", j.state.Name, i+1, len(steps), s.Name)
		if err := doStep(ctx, e, s); err != nil {
			err = fmt.Errorf("step %d of %d, %s: %w", i+1, len(steps), s.Name, err)
			if ctx.Err() != nil {
				return fmt.Errorf("the operation is unfinished (`resume` continues it, `rollback` undoes it): %w", err)
			}
			return undoSteps(context.WithoutCancel(ctx), e, j, steps, err)
		}
		if err := j.write(Record{Mark: markDone, Step: s.Name}); err != nil {
			return err
		}
	}
	if err := j.write(Record{Mark: markEnd}); err != nil {
		return err
	}
	for _, s := range steps {
		if err := call(ctx, e, s, s.Outcome); err != nil {
			return err
		}
	}
	return nil
}

func doStep(ctx context.Context, e *lab.Env, s Step) error {
	if err := call(ctx, e, s, s.Before); err != nil {
		return fmt.Errorf("precondition: %w", err)
	}
	if err := call(ctx, e, s, s.Do); err != nil {
		return err
	}
	if err := call(ctx, e, s, s.Verify); err != nil {
		return fmt.Errorf("verification: %w", err)
	}
	return nil
}

func call(ctx context.Context, e *lab.Env, s Step, f func(context.Context, *lab.Env) error) error {
	if f == nil {
		return nil
	}
	ctx, cancel := e.WithTimeout(ctx, cmp.Or(s.Limit, stepLimit))
	defer cancel()
	ctx, stop := e.ShowProgress(ctx, "", s.Name)
	defer stop()
	return f(ctx, e)
}

// undoSteps undoes the steps that were done or begun, the last one first. cause is the
// error that led to the rollback, or nil. It is returned together with the error of
// the undo.
func undoSteps(ctx context.Context, e *lab.Env, j *journal, steps []Step, cause error) error {
	reason := ""
	if cause != nil {
		reason = cause.Error()
	}
	begun := j.state.Begun
	for i, s := range slices.Backward(steps) {
		if s.NoReturn != "" && j.state.isDone(s) {
			return errors.Join(cause, lab.Failf("%s can't be rolled back past step %d, %s: %s. Remove the cause of the error, then `resume` continues", j.state.Name, i+1, s.Name, s.NoReturn))
		}
	}
	for i, s := range slices.Backward(steps) {
		if !j.state.isDone(s) && s.Name != begun {
			continue
		}
		if err := j.write(Record{Mark: markUndo, Step: s.Name, Error: reason}); err != nil {
			return errors.Join(cause, err)
		}
		if s.Undo != nil {
			e.Note("", "%s, undo step %d: %s", j.state.Name, i+1, s.Name)
			if err := call(ctx, e, s, s.Undo); err != nil {
				return errors.Join(cause, fmt.Errorf("the rollback is unfinished (`resume` continues it): undo of step %d, %s: %w", i+1, s.Name, err))
			}
		}
		if err := j.write(Record{Mark: markUndone, Step: s.Name}); err != nil {
			return errors.Join(cause, err)
		}
	}
	if err := j.write(Record{Mark: markBack}); err != nil {
		return errors.Join(cause, err)
	}
	if cause == nil {
		return nil
	}
	return fmt.Errorf("all steps were undone after an error in %w", cause)
}
