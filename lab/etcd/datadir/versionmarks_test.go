package datadir

import (
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

func TestReplayByANewerEtcdKeepsTheVersion(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	WriteBuckets(t, file, map[string]Bucket{"cluster": {"clusterVersion": []byte("3.5.0")}, "meta": nil})
	verify := func(tx *bbolt.Tx) error {
		cluster := tx.Bucket([]byte("cluster")).Get([]byte("clusterVersion"))
		storage := tx.Bucket([]byte("meta")).Get([]byte("storageVersion"))
		if string(cluster) != "3.5.0" || storage != nil {
			t.Errorf("cluster version %q, storage version %q", cluster, storage)
		}
		return nil
	}
	upgrade := func() error {
		WriteBuckets(t, file, map[string]Bucket{"cluster": {"clusterVersion": []byte("3.7.0")}, "meta": {"storageVersion": []byte("3.7.0")}})
		return nil
	}
	if err := errors.Join(keepVersion(file, upgrade), inDatabase(file, verify)); err != nil {
		t.Fatal(err)
	}
}
