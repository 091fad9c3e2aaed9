package hostfs

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// run runs a command with a sync that only records its arguments, and returns these.
func run(t *testing.T, c lab.Cmd) (synced []string) {
	t.Helper()
	bin := t.TempDir()
	testenv.Must(t, testenv.WriteProgram(filepath.Join(bin, "sync"), []byte("#!/bin/sh\nprintf '%s\\n' \"$@\"\n"), 0o700))
	cmd := exec.Command(c.Argv[0], c.Argv[1:]...)
	cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

// A file that is open keeps its old content only if it was replaced instead of being written in place.
func TestFilesAreReplaced(t *testing.T) {
	for function, mode := range map[string]os.FileMode{"copy": 0o600, "rewrite": 0o640} {
		dir, err := filepath.EvalSymlinks(t.TempDir())
		testenv.Must(t, err)
		from, to := filepath.Join(dir, "new text"), filepath.Join(dir, "etcd.yaml")
		testenv.Must(t, errors.Join(os.WriteFile(from, []byte("new"), 0o600), os.WriteFile(to, []byte("old"), 0o600), os.Chmod(to, 0o640)))
		name := to
		if function == "rewrite" {
			name = filepath.Join(dir, "link")
			testenv.Must(t, os.Symlink(to, name))
		}
		open, err := os.Open(to)
		testenv.Must(t, err)

		synced := run(t, Script(function+` "$1" "$2"`, from, name))
		if want := []string{dir + "/.etcd.yaml.part", dir + "/"}; !slices.Equal(slices.Compact(synced), want) {
			t.Errorf("%s synced %q, want %q", function, synced, want)
		}
		old, err := io.ReadAll(open)
		testenv.Must(t, errors.Join(err, open.Close()))
		now, err := os.ReadFile(to)
		testenv.Must(t, err)
		info, err := os.Stat(to)
		testenv.Must(t, err)
		if string(old) != "old" || string(now) != "new" || info.Mode() != mode {
			t.Errorf("%s: the open file has %q, the new one %q and mode %s, want old, new and %s", function, old, now, info.Mode(), mode)
		}
	}
}

func TestMoveSyncsBothDirectories(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	testenv.Must(t, os.Mkdir(from+"/member", 0o700))
	if synced, want := run(t, Move(from+"/member", to+"/member")), []string{to + "/", from + "/"}; !slices.Equal(synced, want) {
		t.Errorf("synced %q, want %q", synced, want)
	}
	_, err := os.Stat(to + "/member")
	testenv.Must(t, err)
}

func TestAppendCutsTornLine(t *testing.T) {
	for before, want := range map[string][]int{"": {9}, "1": {9}, "1\n": {1, 9}, "1\n2\n[3,": {1, 2, 9}, "1\n" + strings.Repeat("7", 9000): {1, 9}} {
		file := filepath.Join(t.TempDir(), "log")
		testenv.Must(t, os.WriteFile(file, []byte(before), 0o600))
		f, err := os.OpenFile(file, os.O_RDWR, 0)
		testenv.Must(t, err)
		testenv.Must(t, errors.Join(Append(f, 9), f.Close()))
		if got, err := lab.ReadLines[int](file); err != nil || !slices.Equal(got, want) {
			t.Errorf("after %.20q: %v, %v, want %v", before, got, err, want)
		}
	}
}
