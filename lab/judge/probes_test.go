package judge_test

import (
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// tries has a character for each second: + holds, - fails, . no try. Each try takes a tenth of a second.
func tries(target, seconds string) (out []lab.Event) {
	for i, c := range seconds {
		if c != '.' {
			out = append(out, lab.Event{Kind: lab.EventProbe, Sample: &lab.ProbeSample{Probe: "lead", Target: target, Holds: c == '+', Call: float64(i), Return: float64(i) + 0.1}})
		}
	}
	return out
}

func TestProbes(t *testing.T) {
	for _, c := range []struct {
		a, b, expect, measured string
		verdict                lab.Verdict
	}{
		{"++++++++++", "----------", "outage.lead == 0", "none", lab.Pass},
		{"-+++++++++", "----------", "outage.lead == 0", "none", lab.Pass}, // a start is no outage
		{"+++---++++", "----------", "outage.lead < 3s", "4.00s", lab.Fail},
		{"+++-------", "-----+++++", "outage.lead.first < 4s", "3.00s", lab.Pass},
		{"+++-------", "-----+++++", "outage.lead.second == 0", "none", lab.Pass},
		{"+++++-+++-", "-------+++", "outage.lead.second == 0", "100ms", lab.Fail}, // from the fault on
		{"+++++++---", "----------", "outage.lead < 9s", "over 3.00s", lab.Inconclusive},
		{"+++++++---", "----------", "outage.lead < 2s", "over 3.00s", lab.Fail},
		{"----------", "----------", "outage.lead < 99s", "never held", lab.Error},
		{"----++++++", "----------", "outage.lead.first == 0", "had not held yet", lab.Error},
		{"----------", "----------", "overlap.lead == 0", "never held", lab.Error},
		{"++++------", "----++++++", "overlap.lead == 0", "none", lab.Pass},
		{"+++++-----", "----++++++", "overlap.lead == 0", "none", lab.Pass}, // both tries ran during the handover
		{"+.....+---", "---+.....+", "overlap.lead == 0", "2.90s", lab.Fail},
		{"++-----+--", "----++++++", "overlap.lead == 0", "1.0ms", lab.Fail}, // one answer after a pause
		{"++-----+--", "----++++++", "overlap.lead.first == 0", "none", lab.Pass},
		{"++++++++++", "--------++", "overlap.lead == 0", "over 900ms", lab.Fail},
		{"+", "-", "exits == 0", "1", lab.Fail},
		{"+", "-", "exits.a == 0", "0", lab.Pass},
		{"+", "-", "exits.c == 0", "never started", lab.Error},
	} {
		e, err := drill.ParseExpect(c.expect)
		if err != nil {
			t.Fatal(err)
		}
		events := []lab.Event{{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: &lab.Drill{Probes: map[string]lab.ProbeSpec{"lead": {}}, Expect: []lab.Expect{e}}}},
			{Kind: lab.EventApp, Host: "a", Text: lab.AppCrashed}, {Kind: lab.EventApp, Host: "b", Text: lab.AppExited}}
		for i, name := range []string{"first", "second"} {
			at := 2 + 4*float64(i)
			events = append(events, lab.Event{T: at, Kind: lab.EventFault, Fault: name}, lab.Event{T: at, Kind: lab.EventActive, Fault: name}, lab.Event{T: at + 1, Kind: lab.EventHealed, Fault: name})
		}
		events = append(append(append(events, tries("a", c.a)...), tries("b", c.b)...), lab.Event{T: 11, Kind: lab.EventEnd, Verdict: lab.Pass})
		r := judge.Report(t.Context(), events, nil)
		if got := r.Expect[0]; r.Verdict != c.verdict || !strings.Contains(got.Measured, c.measured) {
			t.Errorf("%s %s, %s: %s, %q; want %s, %q", c.a, c.b, c.expect, r.Verdict, got.Measured, c.verdict, c.measured)
		}
	}
}
