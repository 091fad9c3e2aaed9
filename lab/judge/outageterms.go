package judge

import (
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// usualResolution returns the longest gap between two answers that a drill's default probes don't call an outage, in seconds.
// It doesn't depend on `probe` and `backoff`, so a drill can't widen what counts as no outage.
func (s *story) usualResolution() float64 {
	probe, backoff := 10*time.Millisecond, 10*time.Millisecond
	d := s.run.Drill
	switch {
	case s.load() == nil:
	case d.Cluster.IsGameDay(): // etcdrill has chosen its load.
		probe, backoff = d.Load.Probe, d.Load.Backoff
	case d.Load.API:
		probe, backoff = d.Cluster.Long(5*probe), d.Cluster.Long(backoff)
	default:
		probe, backoff = d.Cluster.Long(probe), d.Cluster.Long(backoff)
	}
	return (gapPlain*(probe+backoff) + probe).Seconds()
}

// findUnobserved returns by how much a listed outage of a kind may have been shorter than its gap between two answers,
// because nobody asked at its start or its end. It is 0 within the usual resolution.
func (c *evaluation) findUnobserved(kind string) float64 {
	if unobserved, isKnown := c.unobserved[kind]; isKnown {
		return unobserved
	}
	var unobserved float64
	usual := c.story.usualResolution()
	if 2*c.story.resolution().Seconds() > usual {
		for _, o := range c.listOutages(kind) {
			proved := c.history.findProvedPart(o)
			unobserved = max(unobserved, o.End-o.Start-(proved.End-proved.Start))
		}
	}
	if unobserved <= usual {
		unobserved = 0
	}
	if c.unobserved == nil {
		c.unobserved = map[string]float64{}
	}
	c.unobserved[kind] = unobserved
	return unobserved
}

// findProvedPart returns the part of an outage from the first request that it stopped to the last one.
func (h *history) findProvedPart(outage lab.Outage) lab.Span {
	proved := lab.Span{Start: outage.End, End: outage.Start}
	for _, i := range h.returnedSince(h.returned, outage.Start) {
		o := h.at(i)
		call, end := seconds(o.Call), seconds(o.Return)
		if end > outage.End+seconds(h.longestWait) {
			break
		}
		hasWaited := o.outcome() == outcomeOK && end >= outage.End && end-call > promptError.Seconds()
		if !countsFor(o, outage.Kind) || call >= outage.End || o.outcome() == outcomeOK && !hasWaited {
			continue
		}
		proved.Start = min(proved.Start, max(call, outage.Start))
		proved.End = max(proved.End, call)
		if hasWaited {
			proved.End = outage.End
		}
	}
	proved.End = max(proved.End, proved.Start)
	return proved
}

// boundOutage turns the length of so many gaps between answers into the range of the outage behind them.
func (c *evaluation) boundOutage(l lab.OutageLength, kind string, gaps int) lab.Measurement {
	m := lab.Measurement{AtMost: l.AtMost, Resolution: c.story.usualResolution()}
	m.AtLeast = max(l.AtLeast-float64(gaps)*c.findUnobserved(kind), min(l.AtLeast, instant))
	if l.AtMost != nil && gapPlain*c.story.resolution().Seconds() > m.Resolution {
		m.Doubt = "lower `probe` in `load` to measure more finely"
	}
	return m
}

// allowForFullLoad drops the upper bound of a time that may have gone on after the load had reached its limit.
func (c *evaluation) allowForFullLoad(m lab.Measurement, p period) lab.Measurement {
	if c.full != nil && p.name == "" {
		m.AtMost, m.Doubt = nil, loadEndedEarly
	}
	return m
}

func (c *evaluation) measureOutage(kind, of string) meter {
	return func(_ lab.Quantity, p period) lab.Measurement {
		if *c.outages.Longest.Of(kind, of) == nil {
			return notMeasured("not measured: the load had no probe")
		}
		l := c.findLongestOutage(p, kind, of)
		if l == nil {
			return notMeasured("not measured: there was no load during fault %s", p.name)
		}
		m := c.allowForFullLoad(c.boundOutage(*l, kind, 1), p)
		if l.AtMost == nil && l.AtLeast > 0 {
			m.Text = m.Length().String() + ", still ongoing when the load ended"
		}
		return m
	}
}

// measureTotalOutage counts the gaps in Samples. Those that coarse probes don't list as outages widen the range.
func (c *evaluation) measureTotalOutage(q lab.Quantity, p period) lab.Measurement {
	longest := c.findLongestOutage(p, "write", "")
	if longest == nil {
		return c.measureOutage("write", "")(q, p)
	}
	total, gaps := lab.SumWriteOutages(c.listOutagesIn(p, ""), longest)
	if total == nil {
		total = &lab.OutageLength{AtMost: new(0.0)}
	}
	if total.AtMost != nil {
		atMost := *total.AtMost
		for _, gap := range c.listUnlistedGaps() {
			if p.overlaps(gap) {
				atMost += gap.End - gap.Start
			}
		}
		total.AtMost = &atMost
	}
	total.Add(*longest)
	m := c.allowForFullLoad(c.boundOutage(*total, "write", max(1, gaps)), p)
	m.Samples = gaps
	return m
}

// listUnlistedGaps returns the times without an accepted write that the default probes would have listed as outages.
func (c *evaluation) listUnlistedGaps() []lab.Span {
	usual := c.story.usualResolution()
	return slices.DeleteFunc(slices.Clone(c.outages.unlisted), func(gap lab.Span) bool { return gap.End-gap.Start <= usual })
}

// listOutagesIn returns the write outages that count for a period. Those of a step begin with it at the earliest.
func (c *evaluation) listOutagesIn(p period, of string) (all []lab.Outage) {
	for _, o := range c.outages.List {
		if o.Kind != "write" || (o.Of == lab.OfEtcd) != (of == lab.OfEtcd) {
			continue
		}
		i := slices.IndexFunc(p.spans, func(span lab.Span) bool {
			if p.kind == lab.PeriodFault {
				return o.During+o.After == p.name && o.Start >= span.Start && o.Start <= span.End+aftermath
			}
			return o.Start < span.End && o.End > span.Start
		})
		if i < 0 {
			continue
		}
		if early := p.spans[i].Start - o.Start; early > 0 {
			o.Start += early
			o.Duration = max(0, o.Duration-early)
		}
		all = append(all, o)
	}
	return all
}
