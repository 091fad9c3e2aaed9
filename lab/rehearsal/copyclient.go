package rehearsal

import (
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
)

// completeFromClientPort fills the Spec for an original of which only the client ports are within reach.
func (c *Copy) completeFromClientPort(ctx context.Context, e *lab.Env) {
	var defaults lab.Spec
	drill.Defaults(&defaults)
	c.Spec.Heartbeat, c.Spec.Election = defaults.Heartbeat, defaults.Election
	c.Spec.Slower = 0 // Only the way to the original is slow.

	if !slices.ContainsFunc(e.Nodes, func(m *lab.Node) bool { return len(m.Etcd.Started) > 0 }) {
		c.note("a client can't read the members' settings. The copy has their quota, and otherwise etcd's defaults")
	}
	for _, m := range e.Nodes {
		if quota, err := etcd.ReadQuota(ctx, m); err == nil {
			c.Spec.Quota = max(c.Spec.Quota, lab.Bytes(quota))
		}
	}
	if c.Spec.Quota == 0 {
		c.Spec.Quota = 8 << 30
		c.note("the members' quota is unknown, so the copy has one of %s", c.Spec.Quota)
	}
}

// takeRelease gives the copy the published etcd of a version, for members whose own program can't be used.
func (c *Copy) takeRelease(ctx context.Context, e *lab.Env, version string) error {
	version = release.Core(version)
	if _, err := release.Find(ctx, version, release.Options{Say: func(what string) { e.Note("", "%s", what) }}); err != nil {
		return err
	}
	c.Spec.Etcd = version
	return nil
}
