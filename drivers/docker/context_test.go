package docker

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEngineOfContext(t *testing.T) {
	dir := t.TempDir()
	meta := filepath.Join(dir, "contexts", "meta", fmt.Sprintf("%x", sha256.Sum256([]byte("colima"))))
	socket := "unix://" + filepath.Join(dir, "docker.sock")
	must(t, os.MkdirAll(meta, 0o700))
	must(t, os.WriteFile(filepath.Join(meta, "meta.json"), fmt.Appendf(nil, `{"Name":"colima","Endpoints":{"docker":{"Host":%q}}}`, socket), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "config.json"), []byte(`{"currentContext":"colima"}`), 0o600))
	t.Setenv("DOCKER_CONFIG", dir)
	for _, c := range []struct{ host, context, want string }{
		{"", "", socket},
		{socket + "2", "", socket + "2"},
		{"", "gone", `can't read the Docker context "gone"`},
	} {
		t.Setenv("DOCKER_HOST", c.host)
		t.Setenv("DOCKER_CONTEXT", c.context)
		d := New(Options{Root: dir}) // it connects to nothing
		got := fmt.Sprint(d.err)
		if d.err == nil {
			got = d.engine.DaemonHost()
		}
		if got != c.want && (d.err == nil || !strings.Contains(got, c.want)) {
			t.Errorf("DOCKER_HOST=%s DOCKER_CONTEXT=%s: %s, want %s", c.host, c.context, got, c.want)
		}
	}
}
