package docker

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

func TestEngineOfContext(t *testing.T) {
	dir := t.TempDir()
	meta := filepath.Join(dir, "contexts", "meta", fmt.Sprintf("%x", sha256.Sum256([]byte("colima"))))
	socket := "unix://" + filepath.Join(dir, "docker.sock")
	testenv.Must(t, os.MkdirAll(meta, 0o700))
	description := fmt.Appendf(nil, `{"Name":"colima","Endpoints":{"docker":{"Host":%q}}}`, socket)
	testenv.Must(t, os.WriteFile(filepath.Join(meta, "meta.json"), description, 0o600))
	testenv.Must(t, os.WriteFile(filepath.Join(dir, "config.json"), []byte(`{"currentContext":"colima"}`), 0o600))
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

func TestEngineIsReachedOverSSH(t *testing.T) {
	dir := t.TempDir()
	const ssh = `#!/bin/sh
[ "$*" = "-T -- ssh://me@127.0.0.1:1 docker system dial-stdio" ] || { echo "refused $3" >&2; exit 255; }
read -r _
printf 'HTTP/1.1 200 OK\r\nOstype: linux\r\nApi-Version: 1.44\r\nConnection: close\r\n\r\n'`
	if err := testenv.WriteProgram(filepath.Join(dir, "ssh"), []byte(ssh), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)

	t.Setenv("DOCKER_HOST", "ssh://me@127.0.0.1:1")
	if err := New(Options{Root: dir}).Present(t.Context()); err != nil {
		t.Error(err)
	}
	t.Setenv("DOCKER_HOST", "ssh://other@127.0.0.1:1")
	if New(Options{Root: dir}).Present(t.Context()) == nil {
		t.Error("a refused login has reached an engine")
	}
}
