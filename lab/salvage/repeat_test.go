package salvage_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab/salvage"
)

// A key was deleted on a lost page. Refused requests for old values are not those that made their records.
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
func TestRepeatedValueHidesNoRestore(t *testing.T) {
	t.Parallel()
	for _, repeat := range []struct{ values, at int }{{1, 0}, {1, 3}, {1, 6}, {1, 9}, {3, 0}, {3, 10}} {
		t.Run(fmt.Sprint(repeat.values, " after ", repeat.at), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, embedded(t))
			c.start(1, []int{1})
			c.connect()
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
