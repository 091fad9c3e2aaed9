package datadir

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/etcdrill/etcdrill/lab"
)

// InDir is a node as if its data was in another directory of its host, such as one that an operation has kept.
func InDir(m *lab.Node, dir string) *lab.Node {
	other := *m
	if dir != m.Etcd.DataDir {
		other.Etcd.WALDir = ""
	}
	other.Etcd.DataDir = dir
	return &other
}

// FindLoggedChanges finds the changes in a member's log after an entry, committed or not. The member may run.
func FindLoggedChanges(ctx context.Context, m *lab.Node, after uint64) (OnlyCopy, error) {
	var only OnlyCopy
	entries, err := ReadEntries(ctx, m, after+1)
	only.addChanges(entries, after+1, math.MaxUint64)
	if len(entries) > 0 && entries[0].Index > after+1 {
		only.Unknown = fmt.Sprintf("etcd has deleted its log before entry %d", entries[0].Index)
	}
	return only, err
}

// FindChangesSince finds the changes that a stopped member has beyond a snapshot of its cluster. index is the
// last log entry in the snapshot, or 0 if that is not known.
func FindChangesSince(ctx context.Context, m *lab.Node, revision int64, index uint64) (OnlyCopy, error) {
	d, err := openStoredDatabase(ctx, m)
	if err != nil {
		return OnlyCopy{}, err
	}
	after := index
	if index == 0 {
		if after, err = d.applied(); err != nil {
			return OnlyCopy{}, err
		}
	}
	only, err := FindLoggedChanges(ctx, m, after)
	if err != nil || index > 0 && only.Unknown == "" {
		return only, err
	}
	const most = 1000 // each page is a command on the host
	n, damaged := 0, error(nil)
	err = d.backwards("key", func(rev, record []byte) bool {
		if revisionOf(rev) <= revision {
			return false
		}
		if n++; n > most {
			only.Unknown = fmt.Sprintf("only the last %d changes in its database were read", most)
			return false
		}
		if key, _, _, ok := keyValue(record); ok && len(record) > 0 {
			only.add(string(key))
		} else if len(record) > 0 { // an empty one is what a revision bump leaves (FE14)
			damaged = errDamagedPage
		}
		return damaged == nil
	})
	return only, errors.Join(err, damaged)
}
