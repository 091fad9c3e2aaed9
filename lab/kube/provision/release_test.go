package provision

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

func TestFetchRelease(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	t.Setenv("HOME", cache)
	requests, broken := 0, ""
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		program, found := strings.CutPrefix(r.URL.Path, "/release/v1.37.0/bin/linux/"+runtime.GOARCH+"/")
		if !found {
			http.NotFound(w, r)
			return
		}
		if name, ok := strings.CutSuffix(program, ".sha256"); ok {
			sum := sha256.Sum256([]byte(name))
			io.WriteString(w, hex.EncodeToString(sum[:]))
			return
		}
		requests++
		if program == broken {
			program = "something else"
		}
		io.WriteString(w, program)
	}))
	defer s.Close()
	progress, release := int64(0), ""
	fetch := func() (string, error) {
		return FetchRelease(t.Context(), s.URL+"/", release, func(n int64) { progress = n })
	}
	refuse := func(what, says string) {
		t.Helper()
		if _, err := fetch(); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", what, err, says)
		}
		if left, _ := filepath.Glob(filepath.Join(cache, "*", "*")); len(left) > 0 {
			t.Errorf("%s: left %q", what, left)
		}
	}
	broken = "kubeadm"
	refuse("another checksum", "kubeadm: its checksum is")
	broken, release = "", "v1.99.0"
	refuse("a release without programs", "404")
	release = "v1.37"
	refuse("half a release", "expected one such as")
	release = "v1.37.0"
	dir, err := fetch()
	if err != nil || progress != int64(len(strings.Join(PodCommands, ""))) {
		t.Fatalf("%s, %d bytes: %v", dir, progress, err)
	}
	if found, err := FindCommands("", PodCommands...); err != nil || found != dir {
		t.Errorf("found %s, %v, want %s", found, err, dir)
	}
	before := requests
	release = "" // the tested one
	if again, err := fetch(); err != nil || again != dir || requests != before {
		t.Errorf("again: %s, %v, %d downloads, want %d", again, err, requests, before)
	}
}

// A Mac has programs for itself and for Linux hosts in its cache.
func TestCommandsOfTwoSystems(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the test's own executable stands for a Linux program")
	}
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	t.Setenv(AssetsVariable, "")
	self, err := os.Executable()
	mac, linux := filepath.Join(cache, "etcdrill-kube", "v1.37.0"), filepath.Join(cache, "etcdrill-kube", "v1.37.0-linux")
	err = errors.Join(err, os.MkdirAll(mac, 0o700), os.MkdirAll(linux, 0o700),
		testenv.WriteProgram(filepath.Join(mac, "kubectl"), bytes.Repeat([]byte("\xcf\xfa\xed\xfe"), 100), 0o700),
		os.Symlink(self, filepath.Join(linux, "kubectl")))
	if err != nil {
		t.Fatal(err)
	}
	for system, want := range map[string]string{"darwin": mac, "linux": linux} {
		if got, err := findCommands("", []string{"kubectl"}, "darwin", system); got != want {
			t.Errorf("for %s: %s, %v", system, got, err)
		}
	}
}
