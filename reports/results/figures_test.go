package results

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/stats"
)

func measured(q lab.Quantity, round int, value float64) lab.Measurement {
	return lab.Measurement{Quantity: q, Round: round, AtLeast: value, AtMost: &value}
}

func expected(term string, value float64) lab.Measurement {
	m := measured(lab.Quantity{Term: term}, 0, value)
	m.IsExpected = true
	return m
}

func newMeasuredRun(measurements ...lab.Measurement) *Run {
	report := newReport(1)
	report.Measurements = measurements
	return NewRun("", report)
}

func TestEachRoundIsAValueUnlessTheVerdictRestsOnAnotherFigure(t *testing.T) {
	inRounds := func(term string, isExpected bool, whole float64) []lab.Measurement {
		q := lab.Quantity{Term: term, Period: "crash"}
		all := []lab.Measurement{measured(q, 0, whole), measured(q, 1, 1), measured(q, 2, 2)}
		all[0].IsExpected = isExpected
		return all
	}
	run := newMeasuredRun(slices.Concat(inRounds("total-outage", false, 3), inRounds("outage", true, 2), inRounds("elections", true, 3))...)
	New(Input{Runs: []*Run{run}})

	rounds := []stats.Range{stats.Exactly(1), stats.Exactly(2)}
	for name, want := range map[string][]stats.Range{
		"total-outage.crash": rounds,
		"outage.crash":       rounds,
		"elections.crash":    {stats.Exactly(3)},
	} {
		if got := run.Figures[name]; !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestInconclusiveFigureIsARange(t *testing.T) {
	p99 := lab.Quantity{Term: "latency", Percentile: "p99"}
	run := newMeasuredRun(
		lab.Measurement{Quantity: p99, AtLeast: 0.2, Estimate: new(0.3)},
		lab.Measurement{Term: "rto", AtLeast: 7, IsEndless: true},
		lab.Measurement{Term: "memory", Unknown: "no scrape", IsExpected: true},
	)
	New(Input{Runs: []*Run{run}})
	for name, want := range map[string]stats.Range{"latency.p99": stats.AtLeast(0.2), "rto": stats.AtLeast(7), "memory": unknown()} {
		if got := run.Figures[name]; !slices.Equal(got, []stats.Range{want}) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestOldRunIsMeasuredAgainAndKeepsItsVerdict(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, fileEvents), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name   string
		err    error
		outage float64
		note   string
	}{
		{name: "whole record", outage: 22, note: "its verdict today is fail"},
		{name: "shortened record", err: errors.New("history.jsonl is missing"), outage: 2, note: "history.jsonl is missing"},
	} {
		runs := []*Run{NewRun(dir, newReport(2))}
		notes := MeasureOldRuns(t.Context(), runs, func(context.Context, string) (*lab.Report, error) {
			return &lab.Report{Verdict: lab.Fail, Measurements: []lab.Measurement{expected("outage", 22)}}, c.err
		})
		r := New(Input{Runs: runs})
		if got := runs[0].Figures["outage"][0]; got != stats.Exactly(c.outage) || r.Verdict != lab.Pass {
			t.Errorf("%s: %s with an outage of %v", c.name, r.Verdict, got)
		}
		if !strings.Contains(strings.Join(notes, " "), c.note) {
			t.Errorf("%s: %q", c.name, notes)
		}
	}
}
