package check

import (
	"context"
	"errors"
	"path"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// LeasedKeys checks the keys that applications kept alive before the last fault. One that has gone with its lease must be back.
// A new leased key under the same parent stands for one of them, because locks and elections name their keys after the lease.
type LeasedKeys struct {
	Deleted  bool `doc:"the keys were deleted, so they must come back even if their lease lives"`
	Optional bool `json:",omitempty" doc:"also pass if the applications kept no leased key alive before the fault"`
}

func (*LeasedKeys) Doc() string { return "Check that applications have their leased keys again" }

func (*LeasedKeys) ValidIn(d *lab.Drill) error { return d.RequireApps() }

func (c *LeasedKeys) Holds(ctx context.Context, e *lab.Env) error {
	var before int64
	for _, status := range e.StatusesBefore {
		before = max(before, status.Revision)
	}
	if e.Apps == nil || before == 0 {
		return errors.New("it needs a drill with applications, and a fault before it")
	}
	names, err := e.Apps.Select(ctx, lab.SelectApps)
	if err != nil {
		return err
	}
	var keptAlive []int64
	for _, name := range names {
		keptAlive = append(keptAlive, e.Apps.Find(name).Traffic.Usage().KeptAlive...)
	}

	cli, err := etcd.Client(e.Cluster, findServing(ctx, e)...)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()
	lost, err := c.findLost(ctx, cli, before, keptAlive)
	if len(lost) > 0 {
		return lab.Failf("%s had a lease, and did not come back", lab.JoinFirst(lost, 3))
	}
	return err
}

func (c *LeasedKeys) findLost(ctx context.Context, cli *clientv3.Client, before int64, keptAlive []int64) (lost []string, _ error) {
	if len(keptAlive) == 0 {
		return nil, c.judgeNoLease()
	}
	then, unread := cli.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(before))
	newer, err := cli.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithMinModRev(before+1))
	if err := errors.Join(err, unread); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(then.Kvs, func(kv *mvccpb.KeyValue) bool { return slices.Contains(keptAlive, kv.Lease) }) {
		return nil, c.judgeNoLease()
	}

	isBack := map[string]bool{}
	for _, kv := range newer.Kvs {
		isBack[string(kv.Key)] = kv.Lease != 0
	}
	successors := countNewKeys(then.Kvs, newer.Kvs, before)
	for _, old := range then.Kvs {
		if !slices.Contains(keptAlive, old.Lease) || isBack[string(old.Key)] {
			continue
		}
		lease, err := cli.TimeToLive(ctx, clientv3.LeaseID(old.Lease))
		if err != nil {
			return nil, err
		}
		switch parent := path.Dir(string(old.Key)); {
		case lease.TTL >= 0 && !c.Deleted:
		case successors[parent] > 0:
			successors[parent]--
		default:
			lost = append(lost, lab.ShowKey(string(old.Key)))
		}
	}
	return lost, nil
}

// countNewKeys counts, for each parent, the leased keys that were created after a revision and have a new name.
func countNewKeys(then, now []*mvccpb.KeyValue, revision int64) map[string]int {
	existed := map[string]bool{}
	for _, kv := range then {
		existed[string(kv.Key)] = true
	}
	counts := map[string]int{}
	for _, kv := range now {
		if kv.Lease != 0 && kv.CreateRevision > revision && !existed[string(kv.Key)] {
			counts[path.Dir(string(kv.Key))]++
		}
	}
	return counts
}

func (c *LeasedKeys) judgeNoLease() error {
	if c.Optional {
		return nil
	}
	return errors.New("no application kept a leased key alive before the last fault: wait until one does, or set `optional: true`")
}
