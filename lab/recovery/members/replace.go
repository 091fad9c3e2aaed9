package members

import (
	"context"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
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

	Decided ReplacePlan `yaml:"-"`
}

// ReplacePlan is the plan of a Replace. Without an Out there is nothing to do.
type ReplacePlan struct {
	Was     state.Cluster
	Out, In string // nodes
	Dead    bool   // Out does not answer
	// Only is what only Out has.
	Only []state.OnlyCopy `json:",omitempty"`
}

func (r *Replace) Decide(ctx context.Context, e *lab.Env) error {
	from, err := state.ResolveNode(ctx, e, r.Member)
	if err != nil {
		return err
	}
	to, err := state.ResolveNode(ctx, e, r.With)
	if err != nil {
		return err
	}
	was, err := state.InspectForChange(ctx, e, from)
	if err != nil {
		return err
	}
	x, in := was.Members.Find(from.Name)
	_, there := was.Members.Find(to.Name)
	switch {
	case !in && there:
		e.Note("", "%s is no longer a member, and %s already is one: nothing to do", from.Name, to.Name)
		return nil
	case !in:
		return lab.Failf("%s is not a member. Members: %s", from.Name, was.Members)
	case there && to != from:
		return lab.Failf("%s is already a member", to.Name)
	case !x.Down && to == from:
		return lab.Failf("%s is running, so it can't be replaced on its own host. Use another host", from.Name)
	}
	if to != from {
		if err := state.CheckNewHosts(ctx, e, was, []string{to.Name}); err != nil {
			return err
		}
		if err := was.CheckPeers(ctx, e, []string{to.Name}); err != nil {
			return err
		}
	}
	only, err := state.CheckOnlyCopies(ctx, e, was, []string{from.Name}, was.FindHeir(from.Name), r.Force)
	if err != nil {
		return err
	}
	r.Decided = ReplacePlan{Was: was, Out: from.Name, In: to.Name, Dead: x.Down, Only: only}
	return nil
}

func (r *Replace) Steps(e *lab.Env) ([]operation.Step, error) {
	d := r.Decided
	c := NewStepBuilder(e, d.Was, r.CatchUp)
	switch {
	case d.Out == "":
	case d.Dead:
		c.fenceMember(d.Out)
		c.removeMember(d.Out, d.Was.Leader)
		c.ShowOnlyCopy("remove "+d.Out, d.Out, d.Only)
		c.JoinMember(d.In)
	default:
		c.JoinMember(d.In)
		if d.Was.Leader == d.Out {
			c.HandOverLeadership(d.Out, d.In)
		}
		c.RetireMember(d.Out, d.In)
		c.ShowOnlyCopy("remove "+d.Out, d.Out, d.Only)
	}
	return c.Finish()
}
