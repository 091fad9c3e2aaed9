package reports

import (
	"encoding/csv"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/results"
)

// newLatencyRuns expect their write latency, which begins at a value. They also measure their memory.
func newLatencyRuns(count int, variant string, latency float64) (runs []*results.Run) {
	for i := range count {
		value := latency * (1 + float64(i)/100)
		r := &lab.Report{Drill: "put", Verdict: lab.Pass, Environment: map[string]string{results.KeyVariant: variant}}
		r.Measurements = []lab.Measurement{
			{Term: "memory", AtLeast: 1 << 20, AtMost: new(float64(1 << 20))},
			{Term: "latency", Percentile: "max", AtLeast: value, AtMost: &value, IsExpected: true},
		}
		runs = append(runs, results.NewRun("", r))
	}
	return runs
}

// renderSummary returns what people read, by format.
func renderSummary(t *testing.T, in results.Input) map[string]string {
	t.Helper()
	result := results.New(in)
	dir := t.TempDir()
	var screen strings.Builder
	if err := errors.Join(SaveResult(dir, result), PrintResult(&screen, result, Options{Width: 400})); err != nil {
		t.Fatal(err)
	}
	markdown := strings.ReplaceAll(readSummaryFile(t, dir, "summary.md"), `\`, "")
	return map[string]string{"terminal": screen.String(), "Markdown": markdown, "HTML": readSummaryFile(t, dir, FileSummary)}
}

func TestComparisonStatesItsFindingBeforeItsFigures(t *testing.T) {
	vary := func(count int, latency float64) results.Input {
		return results.Input{Runs: append(newLatencyRuns(count, "N=1", 0.01), newLatencyRuns(count, "N=2", latency)...)}
	}
	limit := func(count int, latency float64) results.Input {
		return results.Input{Baseline: newLatencyRuns(count, "", 0.01), Runs: newLatencyRuns(count, "", latency), MaxRegression: new(0.2)}
	}
	for want, in := range map[string]results.Input{
		"latency.max is worse with N=2 than with N=1: 41ms against 10ms (4.0 times as much).": vary(6, 0.04),
		"latency.max is better with N=2 than with N=1: 5.1ms against 10ms (-50%).":            vary(6, 0.005),
		"No difference was shown in 2 comparisons.":                                           vary(6, 0.01),
		"There are too few runs to show a difference. It takes --times 4 or more.":            vary(2, 0.04),
		"latency.max is more than 20% worse than in the baseline":                             limit(6, 0.04),
		"latency.max is not shown to be at most 20% worse than in the baseline":               limit(2, 0.04),
		"No expected figure is more than 20% worse than in the baseline.":                     limit(6, 0.01),
	} {
		for format, text := range renderSummary(t, in) {
			finding := strings.Index(text, want)
			figure := strings.Index(text, "(latency.max)")
			if finding < 0 || finding > figure || figure > strings.Index(text, "1 more figure") {
				t.Errorf("%s: want %q, then the expected figure, then the fold:\n%.1500s", format, want, text[max(0, strings.Index(text, "<h1")):])
			}
		}
	}
}

func TestSummaryKeepsTheErrorOfAStepAndTheOverload(t *testing.T) {
	r := &lab.Report{Drill: "put", Verdict: lab.Fail, Reason: "acked > 9: measured 1"}
	r.Steps = []lab.StepReport{{Index: "1", Kind: "check", Name: "metric", Verdict: lab.Error, Reason: "no such metric"}}
	r.Expect = []lab.ExpectReport{{Text: "acked > 9", Measured: "1", Verdict: lab.Fail}}
	r.Periods = []lab.Period{{Name: "crash", Kind: lab.PeriodFault, Overload: "its CPUs were 97% busy"}}
	for format, text := range renderSummary(t, results.Input{Runs: []*results.Run{results.NewRun("", r)}}) {
		for _, want := range []string{"error in check metric: no such metric", "overloaded in 1 of 1 run of put", "97% busy"} {
			if !strings.Contains(text, want) {
				t.Errorf("%s lacks %q", format, want)
			}
		}
	}
}

func TestEachExpectedTermIsExportedWithItsBounds(t *testing.T) {
	r := &lab.Report{Drill: "put", Verdict: lab.Pass}
	for _, term := range lab.ListTerms() {
		m := lab.Measurement{Term: term.Name, AtLeast: 0.25, AtMost: new(3.0), IsExpected: true}
		r.Measurements = append(r.Measurements, m)
	}
	var table strings.Builder
	if err := writeSummaryCSV(&table, results.New(results.Input{Runs: []*results.Run{results.NewRun("", r)}})); err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(strings.NewReader(table.String())).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	for _, term := range lab.ListTerms() {
		if i := slices.Index(rows[0], term.Name); i < 0 || rows[1][i] != "0.25" || rows[1][i+1] != "3" {
			t.Errorf("%s is not exported with its bounds:\n%s", term.Name, &table)
		}
	}
}
