package release

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"3.5.12": "3.5.12", "v3.5.12": "3.5.12", " V3.5.12\r\n": "3.5.12", "3.7.0-rc.0": "3.7.0-rc.0", "3.5.21-k3s1": "3.5.21-k3s1", "3.5": "3.5",
		"./3.5.12": "", "/opt/etcd/v3.5.12": "", "v3.5.12/": "", "etcd": "", "": "", "..": "",
	} {
		if got := Parse(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestCore(t *testing.T) {
	for text, want := range map[string]string{"3.5.21-k3s1": "3.5.21", "v3.5.9-0": "3.5.9", "3.7.0-rc.0": "3.7.0-rc.0", "3.6.1": "3.6.1"} {
		if got := Core(text); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

// published is a server with one release of the etcd project, as the project packs it.
type published struct {
	*httptest.Server
	mu       sync.Mutex
	asked    []string
	files    map[string][]byte
	truncate bool
}

func publish(t *testing.T, version string) *published {
	t.Helper()
	p := &published{files: map[string][]byte{}}
	sums := ""
	add := func(name string, archive []byte) {
		sum := sha256.Sum256(archive)
		sums += hex.EncodeToString(sum[:]) + "  " + name + "\n"
		p.files["/v"+version+"/"+name] = archive
	}
	content := []string{"README.md", "Documentation/README.md", "etcd", "etcdctl", "etcdutl"}
	for _, arch := range []string{"amd64", "arm64"} {
		var packed, zipped bytes.Buffer
		compressed, folder := gzip.NewWriter(&packed), fmt.Sprintf("etcd-v%s-linux-%s/", version, arch)
		w, z := tar.NewWriter(compressed), zip.NewWriter(&zipped)
		for _, file := range content {
			text := file + " for " + arch
			testenv.Must(t, w.WriteHeader(&tar.Header{Name: folder + file, Typeflag: tar.TypeReg, Mode: 0o755, Size: int64(len(text))}))
			io.WriteString(w, text)
			f, err := z.Create(folder + file)
			testenv.Must(t, err)
			io.WriteString(f, text)
		}
		testenv.Must(t, w.Close())
		testenv.Must(t, compressed.Close())
		testenv.Must(t, z.Close())
		add(fmt.Sprintf("etcd-v%s-linux-%s.tar.gz", version, arch), packed.Bytes())
		add(fmt.Sprintf("etcd-v%s-darwin-%s.zip", version, arch), zipped.Bytes())
	}
	p.files["/v"+version+"/SHA256SUMS"] = []byte(sums)
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.asked = append(p.asked, filepath.Base(r.URL.Path))
		data, ok := p.files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		if p.truncate && filepath.Ext(r.URL.Path) == ".gz" {
			w.Header().Set("Content-Length", fmt.Sprint(len(data)))
			data = data[:len(data)/2]
		}
		w.Write(data)
	}))
	t.Cleanup(p.Close)
	t.Setenv(MirrorVariable, p.URL+"/")
	t.Setenv("PATH", t.TempDir()) // no go command
	home := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", home)
	t.Setenv("HOME", home)
	return p
}

// left lists what is in the cache.
func left(t *testing.T) []string {
	t.Helper()
	cache, err := os.UserCacheDir()
	testenv.Must(t, err)
	found, err := filepath.Glob(filepath.Join(cache, "etcdrill-etcd", "*"))
	testenv.Must(t, err)
	for i := range found {
		found[i] = filepath.Base(found[i])
	}
	return found
}

func TestDownload(t *testing.T) {
	p := publish(t, "3.5.12")
	for _, c := range []struct {
		platform lab.Platform
		archive  string
		text     string
	}{
		{lab.Platform{OS: "linux", Arch: "amd64"}, "etcd-v3.5.12-linux-amd64.tar.gz", "etcdctl for amd64"},
		{lab.Platform{OS: "linux", Arch: "arm64"}, "etcd-v3.5.12-linux-arm64.tar.gz", "etcdctl for arm64"},
		{lab.Platform{OS: "darwin", Arch: "arm64"}, "etcd-v3.5.12-darwin-arm64.zip", "etcdctl for arm64"},
	} {
		p.asked = nil
		for range 2 {
			dir, err := Find(t.Context(), "3.5.12", Options{Platform: c.platform})
			testenv.Must(t, err)
			text, err := os.ReadFile(filepath.Join(dir, "etcdctl"))
			if err != nil || string(text) != c.text {
				t.Errorf("%s: %q, %v", c.platform, text, err)
			}
			files, _ := filepath.Glob(filepath.Join(dir, "*"))
			if len(files) != 3 {
				t.Errorf("%s: %q, want the three programs", c.platform, files)
			}
		}
		if want := []string{"SHA256SUMS", c.archive}; !slices.Equal(p.asked, want) {
			t.Errorf("%s: asked for %q, want %q once", c.platform, p.asked, want)
		}
	}
	if got := left(t); len(got) != 3 {
		t.Errorf("the cache has %q, want a directory for each platform", got)
	}
}

// Runs that need a release at the same time fetch it once.
func TestDownloadTogether(t *testing.T) {
	p := publish(t, "3.5.12")
	spec := lab.Spec{Etcd: "v3.5.12", EtcdOf: map[string]string{"m1": "3.5.12", "m2": "./3.5.12"}}
	testenv.Must(t, lab.Each(make([]int, 8), func(int, int) error {
		found, err := FindAll(t.Context(), spec, Options{})
		if err == nil && (!filepath.IsAbs(found.Etcd) || found.EtcdOf["m1"] != found.Etcd || found.EtcdOf["m2"] != "./3.5.12") {
			err = fmt.Errorf("found %+v", found.EtcdOf)
		}
		return err
	}))
	if len(p.asked) != 2 {
		t.Errorf("downloaded %q, want each file once", p.asked)
	}
	if spec.EtcdOf["m1"] != "3.5.12" {
		t.Error("the given spec was changed")
	}
}

// What a process that was killed has left is no release, and disturbs nothing.
func TestAfterKill(t *testing.T) {
	publish(t, "3.5.12")
	cache, err := os.UserCacheDir()
	testenv.Must(t, err)
	half, begun := filepath.Join(cache, "etcdrill-etcd", "v3.5.12"), filepath.Join(cache, "etcdrill-etcd", ".new", "source")
	testenv.Must(t, os.MkdirAll(half, 0o755), os.MkdirAll(begun, 0o755), testenv.WriteProgram(filepath.Join(half, "etcd"), nil, 0o755))
	dir, err := Find(t.Context(), "3.5.12", Options{})
	testenv.Must(t, err)
	text, err := os.ReadFile(filepath.Join(dir, "etcd"))
	if dir != half || err != nil || len(text) == 0 || len(left(t)) != 1 {
		t.Errorf("%s has an etcd of %d bytes, %v; left %q", dir, len(text), err, left(t))
	}
}

func TestNotFound(t *testing.T) {
	p := publish(t, "3.5.12")
	refuse := func(version, says string) {
		t.Helper()
		_, err := Find(t.Context(), version, Options{Platform: lab.Platform{OS: "linux", Arch: "amd64"}})
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", version, err, says)
		}
		if got := left(t); len(got) > 0 {
			t.Errorf("%s: left %q", version, got)
		}
	}
	refuse("3.5.120", "The newest 3.5 that etcdrill knows is "+Newest("3.5"))
	refuse("3.99.0", "newest releases that etcdrill knows are")
	refuse("3.5", "The newest 3.5 that etcdrill knows is "+Newest("3.5"))
	refuse("3.5.9-0", "The upstream etcd release is 3.5.9")
	refuse("3.5.11", "404 Not Found")
	refuse("3.5.11", "no go command")
	refuse("3.4.20", "not Go modules")
	p.truncate = true
	refuse("3.5.12", "unexpected EOF")
	p.truncate = false
	file := "/v3.5.12/etcd-v3.5.12-linux-amd64.tar.gz"
	p.files[file] = append(slices.Clone(p.files[file]), 0)
	refuse("3.5.12", "its checksum is")
	t.Setenv(MirrorVariable, off)
	refuse("3.5.12", MirrorVariable+" is off")

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Find(ctx, "3.5.12", Options{}); err == nil || len(left(t)) > 0 {
		t.Errorf("interrupted: %v, left %q", err, left(t))
	}
}
