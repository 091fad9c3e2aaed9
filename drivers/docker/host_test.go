package docker

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// What a container has already is linked there, and not sent.
func TestPutLinks(t *testing.T) {
	dir := t.TempDir()
	file := testenv.TempFile(t, "file", "program")
	h := &Host{there: map[string]string{file: executable}}
	h.Host = host.New(host.Options{Name: "m1", Dir: dir, Start: func(context.Context) (*host.Process, error) {
		streams, err := host.StartProxy(os.Args[0], host.Word, dir)
		return &host.Process{Stdin: streams, Stdout: streams, Stderr: &host.Tail{}}, err
	}})
	defer h.Close()
	if err := lab.UploadFile(t.Context(), h, filepath.Join(dir, "new/etcdrill"), 0o755, file); err != nil {
		t.Fatal(err)
	}
	if to, err := os.Readlink(filepath.Join(dir, "new/etcdrill")); err != nil || to != executable {
		t.Errorf("uploaded binary: %q, %v", to, err)
	}
}
