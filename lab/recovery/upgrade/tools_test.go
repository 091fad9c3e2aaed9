package upgrade

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/cache"
)

func TestAnUpgradeKeepsItsVersionAfterEtcdrillIsReplaced(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("ETCDRILL_ETCD_MIRROR", "off")
	t.Setenv("GOPROXY", "off")
	etcdrill := testenv.TempFile(t, "etcdrill", "a later release")
	t.Setenv("ETCDRILL_BINARY", etcdrill)

	cached, err := cache.Dir("etcd")
	cached = filepath.Join(cached, "v3.7.4")
	testenv.Must(t, err, os.MkdirAll(cached, 0o755))
	var embedded, given []Binary
	for _, name := range []string{"etcd", "etcdctl", "etcdutl"} {
		testenv.Must(t, testenv.WriteProgram(filepath.Join(cached, name), []byte("#!/bin/sh\n"), 0o755))
		embedded = append(embedded, Binary{Name: name, File: etcdrill, SHA256: "of the earlier release"})
		given = append(given, Binary{Name: name, File: "/opt/" + name, SHA256: "as planned"})
	}
	e := &lab.Env{Cluster: &lab.Cluster{Nodes: []*lab.Node{{Name: "m1", Host: testenv.Host{}}}}}

	for to, want := range map[string]string{"3.7.4": filepath.Join(cached, "etcd"), version.Version: etcdrill} {
		tools, err := UpgradePlan{To: to, Tools: embedded}.findPlannedTools(t.Context(), e)
		testenv.Must(t, err)
		sum, _, err := lab.HashFile(want)
		testenv.Must(t, err)
		if tools[0].File != want || tools[0].SHA256 != sum {
			t.Errorf("to %s: %+v, want %s", to, tools[0], want)
		}
	}

	tools, err := UpgradePlan{To: "3.7.4", Tools: given}.findPlannedTools(t.Context(), e)
	if err != nil || !slices.Equal(tools, given) {
		t.Errorf("the user's own binaries became %+v, %v", tools, err)
	}
}
