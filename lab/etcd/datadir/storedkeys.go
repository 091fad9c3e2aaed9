package datadir

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// StoredKeys has the keys of a database, each with a checksum of its present value.
type StoredKeys map[string]uint64

// ReadStoredKeys reads a member's database. It holds the whole file in memory.
func ReadStoredKeys(ctx context.Context, m *lab.Node) (StoredKeys, error) {
	var file bytes.Buffer
	if err := m.Host.Get(ctx, DatabasePath(m.Etcd.DataDir), &file); err != nil {
		return nil, err
	}
	d, err := openPages(func(offset, length int64) ([]byte, error) {
		if offset < 0 || offset > int64(file.Len()) {
			return nil, errDamagedPage
		}
		return file.Bytes()[offset:min(offset+length, int64(file.Len()))], nil
	})
	if err != nil {
		return nil, err
	}

	keys := StoredKeys{}
	seen := map[uint64]bool{}
	err = d.backwards("key", func(rev, record []byte) bool {
		key, value, _, ok := keyValue(record)
		isLatest := ok && !seen[etcd.Sum(key)]
		seen[etcd.Sum(key)] = true
		if isLatest && !deleted(rev) && len(key) > 0 { // A revision bump leaves a record without a key (FE14).
			keys[string(key)] = etcd.Sum(value)
		}
		return ctx.Err() == nil
	})
	return keys, errors.Join(err, ctx.Err())
}

// FindUnique finds the keys that none of the others has with the same value.
func (keys StoredKeys) FindUnique(others []StoredKeys) (only OnlyCopy) {
	for key, sum := range keys {
		if !slices.ContainsFunc(others, func(other StoredKeys) bool { return other[key] == sum }) {
			only.add(key)
		}
	}
	return only
}
