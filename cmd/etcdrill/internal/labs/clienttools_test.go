package labs

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// A machine without etcdctl gets the one in etcdrill, behind everything that the user has.
func TestAddTools(t *testing.T) {
	home, own := t.TempDir(), t.TempDir()
	t.Setenv("ETCDRILL_HOME", home)
	t.Setenv("PATH", own)
	a := commands{&cli.App{Err: io.Discard}}
	add := func(want string) {
		t.Helper()
		got, err := a.addTools(os.Getenv("PATH"), []string{"etcdctl"})
		if err != nil || got != want {
			t.Fatalf("got %q, %v; want %q", got, err, want)
		}
		t.Setenv("PATH", got)
	}
	both := own + string(os.PathListSeparator) + filepath.Join(home, "tools")
	add(both)
	found, err := exec.LookPath("etcdctl")
	if err != nil {
		t.Fatal(err)
	}
	if to, err := filepath.EvalSymlinks(found); err != nil || filepath.Base(to) != filepath.Base(os.Args[0]) {
		t.Errorf("etcdctl is %s, %v; want this program", to, err)
	}
	add(both) // a second time changes nothing
	if got, err := a.removeTools(both); err != nil || got != own {
		t.Errorf("removed: got %q, %v; want %q", got, err, own)
	}
	if err := testenv.WriteProgram(filepath.Join(own, "etcdctl"), []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", own)
	add(own)
}
