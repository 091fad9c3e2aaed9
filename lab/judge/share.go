package judge

import (
	"math"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// aftermath is how long after the healing of a fault an outage still counts for
// it, in seconds: members that come back may cause an election.
const aftermath = 1.0

// shortestUnlisted is the gap in seconds up to which no probes find an outage without a cause.
const shortestUnlisted = 0.1

// share puts the outages of a kind down to faults.
//
// An outage counts for the newest fault that is active when it begins, else for the one that
// was healed last, a moment before. It counts until the next answer, also if the fault is
// healed before. If another fault is injected in the middle, the rest is an outage of its own
// and counts for that one. So no moment is left out while a fault is active, and none counts
// twice.
type share struct {
	faults           []lab.FaultReport // in the order of their injection
	waits            waits
	plain, explained float64 // gapPlain and gapExplained, in seconds
	injected         int     // how many faults had been injected when the last gap began
	newest           int     // the newest fault that was active then, -1 if none was

	outages []lab.Outage
	all     *lab.OutageLength
	each    []*lab.OutageLength // of faults

	unlisted []lab.Span // These gaps are longer than shortestUnlisted, and no outages at this resolution.
}

func newShare(faults []lab.FaultReport, w waits, resolution time.Duration) *share {
	return &share{faults: faults, waits: w, each: make([]*lab.OutageLength, len(faults)), newest: -1,
		plain: (gapPlain * resolution).Seconds(), explained: (gapExplained * resolution).Seconds()}
}

// isActive tells whether a fault that was injected before is still active.
func (s *share) isActive(fault int, at float64) bool {
	healed := s.faults[fault].Healed
	return healed == nil || *healed >= at
}

// findHealed finds the fault that was healed last before a time, a moment before; -1 if there
// is none.
func (s *share) findHealed(at float64) int {
	found, last := -1, at-aftermath
	for i := range s.injected {
		if !s.isActive(i, at) && *s.faults[i].Healed >= last {
			found, last = i, *s.faults[i].Healed
		}
	}
	return found
}

// isPossible tells whether an outage that begins at a time and counts for one fault may as
// well be due to another one: because that was injected at the same moment, or because it
// was healed a moment before and the first one had been active for longer.
func (s *share) isPossible(fault, owner int, at float64) bool {
	f, o := &s.faults[fault], &s.faults[owner]
	switch {
	case fault == owner || f.Start > at:
		return false
	case s.isActive(fault, at):
		return fault < owner && o.Start-f.Start <= s.plain
	}
	return *f.Healed+aftermath >= at && o.Start < *f.Healed
}

// isExplained tells whether a fault was injected or healed in a gap.
func (s *share) isExplained(from, to float64) bool {
	for _, f := range s.faults {
		if f.Start >= from && f.Start < to || f.Heal != nil && *f.Heal >= from && *f.Heal < to {
			return true
		}
	}
	return false
}

// add takes the next gap between two answers. One that is no outage shows that an outage
// was not longer. A gap that the end of the load cuts off is over later than that, at an
// infinite time if that is not known.
func (s *share) add(from, to, over float64, outage bool) {
	for ; s.injected < len(s.faults) && s.faults[s.injected].Start <= from; s.injected++ {
		s.newest = s.injected
		if s.each[s.injected] == nil {
			s.count(s.injected, 0, to-from)
		}
	}
	for s.newest >= 0 && !s.isActive(s.newest, from) {
		s.newest--
	}
	start, owner, next := from, s.newest, s.injected
	last := next // the faults from next to last were injected in the gap
	for last < len(s.faults) && s.faults[last].Start < to {
		last++
	}
	if !outage {
		if to-from > shortestUnlisted {
			s.unlisted = append(s.unlisted, lab.Span{Start: from, End: to})
		}
		length(&s.all, 0, to-from)
		s.count(owner, 0, to-from)
		for ; next < last; next++ {
			s.count(next, 0, to-s.faults[next].Start)
		}
		return
	}
	if owner < 0 {
		owner = s.findHealed(from)
	}
	// The answer was on its way when these were injected.
	for ; last > next && to-s.faults[last-1].Start <= s.explained; last-- {
		s.count(last-1, 0, to-s.faults[last-1].Start)
	}
	if next < last && s.faults[next].Start-from <= s.plain {
		// Until then it was the usual time between two answers.
		start = s.faults[next].Start
		s.count(owner, 0, start-from)
		owner, next = next, next+1
	}
	waited := s.waits.of(start, to, to)
	length(&s.all, to-start-waited, over-start-waited)
	for first := start; ; next++ {
		end := to
		if next < last {
			end = s.faults[next].Start
		}
		waited, atMost := s.waits.of(start, end, to), over-start-s.waits.of(start, to, to)
		if end-start-waited > s.explained {
			o := lab.Outage{Start: start, End: end, Duration: end - start - waited, Waited: waited, Before: start - first, Open: over > to && next == last}
			s.name(&o, owner)
			s.outages = append(s.outages, o)
			s.count(owner, end-start-waited, atMost)
		} else {
			s.count(owner, 0, atMost)
		}
		for i := range s.faults {
			if owner >= 0 && s.isPossible(i, owner, start) {
				s.count(i, 0, atMost)
			}
		}
		if next == last {
			return
		}
		start, owner = end, next
	}
}

// name writes the fault that an outage counts for into it.
func (s *share) name(o *lab.Outage, owner int) {
	if owner < 0 {
		return
	}
	if f := &s.faults[owner]; f.Healed != nil && *f.Healed < o.Start {
		o.After = f.Name
	} else {
		o.During = f.Name
	}
}

// count adds an outage to a fault; none if that is -1.
func (s *share) count(fault int, atLeast, atMost float64) {
	if fault >= 0 {
		length(&s.each[fault], atLeast, atMost)
	}
}

// length adds an outage, or the time between two answers, to the longest one. There are as many
// of these times as answers, so it makes nothing new if it can.
func length(to **lab.OutageLength, atLeast, atMost float64) {
	l := *to
	if l == nil {
		l = &lab.OutageLength{AtMost: new(float64)}
		*to = l
	}
	l.AtLeast = max(l.AtLeast, atLeast)
	switch {
	case math.IsInf(atMost, 1):
		l.AtMost = nil
	case l.AtMost != nil:
		*l.AtMost = max(*l.AtMost, atMost)
	}
}

// finish says of which faults nothing is known, or not all, because clients asked only from
// begin to end.
func (s *share) finish(begin, end float64) {
	for i, f := range s.faults {
		switch {
		case s.each[i] == nil:
		case f.Start >= end || f.Healed != nil && *f.Healed < begin:
			s.each[i] = nil
		case begin-f.Start > s.plain || f.Healed == nil && end-f.Start <= s.plain || f.Healed != nil && *f.Healed-end > max(s.plain, aftermath):
			s.each[i].AtMost = nil
		}
	}
}
