package backup

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	bolt "go.etcd.io/bbolt"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// packEachWay compresses data with packers whose ratios are far apart.
func packEachWay(t *testing.T, data []byte) map[string][]byte {
	gzipAt := func(level int) []byte {
		return packedBy(t, data, func(w io.Writer) (*gzip.Writer, error) { return gzip.NewWriterLevel(w, level) })
	}
	return map[string][]byte{
		"gzip without compression": gzipAt(gzip.NoCompression),
		"gzip -1":                  gzipAt(gzip.BestSpeed),
		"gzip twice":               gzipped(t, gzipped(t, data)),
		"zstd":                     packedBy(t, data, func(w io.Writer) (*zstd.Encoder, error) { return zstd.NewWriter(w) }),
	}
}

// countUnpacked unpacks a file of which 1 MiB may be undeclared.
func countUnpacked(ctx context.Context, file []byte) (int64, error) {
	r, _, err := unpackWithin(ctx, "file", bytes.NewReader(file), "", 1<<20)
	if err != nil {
		return 0, err
	}
	return io.Copy(io.Discard, r)
}

func TestBombsAreRefusedWhateverPackedThem(t *testing.T) {
	zeros := make([]byte, 8<<20)
	for content, data := range map[string][]byte{"zeros": zeros, "zeros after a database": slices.Concat(whole(t), zeros)} {
		for packer, file := range packEachWay(t, data) {
			n, err := countUnpacked(t.Context(), file)
			if err == nil || !strings.Contains(err.Error(), "decompression bomb") || n > 2<<20 {
				t.Errorf("%s, %s: %d bytes, %v", content, packer, n, err)
			}
		}
	}
}

func TestADatabaseOfFreePagesIsUnpacked(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	testenv.UpdateDatabase(t, file, func(tx *bolt.Tx) error {
		bucket, err := tx.CreateBucket([]byte("key"))
		if err != nil {
			return err
		}
		return bucket.Put([]byte("large"), make([]byte, 8<<20))
	})
	data := testenv.UpdateDatabase(t, file, func(tx *bolt.Tx) error { return tx.Bucket([]byte("key")).Delete([]byte("large")) })
	size, _ := datadir.DatabaseSize(data)
	if size < 8<<20 {
		t.Fatalf("the database states only %d bytes", size)
	}
	for packer, file := range packEachWay(t, data[:size]) {
		if n, err := countUnpacked(t.Context(), file); err != nil || n != size {
			t.Errorf("%s: %d of %d bytes, %v", packer, n, size, err)
		}
	}
}

func TestAFirstPageThatStatesTooMuchIsRefused(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	const metaAt, pagesAt, sumAt = 16, 56, 72
	data := whole(t)
	binary.LittleEndian.PutUint64(data[pagesAt:], 1<<30)
	sum := fnv.New64a()
	_, _ = sum.Write(data[metaAt:sumAt])
	binary.LittleEndian.PutUint64(data[sumAt:], sum.Sum64())

	_, err := OpenSnapshotFile(t.Context(), filepath.Join(place(t, given{"a.gz", gzipped(t, data)}), "a.gz"), "")
	if err == nil || !strings.Contains(err.Error(), "decompression bomb") {
		t.Error(err)
	}
}

func TestUnpackingEndsWithItsContext(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := countUnpacked(ended, gzipped(t, whole(t))); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}
