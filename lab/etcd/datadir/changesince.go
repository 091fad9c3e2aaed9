package datadir

import (
	"bytes"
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

// mostReadChanges is a limit, because each page of a database is a command on the host.
const mostReadChanges = 1000

// findDivergedKeys is for a member whose log has no change beyond a snapshot. It may still have applied a write that the snapshot's
// member has skipped. Deletions prove nothing, because leases end by themselves.
func findDivergedKeys(d *storedDatabase, revision int64) (only OnlyCopy, err error) {
	read := 0
	err = d.backwards("key", func(rev, record []byte) bool {
		read++
		if revisionOf(rev) <= revision || read > mostReadChanges {
			return false
		}
		key, _, _, ok := keyValue(record)
		isOfClient := ok && len(key) > 0 && !bytes.HasPrefix(key, []byte(lab.OwnPrefix))
		if isOfClient && !deleted(rev) {
			only.add(string(key))
		}
		return true
	})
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
	isLogKnown := index > 0 && only.Unknown == ""
	switch {
	case err != nil, isLogKnown && only.Any():
		return only, err
	case isLogKnown:
		return findDivergedKeys(d, revision)
	}
	n, damaged := 0, error(nil)
	err = d.backwards("key", func(rev, record []byte) bool {
		if revisionOf(rev) <= revision {
			return false
		}
		if n++; n > mostReadChanges {
			only.Unknown = fmt.Sprintf("only the last %d changes in its database were read", mostReadChanges)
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
