package witness

import (
	"slices"
	"time"
)

// shortestOutage is the longest gap that a total leaves out.
const shortestOutage = 0.1

// listGaps returns the time from each answer to the next one, or until the witness stopped.
func (e evidence) listGaps(answers []time.Time) (gaps []span) {
	for i, at := range answers {
		next := e.stopped
		if i+1 < len(answers) {
			next = answers[i+1]
		}
		gaps = append(gaps, span{Start: e.at(at), End: e.at(next)})
	}
	return gaps
}

// listShortGaps lets each answer end a gap.
func (e evidence) listShortGaps(all []request) []span {
	var answers []time.Time
	for _, r := range keep(all, isAnswered) {
		answers = append(answers, r.ended)
	}
	return e.listGaps(answers)
}

// listLongGaps leaves out the requests that were under way when a gap began. Whether a client had one is luck.
func (e evidence) listLongGaps(all []request) []span {
	var answers []time.Time
	var gapStart time.Time
	for _, r := range keep(all, isAnswered) {
		sent := r.sent.Sub(gapStart).Seconds()
		wasUnderWay := sent >= -shortestOutage-edgeSeconds && sent <= 2*requestInterval.Seconds()
		if !wasUnderWay || r.ended.Sub(gapStart).Seconds() <= shortestOutage {
			answers, gapStart = append(answers, r.ended), r.ended
		}
	}
	return e.listGaps(answers)
}

// findLongest returns the most that one gap has in common with a period, if it began before the period's end.
func findLongest(gaps []span, p period) (longest float64) {
	for _, gap := range gaps {
		if gap.Start < p.End {
			longest = max(longest, gap.overlap(p.reach))
		}
	}
	return longest
}

// findLongestNear returns the whole length of the longest gap that may count for a period.
func findLongestNear(gaps []span, p period) (longest float64) {
	for _, gap := range gaps {
		if gap.overlap(p.reach) > 0 {
			longest = max(longest, gap.length())
		}
	}
	return longest
}

func (e evidence) widenTime(b bounds) bounds { return b.widen(outageSeconds+e.findBlur(), outageShare) }

func (e evidence) measureGaps(all []request, p period) bounds {
	if p.name == "before" { // Its last gap is the fault's.
		return unbounded()
	}
	return e.widenTime(bounds{findLongest(e.listShortGaps(all), p), findLongestNear(e.listLongGaps(all), p)})
}

func (e evidence) measureOutage(p period) bounds { return e.measureGaps(e.writes, p) }

func (e evidence) measureReadOutage(p period) bounds {
	b := e.measureGaps(e.reads, p)
	if e.drill.hasFault("slow") { // A read that had passed some of the slow links may end the gap at any time.
		b.low = 0
	}
	return b
}

// measureTotalOutage applies the tolerance to each gap.
func (e evidence) measureTotalOutage(p period) bounds {
	if p.name == "before" {
		return unbounded()
	}
	total := e.widenTime(bounds{})
	for _, gap := range e.listShortGaps(e.writes) {
		if gap.Start < p.End {
			total.low += e.widenTime(bounds{low: gap.overlap(p.reach)}).low
		}
	}
	for _, gap := range e.listLongGaps(e.writes) {
		if gap.overlap(p.reach) > 0 && gap.length() > shortestOutage/4 {
			total.high += gap.length()*(1+outageShare) + e.findBlur()
		}
	}
	return total
}

// measureRecovery lies between the longest outage and the end of the last gap that a fault may have caused.
func (e evidence) measureRecovery(whole period) bounds {
	b := e.measureOutage(whole)
	gaps := e.listLongGaps(e.writes)
	for _, f := range e.listFaults() {
		for _, gap := range gaps {
			if gap.overlap(f.reach) > 0 && gap.length() > shortestOutage/4 {
				b.high = max(b.high, e.widenTime(bounds{high: gap.End - f.Start}).high)
			}
		}
	}
	return b
}

// listElectionTimes leaves out the election of the first leader.
func (e evidence) listElectionTimes(in span) (times []float64) {
	for _, elected := range e.elections[min(1, len(e.elections)):] {
		if in.contains(e.at(elected.at)) {
			times = append(times, e.at(elected.at))
		}
	}
	return times
}

func (e evidence) countElections(p period) bounds {
	switch {
	case e.elections == nil || p.name == "before":
		return unbounded()
	case p.name == "":
		return bounds{float64(len(e.elections) - 1), float64(len(e.elections) - 1)}
	}
	return bounds{float64(len(e.listElectionTimes(p.span))), float64(len(e.listElectionTimes(p.reach)))}
}

// measureNewLeader has a lower bound only if writes were down from the fault until an election.
func (e evidence) measureNewLeader(p period) bounds {
	times := e.listElectionTimes(p.reach)
	if p.name == "" || p.name == "before" || len(times) == 0 {
		return unbounded()
	}
	b := bounds{high: times[len(times)-1] - p.Start}
	isUntilElection := func(gap span) bool { return gap.Start < p.Start+outageSeconds && gap.contains(times[0]) }
	if slices.ContainsFunc(e.listShortGaps(e.writes), isUntilElection) {
		b.low = times[0] - p.Start
	}
	return e.widenTime(b)
}
