package provision

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha512"
	"encoding/hex"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// newArchive packs files as the archives for tests of controllers are packed.
func newArchive(t *testing.T, files ...string) []byte {
	t.Helper()
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	w := tar.NewWriter(zipped)
	for _, name := range files {
		if err := w.WriteHeader(&tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o755, Size: int64(len(name))}); err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(w, name)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := zipped.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestFetch(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	t.Setenv("HOME", cache)
	archive, requests, sum := []byte(nil), 0, ""
	platform := runtime.GOOS + "-" + runtime.GOARCH
	s := httptest.NewServer(nil)
	defer s.Close()
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/archive" {
			requests++
			w.Write(archive)
			return
		}
		fmt.Fprintln(w, "releases:")
		for _, v := range []string{"1.36.2", "1.37.0", "1.9.0"} {
			fmt.Fprintf(w, "  v%s:\n    envtest-v%s-%s.tar.gz: {hash: %s, selfLink: %s/archive}\n", v, v, platform, sum, s.URL)
		}
		fmt.Fprintf(w, "  v1.99.0:\n    envtest-v1.99.0-plan9-mips.tar.gz: {hash: %s, selfLink: %s/archive}\n", sum, s.URL)
	})
	offer := func(files ...string) {
		archive = newArchive(t, files...)
		hash := sha512.Sum512(archive)
		sum = hex.EncodeToString(hash[:])
	}
	progress := int64(0)
	fetch := func() (string, error) {
		return Fetch(t.Context(), s.URL, func(n int64) { progress = n })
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

	offer("controller-tools/envtest/kube-apiserver")
	sum = strings.Repeat("0", 128)
	refuse("another checksum", "checksum mismatch")
	offer("controller-tools/envtest/kubectl")
	refuse("an archive without an API server", "kube-apiserver")
	archive = []byte("no archive")
	refuse("no archive", "checksum mismatch")

	offer("controller-tools/envtest/kube-apiserver", "../../../kubectl")
	dir, err := fetch()
	if err != nil || filepath.Base(dir) != "v1.37.0" || progress != int64(len(archive)) {
		t.Fatalf("fetched %s, %d of %d bytes: %v", dir, progress, len(archive), err)
	}
	if _, err := os.Stat(filepath.Join(dir, "kubectl")); err != nil {
		t.Errorf("a file whose name leads out of the directory is not in it: %v", err)
	}
	if found, err := FindCommands("", lab.ProgramAPIServer); err != nil || found != dir {
		t.Errorf("found %s, %v", found, err)
	}
	if _, err := FindCommands("", lab.ProgramAPIServer, lab.ProgramScheduler); err == nil || !strings.Contains(err.Error(), "kube-scheduler does not exist") {
		t.Errorf("a program that the archive lacks: %v", err)
	}
	before := requests
	if again, err := fetch(); err != nil || again != dir || requests != before {
		t.Errorf("again: %s, %v, %d downloads, want %d", again, err, requests, before)
	}
}
