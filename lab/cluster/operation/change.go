package operation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Change is a new operation on its way through the gate.
type Change struct {
	Name string
	// New returns the operation with its arguments, before it has decided. It is called for each plan.
	New func() Operation
	Options
	Access gate.Access

	decided       Operation
	reader        *survey.Reader // on which it has decided
	steps         []Step
	uncopied      Uncopied
	backsUpItself bool
}

// Run performs an operation on a lab, without a question.
func Run(ctx context.Context, e *lab.Env, name string, op Operation, o Options) error {
	return gate.PassUnasked(ctx, e, &Change{Name: name, New: func() Operation { return op }, Options: o})
}

// Decided is the operation of the last plan, also if that was refused.
func (c *Change) Decided() Operation { return c.decided }

// Steps are those of the last plan.
func (c *Change) Steps() []Step { return c.steps }

// BacksUpFirst tells whether a backup precedes the steps of the last plan.
func (c *Change) BacksUpFirst() bool { return c.Backup != nil && !c.backsUpItself }

func (c *Change) hasBackupStep() bool { return c.ListsBackup && c.BacksUpFirst() }

// ListSteps returns the titles of the steps of the last plan, as its progress will count them.
func (c *Change) ListSteps() (titles []string) {
	if c.hasBackupStep() {
		titles = []string{BackupStep}
	}
	for _, s := range c.steps {
		titles = append(titles, s.titleWithEdits())
	}
	return titles
}

// RefusedError says that an operation ended before its first step.
type RefusedError struct {
	Cause error
	// Part names the operation if others may have come before it. Only their journals know whether something was changed.
	Part string
}

func (e *RefusedError) Error() string {
	if e.Part != "" {
		return e.Part + " was not begun: " + e.Cause.Error()
	}
	return "nothing was changed: " + e.Cause.Error()
}

func (e *RefusedError) Unwrap() error { return e.Cause }

// MarkAsPart keeps a refusal from saying that nothing was changed. It must be called before the error is put into another's text.
func MarkAsPart(err error, name string) {
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		refused.Part = name
	}
}

// Plan decides the operation on a new survey.
func (c *Change) Plan(ctx context.Context, e *lab.Env) (gate.Plan, error) {
	return c.PlanOn(ctx, survey.New(e))
}

// PlanOn is Plan for a survey that the caller has.
func (c *Change) PlanOn(ctx context.Context, reader *survey.Reader) (gate.Plan, error) {
	e := reader.Env()
	c.reader = reader
	c.decided = c.New()
	if err := RefuseUnfinished(e.Cluster); err != nil {
		return gate.Plan{}, err
	}
	arguments, err := json.Marshal(c.decided)
	if err != nil {
		return gate.Plan{}, err
	}
	r := &runner{e: e, Options: c.Options}
	c.steps, err = r.prepare(ctx, c.decided, reader)
	c.backsUpItself = r.backsUpItself
	if err != nil {
		return gate.Plan{}, &RefusedError{Cause: err}
	}

	plan := describeSteps(c.Name, c.steps)
	plan.Source = []string{string(arguments)}
	plan.Access = c.Access
	c.uncopied = findUncopied(ctx, e, c.decided, c.steps)
	c.uncopied.AddTo(&plan)
	return plan, nil
}

func describeSteps(name string, steps []Step) gate.Plan {
	var text strings.Builder
	Plan(&text, name, steps)
	plan := gate.Plan{Name: name, Text: text.String()}
	for _, s := range steps {
		plan.Steps = append(plan.Steps, cmp.Or(s.Identity, s.Name))
		plan.Advice = append(plan.Advice, s.Advice...)
		if s.GivesUp != "" {
			plan.Loss.Writes = append(plan.Loss.Writes, s.GivesUp)
		}
		if s.NoUndo != "" {
			plan.NoUndo = append(plan.NoUndo, s.NoUndo)
		}
	}
	return plan
}

// Apply does the steps. If one fails, Apply undoes it and all steps before it, and the error says whether that worked.
// If ctx ends, an undo fails or clients would lose writes by it, the operation stays unfinished, for an [Ending].
func (c *Change) Apply(ctx context.Context, permit gate.Permit) error {
	r := &runner{e: permit.Env(), Options: c.Options, uncopied: c.uncopied.listConfirmed(permit)}
	for name, loss := range c.uncopied {
		if !slices.Contains(r.uncopied, name) {
			return &RefusedError{Cause: lab.Failf("%s would give up %s, which was not confirmed", c.Name, loss)}
		}
	}
	if c.Planned != nil {
		if err := c.Planned(c.Name, c.steps); err != nil {
			return err
		}
	}
	if c.hasBackupStep() {
		r.Numbering.Before++
	}
	r.Numbering = r.Numbering.complete(c.Name, len(c.steps))
	if c.hasBackupStep() {
		r.Numbering.Announce(r.e, fmt.Sprint(r.Numbering.Before), BackupStep)
	}
	if c.BacksUpFirst() {
		if err := c.Backup(ctx, r.e); err != nil {
			return &RefusedError{Cause: err}
		}
	}

	if s, ok := c.decided.(Sequence); ok {
		return r.performParts(ctx, c.Name, s.Parts(), c.steps, c.reader)
	}
	return r.perform(ctx, c.Name, c.decided, c.steps)
}

// RunPart performs an operation that is one step of a larger change, under the permit of that change. One that gives
// up writes is refused, unless Options.Planned is there to compare them with the confirmed plan.
func RunPart(ctx context.Context, permit gate.Permit, name string, op Operation, o Options) (err error) {
	defer func() { MarkAsPart(err, name) }()
	part := &Change{Name: name, New: func() Operation { return op }, Options: o}
	plan, err := part.Plan(ctx, permit.Env())
	if err != nil {
		return err
	}
	givesUpMore := len(plan.Loss.Writes) > len(part.uncopied) // Apply compares those with the confirmed plan.
	if givesUpMore && o.Planned == nil {
		return &RefusedError{Cause: lab.Failf("%s would give up %s, which was not confirmed", name, plan.Loss)}
	}
	return part.Apply(ctx, permit)
}
