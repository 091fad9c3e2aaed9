package witness

import (
	"math"
	"slices"
	"testing"
	"time"
)

// This file compares what a report says and no drill can expect.

// muchWorseShare is by how much more a member must fail than another one, so that the report has to name it.
const muchWorseShare = 0.5

// report is the part of report.json that the witness reads.
type report struct {
	Started time.Time
	Steps   []struct {
		Start    float64 `json:"start_s"`
		Duration float64 `json:"duration_s"`
	}
	Outages []struct {
		span
		Kind string
	}
	Expect  []result
	Periods []struct {
		span
		Name  string
		Worse []struct{ Name string }
	}
	Members []struct {
		Name  string
		Terms []int
	}
}

type result struct{ Text, Measured, Verdict string }

// compareOutages compares when writes were down.
func compareOutages(t *testing.T, e evidence) {
	if !e.hasProbes() || e.drill.getBackoff() > requestInterval { // The report then has only a range for the longest one.
		return
	}
	var reported []span
	for _, o := range e.report.Outages {
		if o.Kind == "write" {
			reported = append(reported, o.span)
		}
	}
	for _, gap := range e.listShortGaps(e.writes) {
		if e.listPeriods()[0].contains(gap.Start) && !e.isCovered(gap, reported) {
			t.Errorf("the outages differ in time: only the witness has one from %.2f to %.2f s", gap.Start, gap.End)
		}
	}
	gaps := slices.DeleteFunc(e.listLongGaps(e.writes), func(gap span) bool { return gap.length() < shortestOutage/2 })
	for _, outage := range reported {
		outage.End = min(outage.End, e.at(e.stopped))
		if outage.length() > 0 && !e.isCovered(outage, gaps) {
			t.Errorf("the outages differ in time: only the report has one from %.2f to %.2f s", outage.Start, outage.End)
		}
	}
}

// isCovered allows for the tolerance.
func (e evidence) isCovered(s span, others []span) bool {
	covered := 0.0
	for _, other := range others {
		covered += s.overlap(other)
	}
	return covered >= e.widenTime(bounds{low: s.length()}).low
}

func compareTerms(t *testing.T, e evidence) {
	terms := map[string][]int{}
	for _, elected := range e.elections {
		terms[elected.member] = append(terms[elected.member], elected.term)
	}
	for _, m := range e.report.Members {
		if e.elections != nil && !slices.Equal(m.Terms, terms[m.Name]) {
			t.Errorf("%s led in the terms %v, but the report has %v", m.Name, terms[m.Name], m.Terms)
		}
	}
}

func compareMembers(t *testing.T, e evidence) {
	if e.drill.getProbeInterval() != requestInterval { // Fewer probes may be too few to tell.
		return
	}
	for i, p := range e.listFaults() {
		byMember := map[string][]request{}
		for _, r := range e.keepSent(slices.Concat(e.writes, e.reads), p) {
			byMember[r.member] = append(byMember[r.member], r)
		}
		best := math.Inf(1)
		for _, requests := range byMember {
			best = min(best, findFailedShare(requests))
		}
		for member, requests := range byMember {
			isNamed := slices.Contains(e.report.Periods[1+i].Worse, struct{ Name string }{member})
			if findFailedShare(requests) > best+muchWorseShare && !isNamed {
				t.Errorf("%s: %s answered far fewer requests in time than another member, and the report doesn't name it", p.name, member)
			}
		}
	}
}
