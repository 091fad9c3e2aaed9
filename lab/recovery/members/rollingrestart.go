package members

import (
	"context"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// RollingRestart restarts members one after the other, the leader last and after it has
// handed over leadership. Each must have caught up before the next one is stopped.
type RollingRestart struct {
	Member lab.Selector `default:"voters" doc:"members; those that don't answer are skipped"`

	Decided plan.MemberOrder `yaml:"-"`
}

func (r *RollingRestart) Decide(ctx context.Context, _ *lab.Env, reader *survey.Reader) (err error) {
	r.Decided, err = decide.ForMembers(ctx, reader, r.Member, (*plan.Planner).Order)
	return err
}

func (r *RollingRestart) Steps(e *lab.Env) ([]operation.Step, error) {
	d := r.Decided
	c := NewStepBuilder(e, d.Was, 0)
	for _, name := range d.Order {
		c.HandOverIfLeader(name)
		c.restartMember(name)
	}
	return c.Finish()
}

// restartMember stops and starts a member in two steps, so that the plan shows how many
// members are up between them.
func (c *StepBuilder) restartMember(name string) {
	c.StopMember(name, "")
	c.StartMember(name, operation.Step{Name: "start " + name + " again"})
}

// StopMember stops a member that is started again later. why makes the name of the step
// unique.
func (c *StepBuilder) StopMember(name, why string) {
	m, all, remaining := c.FindNode(name), c.Members, c.findRemaining(name)
	x, _ := all.Find(name)
	x.Down = true
	c.Members = all.WithMember(x)
	others := c.Members
	c.AddStep(operation.Step{
		Name:     "stop " + name + why,
		Acts:     on(name, lab.VerbStop),
		Restarts: []*lab.Node{m},
		Before: func(ctx context.Context, e *lab.Env) error {
			if err := nextstart.CheckWAL(ctx, e, m); err != nil {
				return err
			}
			if !others.Forecast().Quorate() {
				return nil // without a quorum, the next check could not be made after a stop
			}
			if err := c.Was.CheckMembers(ctx, e, all); err != nil {
				return err
			}
			return state.WaitForMembers(ctx, e, others)
		},
		Do: func(ctx context.Context, e *lab.Env) error {
			if err := openGateway(ctx, e, m, remaining); err != nil {
				return err
			}
			return etcd.Stop(ctx, e, m)
		},
		Undo: func(ctx context.Context, e *lab.Env) error {
			if err := etcd.Start(ctx, e, m); err != nil {
				return err
			}
			return etcd.Ready(ctx, e, m)
		},
	})
}

// StartMember starts a stopped member and waits until it has caught up with the leader. s
// has the name of the step and further checks.
func (c *StepBuilder) StartMember(name string, s operation.Step) {
	m := c.FindNode(name)
	x, _ := c.Members.Find(name)
	x.Down = false
	c.Members = c.Members.WithMember(x)
	s.Acts = on(name, lab.VerbStart)
	s.Restarts = []*lab.Node{m}
	s.Do = func(ctx context.Context, e *lab.Env) error {
		if err := etcd.Start(ctx, e, m); err != nil || x.Learner { // a learner is never ready
			return err
		}
		return etcd.Ready(ctx, e, m)
	}
	also := s.Verify
	s.Verify = func(ctx context.Context, e *lab.Env) error {
		if err := waitForRevision(ctx, e, m); err != nil || also == nil {
			return err
		}
		return also(ctx, e)
	}
	c.AddStep(s)
}

// waitForRevision waits until a member has caught up with the present leader.
func waitForRevision(ctx context.Context, e *lab.Env, m *lab.Node) error {
	var want, got int64
	err := lab.Until(ctx, m.Name+" to catch up with the leader", func(ctx context.Context) error {
		look := e.Look(ctx)
		if leader, ok := lab.FindLeader(look); ok && want == 0 {
			want = leader.Revision
		}
		got = look[slices.Index(e.Names(), m.Name)].Revision
		if want == 0 {
			return fmt.Errorf("the cluster has no leader")
		}
		if got < want {
			return fmt.Errorf("it is at revision %d of %d", got, want)
		}
		return nil
	})
	if err != nil && want > 0 {
		return &lab.Failure{What: "revision of " + m.Name, Want: fmt.Sprintf("at least %d, as the leader had", want), Got: fmt.Sprint(got)}
	}
	return err
}
