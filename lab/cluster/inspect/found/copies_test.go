package found_test

import (
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// writeAndStop returns a stopped member that has a revision for each key.
func writeAndStop(t *testing.T, keys ...string) *lab.Node {
	t.Helper()
	l := labtest.Up(t, 1, 0, nil)
	for _, key := range keys {
		l.Put(t, key, "1")
	}
	if err := etcd.Stop(t.Context(), l.Env, l.Nodes[0]); err != nil {
		t.Fatal(err)
	}
	return l.Nodes[0]
}

//test:needs labs
func TestCopyWithOtherWritesIsFoundBelowTheMembersRevision(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	member := writeAndStop(t, "old", "second", "third")
	for last, want := range map[string]bool{"second": false, "forgotten": true} {
		aside := datadir.Place{Member: filepath.Join(writeAndStop(t, "old", last).Etcd.DataDir, "member")}
		if got := new(survey.Record).HasPartedFrom(t.Context(), member, aside, 3); got != want {
			t.Errorf("a copy that ends with %s has parted: %t, want %t", last, got, want)
		}
	}
}
