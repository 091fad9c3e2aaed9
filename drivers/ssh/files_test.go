package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/drivertest"
	"github.com/etcdrill/etcdrill/lab"
)

//test:needs ssh:all
func TestFiles(t *testing.T) {
	for name, start := range ways {
		t.Run(name, func(t *testing.T) {
			h, _ := start(t)
			testFiles(t, h)
		})
	}
}

// testFiles is the contract of lab.Host's Put and Get.
func testFiles(t *testing.T, h *Host) {
	ctx := limit(t)
	if _, err := lab.ReadFile(ctx, h, "not/there"); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "not/there") {
		t.Errorf("get: %v", err)
	}
	if _, err := lab.ReadFile(ctx, h, "."); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("get of a directory: %v", err)
	}
	odd := "some/-where 'odd'/file name\n"
	must(t, lab.WriteFile(ctx, h, odd, 0o640, []byte("one")))
	must(t, lab.WriteFile(ctx, h, filepath.Join(h.Dir(), odd), 0o400, []byte("two\x00")))
	data, err := lab.ReadFile(ctx, h, odd)
	if err != nil || string(data) != "two\x00" {
		t.Errorf("get: %q, %v", data, err)
	}
	for path, want := range map[string]fs.FileMode{"some": 0o700, "some/-where 'odd'": 0o700, odd: 0o400} {
		info, err := os.Stat(filepath.Join(h.Dir(), path))
		if err != nil || info.Mode().Perm() != want {
			t.Errorf("%s: %v, %v, want %v", path, info, err, want)
		}
	}
	must(t, lab.WriteFile(ctx, h, "empty", 0o600, nil))
	if data, err := lab.ReadFile(ctx, h, "empty"); err != nil || len(data) != 0 {
		t.Errorf("%q, %v", data, err)
	}
	if err := lab.WriteFile(ctx, h, "some", 0o600, []byte("x")); err == nil || !strings.Contains(err.Error(), "directory") {
		t.Errorf("a directory was replaced by a file: %v", err)
	}
	if err := lab.WriteFile(ctx, h, "empty/below", 0o600, nil); err == nil {
		t.Error("a file below a file")
	}
	left(t, h, "some", "-where 'odd'")
	left(t, h, ".", "empty", "some")

	drivertest.WholeFiles(t, h)
}

// left compares what a directory of the host holds.
func left(t *testing.T, h *Host, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(h.Dir(), dir))
	must(t, err)
	var got []string
	for _, e := range entries {
		if e.Name() != "bin" { // etcdrill
			got = append(got, e.Name())
		}
	}
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		t.Errorf("%s holds %q, want %q", dir, got, want)
	}
}

func TestPutsAtOnce(t *testing.T) {
	h, _ := startHost(t)
	ctx := limit(t)
	all := hosts(h, 20)
	errs := make(chan error, len(all))
	for i := range all {
		go func() { errs <- lab.WriteFile(ctx, h, "same", 0o600, []byte(strings.Repeat(strconv.Itoa(i%10), 1000))) }()
	}
	for range all {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
	data, err := lab.ReadFile(ctx, h, "same")
	if err != nil || len(data) != 1000 || bytes.Count(data, data[:1]) != 1000 {
		t.Errorf("%d bytes, %v", len(data), err)
	}
	left(t, h, ".", "same")
}

//test:needs ssh:all
func TestPutCutInTheMiddle(t *testing.T) {
	for name, start := range ways {
		t.Run(name, func(t *testing.T) {
			h, s := start(t)
			testPutCutInTheMiddle(t, h, s)
		})
	}
}

func testPutCutInTheMiddle(t *testing.T, h *Host, s *server) {
	ctx := limit(t)
	must(t, lab.WriteFile(ctx, h, "file", 0o600, []byte("old")))
	s.CutAt.Store(1 << 20)
	err := lab.WriteFile(ctx, h, "file", 0o600, bytes.Repeat([]byte("new"), 1<<20))
	if !errors.Is(err, errLost) || !strings.Contains(err.Error(), "m1 (vm-a)") || !strings.Contains(err.Error(), "file") {
		t.Errorf("got %v", err)
	}
	s.CutAt.Store(0)
	must(t, lab.Until(ctx, "the command to end", func(context.Context) error {
		if n := s.Runs.Load(); n > 0 {
			return fmt.Errorf("%d run", n)
		}
		return nil
	}))
	if parts, err := filepath.Glob(filepath.Join(h.Dir(), ".*new*")); err != nil || len(parts) > 0 {
		t.Errorf("left: %v, %v", parts, err)
	}
	if data, err := lab.ReadFile(ctx, h, "file"); err != nil || string(data) != "old" {
		t.Errorf("%q, %v", data, err)
	}
}

// The next write removes the partial file of a dead process. It keeps the partial file
// of a running one.
func TestPartialFiles(t *testing.T) {
	h, _ := bareHost(t)
	dead, alive := filepath.Join(h.Dir(), ".file.new.999999999"), filepath.Join(h.Dir(), fmt.Sprintf(".file.new.%d", os.Getpid()))
	for _, f := range []string{dead, alive} {
		must(t, os.WriteFile(f, []byte("ha"), 0o600))
	}
	must(t, lab.WriteFile(limit(t), h, "file", 0o600, []byte("new")))
	left(t, h, ".", filepath.Base(alive), "file")
}

// TestDiskFull: a host without room for a file says so, and keeps the old one.
//
//test:needs ssh:all
func TestDiskFull(t *testing.T) {
	for name, start := range ways {
		t.Run(name, func(t *testing.T) {
			h, _ := start(t)
			testDiskFull(t, h)
		})
	}
}

func testDiskFull(t *testing.T, h *Host) {
	ctx := limit(t)
	run(t, h, "true")
	needThisMachine(t)
	if err := exec.Command("mount", "-t", "tmpfs", "-o", "size=1m", "etcdrill-test", h.Dir()).Run(); err != nil {
		lacking(t, "root", "cannot mount a small filesystem: "+err.Error())
	}
	defer func() { must(t, exec.Command("umount", "-l", h.Dir()).Run()) }()
	must(t, lab.WriteFile(ctx, h, "file", 0o600, []byte("old")))
	binary := filepath.Join(t.TempDir(), "binary")
	must(t, os.WriteFile(binary, make([]byte, 4<<20), 0o600))
	for what, err := range map[string]error{
		"put":    lab.WriteFile(ctx, h, "file", 0o600, make([]byte, 4<<20)),
		"upload": lab.UploadFile(ctx, h, "file", 0o755, binary),
	} {
		for _, says := range []string{"m1 (vm-a): put " + filepath.Join(h.Dir(), "file"), "o space left on device"} {
			if err == nil || !strings.Contains(err.Error(), says) {
				t.Errorf("%s: got %v, want it to say %q", what, err, says)
			}
		}
	}
	left(t, h, ".", "file")
	if data, err := lab.ReadFile(ctx, h, "file"); err != nil || string(data) != "old" {
		t.Errorf("%q, %v", data, err)
	}
}

func TestUpload(t *testing.T) {
	h, _ := startHost(t)
	ctx := limit(t)
	file := filepath.Join(t.TempDir(), "binary")
	content := make([]byte, 3<<20)
	for i := range content {
		content[i] = byte(rand.Uint32())
	}
	must(t, os.WriteFile(file, content, 0o600))
	upload := func() os.FileInfo {
		t.Helper()
		must(t, lab.UploadFile(ctx, h, "bin/tool", 0o755, file))
		got, err := os.ReadFile(filepath.Join(h.Dir(), "bin/tool"))
		if err != nil || !bytes.Equal(got, content) {
			t.Errorf("%d bytes, %v", len(got), err)
		}
		info, err := os.Stat(filepath.Join(h.Dir(), "bin/tool"))
		must(t, err)
		if info.Mode().Perm() != 0o755 {
			t.Errorf("mode %v", info.Mode())
		}
		return info
	}
	first := upload()
	if again := upload(); !os.SameFile(first, again) {
		t.Error("the same file was sent again")
	}
	must(t, os.Chmod(filepath.Join(h.Dir(), "bin/tool"), 0o700))
	upload()
	content[7]++
	must(t, os.WriteFile(file, content, 0o600))
	upload()
	if err := lab.UploadFile(ctx, h, "x", 0o600, file+".not"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}
