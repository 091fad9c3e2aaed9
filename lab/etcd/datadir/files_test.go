package datadir

import (
	"encoding/binary"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// Marshal encodes a message for a database or a WAL.
func Marshal(t testing.TB, m proto.Message) []byte {
	t.Helper()
	data, err := proto.Marshal(m)
	testenv.Must(t, err)
	return data
}

// Bucket has the records of a bucket, by their keys.
type Bucket map[string][]byte

// EncodeRevision returns the key of the first change of a revision.
func EncodeRevision(revision int) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(revision)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...)
}

// AddChange adds a write to the bucket of keys. Without a value it is a deletion, and without a key what a revision bump leaves.
func (b Bucket) AddChange(t testing.TB, revision int, key, value string, lease int64) {
	t.Helper()
	at := string(EncodeRevision(revision))
	switch {
	case key == "":
		b[at] = nil
	case value == "":
		b[at+"t"] = Marshal(t, &mvccpb.KeyValue{Key: []byte(key)})
	default:
		b[at] = Marshal(t, &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value), ModRevision: int64(revision), Lease: lease})
	}
}

// WriteBuckets adds records to a database in one transaction, and returns the content of its file, which need not exist.
func WriteBuckets(t testing.TB, file string, buckets map[string]Bucket) []byte {
	t.Helper()
	testenv.Must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	return testenv.UpdateDatabase(t, file, func(tx *bbolt.Tx) (all error) {
		for name, records := range buckets {
			b, err := tx.CreateBucketIfNotExists([]byte(name))
			testenv.Must(t, err)
			b.FillPercent = 0.9
			for _, key := range slices.Sorted(maps.Keys(records)) {
				all = errors.Join(all, b.Put([]byte(key), records[key]))
			}
		}
		return all
	})
}

func (w *journal) addEntry(term, index uint64, kind raftpb.EntryType, data []byte) {
	w.add(wal.EntryType, &raftpb.Entry{Type: kind.Enum(), Term: new(term), Index: new(index), Data: data})
}

func encodeChange(t *testing.T, kind raftpb.ConfChangeType, member uint64) []byte {
	t.Helper()
	return Marshal(t, &raftpb.ConfChange{Type: kind.Enum(), NodeId: new(member)})
}
