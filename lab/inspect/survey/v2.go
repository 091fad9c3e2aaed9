package survey

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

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
		if there, err := etcd.Exists(ctx, m, path.Join(m.Etcd.DataDir, "member")); err == nil && !there {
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

func describeV2Keys(m *lab.Node, keys datadir.OnlyCopy) string {
	return fmt.Sprintf("%s has up to %s (enable-v2), such as %q", m.Name, lab.Counted(keys.Count, "v2 key"), keys.Keys[0])
}

// readV2Keys also finds keys that are left from a time when the member served that API.
func (r *Record) readV2Keys(ctx context.Context, m *lab.Node) {
	if keys := datadir.FindV2Keys(ctx, m, r.Log); keys.Any() {
		r.V2Keys = describeV2Keys(m, keys)
		return
	}
	r.V2Keys = DescribeV2Keys(ctx, []*lab.Node{m})
}
