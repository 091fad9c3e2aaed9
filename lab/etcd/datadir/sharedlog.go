package datadir

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
)

// CompareLogs finds out what members have committed that other members never had: out[i][j] is what
// the first one has and the second one lacks. Logs that could not be read are empty.
func CompareLogs(ctx context.Context, nodes []*lab.Node, logs []Log) ([][]OnlyCopy, error) {
	out := make([][]OnlyCopy, len(nodes))
	err := lab.Each(nodes, func(i int, m *lab.Node) error {
		out[i] = make([]OnlyCopy, len(nodes))
		from, to := make([]uint64, len(nodes)), make([]uint64, len(nodes))
		first := logs[i].Commit + 1
		for j, other := range nodes {
			if i == j {
				continue
			}
			shared, known := logs[i].Shared(logs[j])
			if !known && logs[i].End.Index < logs[j].End.Index {
				// The other log is much longer. One of its older files may have the end of this log.
				if old, err := readLogAt(ctx, other, logs[i].Commit); err == nil {
					shared, known = logs[i].Shared(old)
				}
			}
			if !known {
				out[i][j].Unknown = fmt.Sprintf("the logs of %s and %s have no entry in common", m.Name, other.Name)
				continue
			}
			from[j], to[j] = shared+1, logs[i].Commit
			if logs[j].End.Index >= to[j] {
				if _, last := logs[i].parted(logs[j]); last > 0 {
					to[j] = min(to[j], last)
				}
			}
			first = min(first, from[j])
		}
		if first > logs[i].Commit {
			return nil
		}
		entries, err := ReadEntries(ctx, m, first)
		for j := range nodes {
			if from[j] > 0 {
				out[i][j].addChanges(entries, from[j], to[j])
			}
		}
		return err
	})
	return out, err
}

// Shared finds the last entry that two logs have in common. It compares their contents, because
// a cluster with disks from an earlier time uses the same terms and indexes again. known is false
// if no entry is in the files of both.
func (l Log) Shared(other Log) (index uint64, known bool) {
	first := max(l.first(), other.first())
	last := min(l.End.Index, other.End.Index)
	for at := first; at <= last; at++ {
		if l.sums[at-l.first()] != other.sums[at-other.first()] {
			return at - 1, true
		}
	}
	return last, first <= last
}

// FollowsUpTo is the end of the log, or the last entry before it is seen to differ from another log.
func (l Log) FollowsUpTo(other Log) uint64 {
	if shared, known := l.Shared(other); known && shared < min(l.End.Index, other.End.Index) {
		return shared
	}
	return l.End.Index
}

// parted finds the first and the last entry that differ in two logs, of those that were read of both.
// Logs that have parted may continue with the same entries: etcd compares only terms and indexes.
// Without a difference, from is behind to.
func (l Log) parted(other Log) (from, to uint64) {
	shared, known := l.Shared(other)
	if !known {
		return 1, 0
	}
	to = min(l.End.Index, other.End.Index)
	for to > shared && l.sums[to-l.first()] == other.sums[to-other.first()] {
		to--
	}
	return shared + 1, to
}

// first is the index of the first entry that was read.
func (l Log) first() uint64 { return l.End.Index + 1 - uint64(len(l.sums)) }
