// Package survey finds out whether the hosts of one cluster have become several clusters. doctor, status,
// adoption, backups and operations all ask it, so they can't contradict each other.
//
// A cluster ID proves little. It is computed from the first member list, so a member that has lost its disk
// can found an empty cluster with the same ID. And member lists may differ only because a member is behind.
package survey

import (
	"cmp"
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Host is what a host has of a member, whether that runs or not.
type Host struct {
	Name            string
	Member, Cluster string        // IDs. A host without them is ignored
	Members         []etcd.Listed // its member list; empty if that is unknown
	Running         bool
	Serves          bool       // it has a leader
	Status          lab.Status // if it answered
	PeerURLs        []string   // at which others look for it
	Configured      []string   // the peer URLs in its setting initial-cluster
	Files           *lab.Node  // to read its database

	data    datadir.DataFiles
	doubted bool // that it has a leader is no evidence
}

// Find compares hosts. It returns a Split for each group of them that belong together and disagree. Hosts belong
// together if one of them lists the address of another. What can't be read is no evidence.
func Find(ctx context.Context, hosts []Host) (out []Split) {
	var known []*Host
	for _, h := range hosts {
		if h.Member != "" {
			known = append(known, &h)
		}
	}
	for _, group := range groupRelated(known) {
		if !slices.ContainsFunc(group, func(h *Host) bool { return !h.follows(group[0]) }) {
			continue
		}
		_ = lab.Each(group, func(_ int, h *Host) error {
			h.data, _ = datadir.ReadDataFiles(ctx, h.Files)
			return nil
		})
		if sides := findSides(ctx, group); len(sides) > 1 {
			out = append(out, newSplit(ctx, sides))
		}
	}
	return out
}

// groupRelated returns the groups that have several hosts.
func groupRelated(hosts []*Host) (groups [][]*Host) {
	for _, h := range hosts {
		var merged []*Host
		groups = slices.DeleteFunc(groups, func(g []*Host) bool {
			related := slices.ContainsFunc(g, func(o *Host) bool { return o.Name != h.Name && (h.names(o) || o.names(h)) })
			if related {
				merged = append(merged, g...)
			}
			return related
		})
		groups = append(groups, append(merged, h))
	}
	return slices.DeleteFunc(groups, func(g []*Host) bool { return len(g) < 2 })
}

// names tells whether a host expects a member at the address of another one.
func (h *Host) names(other *Host) bool {
	return h.listsAddress(other) || other.isAt(h.Configured)
}

func (h *Host) listsAddress(other *Host) bool {
	return slices.ContainsFunc(h.Members, func(m etcd.Listed) bool { return other.isAt(m.PeerURLs) })
}

func (h *Host) isAt(urls []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return !address.IsLocalURL(u) && slices.Contains(h.PeerURLs, u) })
}

// lacks tells that the member list of a host is known, and doesn't have the member of another one.
func (h *Host) lacks(other *Host) bool {
	return len(h.Members) > 0 && !slices.ContainsFunc(h.Members, func(m etcd.Listed) bool { return m.HexID() == other.Member })
}

// hasOtherList tells that both member lists are known, and differ.
func (h *Host) hasOtherList(other *Host) bool {
	ids := func(h *Host) (out []uint64) {
		for _, m := range h.Members {
			out = append(out, m.ID)
		}
		return slices.Sorted(slices.Values(out))
	}
	return len(h.Members) > 0 && len(other.Members) > 0 && !slices.Equal(ids(h), ids(other))
}

// follows tells that two members work together, so that their files need no look.
func (h *Host) follows(other *Host) bool {
	if h.doubted {
		return h == other
	}
	a, b := h.Status, other.Status
	return h == other || h.Serves && other.Serves && h.Cluster == other.Cluster && h.Member != other.Member && !h.hasOtherList(other) &&
		(!a.Up || !b.Up || a.Leader == b.Leader && (a.Applied != b.Applied || a.Revision == b.Revision))
}

func (h *Host) revision() int64 { return cmp.Or(h.Status.Revision, h.data.Revision) }

// voters counts the voting members in its list.
func (h *Host) voters() int { return etcd.Membership{Members: h.Members}.Voters() }

// findSides puts each host to the first side that has nobody from whom it is apart. The newest come first.
func findSides(ctx context.Context, group []*Host) (sides [][]*Host) {
	byRevision := slices.Clone(group)
	slices.SortStableFunc(byRevision, func(a, b *Host) int {
		return cmp.Or(cmp.Compare(b.revision(), a.revision()), cmp.Compare(b.data.Applied, a.data.Applied))
	})
	for _, h := range byRevision {
		at := slices.IndexFunc(sides, func(side []*Host) bool {
			apart := func(o *Host) bool { return isOtherCluster(h, o, group) || isOtherCluster(o, h, group) }
			return !slices.ContainsFunc(side, apart) && (h.follows(side[0]) || !haveParted(ctx, h, side[0]))
		})
		if at < 0 {
			at, sides = len(sides), append(sides, nil)
		}
		sides[at] = append(sides[at], h)
	}
	return sides
}

// isOtherCluster tells from IDs, lists and revisions that b is not of the cluster of a.
func isOtherCluster(a, b *Host, group []*Host) bool {
	switch {
	case a.Cluster != b.Cluster:
		return true
	case a.Member == b.Member: // both were restored with the same flags, or a disk was copied
		return a.Running && b.Running || len(a.Members) == 1
	case !a.lacks(b) || !a.Serves && len(a.Members) > 1: // a single member serves as soon as it starts
		return false
	case a.Serves && b.Serves && a.Status.Up && b.Status.Up:
		return a.Status.Leader != b.Status.Leader
	case b.Serves:
		return len(a.Members) == 1
	case a.Status.Role == "leader" && a.revision() < b.revision(): // a leader has all that was committed
		return true
	}
	// Members that were left behind, as by --force-new-cluster, elect a leader if they are enough.
	left := slices.DeleteFunc(slices.Clone(group), func(o *Host) bool { return !a.lacks(o) || len(o.Members) == 0 || o.lacks(o) || o.hasOtherList(b) })
	return b.voters() > 0 && len(left) >= lab.Quorum(b.voters())
}

// haveParted tells that two databases have different changes at one revision. Another value of the same key
// may be damage, so it counts only if the member lists differ too.
func haveParted(ctx context.Context, a, b *Host) bool {
	const compared = 8
	upTo := min(a.data.Revision, b.data.Revision)
	if upTo <= 1 {
		return false
	}
	var changes [2][]datadir.StoredChange
	_ = lab.Each([]*Host{a, b}, func(i int, h *Host) error {
		changes[i], _ = datadir.ReadChanges(ctx, h.Files, upTo, compared)
		return nil
	})
	return slices.ContainsFunc(changes[0], func(x datadir.StoredChange) bool {
		return slices.ContainsFunc(changes[1], func(y datadir.StoredChange) bool {
			return x.Revision == y.Revision && x.Sub == y.Sub && (x.Key != y.Key || x.Sum != y.Sum && a.hasOtherList(b))
		})
	})
}
