package lifecycle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

func TestBinaryForOtherHosts(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if got, err := FindBinaryFor(t.Context(), self, lab.ThisPlatform(), nil); runtime.GOOS == "linux" && (got != self || err != nil) {
		t.Errorf("for hosts like this machine: %s, %v", got, err)
	}
	_, err = FindBinaryFor(t.Context(), self, lab.Platform{OS: "linux", Arch: "s390x"}, nil) // a test is of no release
	ruletest.Phrases(t)("for other hosts", err, "the hosts are linux/s390x", "GOARCH=s390x", "ETCDRILL_BINARY")
}

func TestFetchBinary(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("HOME", t.TempDir())
	var archive bytes.Buffer
	z := gzip.NewWriter(&archive)
	files := tar.NewWriter(z)
	err := files.WriteHeader(&tar.Header{Name: "etcdrill-linux-arm64/etcdrill", Size: 3, Mode: 0o755})
	_, werr := files.Write([]byte("arm"))
	if err := errors.Join(err, werr, files.Close(), z.Close()); err != nil {
		t.Fatal(err)
	}
	sums := fmt.Sprintf("%x  etcdrill-linux-arm64.tar.gz\n%x  etcdrill-linux-amd64.tar.gz\n", sha256.Sum256(archive.Bytes()), sha256.Sum256(nil))
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		data := archive.Bytes()
		if r.URL.Path == "/v1.2.3/SHA256SUMS" {
			data = []byte(sums)
		}
		_, _ = w.Write(data)
	}))
	defer s.Close()
	for arch, want := range map[string]string{"arm64": "arm", "amd64": "its checksum is", "386": "the release has no etcdrill-linux-386.tar.gz"} {
		file, err := fetchBinary(t.Context(), s.URL, "v1.2.3", lab.Platform{OS: "linux", Arch: arch}, nil)
		got, _ := os.ReadFile(file)
		if string(got) != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %q, %v, want %q", arch, got, err, want)
		}
	}
}
