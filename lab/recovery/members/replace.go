package members

import (
	"context"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// Replace replaces a member by a new one on another host, and fences the old one.
//
// A member that is down is removed first, because etcd refuses to add a member while
// one in three is down (FE21). A running member is removed last, so that there are
// never fewer voting members than before.
type Replace struct {
	Member  lab.Selector  `need:"yes" doc:"member to replace"`
	With    lab.Selector  `default:"spare" doc:"node that takes its place"`
	CatchUp time.Duration `yaml:"catch-up" default:"5m" doc:"time limit for the new member to catch up; a large database adds 1s per 5MiB"`
	Force   bool          `doc:"replace the member even if it has key changes that no other member has"`

	Decided plan.Replace `yaml:"-"`
}

// Decide implements operation.Operation.
func (r *Replace) Decide(ctx context.Context, _ *lab.Env, reader *survey.Reader) error {
	out, err := decide.Name(ctx, reader, r.Member)
	if err != nil {
		return err
	}
	in, err := decide.Name(ctx, reader, r.With)
	if err != nil {
		return err
	}
	r.Decided, err = decide.With(ctx, reader, func(p *plan.Planner) (plan.Replace, error) { return p.Replace(out, in, r.Force) })
	if err != nil || r.Decided.Out == "" {
		return err
	}
	if in == out {
		err = checkRejoins(ctx, reader, r.Decided.Was, []string{in})
	} else {
		err = checkNewHosts(ctx, reader, r.Decided.Was, []string{in})
	}
	if err != nil {
		return err
	}
	return decide.CheckLeaving(ctx, reader, []string{out}, r.Decided.Only)
}

func (r *Replace) Steps(e *lab.Env) ([]operation.Step, error) {
	d := r.Decided
	c := NewStepBuilder(e, d.Was, r.CatchUp)
	c.Only = d.Only
	switch {
	case d.Out == "":
	case d.Dead:
		c.fenceMember(d.Out)
		c.removeMember(d.Out, d.Was.Leader)
		c.JoinMember(d.In)
	default:
		c.JoinMember(d.In)
		if d.Was.Leader == d.Out {
			c.HandOverLeadership(d.Out, d.In)
		}
		c.RetireMember(d.Out, d.In)
	}
	return c.Finish()
}
