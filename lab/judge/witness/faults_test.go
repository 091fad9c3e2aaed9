package witness

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"
)

// These are the tolerances for each fault that docs/numbers.md states.
const (
	tailPercentile, tailSeconds = 95, 0.1
	failedShare                 = 0.1
	muchWorseShare              = 0.5
	fewestAnswers               = 50
)

// period is the part of a fault's figures that is compared.
type period struct {
	span
	Name          string
	Writes, Reads latency
	Requests      struct {
		Sent, Failed float64
		OfClients    bool `json:"of_clients"`
	}
	Elections struct {
		Count int `json:"at_least"`
	}
	Worse []struct{ Name string }
}

type latency struct {
	Median float64 `json:"p50_s"`
	P99    float64 `json:"p99_s"`
}

func compareFaults(t *testing.T, r report, faults int, writes, reads []request, logged []election) {
	if len(r.Periods) != 1+faults {
		t.Fatalf("the report has %d periods for %d faults and the time before", len(r.Periods), faults)
	}
	for i, p := range r.Periods[1:] {
		isOutside := func(q request) bool { return !p.contains(q.sent.Sub(r.Started)) }
		writes := slices.DeleteFunc(slices.Clone(writes), isOutside)
		reads := slices.DeleteFunc(slices.Clone(reads), isOutside)
		comparePercentiles(t, p.Name+", writes", p.Writes, keepAnswered(writes))
		comparePercentiles(t, p.Name+", reads", p.Reads, keepAnswered(reads))
		compareFailures(t, p, slices.Concat(writes, reads))

		untilNext := span{Start: p.Start, End: math.Inf(1)}
		if i+1 < faults {
			untilNext.End = r.Periods[i+2].Start
		}
		least, most := countElections(r, logged, p.span), countElections(r, logged, untilNext)
		t.Logf("%s, elections: report %d, witness %d to %d", p.Name, p.Elections.Count, least, most)
		if p.Elections.Count < least || p.Elections.Count > most {
			t.Errorf("%s: the numbers of elections differ", p.Name)
		}
	}
}

func (s span) contains(at time.Duration) bool { return at.Seconds() >= s.Start && at.Seconds() < s.End }

func countElections(r report, logged []election, in span) (n int) {
	for _, e := range logged {
		if in.contains(e.at.Sub(r.Started)) {
			n++
		}
	}
	return n
}

func comparePercentiles(t *testing.T, what string, reported latency, acks []request) {
	if len(acks) < fewestAnswers {
		t.Logf("%s: only %d answers", what, len(acks))
		return
	}
	took := sortLatencies(acks)
	compareMedian(t, what, reported.Median, took)
	low, high := took[len(took)*tailPercentile/100], took[len(took)-1]
	t.Logf("%s, p99: report %.4f s, witness %.4f s (%.4f to %.4f)", what, reported.P99, took[len(took)*99/100], low, high)
	if reported.P99 < low*(1-latencyShare)-tailSeconds || reported.P99 > high*(1+latencyShare)+tailSeconds {
		t.Errorf("%s: the 99th percentiles differ in time", what)
	}
}

func findFailedShare(all []request) float64 {
	return 1 - float64(len(keepAnswered(all)))/float64(max(1, len(all)))
}

func compareFailures(t *testing.T, p period, all []request) {
	reported, seen := p.Requests.Failed/max(1, p.Requests.Sent), findFailedShare(all)
	t.Logf("%s, failed: report %.3f (of clients: %t), witness %.3f; worse: %v", p.Name, reported, p.Requests.OfClients, seen, p.Worse)
	if reported < seen-failedShare || reported > seen+failedShare && !p.Requests.OfClients {
		t.Errorf("%s: the shares of requests that were not answered in time differ", p.Name)
	}

	byMember := map[int][]request{}
	for _, q := range all {
		byMember[q.member] = append(byMember[q.member], q)
	}
	best := 1.0
	for _, requests := range byMember {
		best = min(best, findFailedShare(requests))
	}
	for member, requests := range byMember {
		name := fmt.Sprint("m", member)
		if findFailedShare(requests) > best+muchWorseShare && !slices.Contains(p.Worse, struct{ Name string }{name}) {
			t.Errorf("%s: %s answered far fewer requests in time than another member, and the report doesn't name it", p.Name, name)
		}
	}
}
