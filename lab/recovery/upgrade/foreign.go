package upgrade

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// This file is about clusters that another tool has set up. They are only checked and copied.

// refuseForeign refuses members whose programs and certificates were there before the lab.
func refuseForeign(e *lab.Env) error {
	for _, m := range e.Nodes {
		if m.IsFound() {
			return &operation.OnlyLabsError{Member: m.Name}
		}
	}
	return nil
}

// locator says where a member's owner has given a setting. It returns "" if that is unknown.
type locator func(key string) string

func newLocator(ctx context.Context, e *lab.Env, m *lab.Node) locator {
	return func(key string) string { return nextstart.LocateSetting(ctx, e, m, key) }
}

// checkAsClient finds the obstacles that show without the members' files. releases has the release of each member.
func (o *obstacles) checkAsClient(ctx context.Context, e *lab.Env, releases map[string]string, will string) {
	to := versions.Numbers(will)[1]
	for _, m := range e.Nodes {
		if releases[m.Name] == "" {
			continue
		}
		from := versions.Numbers(releases[m.Name])[1]
		o.checkSettings(m, nil, from, to, newLocator(ctx, e, m))
		if from < 6 && to == 6 && etcd.ShowsV2Keys(ctx, e.Cluster, m) {
			o.add(m.Name, "the v2 store has keys. etcd 3.6 won't start with them")
		}
	}
	e.Note("", "not checked: the members' files, which can also block an upgrade. With ssh, `%s` checks them",
		lab.EtcdrillHere("upgrade", "--to", will, "--dry-run", "--inventory", "FILE"))
}
