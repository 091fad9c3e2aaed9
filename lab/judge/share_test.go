package judge

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// during is a part of a run, in milliseconds.
type during struct{ from, to int64 }

// breakage is a fault of a made-up run.
type breakage struct {
	name string
	during
}

// record makes the record of a run in which clients ask every 10 ms during load and get
// no answer to writes in some spans, and none to reads in others.
func record(load during, probes []int, writes, reads []during, faults []breakage, expect []string) ([]lab.Event, []lab.Op) {
	const ms = int64(time.Millisecond)
	d := &lab.Drill{Name: "x", Load: &lab.LoadSpec{Clients: 1, Probe: 10 * time.Millisecond, Backoff: 10 * time.Millisecond}}
	for _, text := range expect {
		e, err := drill.ParseExpect(text)
		if err != nil {
			panic(err)
		}
		d.Expect = append(d.Expect, e)
	}
	events := []lab.Event{{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: d}}}
	for _, f := range faults {
		at := func(t int64, kind string) {
			events = append(events, lab.Event{T: float64(t) / 1000, Kind: kind, Fault: f.name})
		}
		at(f.from, lab.EventFault)
		at(f.from, lab.EventActive)
		at(f.to, lab.EventHeal)
		at(f.to, lab.EventHealed)
	}
	slices.SortStableFunc(events, func(a, b lab.Event) int { return int(a.T*1000) - int(b.T*1000) })
	events = append(events, lab.Event{T: 20, Kind: lab.EventEnd, Verdict: lab.Pass})
	var ops []lab.Op
	for t := load.from; t < load.to; t += 10 {
		for _, client := range probes {
			op := lab.Op{Client: client, Kind: lab.OpPut, Key: "k", Call: t * ms, Return: (t + 1) * ms, Outcome: lab.OK}
			without := writes
			if client == lab.ClientReadProbe {
				op.Kind, without = lab.OpGet, reads
			}
			if slices.ContainsFunc(without, func(s during) bool { return t > s.from && t < s.to }) {
				op.Outcome = lab.Refused
			}
			ops = append(ops, op)
		}
	}
	return events, ops
}

// Each expectation has its verdict, and what was measured. Times are exact to 10 ms.
func TestOutagesCountForFaults(t *testing.T) {
	both := []int{lab.ClientWriteProbe, lab.ClientReadProbe}
	whole := during{0, 12_000}
	for name, c := range map[string]struct {
		load   during
		probes []int
		writes []during
		reads  []during
		faults []breakage
		want   map[string]string
	}{
		"an outage began before the fault, and lasts longer": {whole, both, []during{{1000, 9000}}, nil,
			[]breakage{{"dead", during{2000, 7000}}},
			map[string]string{"outage.dead < 1s": "fail 7.00s", "outage < 7.5s": "fail 8.00s", "read-outage.dead < 1s": "pass under 20ms"}},
		"it ends while the fault is active": {whole, both, []during{{1000, 4000}}, nil,
			[]breakage{{"dead", during{2000, 7000}}},
			map[string]string{"outage.dead < 1s": "fail 2.00s", "outage.dead > 1s": "pass 2.00s"}},
		"the fault is healed at once": {whole, both, []during{{1000, 9000}}, nil,
			[]breakage{{"dead", during{2000, 2010}}},
			map[string]string{"outage.dead < 1s": "fail 7.00s"}},
		"only reads fail": {whole, both, nil, []during{{1000, 9000}},
			[]breakage{{"dead", during{2000, 7000}}},
			map[string]string{"outage.dead < 1s": "pass under 20ms", "read-outage.dead < 1s": "fail 7.00s"}},
		"the fault is injected when the outage is over": {whole, both, []during{{1000, 3000}}, nil,
			[]breakage{{"late", during{2990, 7000}}},
			map[string]string{"outage.late < 1s": "pass under 20ms", "outage < 1s": "fail 2.00s"}},
		"quorum lost on purpose by the second fault": {whole, both, []during{{1000, 2000}, {4000, 9000}}, nil,
			[]breakage{{"first", during{1000, 8000}}, {"second", during{4000, 8500}}},
			map[string]string{"outage.first < 2s": "pass 1.00s", "outage.second < 2s": "fail 5.00s"}},
		"the second fault comes before the first outage is over": {whole, both, []during{{1000, 9000}}, nil,
			[]breakage{{"first", during{1000, 8000}}, {"second", during{3000, 8500}}},
			map[string]string{"outage.first < 1s": "fail 2.00s to 8.00s", "outage.first < 5s": "inconclusive 2.00s to 8.00s",
				"outage.first < 9s": "pass 2.00s to 8.00s", "outage.second < 5s": "fail 6.00s", "outage < 9s": "pass 8.00s"}},
		"two faults at the same moment": {whole, both, []during{{1000, 9000}}, nil,
			[]breakage{{"first", during{1000, 8000}}, {"second", during{1005, 8500}}},
			map[string]string{"outage.first < 1s": "inconclusive under 8.00s", "outage.second < 1s": "fail 8.00s"}},
		"two faults at the same moment, and no outage": {whole, both, nil, nil,
			[]breakage{{"first", during{1001, 8000}}, {"second", during{1001, 8500}}},
			map[string]string{"outage.first < 1s": "pass under 20ms", "outage.second < 1s": "pass under 20ms"}},
		"two faults at the same moment, and an outage later": {whole, both, []during{{2000, 9000}}, nil,
			[]breakage{{"first", during{1000, 8000}}, {"second", during{1005, 8500}}},
			map[string]string{"outage.first < 1s": "inconclusive under 7.00s", "outage.second < 1s": "fail 7.00s"}},
		"a member that returns causes an election": {whole, both, []during{{5500, 7000}}, nil,
			[]breakage{{"slow", during{1000, 11_000}}, {"dead", during{3000, 5000}}},
			map[string]string{"outage.dead < 1s": "inconclusive under 1.50s", "outage.dead < 2s": "pass under 1.50s", "outage.slow < 1s": "fail 1.50s"}},
		"a fault is healed and the next one injected": {whole, both, []during{{3200, 7000}}, nil,
			[]breakage{{"first", during{1000, 3000}}, {"second", during{3200, 8000}}},
			map[string]string{"outage.first < 1s": "pass under 20ms", "outage.second < 1s": "fail 3.80s"}},
		"two faults are healed": {whole, both, []during{{5500, 7000}}, nil,
			[]breakage{{"first", during{1000, 5200}}, {"second", during{3000, 5000}}},
			map[string]string{"outage.first < 1s": "fail 1.50s", "outage.second < 1s": "inconclusive under 1.50s"}},
		"in the first of two injections": {whole, both, []during{{1000, 3000}}, nil,
			[]breakage{{"dead", during{1000, 4000}}, {"dead", during{7000, 8000}}},
			map[string]string{"outage.dead < 1s": "fail 2.00s"}},
		"the outage is not over": {whole, both, []during{{5000, 13_000}}, nil,
			[]breakage{{"dead", during{5000, 11_900}}},
			map[string]string{"outage.dead < 1s": "fail over 6.99s", "outage.dead < 9s": "inconclusive over 6.99s", "outage.dead > 1s": "pass over 6.99s"}},

		"no outage": {whole, both, nil, nil,
			[]breakage{{"dead", during{2000, 7000}}},
			map[string]string{"outage.dead < 1s": "pass under 20ms", "outage.dead == 0s": "pass under 20ms", "outage.dead < 5ms": "inconclusive under 20ms", "outage.dead > 40ms": "fail under 20ms"}},
		"the load ended before the fault": {during{0, 3000}, both, nil, nil,
			[]breakage{{"dead", during{4000, 7000}}},
			map[string]string{"outage.dead < 1s": "error not measured", "read-outage.dead < 1s": "error not measured", "outage < 1s": "pass under 20ms"}},
		"the load ended as the fault began": {during{0, 4020}, both, nil, nil,
			[]breakage{{"dead", during{4000, 7000}}},
			map[string]string{"outage.dead < 1s": "inconclusive not measured to the end", "outage.dead == 0s": "inconclusive not measured to the end"}},
		"the load ended during the fault": {during{0, 4500}, both, nil, nil,
			[]breakage{{"dead", during{4000, 7000}}},
			map[string]string{"outage.dead < 1s": "inconclusive not measured to the end", "outage.dead == 0s": "inconclusive not measured to the end"}},
		"the load began after the fault": {during{5000, 12_000}, both, nil, nil,
			[]breakage{{"dead", during{1000, 2000}}},
			map[string]string{"outage.dead < 1s": "error not measured"}},
		"a probe for writes alone": {whole, both[:1], nil, nil,
			[]breakage{{"dead", during{2000, 7000}}},
			map[string]string{"outage.dead < 1s": "pass under 20ms", "read-outage.dead < 1s": "error not measured", "read-outage < 1s": "error not measured"}},
		"no probe": {whole, []int{1}, nil, nil,
			[]breakage{{"dead", during{2000, 7000}}},
			map[string]string{"outage.dead < 1s": "error not measured", "outage < 1s": "error not measured"}},
	} {
		t.Run(name, func(t *testing.T) {
			var texts []string
			for text := range c.want {
				texts = append(texts, text)
			}
			events, ops := record(c.load, c.probes, c.writes, c.reads, c.faults, texts)
			rep := Report(t.Context(), events, ops)
			for _, e := range rep.Expect {
				want, ok := c.want[e.Text]
				if got := string(e.Verdict) + " " + e.Measured; ok && !strings.HasPrefix(got, want) {
					t.Errorf("%s: %s, want %s", e.Text, got, want)
				}
			}
		})
	}
}

// The load ends in the middle of an outage. The last write shows when it was over.
func TestOutageAtTheEndOfTheLoad(t *testing.T) {
	for _, c := range []struct {
		marker int64 // in milliseconds; 0: no last write was accepted
		want   map[string]lab.Verdict
		text   string
	}{
		{0, map[string]lab.Verdict{"outage.dead < 1s": unknown, "outage.dead < 100ms": fail, "outage.dead > 100ms": pass}, "over 189ms, still ongoing when the load ended"},
		{12_300, map[string]lab.Verdict{"outage.dead < 1s": pass, "outage.dead < 100ms": fail, "outage.dead < 300ms": unknown}, "189ms to 499ms"},
	} {
		var texts []string
		for text := range c.want {
			texts = append(texts, text)
		}
		events, ops := record(during{0, 12_000}, []int{lab.ClientWriteProbe}, []during{{11_800, 13_000}}, nil, []breakage{{"dead", during{11_800, 11_900}}}, texts)
		if c.marker > 0 {
			at := c.marker * int64(time.Millisecond)
			ops = append(ops, lab.Op{Client: lab.ClientCloser, Kind: lab.OpMarker, Key: "end", Call: at, Return: at, Outcome: lab.OK})
		}
		for _, e := range Report(t.Context(), events, ops).Expect {
			if want, ok := c.want[e.Text]; ok && (e.Verdict != want || e.Measured != c.text) {
				t.Errorf("%s: %s %s, want %s %s", e.Text, e.Verdict, e.Measured, want, c.text)
			}
		}
	}
}
