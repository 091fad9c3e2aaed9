package witness

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// These are the tolerances that docs/numbers.md states. Each is an amount plus a share of the figure.
const (
	outageSeconds, outageShare   = 0.25, 0.1
	latencySeconds, latencyShare = 0.01, 0.2
	lostWrites, lostShare        = 10, 0.25

	// A median jumps if about half of the writes are slow, so it is compared with the percentiles around it.
	lowPercentile, highPercentile = 40, 60
)

// report is the part of report.json that is compared.
type report struct {
	Verdict, Reason string
	Started         time.Time
	LongestOutage   float64 `json:"write_outage_s"`
	LostWrites      *int    `json:"lost_writes"`
	Steps           []span
	Outages         []span
	Expect          []struct{ Text, Measured string }
	Latency         map[string]latency
	Periods         []period
	Members         []struct {
		Name  string
		Terms []int
	}
}

// span is in seconds since the run began.
type span struct {
	Kind  string
	Start float64 `json:"start_s"`
	End   float64 `json:"end_s"`
}

// isCoveredBy allows for the tolerance.
func (s span) isCoveredBy(others []span) bool {
	uncovered := s.End - s.Start
	for _, other := range others {
		uncovered -= max(0, min(s.End, other.End)-max(s.Start, other.Start))
	}
	return uncovered <= outageSeconds+outageShare*(s.End-s.Start)
}

// dropStragglers leaves out the writes that were under way when a gap began. Whether a client had one is luck.
func dropStragglers(acks []request) []request {
	kept := []request{acks[0]}
	for _, a := range acks[1:] {
		gapStart := kept[len(kept)-1].answered
		wasUnderWay := a.sent.Sub(gapStart).Abs() <= 2*writeInterval
		if !wasUnderWay || a.answered.Sub(gapStart) <= 10*writeInterval {
			kept = append(kept, a)
		}
	}
	return kept
}

// compareOutages compares the longest outage, and when there were outages. A machine that stalls can spoil that, so
// the messages about times say "in time", which lets CI repeat the seed.
func compareOutages(t *testing.T, r report, acks []request) {
	acks = dropStragglers(acks)
	var gaps []span
	longest := 0.0
	for i := 1; i < len(acks); i++ {
		from, to := acks[i-1].answered, acks[i].answered
		longest = max(longest, to.Sub(from).Seconds())
		if to.Sub(from) > 5*writeInterval {
			gaps = append(gaps, span{Start: from.Sub(r.Started).Seconds(), End: to.Sub(r.Started).Seconds()})
		}
	}
	t.Logf("outage: report %.3f s, witness %.3f s", r.LongestOutage, longest)
	if math.Abs(r.LongestOutage-longest) > outageSeconds+outageShare*longest {
		t.Errorf("the longest outages differ in time")
	}

	outages := slices.DeleteFunc(slices.Clone(r.Outages), func(o span) bool { return o.Kind != "write" })
	for _, gap := range gaps {
		if !gap.isCoveredBy(outages) {
			t.Errorf("the outages differ in time: only the witness has one from %.2f to %.2f s", gap.Start, gap.End)
		}
	}
	// The load runs a moment longer than the witness at both ends.
	first, last := acks[0].answered.Sub(r.Started).Seconds(), acks[len(acks)-1].answered.Sub(r.Started).Seconds()
	for _, outage := range outages {
		wasWatched := outage.End > first && outage.Start < last
		if wasWatched && !outage.isCoveredBy(gaps) {
			t.Errorf("the outages differ in time: only the report has one from %.2f to %.2f s", outage.Start, outage.End)
		}
	}
}

func sortLatencies(acks []request) (took []float64) {
	for _, a := range acks {
		took = append(took, a.answered.Sub(a.sent).Seconds())
	}
	slices.Sort(took)
	return took
}

func compareMedian(t *testing.T, what string, median float64, took []float64) {
	low, high := took[len(took)*lowPercentile/100], took[len(took)*highPercentile/100]
	t.Logf("%s, median: report %.4f s, witness %.4f s (%.4f to %.4f)", what, median, took[len(took)/2], low, high)
	if median <= 0 || median < low*(1-latencyShare)-latencySeconds || median > high*(1+latencyShare)+latencySeconds {
		t.Errorf("%s: the medians differ in time", what)
	}
}

func compareLosses(t *testing.T, r report, lost int) {
	if r.LostWrites == nil {
		t.Fatalf("the report has not counted lost writes: %s", r.Reason)
	}
	reported := *r.LostWrites
	t.Logf("lost: report %d, witness %d", reported, lost)
	tolerance := lostWrites + int(lostShare*float64(lost))
	if (reported == 0) != (lost == 0) || reported < lost-tolerance || reported > lost+tolerance {
		t.Errorf("the numbers of lost writes differ")
	}
	if lost > 0 && r.Verdict != "fail" {
		t.Errorf("writes were lost, but the verdict is %s", r.Verdict)
	}
}

// election is a line of a log in which a member became leader.
type election struct {
	at     time.Time
	member string
	term   int
}

// readElections reads the copies of etcd's logs in a run's directory. The first election is the last one before the drill.
func readElections(t *testing.T, r report, dir string) (all []election) {
	for _, m := range r.Members {
		log, err := os.ReadFile(filepath.Join(dir, "nodes", m.Name, "etcd.log"))
		must(t, err)
		if len(log) >= 4<<20 { // A record keeps no more.
			t.Fatalf("the log of %s lacks its beginning", m.Name)
		}
		for text := range strings.Lines(string(log)) {
			var line struct {
				TS  time.Time
				Msg string
			}
			if !strings.Contains(text, "became leader at term") {
				continue
			}
			must(t, json.Unmarshal([]byte(text), &line))
			e := election{at: line.TS, member: m.Name}
			_, err := fmt.Sscanf(line.Msg, "%s became leader at term %d", new(string), &e.term)
			must(t, err)
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b election) int { return a.at.Compare(b.at) })
	for len(all) > 1 && all[1].at.Sub(r.Started).Seconds() < r.Steps[0].Start {
		all = all[1:]
	}
	return all
}

func compareElections(t *testing.T, r report, logged []election) {
	measured := ""
	for _, e := range r.Expect {
		if strings.HasPrefix(e.Text, "elections") {
			measured = e.Measured
		}
	}
	t.Logf("elections: report %s, witness %d", measured, len(logged)-1)
	if measured != fmt.Sprint(len(logged)-1) {
		t.Errorf("the numbers of elections differ")
	}
	terms := map[string][]int{}
	for _, e := range logged {
		terms[e.member] = append(terms[e.member], e.term)
	}
	for _, m := range r.Members {
		if !slices.Equal(m.Terms, terms[m.Name]) {
			t.Errorf("%s led in the terms %v, but the report has %v", m.Name, terms[m.Name], m.Terms)
		}
	}
}
