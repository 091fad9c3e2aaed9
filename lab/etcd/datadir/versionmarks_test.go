package datadir

import (
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

func TestReplayByANewerEtcdKeepsTheVersion(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	write := func(cluster string, storage []byte) error {
		db, err := bbolt.Open(file, 0o600, nil)
		if err != nil {
			return err
		}
		err = db.Update(func(tx *bbolt.Tx) error {
			return errors.Join(versionMark{"cluster", "clusterVersion", []byte(cluster)}.write(tx),
				versionMark{"meta", "storageVersion", storage}.write(tx))
		})
		return errors.Join(err, db.Close())
	}
	verify := func(tx *bbolt.Tx) error {
		cluster := tx.Bucket([]byte("cluster")).Get([]byte("clusterVersion"))
		storage := tx.Bucket([]byte("meta")).Get([]byte("storageVersion"))
		if string(cluster) != "3.5.0" || storage != nil {
			t.Errorf("cluster version %q, storage version %q", cluster, storage)
		}
		return nil
	}
	upgrade := func() error { return write("3.7.0", []byte("3.7.0")) }
	if err := errors.Join(write("3.5.0", nil), keepVersion(file, upgrade), inDatabase(file, verify)); err != nil {
		t.Fatal(err)
	}
}
