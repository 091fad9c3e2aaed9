package members

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// DefragAll defragments members, one at a time and the leader last. A member doesn't
// answer while it copies its database, so the leader hands over leadership first.
type DefragAll struct {
	Member lab.Selector `default:"voters" doc:"members; those that don't answer are skipped"`
	Gain   lab.Bytes    `default:"1MiB" doc:"skip members that would gain less than this"`
	Force  bool         `doc:"defragment a member even if the cluster loses quorum while it runs"`

	Decided MemberOrder `yaml:"-"`
}

func (d *DefragAll) Decide(ctx context.Context, e *lab.Env) error {
	was, err := state.InspectCluster(ctx, e)
	if err != nil {
		return err
	}
	order, err := selectForDefrag(ctx, e, was, d.Member, d.Gain, d.Force)
	if err != nil {
		return err
	}
	if len(order) == 0 {
		e.Note("", "no member needs defragmentation: nothing to do")
	}
	d.Decided = MemberOrder{Was: was, Order: order}
	return nil
}

// selectForDefrag finds the members to defragment, in order.
func selectForDefrag(ctx context.Context, e *lab.Env, was state.Cluster, selector lab.Selector, gain lab.Bytes, force bool) ([]string, error) {
	all, err := runningMembers(ctx, e, was, selector)
	if err != nil {
		return nil, err
	}
	f := was.Members.Forecast()
	f.Up--
	var out []string
	for _, name := range all {
		m, err := e.Node(name)
		if err != nil {
			return nil, err
		}
		size, used, _, err := readDatabaseSize(ctx, e, m)
		if err != nil {
			return nil, err
		}
		switch {
		case size-used < int64(gain):
			e.Note(name, "skipped: only %s of %s are free", lab.Bytes(size-used), lab.Bytes(size))
		case !force && !f.Quorate():
			e.Note(name, "skipped: the cluster would lose quorum while it is defragmented (%s)", f)
		default:
			out = append(out, name)
		}
	}
	return out, nil
}

// readDatabaseSize reads the size of a member's database, the part in use, and its quota.
// The quota is 0 if the release of etcd doesn't tell it.
func readDatabaseSize(ctx context.Context, e *lab.Env, m *lab.Node) (size, used, quota int64, err error) {
	cli, err := etcd.Local(e.Cluster, m)
	if err != nil {
		return 0, 0, 0, err
	}
	defer cli.Close()
	s, err := cli.Status(ctx, m.Etcd.LocalURL)
	if err != nil {
		return 0, 0, 0, fmt.Errorf("%s: %w", m.Name, err)
	}
	return s.DbSize, s.DbSizeInUse, s.DbSizeQuota, nil
}

func (d *DefragAll) Steps(e *lab.Env) ([]operation.Step, error) {
	c := NewStepBuilder(e, d.Decided.Was, 0)
	c.defragMembers(d.Decided.Order)
	return c.Finish()
}

// defragMembers defragments members one after the other.
func (c *StepBuilder) defragMembers(order []string) {
	for _, name := range order {
		if heir, ok := c.Was.FindSuccessor(); ok && name == c.Was.Leader {
			c.HandOverLeadership(name, heir)
		}
		m, now := c.FindNode(name), c.Members
		c.AddStep(operation.Step{
			Name:   "defragment " + name,
			Limit:  control.LargeDataLimit,
			Before: func(ctx context.Context, e *lab.Env) error { return state.WaitForMembers(ctx, e, now) },
			Do:     func(ctx context.Context, e *lab.Env) error { return etcd.Defrag(ctx, e, m) },
			Verify: func(ctx context.Context, e *lab.Env) error {
				if err := etcd.Ready(ctx, e, m); err != nil {
					return err
				}
				return waitForRevision(ctx, e, m)
			},
		})
	}
}
