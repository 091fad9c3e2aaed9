package nextstart

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

func TestAStopIsRefusedIfTheWALLacksAppliedEntries(t *testing.T) {
	members := map[string]string{"etcd1": "http://192.0.2.1:2380"}
	logs, err := datadir.SeedWAL(settings.Join{Cluster: members, Token: "t", State: settings.StateNew})
	testenv.Must(t, err)
	e := newSilentCluster(nil)
	m := e.Nodes[0]
	m.Host = testenv.Host{}
	m.Etcd.DataDir = t.TempDir()
	wal := datadir.UsualWAL(m.Etcd.DataDir)
	testenv.Must(t, os.MkdirAll(wal, 0o700))
	testenv.Must(t, os.WriteFile(filepath.Join(wal, filepath.Base(datadir.FirstWAL)), logs["etcd1"], 0o600))

	for applied, want := range map[uint64]lab.Verdict{1: lab.Pass, 2: lab.Fail} {
		if err := checkWALUpTo(t.Context(), e, m, applied); lab.VerdictOf(err) != want {
			t.Errorf("with %d applied entries: %v, want %s", applied, err, want)
		}
	}
}
