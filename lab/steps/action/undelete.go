package action

import (
	"context"
	"errors"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/data/undelete"
)

// Undelete brings deleted keys back; see undelete.Request.
type Undelete struct{ undelete.Request }

func (*Undelete) Doc() string { return "Bring back deleted keys or objects, without downtime" }

func (a *Undelete) Do(ctx context.Context, e *lab.Env) error {
	plan, err := a.Plan(ctx, e)
	if err != nil {
		return err
	}
	if err = errors.Join(gate.PassUnasked(ctx, e, plan), plan.Close()); err == nil {
		e.EndReplacement(e.Owner)
	}
	for _, k := range plan.LeftOut[:min(len(plan.LeftOut), 10)] {
		e.Note("", "left out %s: %s", k.Key, k.Why)
	}
	for _, note := range plan.Notes {
		e.Note("", "%s", note)
	}
	if err == nil && !plan.IsComplete() {
		return &lab.InconclusiveError{What: "some keys may be missing, or have other values than before"}
	}
	return err
}
