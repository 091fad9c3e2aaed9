package check

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// LeasedKeys checks the keys that applications kept alive before the last fault. One that has gone with its lease must be back.
// A new leased key of the same application under the same parent stands for one of them, because locks and elections name their
// keys after the lease. A key is only back once its new lease has been renewed.
//
// Before the first fault, it holds once an application keeps a leased key alive.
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
	if e.Apps == nil || before == 0 && len(e.StatusesBefore) > 0 {
		return errors.New("it needs a drill with applications, and a member that answered before the last fault")
	}
	names, err := e.Apps.Select(ctx, lab.SelectApps)
	if err != nil {
		return err
	}
	renewers := map[int64]string{}
	for _, name := range names {
		for _, lease := range e.Apps.Find(name).Traffic.Usage().KeptAlive {
			renewers[lease] = name
		}
	}

	cli, err := etcd.Client(e.Cluster, findServing(ctx, e)...)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()
	return c.compare(ctx, cli, before, renewers)
}

// compare takes the applications that have renewed each lease. before is 0 if there was no fault.
func (c *LeasedKeys) compare(ctx context.Context, cli *clientv3.Client, before int64, renewers map[int64]string) error {
	if len(renewers) == 0 {
		return c.judgeNoLease()
	}
	then, unread := cli.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(before))
	if unread != nil {
		return unread
	}
	keptAlive := slices.DeleteFunc(slices.Clone(then.Kvs), func(kv *mvccpb.KeyValue) bool { return renewers[kv.Lease] == "" })
	if len(keptAlive) == 0 {
		return c.judgeNoLease()
	}
	if before == 0 {
		return nil
	}
	newer, err := cli.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithMinModRev(before+1))
	if err != nil {
		return err
	}

	leaseNow := map[string]int64{}
	for _, kv := range newer.Kvs {
		leaseNow[string(kv.Key)] = kv.Lease
	}
	successors := countNewKeys(then.Kvs, newer.Kvs, before, renewers)
	var lost, unrenewed []string
	for _, old := range keptAlive {
		key := string(old.Key)
		if renewers[leaseNow[key]] != "" {
			continue
		}
		lease, err := cli.TimeToLive(ctx, clientv3.LeaseID(old.Lease))
		if err != nil {
			return err
		}
		own, nobodys := keyGroup{parent: path.Dir(key), renewer: renewers[old.Lease]}, keyGroup{parent: path.Dir(key)}
		switch {
		case leaseNow[key] != 0:
			unrenewed = append(unrenewed, lab.ShowKey(key))
		case lease.TTL >= 0 && !c.Deleted:
		case successors[own] > 0:
			successors[own]--
		case successors[nobodys] > 0:
			successors[nobodys]--
			unrenewed = append(unrenewed, lab.ShowKey(key))
		default:
			lost = append(lost, lab.ShowKey(key))
		}
	}
	return judgeReturn(lost, unrenewed)
}

func judgeReturn(lost, unrenewed []string) error {
	switch {
	case len(lost) > 0:
		return lab.Failf("%s had a lease, and did not come back", lab.JoinFirst(lost, 3))
	case len(unrenewed) > 0:
		return fmt.Errorf("%s came back, but no application has renewed the new lease yet: make `within` longer than its TTL",
			lab.JoinFirst(unrenewed, 3))
	}
	return nil
}

// keyGroup names the keys that may stand for each other. renewer is empty if nobody has renewed their leases.
type keyGroup struct{ parent, renewer string }

// countNewKeys counts the leased keys that were created after a revision and have a new name.
func countNewKeys(then, now []*mvccpb.KeyValue, revision int64, renewers map[int64]string) map[keyGroup]int {
	existed := map[string]bool{}
	for _, kv := range then {
		existed[string(kv.Key)] = true
	}
	counts := map[keyGroup]int{}
	for _, kv := range now {
		if kv.Lease != 0 && kv.CreateRevision > revision && !existed[string(kv.Key)] {
			counts[keyGroup{parent: path.Dir(string(kv.Key)), renewer: renewers[kv.Lease]}]++
		}
	}
	return counts
}

func (c *LeasedKeys) judgeNoLease() error {
	if c.Optional {
		return nil
	}
	return errors.New("no application kept a leased key alive before a fault: wait until one does, or set `optional: true`")
}
