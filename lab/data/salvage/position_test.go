package salvage_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A scan can find records that are newer than the root page, and that the WAL has lost.
// Older requests must not be replayed over them.
//
//test:needs labs
func TestDatabaseAheadOfItsLog(t *testing.T) {
	t.Parallel()
	lastWrites := map[string]clientv3.Op{
		"a new value":      clientv3.OpPut("counter", "the last value"),
		"a repeated value": clientv3.OpPut("counter", "value 3"),
		"a deletion":       clientv3.OpDelete("counter"),
	}
	for name, last := range lastWrites {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := recordCounter(t, last)
			want, _ := r.at(r.revision)

			for _, damage := range []string{"cut", "gap"} {
				w := r.copyMember(t, 1, false)
				w.edit(w.db, outdateRoot)
				w.edit(w.wals[0], func(data []byte) []byte { return loseLastCounter(data, damage) })

				a := must(salvageFiles(t, 0, w.dir))(t)
				got, _ := readSnapshot(t, a.File)
				if a.Exact || a.Revision != r.revision || !maps.Equal(got, want) {
					t.Errorf("%s: got %q, want %q at revision %d\n%+v", damage, got, want, r.revision, a)
				}
			}
		})
	}
}

// If the revisions before the last record are lost too, they can't be counted off in the log: some requests have failed.
//
//test:needs labs
func TestLostPagesBeforeALostEntry(t *testing.T) {
	t.Parallel()
	for _, last := range []string{"the last value", "value 15"} {
		t.Run(last, func(t *testing.T) {
			t.Parallel()
			r := recordAmongFailures(t, last)
			want, _ := r.at(r.revision)

			for _, damage := range []string{"cut", "gap"} {
				w := r.copyMember(t, 1, false)
				w.edit(w.db, func(data []byte) []byte { return clearPagesWith(outdateRoot(data), "lost page") })
				w.edit(w.wals[0], func(data []byte) []byte { return loseLastCounter(data, damage) })
				w.edit(w.wals[0], func(data []byte) []byte { // so that the WAL alone is not enough
					return bytes.Replace(data, []byte("early 0"), []byte("garbage"), 1)
				})

				a := must(salvageFiles(t, 0, w.dir))(t)
				got, _ := readSnapshot(t, a.File)
				isAmbiguous := last == "value 15" // the WAL has an earlier request that fits the record
				isAdmitted := isAmbiguous && !a.IsConfirmed("counter") && slices.Contains(a.Doubtful, "counter")
				if a.Exact || got["counter"] != want["counter"] && !isAdmitted {
					t.Errorf("%s: got %q, want %q\n%+v", damage, got["counter"], want["counter"], a)
				}
				if got["filler"] == "" {
					t.Errorf("%s: a key that the WAL has is missing\n%+v", damage, a)
				}
			}
		})
	}
}

// recordAmongFailures overwrites a key between transactions that fail. Each page with an old value has the words "lost page".
func recordAmongFailures(t *testing.T, last string) *recording {
	t.Helper()
	page := strings.Repeat("x", pageSize/3)
	var ops []clientv3.Op
	for i := range 8 {
		ops = append(ops, clientv3.OpPut(fmt.Sprint("early ", i), page))
	}
	for i := range 20 {
		ops = append(ops, makeFailingTxn(), clientv3.OpPut("counter", fmt.Sprint("value ", i)), clientv3.OpPut("filler", "lost page"+page))
	}

	var lastWrites []clientv3.Op // they fill pages of their own
	for i := range 6 {
		lastWrites = append(lastWrites, clientv3.OpPut(fmt.Sprint("late ", i), page))
	}
	lastWrites = append(lastWrites, clientv3.OpPut("counter", last))
	return recordOps(t, append(ops, clientv3.OpTxn(nil, lastWrites, nil), makeFailingTxn()))
}

// clearPagesWith destroys the pages that contain a text.
func clearPagesWith(data []byte, text string) []byte {
	for page := range slices.Chunk(data, pageSize) {
		if bytes.Contains(page, []byte(text)) {
			clear(page)
		}
	}
	return data
}

// loseLastCounter cuts a WAL off in the last request for the counter, or destroys only that one.
func loseLastCounter(data []byte, damage string) []byte {
	at := bytes.LastIndex(data, []byte("counter"))
	if damage == "cut" {
		return data[:at]
	}
	copy(data[at:], "garbage")
	return data
}

// The entries after a damaged last record are replayed, and those before it are not.
//
//test:needs labs
func TestDamagedLastRecord(t *testing.T) {
	t.Parallel()
	r := recordCounter(t, clientv3.OpPut("counter", "the last value"))
	old := r.copyMember(t, 1, false)
	r.start(1, r.members)
	r.connect()
	must(r.client.Put(t.Context(), "counter", "only in the WAL"))(t)
	r.catchUp()
	r.kill()

	w := r.copyMember(t, 1, false)
	copyFile(t, old.db, w.db)
	w.edit(w.db, func(data []byte) []byte {
		return bytes.ReplaceAll(outdateRoot(data), []byte("the last value"), []byte("the lost value"))
	})
	w.edit(w.wals[0], func(data []byte) []byte { // so that the WAL alone is not enough
		return bytes.Replace(data, []byte("value 0"), []byte("garbage"), 1)
	})

	a := must(salvageFiles(t, 0, w.dir))(t)
	got, _ := readSnapshot(t, a.File)
	if want, _ := r.at(r.revision); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q\n%+v", got, want, a)
	}
}

// recordCounter overwrites a key 20 times. The last write follows between transactions that fail.
func recordCounter(t *testing.T, last clientv3.Op) *recording {
	t.Helper()
	ops := []clientv3.Op{clientv3.OpPut("constant", "value")}
	for i := range 20 {
		ops = append(ops, clientv3.OpPut("counter", fmt.Sprint("value ", i)))
	}
	fails := makeFailingTxn()
	return recordOps(t, append(ops, fails, last, fails, fails, fails))
}

func makeFailingTxn() clientv3.Op {
	never := []clientv3.Cmp{clientv3.Compare(clientv3.Version("none"), ">", 0)}
	return clientv3.OpTxn(never, []clientv3.Op{clientv3.OpPut("none", "")}, nil)
}

func recordOps(t *testing.T, ops []clientv3.Op) *recording {
	t.Helper()
	r := startOne(newCluster(t, embedded(t)))
	r.do(ops)
	return r.finish()
}

func startOne(c *cluster) *recording {
	r := &recording{cluster: c, members: []int{1}}
	r.start(1, r.members)
	r.connect()
	return r
}

func (r *recording) do(ops []clientv3.Op) {
	for _, op := range ops {
		must(r.client.Do(r.t.Context(), op))(r.t)
	}
	r.catchUp()
}

func (r *recording) finish() *recording {
	t := r.t
	must(r.client.Defragment(t.Context(), r.url(1, 12379)))(t) // it commits, and leaves one root
	r.kill()
	return r
}

// outdateRoot destroys the meta pages, and sets the database's log index back.
func outdateRoot(data []byte) []byte {
	clear(data[:2*pageSize])
	for _, rest := range bytes.Split(data, []byte("consistent_index"))[1:] {
		binary.BigEndian.PutUint64(rest, binary.BigEndian.Uint64(rest)-10)
	}
	return data
}
