package results

import (
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/stats"
)

func TestEachRoundOfAStepIsAValueAndNoAnswerIsNotFast(t *testing.T) {
	report := newReport(1)
	report.PeakMemory = 5 << 20
	report.Periods = []lab.Period{{Name: "defrag", Kind: lab.PeriodStep, Rounds: []lab.Figures{
		{Writes: lab.Latency{Count: 150, P99: 0.3}, Requests: lab.RequestCount{Sent: 200, Failed: 50}},
		{Requests: lab.RequestCount{Sent: 200, Failed: 200}},
	}}}
	run := NewRun("", report)
	New(Input{Runs: []*Run{run}})

	for name, want := range map[string][]stats.Range{
		"latency.p99.defrag": {stats.Exactly(0.3), unknown()},
		"failed.defrag":      {stats.Exactly(0.25), stats.Exactly(1)},
		"memory":             {stats.Exactly(5 << 20)},
	} {
		if got := run.Figures[name]; !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
