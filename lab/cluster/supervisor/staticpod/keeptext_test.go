package staticpod

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestAManifestKeepsItsTextAndGetsOnlyWhatEtcdReads(t *testing.T) {
	const owners = `# Ours.
metadata:
  name: etcd
spec:
  containers:
  - name: etcd
    command:
    - etcd
    - --force-new-cluster=true
    - --max-wals=5 # why
    - --name=a
`
	p := &staticPod{name: "etcd", root: t.TempDir(), walDir: "/",
		started: map[string]string{"name": "a", "max-wals": "5", "force-new-cluster": "true"}}
	p.config = filepath.Join(p.root, "config")
	const wanted = "name: a\nmax-wals: 7\nmax-txn-ops: 9\ninitial-cluster-token: secret\n"
	for file, text := range map[string]string{"0.wal": "", "config": wanted} {
		if err := os.WriteFile(filepath.Join(p.root, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	got, err := p.changeManifest([]byte(owners))
	annotation := regexp.MustCompile(`  annotations:\n +etcdrill/started: .*\n`)
	want := strings.NewReplacer("    - --force-new-cluster=true\n", "", "=5", "=7").Replace(owners) + "    - --max-txn-ops=9\n"
	if err != nil || annotation.ReplaceAllString(string(got), "") != want {
		t.Errorf("got %v:\n%s\nwant:\n%s", err, got, want)
	}
}
