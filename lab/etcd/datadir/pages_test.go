package datadir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// Pages are read as bolt reads them: buckets with branches, with values of several pages, and
// those that are small enough for the list of buckets.
func TestStoredDatabase(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "db")
	const many = 3000
	for round := range 3 { // each leaves older pages
		keys := Bucket{}
		for i := range many {
			keys[string(EncodeRevision(i+2))] = fmt.Appendf(nil, "%d/%d/%s", round, i, bytes.Repeat([]byte("x"), i%50*i%9000))
		}
		index := binary.BigEndian.AppendUint64(nil, uint64(100+round))
		WriteBuckets(t, file, map[string]Bucket{"key": keys, "meta": {"consistent_index": index}})
	}
	data := testenv.ReadFile(t, file)
	reads := 0
	d, err := openPages(func(offset, length int64) ([]byte, error) {
		reads++
		return data[min(offset, int64(len(data))):min(offset+length, int64(len(data)))], nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if index, err := d.applied(); index != 102 || err != nil {
		t.Errorf("applied %d, %v, want 102", index, err)
	}
	if rev, err := d.revision(); rev != many+1 || err != nil {
		t.Errorf("revision %d, %v, want %d", rev, err, many+1)
	}
	if reads > 12 {
		t.Errorf("%d reads for the last revision and the index", reads)
	}
	err = inDatabase(file, func(tx *bbolt.Tx) error {
		c := tx.Bucket([]byte("key")).Cursor()
		key, value := c.Last()
		err := d.backwards("key", func(k, v []byte) bool {
			if !bytes.Equal(k, key) || !bytes.Equal(v, value) {
				t.Errorf("%x is %.20q, want %x, %.20q", k, v, key, value)
				return false
			}
			key, value = c.Prev()
			return true
		})
		if key != nil && !t.Failed() {
			t.Errorf("ended before %x", key)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	if err := d.backwards("none", func(_, _ []byte) bool { t.Error("a bucket that isn't there"); return false }); err != nil {
		t.Error(err)
	}
}

func TestStoredDatabaseDamaged(t *testing.T) {
	t.Parallel()
	for name, data := range map[string][]byte{"empty": nil, "no database": bytes.Repeat([]byte("x"), 1<<17)} {
		if _, err := openPages(func(_, _ int64) ([]byte, error) { return data, nil }); err == nil {
			t.Errorf("%s: want an error", name)
		}
	}
	if _, err := (&storedDatabase{pageSize: 4096, read: func(_, _ int64) ([]byte, error) { return make([]byte, 4096), nil }}).walk(3, nil, 0, nil); !errors.Is(err, errDamagedPage) {
		t.Errorf("a page of zeros: %v", err)
	}
}
