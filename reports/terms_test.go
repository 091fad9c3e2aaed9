package reports

import (
	"encoding/csv"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/judge"
	"github.com/etcdrill/etcdrill/reports/results"
	"github.com/etcdrill/etcdrill/reports/stats"
)

// expectEachTerm has an expectation for each term, for the whole run and for the fault "dead".
func expectEachTerm(t *testing.T) (all []lab.Expect) {
	t.Helper()
	arguments := map[lab.TermArgument]string{lab.TakesPercentile: ".p90", lab.TakesProbe: ".sql", lab.TakesApp: ".web"}
	for _, term := range lab.ListTerms() {
		names := []string{term.Name + arguments[term.Argument]}
		if term.HasPeriods() {
			names = append(names, names[0]+".dead")
		}
		for _, text := range names {
			if term.Unit == lab.UnitPerSecond {
				text += " >= 0/s"
			} else if !term.IsGuarantee {
				text += " >= 0"
			}
			e, err := drill.ParseExpect(text)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, e)
		}
	}
	return all
}

// addAllSenders records 9 s of each kind of client and probe, whose requests hang from 3 to 4 s, and the final read.
func (s *sample) addAllSenders() {
	const step, wait = int64(10 * time.Millisecond), int64(time.Millisecond)
	s.ops = []lab.Op{{Client: lab.ClientWatcher, Kind: lab.OpWatch, Revision: 1, Outcome: lab.OK, Member: "m2"}}
	var writes []lab.Op
	for at := step; at < 9e9; at += step {
		for _, client := range []int{1, lab.ClientWriteProbe, lab.ClientReadProbe, lab.ClientEtcdWriteProbe, lab.ClientEtcdReadProbe} {
			o := lab.Op{Client: client, Kind: lab.OpPut, Key: fmt.Sprint(client, "/", at), Value: "v", Call: at, Return: at + wait, Outcome: lab.OK}
			if client == lab.ClientReadProbe || client == lab.ClientEtcdReadProbe {
				o.Kind, o.Value = lab.OpGet, ""
			}
			switch {
			case at > 3e9 && at < 4e9:
				o.Outcome, o.Return = lab.Unknown, at+2e9
			case client == 1 || client == lab.ClientWriteProbe:
				o.Revision = int64(len(writes) + 1)
				writes = append(writes, o)
			}
			s.ops = append(s.ops, o)
		}
	}
	final := lab.Op{Kind: lab.OpFinal, Call: 95e8, Return: 95e8, Revision: int64(len(writes)), Outcome: lab.OK}
	for _, o := range writes {
		row := final
		row.Key, row.Value, row.Mod = o.Key, o.Value, o.Revision
		event := row
		event.Client, event.Kind, event.Member, event.Revision = lab.ClientWatcher, lab.OpEvent, "m2", 0
		event.Call, event.Return = o.Return+wait, o.Return+wait
		s.ops = append(s.ops, row, event)
	}
	s.ops = append(s.ops, final)
}

// judgeEachTerm judges a run that measures all terms.
func judgeEachTerm(t *testing.T) *lab.Report {
	t.Helper()
	const interval = 10 * time.Millisecond
	d := &lab.Drill{Name: "all", Expect: expectEachTerm(t), Probes: map[string]lab.ProbeSpec{"sql": {Every: 10 * interval}},
		Load: &lab.LoadSpec{API: true, Watch: true, Probe: interval, Backoff: interval, Timeout: time.Second}}
	s := &sample{}
	s.add(0, lab.Event{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: d, Driver: "local"}})
	s.add(0, lab.Event{Kind: lab.EventUp, Statuses: []lab.Status{member("m1", "leader", 2)}})
	s.add(0, lab.Event{Kind: lab.EventApp, Host: "web", Text: lab.AppRunning})
	s.add(1, lab.Event{Kind: lab.EventProbe, Sample: &lab.ProbeSample{Probe: "sql", Holds: true, Call: 1, Return: 1}})
	for kind, at := range map[string]float64{lab.EventFault: 3, lab.EventActive: 3.1, lab.EventHeal: 6, lab.EventHealed: 6.1} {
		s.add(at, lab.Event{Kind: kind, Fault: "dead", Name: "crash"})
	}
	s.add(3.9, lab.Event{Kind: lab.EventStatus, Host: "m2", Status: new(member("m2", "leader", 3))})
	s.add(10, lab.Event{Kind: lab.EventEnd, Verdict: lab.Pass})
	s.addAllSenders()
	dir := s.save(t)
	write(t, filepath.Join(dir, metrics.File), []metrics.Sample{
		{T: 5, Seconds: 5, Member: "m1", Gauges: map[string]float64{metrics.Memory: 1 << 20}},
		{T: 5, Seconds: 5, Member: "m2", Gauges: map[string]float64{metrics.Memory: 2 << 20}},
	})
	r, err := judge.ReadRun(dir).Judge(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestEachTermIsExpectedComparedAndExportedWithTheSameBounds(t *testing.T) {
	r := judgeEachTerm(t)
	baseline := *r
	baseline.ID = "earlier"
	result := results.New(results.Input{Runs: []*results.Run{results.NewRun("", r)}, Baseline: []*results.Run{results.NewRun("", &baseline)}})
	var exported strings.Builder
	if err := writeSummaryCSV(&exported, result); err != nil {
		t.Fatal(err)
	}
	table, err := csv.NewReader(strings.NewReader(exported.String())).ReadAll()
	if err != nil {
		t.Fatal(err)
	}

	figures := result.Drills[0].Figures
	for _, e := range r.Expect {
		m := e.Measurement
		low, high := m.Bounds()
		if listedLow, listedHigh := r.Measurement(m.Quantity).Bounds(); m.Unknown != "" || listedLow != low || listedHigh != high {
			t.Errorf("%s: judged by %+v, and listed as %g to %g", e.Text, m, listedLow, listedHigh)
		}

		i := slices.IndexFunc(figures, func(f results.Figure) bool { return f.Name == m.Name() })
		if i < 0 || figures[i].Rows[1].Difference == nil || figures[i].Rows[1].Median != (stats.Range{Low: low, High: high}) {
			t.Errorf("%s is not compared as %g to %g", m.Name(), low, high)
			continue
		}

		want := []string{csvNumber(low), ""}
		if m.AtMost != nil {
			want[1] = csvNumber(high)
		} else if low == 0 {
			want[0] = ""
		}
		if column := slices.Index(table[0], m.Name()); !slices.Equal(table[1][column:column+2], want) {
			t.Errorf("%s is exported as %q, want %q", m.Name(), table[1][column:column+2], want)
		}
	}
}

func TestWhateverIsMeasuredCanBeExpected(t *testing.T) {
	for _, m := range judgeEachTerm(t).Measurements {
		if e, err := drill.ParseTerm(m.Name()); err != nil || e.Quantity([]string{"sql"}) != m.Quantity {
			t.Errorf("%s is read as %+v: %v", m.Name(), e, err)
		}
	}
}

func TestASummaryShowsEachTermWithoutAnUpperBound(t *testing.T) {
	r := judgeEachTerm(t)
	for i := range r.Measurements {
		r.Measurements[i].AtMost = nil
	}
	again := *r
	again.ID = "again"
	for format, text := range renderSummary(t, results.Input{Runs: []*results.Run{results.NewRun("", r), results.NewRun("", &again)}}) {
		if !strings.Contains(text, "/s or more") || strings.Contains(text, "Inf") || strings.Contains(text, "NaN") {
			t.Errorf("%s:\n%s", format, text)
		}
	}
}
