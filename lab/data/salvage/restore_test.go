package salvage_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
)

// makeRestored returns a stopped cluster that was restored from origin. abandoned has a write that the restore gave up.
func makeRestored(t *testing.T, guarded bool, flags ...string) (c *cluster, origin, abandoned string) {
	t.Helper()
	c = startOne(newCluster(t, embedded(t))).cluster
	for i := range 5 {
		must(c.client.Put(t.Context(), fmt.Sprint("old", i), "v"))(t)
	}
	origin = c.saveSnapshot("origin")
	must(c.client.Put(t.Context(), "abandoned", "v"))(t)
	abandoned = c.saveSnapshot("abandoned")
	c.stop(1)

	c.restore(origin, flags...)
	var revision int64
	for i := range 20 {
		revision = must(c.client.Put(t.Context(), fmt.Sprint("new", i), "v"))(t).Header.Revision
	}
	if guarded {
		isUnchanged := clientv3.Compare(clientv3.ModRevision("new19"), "=", revision)
		must(c.client.Txn(t.Context()).If(isUnchanged).Then(clientv3.OpPut("new19", "w")).Commit())(t)
	}
	must(c.client.Compact(t.Context(), revision, clientv3.WithCompactPhysical()))(t)
	c.saveSnapshot("last")
	c.kill()
	return c, origin, abandoned
}

//test:needs labs
func TestReplayFollowsARestoreAndRefusesTheAbandonedTimeline(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"plain": nil, "bumped": {"--bump-revision=1000000", "--mark-compacted"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, origin, abandoned := makeRestored(t, true, flags...)
			want, _ := readSnapshot(t, filepath.Join(c.dir, "last"))
			for _, files := range []string{c.data(1), c.data(1) + "/member/wal"} {
				a := must(salvageFiles(t, 0, files, origin))(t)
				if got, _ := readSnapshot(t, a.File); !maps.Equal(got, want) || !a.Exact || a.Unconfirmed > 0 {
					t.Errorf("%s: got %v, want %v: %+v", files, got, want, a)
				}
				_, err := salvageFiles(t, 0, files, abandoned)
				wantExit(t, exit.Usage, "don't belong together", err)
			}
		})
	}
}

//test:needs labs
func TestUnprovenOriginNeedsTheUsersWord(t *testing.T) {
	t.Parallel()
	c, origin, abandoned := makeRestored(t, false)
	wal := c.data(1) + "/member/wal"
	if a := must(salvageFiles(t, 0, wal, abandoned))(t); a.Exact || a.Entries > 0 || len(a.Missing) != 20 {
		t.Errorf("two timelines were mixed, or the later writes are not named: %+v", a)
	}

	files := must(salvage.Open(t.Context(), []string{wal}, salvage.Options{RestoredFrom: origin}))(t)
	defer func() { testenv.Must(t, files.Close()) }()
	if a := must(files.Save(t.Context(), t.TempDir()+"/saved.db", 0))(t); a.Exact || a.Keys != 25 {
		t.Errorf("%+v", a)
	}
}
