package members

import (
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Suspend stops members for maintenance of their hosts, one after the other. They stay in the
// member list and keep their data. An API server on their host uses the other members
// meanwhile.
type Suspend struct {
	Member lab.Selector `need:"yes" doc:"members to stop"`

	Decided MemberOrder `yaml:"-"`
}

func (s *Suspend) Decide(ctx context.Context, e *lab.Env) (err error) {
	s.Decided, err = decideOrder(ctx, e, s.Member)
	return err
}

func (s *Suspend) Steps(e *lab.Env) ([]operation.Step, error) {
	d := s.Decided
	c := NewStepBuilder(e, d.Was, 0)
	c.Leaving = d.Order
	for _, name := range d.Order {
		if heir := c.findRemaining(name); name == d.Was.Leader && len(heir) > 0 {
			c.HandOverLeadership(name, heir[0].Name)
		}
		c.StopMember(name, "")
	}
	return c.Finish()
}

// Unsuspend starts members that were stopped, and waits until they have caught up.
type Unsuspend struct {
	Member lab.Selector `default:"down" doc:"members to start"`

	Decided MemberOrder `yaml:"-"`
	Running []string    `yaml:"-" json:",omitempty"` // these only didn't answer, so a rollback doesn't stop them
}

func (u *Unsuspend) Decide(ctx context.Context, e *lab.Env) error {
	was, err := state.InspectCluster(ctx, e)
	if err != nil {
		return err
	}
	names, err := state.ResolveMembers(ctx, e, was, u.Member)
	if err != nil {
		return err
	}
	u.Decided = MemberOrder{Was: was}
	for _, x := range was.Members {
		if !slices.Contains(names, x.Name) {
			continue
		}
		if !x.Down {
			e.Note(x.Name, "runs already")
			continue
		}
		m, err := e.Node(x.Name)
		if err != nil {
			return err
		}
		if there, err := etcd.Exists(ctx, m, control.MemberDir(m)); err != nil {
			return err
		} else if !there {
			return lab.Failf("%s has lost its data, so it can't rejoin as the same member. Use `replace` or `repair`", x.Name)
		}
		process, err := m.Etcd.State(ctx)
		if err != nil {
			return err
		}
		if process.Running {
			u.Running = append(u.Running, x.Name)
		}
		u.Decided.Order = append(u.Decided.Order, x.Name)
	}
	return nil
}

func (u *Unsuspend) Steps(e *lab.Env) ([]operation.Step, error) {
	c := NewStepBuilder(e, u.Decided.Was, 0)
	for _, name := range u.Decided.Order {
		step := operation.Step{Name: "start " + name}
		if !slices.Contains(u.Running, name) {
			step.Undo = func(ctx context.Context, e *lab.Env) error { return etcd.Stop(ctx, e, c.FindNode(name)) }
		}
		c.StartMember(name, step)
	}
	return c.Finish()
}
