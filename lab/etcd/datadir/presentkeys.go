package datadir

import (
	"fmt"

	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// PresentKey is a key that a database has at its last revision. Key and Value are only valid until the callback returns.
type PresentKey struct {
	Key, Value        []byte
	Created, Modified int64 // revisions
	Lease             int64
}

// EachPresentKey calls do with each key of a database file, the most recently changed one first.
func EachPresentKey(file string, do func(PresentKey)) error {
	return inWholeDatabase(file, withKeys(func(keys *bbolt.Bucket) error {
		seen := map[uint64]struct{}{}
		records := keys.Cursor()
		for rev, record := records.Last(); rev != nil; rev, record = records.Prev() {
			if len(record) == 0 { // left by a revision bump (FE14)
				continue
			}
			key, value, lease, ok := keyValue(record)
			if !ok {
				return fmt.Errorf("revision %d: its record cannot be read", revisionOf(rev))
			}

			name := etcd.Sum(key)
			if _, isOutdated := seen[name]; isOutdated {
				continue
			}
			seen[name] = struct{}{}
			if !deleted(rev) {
				do(PresentKey{Key: key, Value: value, Created: readCreateRevision(record), Modified: revisionOf(rev), Lease: lease})
			}
		}
		return nil
	}))
}

func readCreateRevision(record []byte) (revision int64) {
	etcd.Fields(record, func(field protowire.Number, typ protowire.Type, body []byte) {
		if field == 2 && typ == protowire.VarintType {
			number, _ := protowire.ConsumeVarint(body)
			revision = int64(number)
		}
	})
	return revision
}

// FileMembers reads only the members that a database file lists.
func FileMembers(file string) (members []etcd.Listed, err error) {
	err = inDatabase(file, func(tx *bbolt.Tx) error {
		members, err = listed(tx)
		return err
	})
	return members, err
}
