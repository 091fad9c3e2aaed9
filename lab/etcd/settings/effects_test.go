package settings

import (
	"flag"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/etcdrill/etcdrill/lab"
)

func checkClassified(t *testing.T, release string, flags []string) {
	t.Helper()
	if len(flags) < 60 {
		t.Fatalf("etcd %s has only these flags: %q", release, flags)
	}
	for _, name := range flags {
		if EffectOf(name) == Unclassified || EffectOf(keyOf(name)) != EffectOf(name) {
			t.Errorf("etcd %s has --%s: say in EffectOf what it means for a start, a copy or a restore", release, name)
		}
	}
}

func TestEveryFlagIsClassified(t *testing.T) {
	set := flag.NewFlagSet("etcd", flag.ContinueOnError)
	embed.NewConfig().AddFlags(set)
	var flags []string
	set.VisitAll(func(f *flag.Flag) { flags = append(flags, f.Name) })
	checkClassified(t, "as embedded", flags)
	for _, name := range flags {
		if !IsKnown(KeyFor(VariableOf(name))) {
			t.Errorf("drills refuse --%s: add it to ListKeys", name)
		}
	}

	if EffectOf("force-newer-cluster") != Unclassified {
		t.Error("a flag that nobody knows counts as classified")
	}
}

// All releases in ETCDRILL_MUSEUM are asked for their flags.
//
//test:needs old-etcds
func TestEveryFlagIsClassifiedOnReleases(t *testing.T) {
	museum := os.Getenv("ETCDRILL_MUSEUM")
	if museum == "" {
		t.Skip("make test-museum runs it")
	}
	binaries, _ := filepath.Glob(filepath.Join(museum, "v3.*", "etcd"))
	if len(binaries) == 0 {
		t.Fatalf("%s has no etcd", museum)
	}

	for _, binary := range binaries {
		help, _ := exec.Command(binary, "--help").CombinedOutput()
		var flags []string
		for _, m := range regexp.MustCompile(`(?m)^\s+--([a-z0-9-]+)`).FindAllStringSubmatch(string(help), -1) {
			flags = append(flags, m[1])
		}
		checkClassified(t, filepath.Base(filepath.Dir(binary)), flags)
	}
}

func TestJoiningMemberLosesWhatWouldFoundACluster(t *testing.T) {
	started := map[string]string{"name": "n1", ForceNewCluster: "true", "discovery": "http://127.0.0.1/token", "proxy": "off"}
	join := Join{Cluster: map[string]string{"n1": "http://n1:2380"}, State: StateExisting, Token: "t"}
	got := New(lab.Spec{}, &lab.Node{Etcd: lab.Etcd{Started: started}}, join).Flat()
	want := map[string]string{"name": "n1", "proxy": "off", "initial-cluster": "n1=http://n1:2380",
		"initial-cluster-state": "existing", "initial-cluster-token": "t"}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
