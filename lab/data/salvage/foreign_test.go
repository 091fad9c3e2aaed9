package salvage_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
)

// mixUp is two clusters. The database of the foreign one ends up beside the WAL of ours.
type mixUp struct {
	shared      int  // this write is the same in both, counted from 1
	lost        int  // so many of our first writes are not in the WAL
	isCompacted bool // the foreign database has lost its last put to a deletion and a compaction
	isGuarded   bool // we update as Kubernetes does, which fails on the foreign database without a conflict
	hasOtherIDs bool // clusters with the same addresses have the same IDs
}

const foreignWrites = 10

//test:needs labs old-etcds
func TestForeignDatabaseBesideTheWALIsNotExact(t *testing.T) {
	t.Parallel()
	cases := map[string]mixUp{
		"nothing in common":     {lost: 1, isGuarded: true},
		"one value in common":   {lost: 1, isGuarded: true, shared: 5},
		"the same last value":   {lost: 1, shared: foreignWrites},
		"compacted":             {lost: 1, isGuarded: true, isCompacted: true},
		"only later updates":    {lost: foreignWrites, isGuarded: true},
		"only later, other IDs": {lost: foreignWrites, hasOtherIDs: true},
	}
	tryOnVersions(t, cases, tryMixUp)
}

func tryMixUp(t *testing.T, bin string, c mixUp) {
	t.Helper()
	ours := startOne(newCluster(t, bin))
	writes := c.listOurWrites()
	ours.do(writes[:foreignWrites])
	early := ours.finish().copyMember(t, 1, false)
	ours.start(1, ours.members)
	ours.connect()
	ours.do(writes[foreignWrites:])

	w := ours.finish().copyMember(t, 1, false)
	w.edit(w.wals[0], func(data []byte) []byte { return bytes.ReplaceAll(data, []byte("lost value"), []byte("unreadable")) })
	copyFile(t, early.db, w.db)
	if a := must(salvageFiles(t, 0, w.dir))(t); !a.Exact || a.Revision != ours.revision {
		t.Errorf("with its own database: %+v", a)
	}

	copyFile(t, c.recordForeign(t, ours.cluster).copyMember(t, 1, false).db, w.db)
	if a := must(salvageFiles(t, 0, w.dir))(t); a.Exact {
		t.Errorf("with a foreign database: %+v", a)
	}

	files := must(salvage.Open(t.Context(), []string{w.dir}, salvage.Options{}))(t)
	defer func() { testenv.Must(t, files.Close()) }()
	coverage := must(files.History(t.Context(), func(salvage.Change) error { return nil }))(t)
	if !strings.Contains(fmt.Sprint(coverage.Notes), "two histories") {
		t.Errorf("the history has no warning: %q", coverage.Notes)
	}
}

func (c mixUp) listOurWrites() (ops []clientv3.Op) {
	revision := 0 // of the counter
	for n := 1; n <= 2*foreignWrites; n++ {
		value := fmt.Sprint("value ", n)
		if n <= c.lost {
			value = "lost " + value
		}
		op := clientv3.OpPut("counter", value)
		if n == c.shared {
			op = clientv3.OpPut("counter", "shared")
		}
		if c.isGuarded {
			isUnchanged := clientv3.Compare(clientv3.ModRevision("counter"), "=", revision)
			op = clientv3.OpTxn([]clientv3.Cmp{isUnchanged}, []clientv3.Op{op}, nil)
		}
		ops = append(ops, op)
		revision = n + 1
	}
	return ops
}

func (c mixUp) recordForeign(t *testing.T, ours *cluster) *recording {
	t.Helper()
	other := newCluster(t, ours.bin)
	other.network = ours.network
	if c.hasOtherIDs {
		other.network += "1"
	}

	var ops []clientv3.Op
	for n := 1; n <= foreignWrites; n++ {
		op := clientv3.OpPut(fmt.Sprint("foreign ", n), "value")
		if n == c.shared {
			op = clientv3.OpPut("counter", "shared")
		}
		if n > c.shared && c.shared > 0 {
			op = clientv3.OpPut("counter", fmt.Sprint("foreign ", n))
		}
		ops = append(ops, op)
	}

	r := startOne(other)
	r.do(ops)
	if c.isCompacted {
		r.do([]clientv3.Op{clientv3.OpDelete(fmt.Sprint("foreign ", foreignWrites))})
		must(r.client.Compact(t.Context(), r.revision, clientv3.WithCompactPhysical()))(t)
	}
	return r.finish()
}
