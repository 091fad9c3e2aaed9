package restore

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

func TestOnlyTheSnapshotOfAnotherClusterIsAnotherHistory(t *testing.T) {
	known := knownClusters{ids: []string{etcd.HexID(1)}}
	for id, want := range map[uint64]bool{1: false, 2: true} {
		r := &Restore{Foreign: true}
		err := r.checkCluster(known, &datadir.Database{Members: []etcd.Listed{{ID: id}}})
		if err != nil || r.Decided.OtherHistory != want {
			t.Errorf("member %d: another history: %t, %v", id, r.Decided.OtherHistory, err)
		}
	}
}
