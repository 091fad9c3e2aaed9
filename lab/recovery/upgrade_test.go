package recovery_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/upgrade"
)

// otherBuild fills a directory with another build of the tools that a lab's
// hosts have: what lies behind an executable is of no concern to it.
func otherBuild(t *testing.T, m *lab.Node, dir string) {
	t.Helper()
	data := testenv.ReadFile(t, filepath.Join(m.Etcd.Bin, "etcd"))
	if err := testenv.WriteProgram(filepath.Join(dir, "etcd"), append(data, "another build"...), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"etcdctl", "etcdutl"} {
		if err := os.Link(filepath.Join(dir, "etcd"), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
}

// builds tells which hosts have another build.
func (b *bench) builds() string {
	b.t.Helper()
	var out []string
	for _, m := range b.Nodes {
		if b.onHost(m, "tail", "-c", "13", filepath.Join(m.Etcd.Bin, "etcd")) == "another build" {
			out = append(out, m.Name)
		}
	}
	return strings.Join(out, " ")
}

//test:needs labs
func TestUpgrade(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0)
	b.Put(t, "kept", "1")
	id, _ := b.cluster()
	upgrade := func(dir string, o operation.Options) error {
		return operation.Run(t.Context(), b.Env, "upgrade", &upgrade.Upgrade{To: dir}, o)
	}
	b.says(upgrade(t.TempDir(), operation.Options{}), "expected an etcd that runs on this machine")
	same := filepath.Dir(filepath.Join(b.Nodes[0].Etcd.Bin, "etcd"))
	if err := upgrade(same, operation.Options{}); err != nil || !strings.Contains(b.Notes(), "nothing to do") {
		t.Errorf("to what runs already: %v", err)
	}

	// A setting that this release has under another name, as in a file from 3.6.
	const old = "experimental-initial-corrupt-check: true\n"
	var files []string
	for _, m := range b.Nodes {
		data := testenv.ReadFile(t, m.Etcd.Config)
		files = append(files, string(data)+old)
		if err := os.WriteFile(m.Etcd.Config, []byte(files[len(files)-1]), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	changed := func() (n int) {
		for i, m := range b.Nodes {
			data := testenv.ReadFile(t, m.Etcd.Config)
			if string(data) != files[i] {
				n++
			}
		}
		return n
	}

	// Cut when the first one runs the other build, and taken back.
	dir := t.TempDir()
	otherBuild(t, b.Nodes[0], dir)
	if err := upgrade(dir, operation.Options{Written: operation.Cut(9)}); !operation.WasCut(err) {
		t.Fatal(err)
	}
	if got := b.builds(); len(strings.Fields(got)) != 1 || changed() != 1 {
		t.Errorf("cut behind the first member: another build on %q, other settings on %d", got, changed())
	}
	if err := operation.Rollback(t.Context(), b.Env, recovery.Operations(), operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if got := b.builds(); got != "" || changed() != 0 {
		t.Errorf("taken back: another build on %q, other settings on %d", got, changed())
	}

	if err := upgrade(dir, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if got := b.builds(); got != "m1 m2 m3" {
		t.Errorf("another build on %q, want all", got)
	}
	b.serves(id, 3)
	b.Has(t, "kept", "1")
	if left := b.left("coming-*", "before-*"); left != "" {
		t.Errorf("left: %s", left)
	}
	for _, m := range b.Nodes {
		_, metrics, err := etcd.Health(t.Context(), m, "/metrics")
		if err != nil || !strings.Contains(metrics, `etcd_server_feature_enabled{name="InitialCorruptCheck",stage="ALPHA"} 1`) {
			t.Errorf("%s: the upgrade has switched the check at its start off (%v)", m.Name, err)
		}
	}
}
