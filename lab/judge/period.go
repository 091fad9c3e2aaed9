package judge

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// period is a named part of a run, or the whole run if it has no name.
type period struct {
	name  string
	kind  lab.PeriodKind
	spans []lab.Span // There is one for each time that it occurred, in order.
}

// extent reaches from the first span to the last.
func (p period) extent() lab.Span {
	return lab.Span{Start: p.spans[0].Start, End: p.spans[len(p.spans)-1].End}
}

// listRounds returns a period for each time that this one occurred.
func (p period) listRounds() (rounds []period) {
	for span := range slices.Chunk(p.spans, 1) {
		rounds = append(rounds, period{name: p.name, kind: p.kind, spans: span})
	}
	return rounds
}

func (p period) equals(other period) bool {
	isSame := func(a, b lab.Span) bool { return a.Start == b.Start && a.End == b.End }
	return p.kind == other.kind && slices.EqualFunc(p.spans, other.spans, isSame)
}

func (p period) overlaps(other lab.Span) bool {
	return slices.ContainsFunc(p.spans, func(span lab.Span) bool { return overlaps(span, other) })
}

func (p period) contains(at float64) bool {
	i := sort.Search(len(p.spans), func(i int) bool { return p.spans[i].End > at })
	return i < len(p.spans) && p.spans[i].Start <= at
}

// end is the last moment that the record has.
func (c *evaluation) end() float64 { return max(c.story.duration, seconds(c.history.end)) }

// findFaultSpan reaches from the injection of a fault until its effect has ended.
func (c *evaluation) findFaultSpan(f lab.FaultReport) lab.Span {
	switch {
	case f.EarlyEnd != nil && len(f.Targets) <= 1: // With several targets it may have lasted on the others.
		return lab.Span{Start: f.Start, End: f.EarlyEnd.Before}
	case f.Healed != nil:
		return lab.Span{Start: f.Start, End: *f.Healed}
	}
	return lab.Span{Start: f.Start, End: c.end()}
}

func (c *evaluation) findStepSpan(s lab.StepReport) lab.Span {
	if _, isOpen := c.story.open[s.Index]; isOpen {
		return lab.Span{Start: s.Start, End: c.end()}
	}
	return lab.Span{Start: s.Start, End: s.Start + s.Duration}
}

// listPeriods returns the time before, the faults and the named steps, in the order in which they first began.
func (c *evaluation) listPeriods() (all []period) {
	index := map[string]int{}
	add := func(name string, kind lab.PeriodKind, span lab.Span) {
		if _, isKnown := index[name]; !isKnown {
			index[name] = len(all)
			all = append(all, period{name: name, kind: kind})
		}
		p := &all[index[name]]
		p.spans = append(p.spans, span)
	}
	for _, f := range c.story.faults {
		if !f.Reset {
			add(f.Name, lab.PeriodFault, c.findFaultSpan(f))
		}
	}
	for _, s := range c.story.steps {
		if s.As != "" && s.Kind != "break" {
			add(s.As, lab.PeriodStep, c.findStepSpan(s))
		}
	}
	slices.SortStableFunc(all, func(a, b period) int { return cmp.Compare(a.spans[0].Start, b.spans[0].Start) })
	if _, isTaken := index[string(lab.PeriodBefore)]; isTaken {
		return all
	}

	before := lab.Span{End: min(c.end(), c.story.firstBreak())}
	if len(all) > 0 {
		before.End = min(before.End, all[0].spans[0].Start)
	}
	before.Start = min(seconds(c.history.firstCall), before.End)
	return slices.Insert(all, 0, period{name: string(lab.PeriodBefore), kind: lab.PeriodBefore, spans: []lab.Span{before}})
}

// findPeriod returns the whole run for an empty name.
func (c *evaluation) findPeriod(name string) (period, bool) {
	if name == "" {
		return period{spans: []lab.Span{{End: c.end()}}}, true
	}
	i := slices.IndexFunc(c.periods, func(p period) bool { return p.name == name })
	if i < 0 {
		return period{}, false
	}
	return c.periods[i], true
}

// returnedSince lists those of some requests, in the order of their return, that returned at a time or later.
func (h *history) returnedSince(ops []int32, at float64) []int32 {
	first := sort.Search(len(ops), func(n int) bool { return seconds(h.at(ops[n]).Return) >= at })
	return ops[first:]
}

// sentIn yields the requests that were sent in a period, with their indices. The time before leaves out those that the first
// fault has caught on their way.
func (h *history) sentIn(p period) iter.Seq2[int32, Request] {
	return func(yield func(int32, Request) bool) {
		for _, span := range p.spans {
			lastReturn := span.End + seconds(h.longestWait)
			if p.kind == lab.PeriodBefore {
				lastReturn = span.End
			}
			for _, i := range h.returnedSince(h.returned, span.Start) {
				o := h.at(i)
				if seconds(o.Return) > lastReturn {
					break
				}
				isInside := seconds(o.Call) >= span.Start && seconds(o.Call) < span.End
				if isInside && o.kind() != kindMarker && !yield(i, h.request(i)) {
					return
				}
			}
		}
	}
}

// listElectionSpans returns the times in which an election counts for a period. Those right after a fault count for it,
// because a member that comes back may cause an election. So does the successor of a leader that was lost in the period.
func (c *evaluation) listElectionSpans(p period) (spans []lab.Span) {
	for _, span := range p.spans {
		nextChange := c.story.findNextChange(span.End)
		if p.kind == lab.PeriodFault {
			span.End = min(c.findWritable(span.End+aftermath), nextChange)
		}
		if p.kind != lab.PeriodBefore {
			span.End = max(span.End, min(c.findSuccession(span), nextChange))
		}
		spans = append(spans, span)
	}
	return spans
}

// listSuccessors returns all leaders but the first.
func (s *story) listSuccessors() []Leadership { return s.roles.Leaders[min(1, len(s.roles.Leaders)):] }

// listElections returns the leaders that were first seen in a period.
func (c *evaluation) listElections(p period) (elected []Leadership) {
	for _, span := range c.listElectionSpans(p) {
		for _, l := range c.story.listSuccessors() {
			if l.T >= span.Start && l.T <= span.End {
				elected = append(elected, l)
			}
		}
	}
	return elected
}

// findNextChange returns when the next fault, or action that may cause an election, began after a time.
func (s *story) findNextChange(after float64) float64 {
	next := max(s.duration, after)
	if i := slices.IndexFunc(s.faults, func(f lab.FaultReport) bool { return f.Start >= after }); i >= 0 {
		next = s.faults[i].Start
	}
	harmless := []string{"wait", "put", "get", "run"}
	first := sort.Search(len(s.steps), func(i int) bool { return s.steps[i].Start >= after })
	for _, step := range s.steps[first:] {
		if step.Start >= next || step.Kind == "do" && !slices.Contains(harmless, step.Name) {
			return min(next, step.Start)
		}
	}
	return next
}

// longestPollDelay is how long after an election a status shows it.
const longestPollDelay = 500 * time.Millisecond

// countElectionsIn allows for each election that the record may have missed, or may have seen too late.
func (c *evaluation) countElectionsIn(p period) *lab.ElectionCount {
	all := c.story.elections
	if all == nil || p.name == "" {
		return all
	}
	spans := c.listElectionSpans(p)
	var certain, possible int
	for _, l := range c.story.listSuccessors() {
		when := lab.Span{Start: l.T, End: l.T}
		if l.isPolled {
			when.Start -= c.story.run.Drill.Cluster.Long(longestPollDelay).Seconds()
		}
		if slices.ContainsFunc(spans, func(span lab.Span) bool { return span.Start <= when.Start && when.End <= span.End }) {
			certain++
		}
		if slices.ContainsFunc(spans, func(span lab.Span) bool { return overlaps(span, when) }) {
			possible++
		}
	}
	count := &lab.ElectionCount{AtLeast: certain}
	if all.AtMost != nil {
		count.AtMost = new(possible + *all.AtMost - all.AtLeast)
	}
	return count
}

// findLongestOutage returns the longest time without an answer of a kind that counts for a period, or nil if that was not measured.
// of is as in lab.Outage.
func (c *evaluation) findLongestOutage(p period, kind, of string) *lab.OutageLength {
	if all := *c.outages.Longest.Of(kind, of); all == nil || p.name == "" {
		return all
	}
	if p.kind == lab.PeriodFault {
		extent := p.extent()
		faults := c.story.faults
		from := sort.Search(len(faults), func(i int) bool { return faults[i].Start >= extent.Start })
		to := sort.Search(len(faults), func(i int) bool { return faults[i].Start > extent.End })
		return lab.FindLongest(faults[from:max(from, to)], p.name, kind, of)
	}
	longest := &lab.OutageLength{AtMost: new(0.0)}
	for _, span := range p.spans {
		longest.Add(c.measureGaps(span, kind, of))
	}
	return longest
}

// measureGaps finds the longest gap between answers from the start of a step on. One that outlasts the step counts to its end.
func (c *evaluation) measureGaps(step lab.Span, kind, of string) lab.OutageLength {
	h := c.history
	ops := h.returned
	if of == lab.OfEtcd {
		ops = h.etcd
	}
	answers := answerFilter{kind: kind, stuck: h.stuck}
	usual := (gapPlain * c.story.resolution()).Seconds()
	last, longest := step.Start, 0.0
	for _, i := range h.returnedSince(ops, step.Start-usual) { // What came just before says whether puts are refused.
		o := h.at(i)
		if !answers.isAnswer(o) || seconds(o.Return) < step.Start {
			continue
		}
		at := seconds(o.Return)
		beginsAtEnd := at > step.End && step.End-last <= usual
		if beginsAtEnd && at > c.story.findNextChange(step.End) {
			break // The gap is due to what came next.
		}
		longest = max(longest, at-last)
		last = at
		if at >= step.End {
			break
		}
	}

	unanswered := step.End - last
	longest = max(longest, unanswered)
	switch {
	case unanswered > usual && c.full != nil:
		return lab.OutageLength{}
	case unanswered > usual:
		return lab.OutageLength{AtLeast: longest}
	case longest > usual:
		return lab.OutageLength{AtLeast: longest, AtMost: &longest}
	}
	return lab.OutageLength{AtMost: new(max(longest, c.story.resolution().Seconds()))}
}

// listAsFaults returns faults by which lab.FindLongestSpan measures a period: one for each round, and then what came next.
func (c *evaluation) listAsFaults(p period) (faults []lab.FaultReport) {
	for _, span := range p.spans {
		own := lab.FaultReport{Name: p.name, Start: span.Start, Healed: &span.End}
		next := lab.FaultReport{Start: c.story.findNextChange(span.End)}
		if p.kind == lab.PeriodFault {
			next.Start = math.Inf(1)
			all := c.story.faults
			if i := sort.Search(len(all), func(i int) bool { return all[i].Start > span.Start }); i < len(all) {
				next.Start = all[i].Start
			}
		}
		faults = append(faults, own, next)
	}
	return faults
}
