package etcd

import (
	"context"
	"fmt"
	"path"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Deploy installs certificates on all nodes and starts a cluster on the first
// Spec.Members nodes. It returns when the cluster serves. pki is nil for a lab without
// TLS. After an error, the driver must stop what was started.
//
// Members usually start with a log that lists them all, which is faster, see SeedWAL.
// A single member doesn't need that. Members that find each other by DNS must start
// without a log (FE47). All start at once, because one alone would wait for the others
// (FE43).
func Deploy(ctx context.Context, c *lab.Cluster, pki *PKI) error {
	nodes := c.Nodes[:c.Spec.Members]
	join := Join{State: StateNew, Token: NewToken()}
	var logs map[string][]byte
	if !c.Spec.ByDNS() {
		join.Cluster = map[string]string{}
		for _, m := range nodes {
			join.Cluster[m.Name] = AdvertisedPeerURL(c.Spec, m)
		}
		if c.Spec.Flags["wal-dir"] == "" {
			var err error
			if logs, err = SeedWAL(join); err != nil {
				return fmt.Errorf("members of the lab: %w", err)
			}
		}
	}
	err := lab.Each(c.Nodes, func(i int, m *lab.Node) error {
		if pki != nil && m.Etcd.PKI != "" {
			if err := pki.Install(ctx, m); err != nil {
				return err
			}
		}
		if i >= len(nodes) {
			return nil
		}
		if err := WriteSettings(ctx, m, NewSettings(c.Spec, m, join)); err != nil {
			return err
		}
		if len(nodes) == 1 || logs == nil {
			return nil
		}
		if err := lab.WriteFile(ctx, m.Host, path.Join(m.Etcd.DataDir, FirstWAL), 0o600, logs[m.Name]); err != nil {
			return fmt.Errorf("data directory of %s: %w", m.Name, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	err = lab.Each(nodes, func(_ int, m *lab.Node) error {
		if err := m.Etcd.Start(ctx); err != nil {
			return WithLog(ctx, m.Etcd, fmt.Errorf("start of %s: %w", m.Name, err))
		}
		return nil
	})
	if err != nil {
		return err
	}
	return WaitReady(ctx, c, nodes...)
}

// WaitReady waits until all nodes follow one leader and a linearizable read is
// answered. It ends early if a process ends. An error has the last lines of the
// member's log.
func WaitReady(ctx context.Context, c *lab.Cluster, nodes ...*lab.Node) error {
	var o Observer
	defer o.Close()
	ctx, dead := context.WithCancelCause(ctx)
	defer dead(nil)
	var look []lab.Status
	var next time.Time
	err := lab.Until(ctx, "a leader that every member follows", func(ctx context.Context) error {
		look = o.look(ctx, c, nodes)
		err := lab.FollowOneLeader(look)
		if err != nil && time.Now().After(next) {
			next = time.Now().Add(100 * time.Millisecond)
			for _, m := range nodes {
				if st, serr := m.Etcd.State(ctx); serr == nil && !st.Running {
					dead(WithCause(ctx, m.Etcd, fmt.Errorf("%s does not run: %s", m.Name, st.Exit)))
				}
			}
		}
		return err
	})
	if err == nil {
		return Serves(ctx, c, nodes...)
	}
	if cause := lab.FindCause(ctx); cause != nil {
		return cause // a process has ended
	}
	for i, s := range look {
		if !s.Up {
			return WithLog(context.WithoutCancel(ctx), nodes[i].Etcd, err)
		}
	}
	return err
}
