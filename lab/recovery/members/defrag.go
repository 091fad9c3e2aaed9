package members

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// DefragAll defragments members, one at a time and the leader last. A member doesn't
// answer while it copies its database, so the leader hands over leadership first.
type DefragAll struct {
	Member lab.Selector `default:"voters" doc:"members; those that don't answer are skipped"`
	Gain   lab.Bytes    `default:"1MiB" doc:"skip members that would gain less than this"`
	Force  bool         `doc:"defragment a member even if the cluster loses quorum while it runs"`

	// OnlyIfWorthwhile is that of plan.DefragRequest.
	OnlyIfWorthwhile bool             `yaml:"-" json:",omitempty"`
	Decided          plan.MemberOrder `yaml:"-"`
}

// Decide implements operation.Operation.
func (d *DefragAll) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) error {
	was, err := decide.With(ctx, reader, (*plan.Planner).MembershipForCare)
	if err != nil {
		return err
	}
	request := plan.DefragRequest{Members: was.Members.Names(), Gain: d.Gain, OnlyIfWorthwhile: d.OnlyIfWorthwhile, Force: d.Force}
	if d.Member.Text != "voters" { // The default also looks at learners, because a full one raises the alarm for all.
		if request.Members, err = decide.Names(ctx, reader, d.Member); err != nil {
			return err
		}
	}
	d.Decided, err = decide.With(ctx, reader, func(p *plan.Planner) (plan.MemberOrder, error) { return p.Defragment(request) })
	if err == nil && len(reader.Alarms) > 0 {
		e.Note("", "the NOSPACE alarm will stay, so writes are still refused. `%s` ends it", lab.StepCommand("member", "free-space"))
	}
	return err
}

// Omitted implements operation.Routine.
func (d *DefragAll) Omitted() error { return d.Decided.Omissions.Err() }

func (d *DefragAll) Steps(e *lab.Env) ([]operation.Step, error) {
	c := NewStepBuilder(e, d.Decided.Was, 0)
	c.defragMembers(d.Decided.Order)
	return c.Finish()
}

// defragMembers defragments members one after the other. Each must serve again before the next one begins.
func (c *StepBuilder) defragMembers(order []string) {
	for _, name := range order {
		c.HandOverIfLeader(name)
		m, now := c.FindNode(name), c.Members
		heir := c.Was.FindHeir(name)
		step := operation.Step{
			Name:   "defragment " + name,
			Acts:   on(name, lab.VerbDefrag),
			Limit:  control.LargeDataLimit,
			Before: func(ctx context.Context, e *lab.Env) error { return waitForVoters(ctx, e, now) },
			Do: func(ctx context.Context, e *lab.Env) error {
				if heir != "" { // It may have been elected since the plan was made.
					if err := moveLeadership(ctx, e, m, c.FindNode(heir)); err != nil {
						return err
					}
				}
				return etcd.Defrag(ctx, e, m)
			},
			Verify: func(ctx context.Context, e *lab.Env) error { return waitForVoters(ctx, e, now) },
		}
		if now.Forecast().Up <= lab.Quorum(now.Forecast().Voters) {
			step.Details = []string{"all clients wait until it is done, because the quorum needs this member"}
		}
		c.AddStep(step)
	}
}

// waitForVoters waits until each voting member that was up serves. A status proves too little: a member that is stuck, or that
// somebody else is defragmenting, may still tell it.
func waitForVoters(ctx context.Context, e *lab.Env, list state.MemberList) error {
	voters, err := control.FindNodes(e.Cluster, list.Voters().Up())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, max(control.BootLimit, e.Spec.Long(control.AgreeWithin)))
	defer cancel()
	return lab.Each(voters, func(_ int, m *lab.Node) error { return etcd.WaitUntilServing(ctx, e.Cluster, m) })
}
