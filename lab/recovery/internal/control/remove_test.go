package control

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func TestMain(m *testing.M) { labtest.Main(m) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

//test:needs labs
func TestRemovePathsSparesData(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 0, nil)
	for content, isData := range map[string]bool{"member": true, "wal": true, "snap": true, "bin": false} {
		dir := filepath.Join(t.TempDir(), "a dir")
		testenv.Must(t, os.MkdirAll(filepath.Join(dir, content), 0o700))
		err := RemovePaths(t.Context(), b.Env, b.Nodes, func(*lab.Node) string { return dir })
		if exists(dir) != isData || (err != nil) != isData {
			t.Errorf("a directory with %s: kept %t, error %v", content, exists(dir), err)
		}
	}
}

//test:needs labs
func TestClearRestoredKeepsWhatClientsMayHaveWritten(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 0, nil)
	b.Put(t, "order/1", "paid")
	testenv.Must(t, Stop(t.Context(), b.Env, b.Nodes))
	m := b.Nodes[0]

	unused := DirsOf(m, "unused")
	restore := []string{filepath.Join(m.Etcd.Bin, "etcdutl"), "snapshot", "restore", MemberDir(m) + "/snap/db"}
	testenv.Must(t, RunAll(t.Context(), b.Env, m, [][]string{append(restore, "--skip-hash-check", "--data-dir", unused.Fresh)}))

	served := DirsOf(m, "served")
	testenv.Must(t, os.Mkdir(served.Fresh, 0o700))
	testenv.Must(t, os.Rename(MemberDir(m), filepath.Join(served.Fresh, MemberFolder)))

	unreadable := DirsOf(m, "unreadable")
	wal := filepath.Join(unreadable.Fresh, MemberFolder, "wal")
	testenv.Must(t, os.MkdirAll(wal, 0o700))
	testenv.Must(t, os.WriteFile(filepath.Join(wal, "0000000000000000-0000000000000000.wal"), []byte("no frames of a log"), 0o600))

	for d, isKept := range map[Dirs]bool{unused: false, served: true, unreadable: true} {
		testenv.Must(t, ClearRestored(t.Context(), b.Env, m, d))
		if exists(d.Fresh) || exists(d.undone) != isKept {
			t.Errorf("%s: still there %t, kept %t", filepath.Base(d.Fresh), exists(d.Fresh), exists(d.undone))
		}
	}
}
