package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// fake is an etcdrill that knows three drills. The report of each run has the
// keys in the next line of the file next/DRILL, and is a pass after the last
// one. It notes what it was asked to run in the file asked.
const fake = `#!/bin/sh
cd "${0%/*}"
if [ "$1" = list ]; then
	echo '[{"name":"one","group":"quorum","drivers":{"local":"","docker":"no engine","kind":"no engine","ssh":"no inventory"}},
		{"name":"restore-or-not-bad","group":"quorum","tags":["damage"],"drivers":{"local":"","docker":"no engine","kind":"no engine","ssh":"no inventory"}},
		{"name":"three","group":"faults","drivers":{"local":"no power","docker":"no engine","kind":"no engine","ssh":"no inventory"}}]'
	exit
fi
shift # run --driver D --out DIR --parallel N -q NAMES...
driver=$2 out=$4
shift 7
echo "$driver $*" >>asked
[ "$1" != --seed ] || shift 2
for name in "$@"; do
	n=$(($(cat n 2>/dev/null || echo 100) + 1))
	echo $n >n
	keys=$(head -n 1 "next/$name" 2>/dev/null)
	sed -i.old 1d "next/$name" 2>/dev/null
	mkdir -p "$out/$name-$n"
	echo "{\"drill\": \"$name\", \"seed\": $n, \"verdict\": \"pass\", $keys \"started\": \"2026-11-21T08:00:00.${n}Z\"}" >"$out/$name-$n/report.json"
done
exit 1
`

// A drill that missed its race is run again, once and with its seed. Nothing else
// is, also when the program is started again.
func TestPass(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string, mode os.FileMode) {
		t.Helper()
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := testenv.WriteProgram(file, []byte(text), mode); err != nil {
			t.Fatal(err)
		}
	}
	write("etcdrill", fake, 0o755)
	write("next/restore-or-not-bad", `"tags": ["damage"],`+"\n"+`"verdict": "fail", "tags": ["damage"], `+
		`"expect": [{"text": "undone == 0", "verdict": "fail", "measurement": {"term": "undone"}}],`, 0o644)
	write("next/three", `"verdict": "skipped",`, 0o644)
	write("README.md", begin+"\n"+end+"\n", 0o644)
	readme := filepath.Join(dir, "README.md")
	m := &matrix{out: filepath.Join(dir, "out"), binary: filepath.Join(dir, "etcdrill"), parallel: 1}
	for range 2 {
		if err := m.run(t.Context(), nil, nil, readme); err != nil {
			t.Fatal(err)
		}
		asked, _ := os.ReadFile(filepath.Join(dir, "asked"))
		if got, want := string(asked), "local one restore-or-not-bad three\nlocal --seed 102 restore-or-not-bad\n"; got != want {
			t.Errorf("it ran\n%s\nwant\n%s", got, want)
		}
	}
	text, _ := os.ReadFile(readme)
	for _, want := range []string{
		"| one | pass |", "| restore-or-not-bad | damage (run 2) |", "docker was not there: no engine", "ssh was not there: no inventory",
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("no %q in the table:\n%s", want, text)
		}
	}

	write("next/one", `"verdict": "error", "reason": "context deadline exceeded",`, 0o644)
	write("asked", "", 0o644)
	late := &matrix{out: filepath.Join(dir, "late"), binary: m.binary, parallel: 1}
	err := late.run(t.Context(), nil, nil, readme)
	if asked, _ := os.ReadFile(filepath.Join(dir, "asked")); err == nil || strings.Count(string(asked), "one") != 1 {
		t.Errorf("a missed time limit: %v, after\n%s", err, asked)
	}

	if err := m.run(t.Context(), []string{"moon"}, nil, ""); err == nil || !strings.Contains(err.Error(), "moon") {
		t.Errorf("no such driver: %v", err)
	}
	if err := m.run(t.Context(), nil, []string{"moon"}, ""); err == nil || !strings.Contains(err.Error(), "moon") {
		t.Errorf("no such group: %v", err)
	}
	m.binary = filepath.Join(dir, "gone")
	if err := m.run(t.Context(), nil, nil, ""); err == nil || !strings.Contains(err.Error(), "make build") {
		t.Errorf("no binary: %v", err)
	}
	ds, err := (&matrix{binary: filepath.Join(dir, "etcdrill")}).drills(t.Context(), []string{"faults"})
	if err != nil || len(ds) != 1 || ds[0].Name != "three" {
		t.Errorf("drills of one group: %+v, %v", ds, err)
	}
}

func TestKubernetesRunsOnOneKindOfHost(t *testing.T) {
	use := []string{"local", "docker", "ssh"}
	got := table{drivers: use, runs: map[string][]*lab.Report{}, drills: []drill{
		{Name: "etcd", Group: "quorum", turn: 1},
		{Name: "even", Group: kubernetes, turn: 2},
		{Name: "odd", Group: kubernetes, turn: 3},
		{Name: "no-ssh", Group: kubernetes, turn: 5, Drivers: map[string]string{"ssh": "too few hosts"}},
	}}
	for i, want := range []string{"etcd even odd no-ssh", "etcd even no-ssh", "etcd odd"} {
		driver := use[i]
		var names []string
		for _, d := range got.choose(driver, use) {
			names = append(names, d.Name)
			got.runs[driver] = append(got.runs[driver], &lab.Report{Drill: d.Name, Verdict: lab.Pass})
		}
		if strings.Join(names, " ") != want {
			t.Errorf("%s runs %q, want %s", driver, names, want)
		}
	}
	var text strings.Builder
	got.write(&text)
	if err := got.unsettled(); err != nil || !strings.Contains(text.String(), "| even | pass | pass | not tried |") {
		t.Errorf("%v:\n%s", err, &text)
	}
	got.runs["ssh"][1].Verdict = lab.Fail
	if err := got.unsettled(); err == nil || !strings.Contains(err.Error(), "odd on docker and ssh") {
		t.Errorf("a drill that passes only on local: %v", err)
	}
}

func TestContinueFromPage(t *testing.T) {
	use := []string{"local"}
	drills := []drill{{Name: "twice", Group: "g"}, {Name: "skips", Group: "g"}, {Name: "fails", Group: "g"}, {Name: "new", Group: "g"}}
	var before, after strings.Builder
	table{drills: drills, drivers: use, runs: map[string][]*lab.Report{"local": {
		{Drill: "twice", Verdict: lab.Fail},
		{Drill: "twice", Verdict: lab.Pass},
		{Drill: "skips", Verdict: lab.Skipped, Reason: "not here: clock: shared"},
		{Drill: "fails", Verdict: lab.Fail},
	}}}.write(&before)

	next := table{drills: drills, drivers: use, earlier: readGoodCells(before.String())}
	if left := next.choose("local", use); len(left) != 2 || left[0].Name != "fails" || left[1].Name != "new" {
		t.Errorf("left to run: %v", left)
	}
	next.runs = map[string][]*lab.Report{"local": {{Drill: "fails", Verdict: lab.Fail}}}
	next.write(&after)
	if after.String() != before.String() {
		t.Errorf("got\n%s\nwant\n%s", &after, &before)
	}
	next.runs["local"][0].Drill = "twice"
	if next.cell(drills[0], "local").good {
		t.Error("the page hides a newer failure")
	}
}
