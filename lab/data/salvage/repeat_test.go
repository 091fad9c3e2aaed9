package salvage_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab/data/salvage"
)

// A key was deleted on a lost page. Refused requests for old values are not those that made their records.
//
//test:needs labs
func TestRepeatedValueConfirmsNoDeletedKey(t *testing.T) {
	t.Parallel()
	for _, repeated := range [][]string{{"lock"}, {"before", "lock"}, {"before", "lock", "after"}} {
		t.Run(strings.Join(repeated, " "), func(t *testing.T) {
			t.Parallel()
			r := recordRefusedRepeats(t, repeated)
			for _, lost := range [][]string{{"lost page 3"}, {"lost page 3", "the same value"}} {
				w := r.copyMember(t, 1, false)
				w.edit(w.db, func(data []byte) []byte { return clearPagesWith(data, "lost page") })
				for _, text := range lost {
					w.edit(w.wals[0], func(data []byte) []byte {
						return bytes.Replace(data, []byte(text), bytes.ToUpper([]byte(text)), len(repeated))
					})
				}

				a := must(salvageFiles(t, 0, w.dir))(t)
				if a.IsConfirmed("lock") || !a.IsConfirmed("late 8") {
					t.Errorf("the WAL lacks %q: want the late keys confirmed, and not the lock: %+v", lost, a)
				}
			}
		})
	}
}

// recordRefusedRepeats writes some keys, deletes the lock among them, and asks in vain for the same values again.
func recordRefusedRepeats(t *testing.T, keys []string) *recording {
	t.Helper()
	var puts, refused []clientv3.Op
	never := []clientv3.Cmp{clientv3.Compare(clientv3.Version("none"), ">", 0)}
	for _, key := range keys {
		put := clientv3.OpPut(key, "the same value")
		puts = append(puts, put)
		refused = append(refused, clientv3.OpTxn(never, []clientv3.Op{put}, nil))
	}
	return recordOps(t, slices.Concat(fillPages("early "), puts, fillPages("middle "), fillPages("lost page "),
		[]clientv3.Op{clientv3.OpDelete("lock")}, fillPages("lost page again "), refused, fillPages("late ")))
}

func fillPages(prefix string) (ops []clientv3.Op) {
	for i := range 9 {
		ops = append(ops, clientv3.OpPut(fmt.Sprint(prefix, i), strings.Repeat("x", pageSize/3)))
	}
	return ops
}

// An application writes its last values again after the restore. That doesn't make the snapshot a later one.
//
//test:needs labs
func TestRepeatedValueHidesNoRestore(t *testing.T) {
	t.Parallel()
	for _, repeat := range []struct{ values, at int }{{1, 0}, {1, 3}, {1, 6}, {1, 9}, {3, 0}, {3, 10}} {
		t.Run(fmt.Sprint(repeat.values, " after ", repeat.at), func(t *testing.T) {
			t.Parallel()
			c := startOne(newCluster(t, embedded(t)))
			beat := func() {
				for i := range repeat.values {
					must(c.client.Put(t.Context(), fmt.Sprint("heartbeat", i), "alive"))(t)
				}
			}
			for i := range 9 {
				must(c.client.Put(t.Context(), fmt.Sprint("old", i), "v"))(t)
			}
			beat()
			origin := c.saveSnapshot("origin")
			c.stop(1)

			c.restore(origin)
			for i := range 20 {
				if i == repeat.at {
					beat()
				}
				must(c.client.Put(t.Context(), fmt.Sprint("new", i), "v"))(t)
			}
			want, _ := readSnapshot(t, c.saveSnapshot("last"))
			c.kill()

			a := must(salvageFiles(t, 0, c.data(1), origin))(t)
			if got, _ := readSnapshot(t, a.File); !maps.Equal(got, want) || !a.Exact {
				t.Errorf("got %v, want %v: %+v", got, want, a)
			}

			a, err := salvageFiles(t, 0, c.data(1)+"/member/wal", origin)
			if err != nil || a.Exact && a.Keys != len(want) || a.Source != salvage.FromSnapshot {
				t.Errorf("without the database: %v, %+v", err, a)
			}
		})
	}
}

// A restore counts entries anew, so the index of its snapshot names an entry of the new log. Up to there, clients have
// asked for all values of the snapshot again, or the snapshot is compacted.
//
//test:needs labs old-etcds
func TestRefusedRepeatsHideNoRestore(t *testing.T) {
	t.Parallel()
	tryOnVersions(t, listHiddenWrites(), tryHiddenRestore)
}

func tryHiddenRestore(t *testing.T, bin string, hidden []clientv3.Op) {
	t.Helper()
	r := startOne(newCluster(t, bin))
	r.do(append(putOldKeys(), clientv3.OpPut("heartbeat", "alive")))
	must(r.client.Compact(t.Context(), r.revision, clientv3.WithCompactPhysical()))(t)
	origin := r.saveSnapshot("origin")
	r.stop(1)

	r.restore(origin)
	r.do(slices.Concat(hidden, slices.Repeat([]clientv3.Op{changeAt(0, clientv3.OpPut("heartbeat", "alive"))}, 15)))
	later := r.saveSnapshot("later")
	r.do([]clientv3.Op{clientv3.OpPut("late", "1"), changeAt(r.revision+1, clientv3.OpPut("late", "2"))})
	r.kill()
	want, _ := r.at(r.revision)

	for _, snapshot := range []string{origin, later} {
		a := must(salvageFiles(t, 0, r.data(1)+"/member/wal", snapshot))(t)
		if got, _ := readSnapshot(t, a.File); !maps.Equal(got, want) || snapshot == origin && !a.Exact {
			t.Errorf("got  %q\nwant %q\n%+v", got, want, a)
		}
	}
}

// The index of the restored snapshot is beyond the end of the new log, as that of a later snapshot would be.
//
//test:needs labs
func TestRepeatedValueMakesNoSnapshotLater(t *testing.T) {
	t.Parallel()
	for _, isGuarded := range []bool{false, true} {
		t.Run(fmt.Sprint("guarded ", isGuarded), func(t *testing.T) {
			t.Parallel()
			beat := clientv3.OpPut("heartbeat", "alive")
			r := startOne(newCluster(t, embedded(t)))
			r.do(slices.Concat(putOldKeys(), slices.Repeat([]clientv3.Op{makeFailingTxn()}, 30), []clientv3.Op{beat}))
			origin := r.saveSnapshot("origin")
			r.stop(1)

			r.restore(origin)
			r.do([]clientv3.Op{beat, clientv3.OpPut("new", "1")})
			if isGuarded {
				r.do([]clientv3.Op{changeAt(r.revision, clientv3.OpPut("new", "2"))})
			}
			r.readDatabase()
			early := r.copyMember(t, 1, false)
			want, _ := r.at(r.revision)
			r.do([]clientv3.Op{clientv3.OpPut("late", "value")})
			later := r.saveSnapshot("later")
			r.kill()

			for files, isProven := range map[string]bool{early.dir: true, early.dir + "/member/wal": isGuarded} {
				a := must(salvageFiles(t, 0, files, origin))(t)
				if got, _ := readSnapshot(t, a.File); a.Exact != isProven || isProven && !maps.Equal(got, want) {
					t.Errorf("%s: got %q, want %q\n%+v", files, got, want, a)
				}
				a = must(salvageFiles(t, 0, files, later))(t)
				if a.Revision != r.revision || files == early.dir && !a.Exact {
					t.Errorf("%s and a later snapshot: %+v", files, a)
				}
			}
		})
	}
}
