package salvage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/ondisk"
)

// An old page in the place of the root leads to a part of the keys. The others are found, or a doubt covers them.
func TestStaleRootOfKeys(t *testing.T) {
	const keys, last = 1000, 1001 // in a tree of three levels
	all := createKeys(last, 890)
	overwriteLast := func(tx *bbolt.Tx) error {
		kv, err := proto.Marshal(&mvccpb.KeyValue{Key: all[keys-1].Key, CreateRevision: last, ModRevision: last + 1, Version: 2})
		return errors.Join(err, tx.Bucket([]byte("key")).Put(encodeRevision(last+1, 0), kv))
	}
	for name, c := range map[string]struct {
		compacted int64
		path      []int // from the root to the page that replaces it; -1 is the last child
		lostEnd   bool
		wal       bool // with the writes since the compaction
		then      func(*bbolt.Tx) error
		early     bool // the first revision is in doubt
	}{
		"a leaf":                              {compacted: last - 10, path: []int{1, 1}, early: true},
		"a branch":                            {compacted: last - 10, path: []int{1}, early: true},
		"a branch, and no writes since":       {compacted: last, path: []int{1}, early: true},
		"the first branch":                    {compacted: last - 10, path: []int{0}},
		"the last branch, without its end":    {compacted: last - 10, path: []int{-1}, lostEnd: true, early: true},
		"the right root, without its end":     {compacted: last - 10, lostEnd: true},
		"the right root, and a deletion last": {compacted: last + 1},
		"a branch that only the WAL exposes":  {compacted: 200, path: []int{1}, wal: true, early: true},
		"the last branch, after a write": {compacted: last - 10, path: []int{-1},
			then: rewriteLast}, // the previous transaction has all keys
		"the last branch, after a new revision": {compacted: last - 10, path: []int{-1}, then: overwriteLast, early: true},
		"the right root, after a write":         {compacted: last - 10, then: rewriteLast},
	} {
		t.Run(name, func(t *testing.T) {
			data := makeDatabase(t, c.compacted, all...)
			if c.then != nil {
				data = update(t, data, c.then)
			}
			var others []string
			if c.wal {
				others = append(others, makeWAL(t, all[c.compacted:]))
			}
			page := func(id uint64) []byte { return data[id*snapshotPage:][:snapshotPage] }
			buckets := ondisk.DecodeNode(page(datadir.ReadMetas(data)[0].Root), 0).Elements
			bucket := slices.IndexFunc(buckets, func(e ondisk.Element) bool { return string(e.Key) == "key" })
			root := binary.LittleEndian.Uint64(buckets[bucket].Value)
			descend := func(path ...int) []byte {
				p := page(root)
				for _, i := range path {
					children := ondisk.DecodeNode(p, 0).Elements
					p = page(children[(i+len(children))%len(children)].Child)
				}
				return p
			}
			if c.lostEnd {
				clear(descend(-1, -1)[:8]) // its number; a scan still finds its records
			}
			copy(page(root)[8:], descend(c.path...)[8:])

			a, err := openDatabase(t, data, others...).Save(t.Context(), t.TempDir()+"/saved.db", 0)
			if err != nil {
				t.Fatal(err)
			}
			damaged, early := c.lostEnd || c.path != nil, slices.Contains(a.Doubtful, "key2")
			if a.Keys != keys || (len(a.Damage) > 0) != damaged || early != c.early {
				t.Errorf("%d keys, damage %v, doubts %v; want %d keys, damage: %v, the first key in doubt: %v", a.Keys, a.Damage, a.Doubts,
					keys, damaged, c.early)
			}
		})
	}
}

// A compaction removes the first records in several transactions, and none of them is damage.
func TestCompactionIsNoStaleRoot(t *testing.T) {
	var all []*mvccpb.KeyValue
	for revision := int64(2); revision < 20; revision++ {
		all = append(all, &mvccpb.KeyValue{Key: []byte("key"), Value: bytes.Repeat([]byte("v"), 900), CreateRevision: 2,
			ModRevision: revision, Version: revision - 1})
	}
	data := makeDatabase(t, 2, all...)
	for i, mark := range []string{"scheduledCompactRev", "scheduledCompactRev", "finishedCompactRev"} {
		data = update(t, data, func(tx *bbolt.Tx) error {
			return errors.Join(tx.Bucket([]byte("key")).Delete(encodeRevision(int64(2+i), 0)),
				tx.Bucket([]byte("meta")).Put([]byte(mark), encodeRevision(5, 0)))
		})
		if damage := openDatabase(t, data).damage; len(damage) > 0 {
			t.Errorf("after transaction %d: %v", i+1, damage)
		}
	}
}

// rewriteLast gives the keys a new root page.
func rewriteLast(tx *bbolt.Tx) error {
	keys := tx.Bucket([]byte("key"))
	key, value := keys.Cursor().Last()
	return keys.Put(bytes.Clone(key), bytes.Clone(value))
}

// update returns a database after one more transaction.
func update(t *testing.T, data []byte, change func(*bbolt.Tx) error) []byte {
	t.Helper()
	path := testenv.TempFile(t, "db", data)
	return testenv.UpdateDatabase(t, path, change)
}

// makeWAL returns a directory with a put for each key, at the index of its revision.
func makeWAL(t *testing.T, keys []*mvccpb.KeyValue) string {
	t.Helper()
	var entries []*raftpb.Entry
	for _, kv := range keys {
		data, err := proto.Marshal(&pb.InternalRaftRequest{Header: &pb.RequestHeader{ID: 1}, Put: &pb.PutRequest{Key: kv.Key, Value: kv.Value}})
		if err != nil {
			t.Fatal(err)
		}
		entries = append(entries, &raftpb.Entry{Term: proto.Uint64(2), Index: new(uint64(kv.ModRevision)), Data: data})
	}
	member, err := proto.Marshal(&pb.Metadata{NodeID: proto.Uint64(1), ClusterID: proto.Uint64(1)})
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "wal")
	w, err := wal.Create(zap.NewNop(), dir, member)
	if err != nil {
		t.Fatal(err)
	}
	last := entries[len(entries)-1]
	if err := errors.Join(w.Save(&raftpb.HardState{Term: last.Term, Commit: last.Index}, entries), w.Close()); err != nil {
		t.Fatal(err)
	}
	return dir
}
