package judge

import (
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
)

// measureProbeOutage has gaps from one answer to the next, which may be longer than the outage between them.
func (c *evaluation) measureProbeOutage(q lab.Quantity, p period) lab.Measurement {
	probe := c.story.findProbe(q.Of)
	m, blur := c.measureProbeSpans(probe, probe.Outages, p)
	m = c.allowForSlowTries(m, q.Of, c.findPossibleOutages(q.Of), p)
	m.AtLeast = max(m.AtLeast-blur, min(m.AtLeast, instant))
	return describeProbeSpan(m)
}

// measureOverlap has only what is certain, and the overlap may have been longer.
func (c *evaluation) measureOverlap(q lab.Quantity, p period) lab.Measurement {
	probe := c.story.findProbe(q.Of)
	if !probe.Exclusive {
		return notMeasured("no expectation is about overlaps of probe %s", q.Of)
	}
	m, blur := c.measureProbeSpans(probe, probe.Overlaps, p)
	if m.AtMost != nil && m.AtLeast > 0 {
		*m.AtMost += blur
	}
	return describeProbeSpan(c.allowForSlowTries(m, q.Of, c.findPossibleOverlaps(q.Of), p))
}

// measureProbeSpans returns the longest of a probe's spans in a period. blur is by how much rare tries may have missed its ends.
func (c *evaluation) measureProbeSpans(probe lab.ProbeReport, spans []lab.Span, p period) (m lab.Measurement, blur float64) {
	switch {
	case !probe.Held:
		return notMeasured("probe %s never held", probe.Name), 0
	case p.name != "" && p.kind != lab.PeriodBefore && probe.FirstHeld > p.extent().Start:
		return notMeasured("probe %s had not held yet when %s was injected: wait for it with `check: probe`", probe.Name, p.name), 0
	}
	d := c.story.run.Drill
	every := d.Probes[probe.Name].Every.Seconds()
	longest, isOpen := lab.FindLongestSpan(spans, c.listAsFaults(p), p.name)
	m = lab.Measurement{AtLeast: longest, Resolution: d.Cluster.Long(lab.LongestUsualTry).Seconds()}
	if every > m.Resolution {
		m.Doubt = fmt.Sprintf("lower `every` of probe %s to measure more finely", probe.Name)
	}
	if quickest := c.findQuickestTry(probe.Name); quickest > m.Resolution {
		every += quickest
		m.Doubt = fmt.Sprintf("probe %s takes %s or more, so it can't measure more finely", probe.Name, lab.FormatSeconds(quickest, ""))
	}
	if every > m.Resolution {
		blur = 2 * every
	}
	switch {
	case isOpen:
	case longest == 0:
		m.AtMost = &every
	default:
		m.AtMost = &longest
	}
	return m, blur
}

func (c *evaluation) findQuickestTry(probe string) float64 {
	var quickest float64
	for i, try := range listTries(c.run.Events, probe) {
		if i == 0 || try.Seconds() < quickest {
			quickest = try.Seconds()
		}
	}
	return quickest
}

// findPossibleOutages takes each slow try for one that held only at its end.
func (c *evaluation) findPossibleOutages(probe string) []lab.Span {
	var tries []lab.ProbeSample
	isHolding := map[string]bool{}
	for _, try := range listTries(c.run.Events, probe) {
		if try.Holds && isHolding[try.Target] && try.Seconds() > lab.LongestUsualTry.Seconds() {
			lastHeld := lab.ProbeSample{Target: try.Target, Holds: true, Call: try.Call, Return: try.Call}
			tries = append(tries, lastHeld, lab.ProbeSample{Target: try.Target})
		}
		tries = append(tries, try)
		isHolding[try.Target] = try.Holds
	}
	return findProbeOutages(listStreaks(tries, 0))
}

// findPossibleOverlaps takes each try that held for one that held from its call to its return.
func (c *evaluation) findPossibleOverlaps(probe string) (spans []lab.Span) {
	streaks, _ := listStreaks(listTries(c.run.Events, probe), 0)
	for i, a := range streaks {
		for _, b := range streaks[i+1:] {
			both := lab.Span{Start: max(a.first.Call, b.first.Call), End: min(a.last.Return, b.last.Return)}
			if a.first.Target != b.first.Target && both.End > both.Start {
				spans = append(spans, both)
			}
		}
	}
	return spans
}

// allowForSlowTries raises the upper bound to what may have happened unseen while a try was under way.
func (c *evaluation) allowForSlowTries(m lab.Measurement, probe string, possible []lab.Span, p period) lab.Measurement {
	longest, _ := lab.FindLongestSpan(possible, c.listAsFaults(p), p.name)
	if m.AtMost == nil || longest-m.AtLeast <= m.Resolution {
		return m
	}
	every := c.story.run.Drill.Probes[probe].Every.Seconds()
	m.AtMost = new(max(*m.AtMost, longest+2*every))
	m.Doubt = fmt.Sprintf("probe %s was slow to answer. With a lower `timeout`, such tries fail", probe)
	return m
}

func describeProbeSpan(m lab.Measurement) lab.Measurement {
	switch {
	case m.Unknown != "":
	case m.AtMost == nil:
		m.Text = m.Length().String() + ", still ongoing at the end"
	case m.IsNone():
		m.Text = "none"
	}
	return m
}
