package provision

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func TestCheckUpgrade(t *testing.T) {
	for _, c := range []struct{ from, to, says string }{
		{"v1.37.0", "v1.37.1", ""},
		{"v1.37.9", "v1.38.0", ""},
		{"v1.37.0", "v1.37.0", ""},
		{"v1.37.1", "v1.37.0", "can't be downgraded"},
		{"v1.35.0", "v1.37.0", "upgrade to v1.36 first"},
	} {
		if err := CheckUpgrade(c.from, c.to); (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s to %s: %v, want %q", c.from, c.to, err, c.says)
		}
	}
}

func TestFindRelease(t *testing.T) {
	dir := t.TempDir()
	refuse := func(says string) {
		t.Helper()
		if _, _, err := FindRelease(t.Context(), dir); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
	refuse("kube-apiserver does not exist")
	write := func(text string) {
		for _, program := range PodCommands {
			if err := testenv.WriteProgram(filepath.Join(dir, program), []byte("#!/bin/sh\n"+text), 0o755); err != nil {
				t.Fatal(err)
			}
		}
	}
	write("exit 1\n")
	refuse("expected a kubeadm that runs on this machine")
	write("echo v1.37.1\n")
	if found, release, err := FindRelease(t.Context(), dir); found != dir || release != "v1.37.1" || err != nil {
		t.Errorf("%s, %s, %v", found, release, err)
	}
}

// After a rollback, the API may still list a Pod of the newer release.
func TestMirrorPodsOfRelease(t *testing.T) {
	for controllers, done := range map[string]bool{"v1.37.0": true, "v1.37.1": false} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			release := "v1.37.0"
			if strings.Contains(r.URL.Path, lab.ProgramControllers) {
				release = controllers
			}
			fmt.Fprintf(w, `{"spec": {"containers": [{"image": "example.test/program:%s"}]}}`, release)
		}))
		m := newNode(s.URL)
		if err := checkMirrorPods(t.Context(), m.Others[0], m, "v1.37.0"); (err == nil) != done {
			t.Errorf("controller manager %s: %v", controllers, err)
		}
		s.Close()
	}
}
