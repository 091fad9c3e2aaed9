package systemd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// A member that is set up by variables gets a file when an operation changes its settings. If they are
// again those with which it was found, nothing of the operation is left.
func TestSettingsOfFoundUnit(t *testing.T) {
	env := []string{"ETCD_NAME=etcd1", "ETCD_DATA_DIR=/var/lib/etcd", "ETCD_INITIAL_CLUSTER_TOKEN=2024", "ETCD_AUTO_COMPACTION_RETENTION=8", "ETCD_PROXY=off",
		"ETCD_PEER_CERT_ALLOWED_CN=etcd-member", "ETCD_PEER_CLIENT_CERT_AUTH=True", "ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=True", "ETCD_RAFT_READ_TIMEOUT=7s", "ETCDCTL_ENDPOINTS=https://127.0.0.1:2379"}
	config, err := settings.ParseStart([]string{"/usr/local/bin/etcd"}, env, "/", nil)
	if err != nil {
		t.Fatal(err)
	}
	u := &foundEtcd{name: "etcd.service", found: &supervisor.Member{Start: config, Binary: "/opt/etcd-3.5/etcd"}}
	if _, err := (Supervisor{}).Adopt(&found.Server{OnDisk: &found.Server{Binary: "/usr/local/bin/etcd"}}, u.found); err != nil {
		t.Fatal(err)
	}
	found := settings.Found(&lab.Node{Etcd: lab.Etcd{Started: config.All}})
	plan := func(s settings.Settings) settingsChange {
		t.Helper()
		text, err := s.Text()
		if err != nil {
			t.Fatal(err)
		}
		c, err := u.planSettings(text)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	if c := plan(found); c.data != nil || c.unit != nil || c.dropIn != "/etc/systemd/system/etcd.service.d/settings.conf" {
		t.Errorf("with the settings that it had, it gets %s\n%s", c.data, c.unit)
	}
	found.Set("initial-cluster-token", "77")
	c := plan(found)
	if want := "ExecStart=\nExecStart=/usr/local/bin/etcd --config-file /etc/etcd/etcd.yaml --raft-read-timeout=7s\n"; !strings.HasSuffix(string(c.unit), want) {
		t.Errorf("its unit has\n%s\nwant\n%s", c.unit, want)
	}
	file := filepath.Join(t.TempDir(), "etcd.yaml")
	if err := os.WriteFile(file, c.data, 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := embed.ConfigFromFile(file)
	if err != nil {
		t.Fatalf("etcd refuses its file: %s\n%s", err, c.data)
	}
	if got.Name != "etcd1" || got.InitialClusterToken != "77" || got.AutoCompactionRetention != "8" || !got.PeerTLSInfo.ClientCertAuth || len(got.PeerTLSInfo.AllowedCNs) != 1 {
		t.Errorf("etcd reads other settings than it had:\n%s", c.data)
	}
}

// What an operation has written for a unit goes when it is not needed any more, and nothing else does.
func TestWriteSettingsChange(t *testing.T) {
	dir := t.TempDir()
	c := settingsChange{file: filepath.Join(dir, "etcd", "etcd.yaml"), dropIn: filepath.Join(dir, "etcd.service.d", "settings.conf"), data: []byte("name: a\n"), unit: []byte("[Service]\n")}
	others := filepath.Join(dir, "etcd", "others")
	list := func() string {
		t.Helper()
		files, err := filepath.Glob(filepath.Join(dir, "*", "*"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.ReplaceAll(strings.Join(files, " "), dir, "")
	}
	expect := func(changed bool, files string) {
		t.Helper()
		if got, err := c.write(); err != nil || got != changed || list() != files {
			t.Errorf("changed: %t, %v, files: %s, want %t, %s", got, err, list(), changed, files)
		}
	}
	expect(true, "/etcd/etcd.yaml /etcd.service.d/settings.conf")
	expect(false, "/etcd/etcd.yaml /etcd.service.d/settings.conf")
	if err := os.WriteFile(others, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.data, c.unit = nil, nil
	expect(true, "/etcd/others")
	expect(false, "/etcd/others")
}
