package datadir

import (
	"bytes"
	"errors"

	"go.etcd.io/bbolt"
)

// versionMark is a record by which etcd refuses a database of a newer release. A nil value means that it is missing.
type versionMark struct {
	bucket, key string
	value       []byte
}

// keepVersion undoes the upgrade that a newer etcd makes to a database while replay runs. From 3.4 to 3.7 that is only its marks.
func keepVersion(file string, replay func() error) error {
	marks := []versionMark{{bucket: "meta", key: "storageVersion"}, {bucket: "cluster", key: "clusterVersion"}}
	unreadable := inDatabase(file, func(tx *bbolt.Tx) error {
		for i, mark := range marks {
			if b := tx.Bucket([]byte(mark.bucket)); b != nil {
				marks[i].value = bytes.Clone(b.Get([]byte(mark.key)))
			}
		}
		return nil
	})
	if err := replay(); err != nil || unreadable != nil { // etcd may make a database from the WAL alone.
		return err
	}

	db, err := bbolt.Open(file, 0o600, &bbolt.Options{NoFreelistSync: true})
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bbolt.Tx) error { return errors.Join(marks[0].write(tx), marks[1].write(tx)) })
	return errors.Join(err, db.Close())
}

func (m versionMark) write(tx *bbolt.Tx) error {
	b, err := tx.CreateBucketIfNotExists([]byte(m.bucket))
	switch {
	case err != nil:
		return err
	case m.value == nil:
		return b.Delete([]byte(m.key))
	}
	return b.Put([]byte(m.key), m.value)
}
