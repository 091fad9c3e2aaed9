package docker

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func TestSources(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  []string
	}{
		"the same release": {map[string]string{
			"os-release":                          "NAME=Debian\nID=debian\nVERSION_CODENAME=bookworm\n",
			"apt/sources.list":                    "deb http://mirror.example/debian bookworm main\n",
			"apt/sources.list.d/debian.sources":   "Suites: bookworm bookworm-updates\n",
			"apt/sources.list.d/somebody.sources": "Suites: bookworm\n",
		}, []string{"apt/sources.list", "apt/sources.list.d/debian.sources"}},
		"an empty list": {map[string]string{
			"os-release":                        "ID=debian\nVERSION_CODENAME=bookworm\n",
			"apt/sources.list":                  "# see debian.sources\n",
			"apt/sources.list.d/debian.sources": "Suites: bookworm\n",
		}, []string{"apt/sources.list.d/debian.sources"}},
		"another release": {map[string]string{
			"os-release":       "ID=debian\nVERSION_CODENAME=trixie\n",
			"apt/sources.list": "deb http://mirror.example/debian bookworm main\n",
		}, nil},
		"no Debian": {map[string]string{"os-release": "ID=fedora\n"}, nil},
		"nothing":   {nil, nil},
	} {
		etc := t.TempDir()
		var want []string
		for file, text := range c.files {
			testenv.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(etc, file)), 0o700))
			testenv.Must(t, os.WriteFile(filepath.Join(etc, file), []byte(text), 0o600))
		}
		for _, file := range c.want {
			want = append(want, filepath.Join(etc, file))
		}
		if got := sources(etc); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

func TestFollow(t *testing.T) {
	status, err := follow(strings.NewReader(`{"stream":"Step 1\n"}` + "\n" + `{"status":"sha256:abc"}` + "\n"))
	if status != "sha256:abc" || err != nil {
		t.Errorf("%q, %v", status, err)
	}
	_, err = follow(strings.NewReader(`{"stream":"E: no such package\n\n"}{"errorDetail":{"message":"returned a non-zero code: 100"},"error":"x"}`))
	if err == nil || !strings.Contains(err.Error(), "code: 100") || !strings.Contains(err.Error(), "E: no such package") {
		t.Errorf("failed: %v", err)
	}
	if _, err := follow(strings.NewReader(`{"stream":"half`)); err == nil {
		t.Error("a stream that breaks off is taken for whole")
	}
}

// newEngine makes a driver for an engine that tells its version and its ID. The caller adds its other answers.
func newEngine(t *testing.T, id string) (*Driver, *http.ServeMux) {
	mux := http.NewServeMux()
	mux.HandleFunc("/_ping", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		w.Header().Set("Ostype", "linux")
	})
	mux.Handle("/v1.41/version", answer(`{"Arch":"`+runtime.GOARCH+`","Os":"linux"}`))
	mux.Handle("/v1.41/info", answer(`{"ID":"`+id+`"}`))
	engine := httptest.NewServer(mux)
	t.Cleanup(engine.Close)
	t.Setenv("DOCKER_HOST", "tcp://"+engine.Listener.Addr().String())
	t.Setenv("PATH", t.TempDir()) // no mmdebstrap
	return New(Options{Root: t.TempDir()}), mux
}

func answer(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }
}

// An engine that has no image, in a place with neither registry nor packages:
// the reason says what to do, and nothing is left of a lab.
func TestNoImage(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	d, mux := newEngine(t, "an engine")
	mux.HandleFunc("/v1.41/distribution/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"message":"lookup registry: no such host"}`, http.StatusInternalServerError)
	})
	for _, list := range []string{"containers/json", "networks"} {
		mux.Handle("/v1.41/"+list, answer(`[]`))
	}
	mux.Handle("/v1.41/volumes", answer(`{"Volumes":[]}`))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("something was made: %s %s", r.Method, r.URL)
		}
		http.Error(w, `{"message":"no such thing"}`, http.StatusNotFound)
	})

	if why := d.Capabilities(limit(t))[lab.CapUnits]; why != "" {
		t.Errorf("a listing depends on the registry: %q", why)
	}
	if runtime.GOOS != "linux" {
		t.Skip("this test's executable is not for Linux")
	}
	spec := lab.Spec{Members: 1, TLS: "off", Peers: "lab", Heartbeat: 50 * time.Millisecond, Election: 500 * time.Millisecond}
	_, err := d.Up(limit(t), "x", spec)
	ruletest.Phrases(t)("up", err, "no such host", "docker pull debian:", "apt-get install mmdebstrap")
	if l, err := d.ListLabs(limit(t)); err != nil || len(l) != 0 {
		t.Errorf("left: %v, %v", l, err)
	}
}

// podman up to 5 can't be asked about a registry. It pulls and builds.
func TestImageOfPodman(t *testing.T) {
	images := map[string]bool{}
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	d, mux := newEngine(t, "podman")
	mux.HandleFunc("GET /v1.41/images/{name}/json", func(w http.ResponseWriter, r *http.Request) {
		if !images[r.PathValue("name")] {
			http.Error(w, `{"message":"no such image"}`, http.StatusNotFound)
			return
		}
		w.Write([]byte(`{}`))
	})
	mux.HandleFunc("POST /v1.41/images/create", func(w http.ResponseWriter, r *http.Request) {
		images[strings.TrimPrefix(r.FormValue("fromImage"), "docker.io/library/")+":"+r.FormValue("tag")] = true
		w.Write([]byte(`{"status":"Download complete"}`))
	})
	mux.HandleFunc("POST /v1.41/build", func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		images[r.URL.Query().Get("t")] = true
		w.Write([]byte(`{"stream":"Successfully built"}`))
	})
	mux.Handle("/v1.41/images/json", answer(`[]`))
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "Not Found", http.StatusNotFound) })

	testenv.Must(t, d.askRegistry(limit(t)))
	if runtime.GOOS != "linux" {
		t.Skip("this test's executable is not for Linux")
	}
	name, err := d.image(limit(t))
	if err != nil || !images[name] || !images["debian:bookworm-slim"] {
		t.Errorf("image %q, %v; the engine has %v", name, err, images)
	}
}

// Who makes images in one engine is one, wherever its labs lie.
func TestImageLock(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	path := func(id string) string {
		t.Helper()
		d, _ := newEngine(t, id)
		path, err := d.imageLock(limit(t))
		testenv.Must(t, err)
		free, err := lab.LockFile(limit(t), path, "nobody")
		testenv.Must(t, err)
		free()
		return path
	}
	one := path("one/../engine")
	if again := path("one/../engine"); again != one {
		t.Errorf("one engine, two locks: %s and %s", one, again)
	}
	if other := path("another"); other == one {
		t.Errorf("two engines, one lock: %s", one)
	}
}
