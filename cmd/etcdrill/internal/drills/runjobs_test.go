package drills

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/reports/results"
)

// enterDrills makes a working directory with some drills.
func enterDrills(t *testing.T) {
	t.Helper()
	t.Chdir(t.TempDir())
	for file, rest := range map[string]string{
		"suite/a.yaml":       "tags: [quick]\nload: {keys: '${var:KEYS:-5}'}\ncluster: {election: 2s}\nwhy: ${var:WHY:-}",
		"suite/deep/b.YML":   "tags:\r\n  - slow\r\n",
		"suite/c.yaml":       "cluster: {flags: [--ELECTION_TIMEOUT=3000, --max-txn-ops=7]}",
		"twins/a.yaml":       "",
		"twins/again/a.yaml": "",
		"typo/a.yaml":        "tags: [quick]",
		"typo/b.yaml":        "tag: [quick]",
		"futile/a.yaml":      "end: {voters: 5}",
		"unset/a.yaml":       "tags: [quick]",
		"unset/b.yaml":       "cluster: {members: '${var:N}'}",
	} {
		const form = "apiVersion: etcdrill/v1\nkind: Drill\nname: %.1s\ntitle: t\nsteps: [{break: crash, member: m3}]\n%s\n"
		text := fmt.Appendf(nil, form, filepath.Base(file), rest)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, text, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

func planLine(line string) ([]Job, error) {
	r := commands{&cli.App{Err: io.Discard, Parts: engine.NewParts(), Driver: "local"}}.newRunCommand()
	r.Command = r.cmd
	if err := r.cmd.ParseFlags(strings.Fields(line)); err != nil {
		return nil, err
	}
	return r.planJobs(context.Background(), r.cmd.Flags().Args())
}

func mustPlan(t *testing.T, line string) []Job {
	t.Helper()
	work, err := planLine(line)
	if err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return work
}

func nameJobs(work []Job) []string {
	var names []string
	for _, j := range work {
		names = append(names, strings.TrimSpace(fmt.Sprintf("%s%d %s", j.Drill.Name, j.Seed, j.labels[results.KeyVariant])))
	}
	return names
}

func TestSelectionAndOrderOfRuns(t *testing.T) {
	enterDrills(t)
	for line, want := range map[string]string{
		"suite":                                  "a1, c1, b1",
		"suite/ --tag Slow":                      "b1",
		"suite suite/deep ./suite/a.yaml":        "c1, b1, a1",
		"unset --tag quick":                      "a1",
		"suite --vary KEYS=1,2":                  "a1 KEYS=1, a1 KEYS=2, c1, b1",
		"suite/a.yaml --vary keys=1,2 --times 2": "a1 keys=1, a1 keys=2, a2 keys=1, a2 keys=2",

		"unset/b.yaml --vary N=3,5 --vary driver=ssh,kind": "b1 N=3 driver=ssh, b1 N=3 driver=kind, b1 N=5 driver=ssh, b1 N=5 driver=kind",
	} {
		if got := strings.Join(nameJobs(mustPlan(t, line+" --seed 1")), ", "); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestRefusalsBeforeTheFirstRun(t *testing.T) {
	enterDrills(t)
	for line, want := range map[string]string{
		"suite --tag quik":                          `did you mean "quick"`,
		"twins":                                     `both named "a"`,
		"typo --tag quick":                          `typo/b.yaml:6:1: unknown key "tag"`,
		"typo --shard 1/2":                          `unknown key "tag"`,
		"futile":                                    "no step changes that",
		"suite --shard 4/4":                         "nothing to run",
		"suite --shard=":                            "such as 2/5",
		"suite --vary membres=3,5":                  `did you mean "members"`,
		"suite --vary members":                      "expected NAME=A,B",
		"suite --vary members=3,":                   "a value is empty",
		"suite --vary members=3,3":                  "listed twice",
		"suite --vary members=3 --vary MEMBERS=5":   "given twice",
		"suite --vary members=3,99":                 "with members=99: suite/a.yaml: members: 99: expected 1 to 9",
		"suite --vary members=3,1":                  `no node or selector named "m3"`,
		"suite --vary WHY=a,b":                      "changes nothing",
		"suite/a.yaml --vary election=1s,1000ms":    "changes nothing",
		"suite --vary etcd=3.5.12,v3.5.12":          "changes nothing",
		"suite/c.yaml --vary election=1s,2s":        "Vary flags.election-timeout instead",
		"suite/c.yaml --vary clients=1,2":           "has a `load`",
		"suite --vary members=3,5 --adopt prod":     "existing cluster",
		"suite --vary election-timeout=1s,2s":       "expects milliseconds",
		"suite --vary flags.nonsense=1,2":           "unknown etcd setting",
		"suite --vary KEYS=1,2 --set KEYS=3":        "--set gives it a value too",
		"suite --vary etcd=3.5.1 --etcd 3.6.1":      "--etcd gives it a value too",
		"suite --vary driver=local,dokcer":          `did you mean "docker"`,
		"suite/a.yaml --vary keys=1,2 --times 5001": "10002 runs",
		"suite --times 9223372036854775807":         "the limit is 10,000",
	} {
		if _, err := planLine(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}

func TestVariedValuesReachTheDrillAndItsRepeatCommand(t *testing.T) {
	enterDrills(t)
	work := mustPlan(t, `suite/a.yaml --vary election=500ms,1s --vary timeout=3s --vary through="m1,m2" --slow 2`)
	if work[0].Seed != work[1].Seed {
		t.Error("the variants have different seeds")
	}
	again := mustPlan(t, strings.Join(work[0].Repeat[2:], " "))
	for _, j := range append(again, work[0]) {
		load := j.Drill.Load
		if j.Drill.Cluster.Election != time.Second || load.Timeout != 6*time.Second || load.Through.Text != "m1,m2" || j.Seed != work[0].Seed {
			t.Errorf("%q: %+v, %+v", j.Repeat, j.Drill.Cluster, load)
		}
		if load.EtcdTimeoutFor == lab.OnlyProbes {
			t.Error("the timeout doesn't count as written")
		}
	}

	spec := mustPlan(t, "suite --vary election-timeout=700")[1].Drill.Cluster
	if spec.Election != 700*time.Millisecond || spec.Flags["max-txn-ops"] != "7" {
		t.Errorf("a flag in a list: %+v", spec)
	}
}

func TestSecondSetAndEtcdWin(t *testing.T) {
	enterDrills(t)
	work := mustPlan(t, "suite/a.yaml --set KEYS=1 --set KEYS=2 --etcd 3.5.1 --etcd 3.6.1")
	if d := work[0].Drill; len(work) != 1 || d.Load.Keys != 2 || d.Cluster.Etcd != "3.6.1" {
		t.Errorf("%d runs with %d keys on %s", len(work), d.Load.Keys, d.Cluster.Etcd)
	}
}

func TestShardsMakeEachRunOnce(t *testing.T) {
	enterDrills(t)
	const line = "suite --times 2 --vary members=3,5 --seed 1"
	want := slices.Sorted(slices.Values(nameJobs(mustPlan(t, line))))
	for count := 1; count <= 6; count++ {
		var got []string
		for number := 1; number <= count; number++ {
			got = append(got, nameJobs(mustPlan(t, fmt.Sprintf("%s --shard %d/%d", line, number, count)))...)
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%d shards: got %q, want %q", count, got, want)
		}
	}
}

func TestBrokenDrillIsNotTakenForOtherYAML(t *testing.T) {
	for text, want := range map[string]bool{
		"apiVersion: etcdrill/v1\nkind: Dril\n":             true,
		"apiVersion: v1\nkind: 'drill'\n\t[":                true,
		"  apiVersion: etcdrill/v1\n  kind: Drill\n":        true,
		`{"name": "a", "kind": "Drill"}`:                    true,
		"name: a\nsteps:\n  - break: crash\n":               true,
		"kind: ConfigMap\ndata:\n  a: |\n    kind: Drill\n": false,
		"# kind: Drill\nhosts: [a]\n":                       false,
		"steps:\n  - run: etcdrill run .\n":                 false,
		"{{ if .Values.enabled }}\nkind: Job\n":             false,
	} {
		if got := isMeantAsDrill(text); got != want {
			t.Errorf("%q: got %t", text, got)
		}
	}
}

func TestRemainingTimeAllowsForParallelRuns(t *testing.T) {
	if got := describeRemaining([]*lab.Report{{Duration: 10}, {Duration: 30}}, 9, 2); got != "7 of 9 runs left, about 1m20s" {
		t.Error(got)
	}
}

func TestADrillMayNameThePodsOfItsStatefulSet(t *testing.T) {
	t.Chdir(t.TempDir())
	const text = "{apiVersion: etcdrill/v1, kind: Drill, name: a, title: t, steps: [{break: crash, member: kv-1}]}"
	if err := os.WriteFile("a.yaml", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	mustPlan(t, "a.yaml --statefulset shop/kv --confirm kv")
	if _, err := planLine("a.yaml --statefulset shop/db --confirm db"); !strings.Contains(fmt.Sprint(err), `named "kv-1"`) {
		t.Errorf("the Pod of another set: %v", err)
	}
}
