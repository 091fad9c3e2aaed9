package backup

import (
	"archive/tar"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/etcdrill/etcdrill/lab"
)

func TestVerifyDirsFindsMissingEnd(t *testing.T) {
	var whole bytes.Buffer
	files := tar.NewWriter(&whole)
	for _, name := range []string{"member/snap/db", "member/wal/0.wal"} {
		err := files.WriteHeader(&tar.Header{Name: name, Size: 1024})
		if _, failed := files.Write(make([]byte, 1024)); err != nil || failed != nil {
			t.Fatal(err, failed)
		}
	}
	z, err := zstd.NewWriter(nil)
	if err = errors.Join(err, files.Close()); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	e := Entry{Name: "monday", Backup: &Backup{Hosts: []Host{{Name: "m1"}, {Name: "m2", Dir: &File{}}}}, store: Store{Dir: dir, files: directory(dir)}}
	for size := whole.Len(); size > 0; size -= 256 {
		if err := os.WriteFile(filepath.Join(dir, "monday.m2"+dirExt), z.EncodeAll(whole.Bytes()[:size], nil), 0o600); err != nil {
			t.Fatal(err)
		}
		err := e.VerifyDirs(t.Context())
		if size == whole.Len() && err != nil || size < whole.Len() && !errors.As(err, new(*lab.Failure)) {
			t.Errorf("%d of %d bytes: %v", size, whole.Len(), err)
		}
	}
}
