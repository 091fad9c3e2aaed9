package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/drivertest"
	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

//test:needs ssh:all
func TestFiles(t *testing.T) {
	eachWay(t, func(t *testing.T, h *Host, _ *server) { testFiles(t, h) })
}

// testFiles is the contract of lab.Host's Put and Get, and what this driver adds to it.
func testFiles(t *testing.T, h *Host) {
	drivertest.Files(t, h)
	ruletest.Phrases(t)("a file in place of a directory", lab.WriteFile(limit(t), h, "some", 0o600, []byte("x")), "directory")
	left(t, h, ".", "blob", "some")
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
	must(t, lab.Each(hosts(h, 20), func(i int, h *Host) error {
		return lab.WriteFile(ctx, h, "same", 0o600, []byte(strings.Repeat(strconv.Itoa(i%10), 1000)))
	}))
	data, err := lab.ReadFile(ctx, h, "same")
	if err != nil || len(data) != 1000 || bytes.Count(data, data[:1]) != 1000 {
		t.Errorf("%d bytes, %v", len(data), err)
	}
	left(t, h, ".", "same")
}

//test:needs ssh:all
func TestPutCutInTheMiddle(t *testing.T) {
	eachWay(t, testPutCutInTheMiddle)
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
//test:needs labs ssh:all
func TestDiskFull(t *testing.T) {
	eachWay(t, testDiskFull)
}

func testDiskFull(t *testing.T, h *Host, _ *server) {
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
		ruletest.Phrases(t)(what, err, "m1 (vm-a): put "+filepath.Join(h.Dir(), "file"), "o space left on device")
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
}
