package results

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/stats"
)

// newReport returns a run that passed. env has keys and values in turn.
func newReport(outage float64, env ...string) *lab.Report {
	lengths := lab.LongestOutages{NoWrites: &lab.OutageLength{AtLeast: outage, AtMost: &outage}}
	r := &lab.Report{
		ID: fmt.Sprint("kill-", outage, env), Drill: "kill", Driver: "local", Verdict: lab.Pass, Started: time.Unix(1e9, 0),
		Steps:          []lab.StepReport{{Index: "1", Line: 5, Verdict: lab.Pass}},
		Faults:         []lab.FaultReport{{Name: "crash", LongestOutages: lengths}},
		LongestOutages: lengths, LostWrites: new(0), Environment: map[string]string{},
	}
	for pair := range slices.Chunk(env, 2) {
		r.Environment[pair[0]] = pair[1]
	}
	return r
}

func newRuns(count int, outage float64, env ...string) []*Run {
	var runs []*Run
	for i := range count {
		runs = append(runs, NewRun("", newReport(outage+float64(i)/100, env...)))
	}
	return runs
}

func TestVariantsAreComparedWithTheFirstThatWasTyped(t *testing.T) {
	r := New(Input{Runs: slices.Concat(
		newRuns(10, 2, KeyVariant, "election=1s", KeyVariantNumber, "2"),
		newRuns(10, 1, KeyVariant, "election=500ms", KeyVariantNumber, "1"),
	)})
	d := r.Drills[0]
	rows := d.Figures[0].Rows
	if d.Variants[0].Label != "election=500ms" || rows[0].Difference != nil || rows[1].Difference.Direction != stats.Higher {
		t.Errorf("first is %q, difference %+v", d.Variants[0].Label, rows[1].Difference)
	}
	const leastP = 2.0 / 184756 // Of all ways to split 20 runs in half, two have no overlap.
	if factor := rows[1].Difference.P / leastP; int(factor+0.5) != countTests(r.ListCompared()) {
		t.Errorf("p allows for %.1f tests", factor)
	}
}

func TestRunsWithOtherFlagsAreNotOneSample(t *testing.T) {
	var runs []*Run
	for _, flags := range []string{"--etcd 3.5.1 --seed 1", "--etcd 3.6.1 --seed 2", "--etcd 3.5.1 --seed 3"} {
		report := newReport(1)
		report.Repeat = strings.Fields("etcdrill run kill " + flags)
		runs = append(runs, NewRun("", report))
	}
	variants := New(Input{Runs: runs}).ListJudged()
	if len(variants) != 2 || variants[0].Passed != 2 || variants[1].Label != "--etcd 3.6.1" {
		t.Errorf("got %d variants, the first is %+v", len(variants), variants[0])
	}
}

func TestOneLostWriteFailsAndComesFirst(t *testing.T) {
	lossy := newReport(1)
	lossy.Verdict = lab.Fail
	lossy.LostWrites = new(1)
	other := newReport(1)
	other.Drill = "another"

	r := New(Input{Runs: append(newRuns(99, 1), NewRun("", lossy), NewRun("", other))})
	first := r.Drills[0].Variants[0]
	if r.Verdict != lab.Fail || !r.HasLoss() || !first.IsFlaky || first.DescribeRuns() != "1 failed, 99 passed" {
		t.Errorf("%+v, first %+v", r.Tally, first.Tally)
	}
}

func TestRunThatEndedEarlyCountsAsUnknownUnlessItWasInterrupted(t *testing.T) {
	early := newReport(0.01)
	early.Verdict = lab.Error
	early.Steps = nil
	early.Faults = nil
	for _, f := range New(Input{Runs: append(newRuns(3, 1), NewRun("", early))}).Drills[0].Figures {
		if row := f.Rows[0]; row.Count != 4 || !row.Worst.IsOpen() {
			t.Errorf("%s: %+v", f.Name, row.Summary)
		}
	}

	early.Interrupted = true
	r := New(Input{Runs: append(newRuns(3, 1), NewRun("", early)), Planned: 6})
	if r.Drills[0].Figures[0].Rows[0].Count != 3 || r.DescribeRuns() != "3 passed, 1 interrupted, 2 not run" {
		t.Errorf("after an interrupt: %s", r.DescribeRuns())
	}
}

func TestIncompleteShardsDoNotPass(t *testing.T) {
	shard := func(name, selection string, runs int) []*Run {
		return newRuns(runs, 1, KeyShard, name, KeySelection, selection, KeyBatch, fmt.Sprint(name, runs), KeyBatchSize, "2")
	}
	for _, c := range []struct {
		name    string
		others  []*Run
		missing string
	}{
		{name: "complete", others: shard("2/2", "a", 2)},
		{name: "retried", others: append(shard("2/2", "a", 1), shard("2/2", "a", 2)...)},
		{name: "absent", missing: "Shard 2/2 is missing"},
		{name: "cut short", others: shard("2/2", "a", 1), missing: "Shard 2/2 has only 1 of its 2 runs"},
		{name: "other drills", others: shard("2/2", "b", 2), missing: "Shard 2/2 is missing"},
		{name: "other count", others: shard("2/3", "a", 2), missing: "Shards 1/3, 3/3 are missing"},
	} {
		r := New(Input{Runs: append(shard("1/2", "a", 2), c.others...)})
		if (r.Verdict == lab.Pass) != (c.missing == "") || !strings.Contains(strings.Join(r.Missing, " "), c.missing) {
			t.Errorf("%s: %s, %q", c.name, r.Verdict, r.Missing)
		}
	}
}

func TestUnfinishedSuiteDoesNotPassUntilItIsRunAgain(t *testing.T) {
	suite := func(id, selection string, runs int) []*Run {
		return newRuns(runs, 1, KeySelection, selection, KeyBatch, id, KeyBatchSize, "3")
	}
	for _, c := range []struct {
		name   string
		others []*Run
		want   lab.Verdict
	}{
		{name: "alone", want: lab.Error},
		{name: "run again", others: suite("second", "a", 3), want: lab.Pass},
		{name: "killed again", others: suite("second", "a", 2), want: lab.Error},
		{name: "beside other drills", others: suite("second", "b", 3), want: lab.Error},
	} {
		if r := New(Input{Runs: append(suite("first", "a", 2), c.others...)}); r.Verdict != c.want {
			t.Errorf("%s: %s, %q", c.name, r.Verdict, r.Missing)
		}
	}
}

func TestSuiteIsWholeIfItsOtherRunsAreTheBaseline(t *testing.T) {
	runs := newRuns(4, 1, KeyBatch, "first", KeyBatchSize, "4")
	if r := New(Input{Runs: runs[:2], Baseline: runs[2:]}); r.Verdict != lab.Pass {
		t.Errorf("%s, %q", r.Verdict, r.Missing)
	}
}

func TestParseShardOnlyAcceptsShardsThatExist(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		want := Shard{Number: random.IntN(8) - 2, Count: random.IntN(8) - 2}
		got, err := ParseShard(fmt.Sprintf("%*d/%*d", random.IntN(4), want.Number, random.IntN(4), want.Count))
		exists := want.Number >= 1 && want.Number <= want.Count
		if (err == nil) != exists || exists && got != want {
			t.Fatalf("%s: got %s, %v", want, got, err)
		}
	}
}

func TestBaselineSaysWhereItCameFrom(t *testing.T) {
	for _, c := range []struct{ name, host, text, note string }{
		{name: "the same", host: "here", text: "a"},
		{name: "another host", host: "there", text: "a", note: "came from another machine: host there instead of here"},
		{name: "no host", text: "a", note: "may have come from another machine"},
		{name: "another text", host: "here", text: "b", note: "came from another drill text"},
	} {
		in := Input{Runs: newRuns(10, 2, KeyHost, "here"), Baseline: newRuns(10, 1, KeyHost, c.host)}
		for i := range 10 {
			in.Runs[i].setup.text = "a"
			in.Baseline[i].setup.text = c.text
			in.Baseline[i].Verdict = lab.Fail
		}
		r := New(in)
		if notes := strings.Join(r.Notes, " "); !strings.Contains(notes, c.note) || (notes == "") != (c.note == "") {
			t.Errorf("%s: %q", c.name, notes)
		}
		if d := r.Drills[0].Figures[0].Rows[1].Difference; d.Direction != stats.Higher || r.Verdict != lab.Pass {
			t.Errorf("%s: %s, %+v", c.name, r.Verdict, d)
		}
	}
}

func TestEachVariantHasItsOwnBaseline(t *testing.T) {
	variant := func(values string) []*Run { return newRuns(1, 1, KeyVariant, values) }
	r := New(Input{Runs: append(variant("a=1 b=2"), variant("a=3 b=2")...), Baseline: append(variant("b=2 a=1"), variant("b=2 a=2")...)})
	judged := r.ListJudged()
	if got := r.Drills[0].Variant(judged[0].ComparedWith).Label; got != "baseline b=2 a=1" || judged[1].ComparedWith != 0 {
		t.Errorf("compared with %q and %d", got, judged[1].ComparedWith)
	}
}

func TestRunsAreNotTheirOwnBaseline(t *testing.T) {
	runs := newRuns(5, 1)
	if err := (&Input{Runs: runs}).SetBaseline(runs); err == nil {
		t.Error("the same runs were accepted")
	}
	in := Input{Runs: runs[:2]}
	if err := in.SetBaseline(runs); err != nil || len(in.Runs) != 2 || len(in.Baseline) != 3 {
		t.Errorf("%d runs against %d: %v", len(in.Runs), len(in.Baseline), err)
	}
}

func TestReadCountsEachRunOnceAndHidesNone(t *testing.T) {
	dir := t.TempDir()
	report, err := json.Marshal(newReport(1))
	for name, content := range map[string]string{
		"shard/one/report.json":      string(report),
		"shard/latest/report.json":   string(report),
		"shard/killed/events.ndjson": "",
		"shard/torn/report.json":     "{",
	} {
		file := filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(content), 0o644))
	}
	if err := errors.Join(err, os.Symlink("..", filepath.Join(dir, "shard/loop"))); err != nil {
		t.Fatal(err)
	}

	rejudge := func(context.Context, string) (*lab.Report, error) { return &lab.Report{Verdict: lab.Error}, nil }
	saved, err := Read(t.Context(), []string{dir, filepath.Join(dir, "shard"), filepath.Join(dir, "absent")}, rejudge)
	var names []string
	for _, run := range saved.Runs {
		names = append(names, filepath.Base(run.Dir))
	}
	if err != nil || !slices.Equal(names, []string{"killed", "one"}) || len(saved.Unread) != 2 {
		t.Errorf("runs %q, unread %q, %v", names, saved.Unread, err)
	}
}

func TestProblemsHaveTheirLines(t *testing.T) {
	d := &lab.Drill{
		Source: "# outage < 1s\nload: {}\nexpect:\n  - watch\n  - outage < ${var:LIMIT}\n",
		Expect: []lab.Expect{{Text: "watch"}, {Text: "outage < 1s"}},
	}
	r := &lab.Report{
		Verdict: lab.Fail,
		Steps:   []lab.StepReport{{Index: "1", Line: 7, Verdict: lab.Fail}, {Index: "1.3.1", Line: 9, Verdict: lab.Fail}},
		Expect:  []lab.ExpectReport{{Text: "outage < 1s", Verdict: lab.Fail}, {Text: "lost == 0", Verdict: lab.Fail}},
	}
	var lines []int
	for _, p := range listProblems(r, d) {
		lines = append(lines, p.Line)
	}
	if want := []int{9, 5, 2}; !slices.Equal(lines, want) {
		t.Errorf("got %v, want %v", lines, want)
	}
}
