package datadir

import (
	"errors"
	"hash/maphash"
	"os"

	"go.etcd.io/bbolt"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Overview is what a database holds, without its keys.
type Overview struct {
	Database
	Size     int64
	KeyCount int
}

// keySet counts the present keys without keeping their names.
type keySet struct {
	seed maphash.Seed
	sums map[uint64]struct{}
}

func newKeySet() keySet { return keySet{seed: maphash.MakeSeed(), sums: map[uint64]struct{}{}} }

func (s keySet) note(rev, key, _ []byte) {
	if sum := maphash.Bytes(s.seed, key); deleted(rev) {
		delete(s.sums, sum)
	} else {
		s.sums[sum] = struct{}{}
	}
}

// ReadOverview is a quick ReadDatabase that only counts the keys.
func ReadOverview(file string) (*Overview, error) {
	o := &Overview{}
	err := inWholeDatabase(file, withKeys(func(keys *bbolt.Bucket) error {
		present := newKeySet()
		records := keys.Cursor()
		for rev, record := records.First(); rev != nil; rev, record = records.Next() {
			if key, _, _, ok := keyValue(record); ok {
				present.note(rev, key, nil)
			}
		}
		o.Size = keys.Tx().Size()
		o.KeyCount = len(present.sums)
		return o.readMetadata(keys)
	}))
	return o, err
}

// ResetPasswordInPlace changes a password in a private copy of a snapshot, which then has no checksum.
func ResetPasswordInPlace(file string, l etcd.Login) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	const sector = 512
	if err := errors.Join(os.Chmod(file, 0o600), os.Truncate(file, info.Size()/sector*sector)); err != nil {
		return err
	}
	db, err := bbolt.Open(file, 0o600, &bbolt.Options{NoSync: true, NoFreelistSync: true})
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bbolt.Tx) error { return resetPassword(tx, l) })
	return errors.Join(err, db.Close())
}
