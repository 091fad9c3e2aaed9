package ssh

import (
	"context"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// endGameDay thaws the members and deletes the keys of the load. The repair may have failed, so the agents must go even
// if that is not possible. Keys that stay have a lease.
func endGameDay(ctx context.Context, c *lab.Cluster) {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(5*time.Second))
	defer cancel()
	_ = lab.Each(c.Nodes, func(_ int, m *lab.Node) error { return m.Etcd.Signal(ctx, "CONT") })
	_ = etcd.RemoveOwn(ctx, c)
}
