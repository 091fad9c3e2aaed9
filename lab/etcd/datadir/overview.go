package datadir

import (
	"errors"
	"os"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/bbolt"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Overview is what a database holds, without its keys.
type Overview struct {
	Database
	Size     int64
	KeyCount int
}

// ReadOverview is a quick ReadDatabase that only counts the keys.
func ReadOverview(file string) (*Overview, error) {
	o := &Overview{}
	err := inDatabase(file, func(tx *bbolt.Tx) error {
		b := tx.Bucket([]byte("key"))
		if b == nil {
			return errors.New("it has no key bucket")
		}
		present := map[uint64]struct{}{}
		records := b.Cursor()
		for rev, record := records.First(); rev != nil; rev, record = records.Next() {
			o.Last = revisionOf(rev)
			switch key, _, _, ok := keyValue(record); {
			case ok && deleted(rev):
				delete(present, xxhash.Sum64(key))
			case ok:
				present[xxhash.Sum64(key)] = struct{}{}
			}
		}
		o.Size = tx.Size()
		o.KeyCount = len(present)
		return o.readMetadata(tx)
	})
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
