package docker

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/lab"
)

// What a container has already is linked there, and not sent.
func TestPutLinks(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte("program"), 0o755); err != nil {
		t.Fatal(err)
	}
	h := &Host{there: map[string]string{file: executable}}
	h.Host = host.New(host.Options{Name: "m1", Dir: dir, Start: func(context.Context) (*host.Process, error) {
		cmd := exec.Command(os.Args[0], host.Word, dir)
		in, err := cmd.StdinPipe()
		if err != nil {
			return nil, err
		}
		out, err := cmd.StdoutPipe()
		if err != nil {
			return nil, err
		}
		return &host.Process{Stdin: in, Stdout: out, Stderr: &host.Tail{}}, cmd.Start()
	}})
	defer h.Close()
	if err := lab.UploadFile(t.Context(), h, filepath.Join(dir, "new/etcdrill"), 0o755, file); err != nil {
		t.Fatal(err)
	}
	if to, err := os.Readlink(filepath.Join(dir, "new/etcdrill")); err != nil || to != executable {
		t.Errorf("uploaded binary: %q, %v", to, err)
	}
}
