package state

import (
	"context"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/inspect/survivor"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
)

// GivesUpV2 is what a plan says if it makes a new cluster of members that have v2 keys.
const GivesUpV2 = "all v2 keys, because a snapshot can't hold them"

// FindV2Servers finds the members whose settings have enable-v2.
func FindV2Servers(ctx context.Context, members []*lab.Node) []*lab.Node {
	return slices.DeleteFunc(slices.Clone(members), func(m *lab.Node) bool {
		s, err := settings.Read(ctx, m)
		if err != nil {
			s = settings.Found(m)
		}
		return !s.IsOn(settings.EnableV2)
	})
}

// DescribeV2Keys says which v2 keys the members have that serve that API. It is empty if they are known to have none.
func DescribeV2Keys(ctx context.Context, members []*lab.Node) string {
	for _, m := range FindV2Servers(ctx, members) {
		if there, err := etcd.Exists(ctx, m, control.MemberDir(m)); err == nil && !there {
			continue
		}
		log, err := datadir.ReadStoredLog(ctx, m)
		if err != nil {
			return fmt.Sprintf("%s has enable-v2 set, and its v2 keys can't be counted: %s", m.Name, err)
		}
		switch keys := datadir.FindV2Keys(ctx, m, log); {
		case keys.Any():
			return describeV2Keys(m, keys)
		case keys.Unknown != "":
			return fmt.Sprintf("%s has enable-v2 set, and %s", m.Name, keys.Unknown)
		}
	}
	return ""
}

// DescribeStoredV2Keys also finds keys that are left from a time when the members served that API.
func DescribeStoredV2Keys(ctx context.Context, s survivor.Set) string {
	for i, m := range s.Nodes {
		if keys := datadir.FindV2Keys(ctx, m, s.Logs[i]); keys.Any() {
			return describeV2Keys(m, keys)
		}
	}
	return DescribeV2Keys(ctx, s.Nodes)
}

func describeV2Keys(m *lab.Node, keys datadir.OnlyCopy) string {
	return fmt.Sprintf("%s has up to %s (enable-v2), such as %q", m.Name, lab.Counted(keys.Count, "v2 key"), keys.Keys[0])
}
