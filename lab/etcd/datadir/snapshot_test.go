package datadir_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// snapshot makes one as etcd does: a database, and its sum.
func snapshot(t *testing.T) []byte {
	t.Helper()
	file := filepath.Join(t.TempDir(), "db")
	keys := datadir.Bucket{}
	for _, revision := range []int{2, 42, 7} {
		keys.AddChange(t, revision, "key", "value", 0)
	}
	data := datadir.WriteBuckets(t, file, map[string]datadir.Bucket{"key": keys})
	sum := sha256.Sum256(data)
	return append(data, sum[:]...)
}

func TestVerifySnapshot(t *testing.T) {
	seed := snapshot(t)
	flip := append([]byte(nil), seed...)
	flip[4096*2+100] ^= 1
	front := append([]byte(nil), seed...)
	front[50] ^= 1
	for _, c := range []struct {
		name string
		data []byte
		says string
	}{
		{"good", seed, ""},
		{"empty", nil, "an empty file"},
		{"no trailer", seed[:len(seed)-32], "trailer is truncated"},
		{"cut in half", seed[:len(seed)/2], "it is truncated"},
		{"cut to a likely size", seed[:4096+32], "it is truncated"},
		{"cut to nothing much", seed[:50], "it is truncated, or something else"},
		{"flipped", flip, "the file is damaged"},
		{"flipped in front", front, "first page is damaged"},
		{"packed", append([]byte("\x1f\x8b\x08"), seed...), "a gzip file"},
		{"encrypted", append([]byte("age-encryption.org/v1\n"), seed...), "an encrypted file"},
		{"something else", []byte(strings.Repeat("Bona nit\n", 1000)), "something else altogether"},
	} {
		_, _, err := datadir.VerifySnapshot(c.name, bytes.NewReader(c.data))
		var f *lab.Failure
		if c.says == "" && err != nil || c.says != "" && (!errors.As(err, &f) || !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
	revision := func(data []byte) (int64, error) { return datadir.FileRevision(testenv.TempFile(t, "a.db", data)) }
	if rev, err := revision(seed); rev != 42 || err != nil {
		t.Errorf("revision %d, %v, want 42", rev, err)
	}
	if _, err := revision([]byte("no database at all, but long enough to be read as one" + strings.Repeat(".", 9000))); err == nil {
		t.Error("anything goes for a database")
	}
}
