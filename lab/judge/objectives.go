package judge

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// This file measures rto and rpo in a drill whose own steps do the repair. Those of a game day are in gameday.go.

// hasAcceptance tells whether the drill judges its repair with `check: recovered`.
func (c *evaluation) hasAcceptance() bool {
	if d := c.story.run.Drill; d != nil {
		for s := range d.Each {
			if s.Name == "recovered" {
				return true
			}
		}
	}
	return c.gameDay != nil
}

// isJudgedByAcceptance tells whether a term is measured by `check: recovered`, and not by the clients.
func (c *evaluation) isJudgedByAcceptance(term string) bool {
	return (term == "rto" || term == "rpo") && c.hasAcceptance()
}

func (c *evaluation) measureRTO(_ lab.Quantity, p period) lab.Measurement {
	switch {
	case c.hasAcceptance():
		return c.measureAcceptedRTO()
	case c.outages.Longest.NoWrites == nil:
		return notMeasured("not measured: the load had no probe")
	case len(c.story.faults) == 0:
		return notMeasured("no fault was injected")
	}
	length, _ := c.measureRecovery()
	m := c.allowForFullLoad(c.boundOutage(length, "write", 1), p)
	if length.AtMost == nil {
		m.Text = m.Length().String() + ": writes were still down when the steps ended"
	}
	return m
}

// shortestRelapse is the length in seconds below which an outage long after a fault doesn't prolong the recovery.
const shortestRelapse = 1.0

// measureRecovery returns the longest time from a fault to the end of its last write outage, and when that was.
// It is never less than the longest outage.
func (c *evaluation) measureRecovery() (length lab.OutageLength, when lab.Span) {
	length = *c.outages.Longest.NoWrites
	cleanup := c.findCleanup()
	var atLeast, start float64
	var isOfFault bool
	for _, o := range c.listOutages("write") {
		if o.Before == 0 || start == 0 { // Otherwise it continues the last one.
			start, isOfFault = c.findRecoveryStart(o)
		}
		end := o.End
		isHiccup := !isOfFault && o.End-start < shortestRelapse
		if !isHiccup && o.Start < cleanup && cleanup < o.End { // etcdrill's own clean-up is no repair.
			end = cleanup
			length.AtMost = nil
		}
		took := end - start - o.Waited
		if took > atLeast {
			atLeast, when = took, lab.Span{Start: start, End: end}
		}
		if o.Open { // It was over when the last write was made.
			took = c.end() - start
		}
		length.Add(lab.OutageLength{AtLeast: atLeast, AtMost: &took})
	}
	for _, gap := range c.listUnlistedGaps() { // Each may have been an outage.
		length.Add(lab.OutageLength{AtMost: new(gap.End - c.findPossibleStart(gap))})
	}
	return length, when
}

// findRecoveryStart returns when the fault was injected that an outage counts for, or else the outage's own start.
func (c *evaluation) findRecoveryStart(o lab.Outage) (start float64, isOfFault bool) {
	for _, f := range slices.Backward(c.story.faults) {
		if f.Name != o.During+o.After || f.Start > o.Start {
			continue
		}
		isImmediate := o.Start-f.Start < shortestRelapse
		isRelapse := o.Duration >= shortestRelapse && o.Start < c.findCleanup()
		if isImmediate || isRelapse {
			return f.Start, true
		}
		break
	}
	return o.Start - o.Before, false
}

// findPossibleStart is findRecoveryStart for a gap that is no outage at the resolution of the probes.
func (c *evaluation) findPossibleStart(gap lab.Span) float64 {
	o := lab.Outage{Start: gap.Start, End: gap.End, Duration: gap.End - gap.Start}
	for _, f := range c.story.faults {
		if f.Start <= gap.Start && c.findFaultSpan(f).End+aftermath >= gap.Start {
			o.During = f.Name
		}
	}
	start, _ := c.findRecoveryStart(o)
	return start
}

// findCleanup returns when etcdrill began to heal the faults that the steps had left, or else the end of the run.
func (c *evaluation) findCleanup() float64 {
	stepsEnd := c.story.stepsEnd
	for _, f := range c.story.faults {
		if stepsEnd > 0 && f.Heal != nil && *f.Heal >= stepsEnd {
			return stepsEnd
		}
	}
	return c.end()
}

// listOutages returns those of a kind that the clients saw.
func (c *evaluation) listOutages(kind string) []lab.Outage {
	return slices.DeleteFunc(slices.Clone(c.outages.List), func(o lab.Outage) bool { return o.Kind != kind || o.Of == lab.OfEtcd })
}

func (c *evaluation) measureRPO(lab.Quantity, period) lab.Measurement {
	switch {
	case c.hasAcceptance():
		return c.measureAcceptedRPO()
	case c.outages.Longest.NoWrites == nil:
		return notMeasured("not measured: the load had no probe")
	case !c.losses.Looked:
		return notMeasured("could not look: there is no final read")
	}
	loss, _ := c.measureGoneWrites()
	m := lab.Measurement{AtLeast: loss.AtLeast, AtMost: loss.AtMost, Samples: c.undone + c.losses.Count}
	m.Text = (&lab.GameDayReport{DataLoss: &loss}).DescribeDataLoss()
	if m.Samples > 0 {
		m.Text += ", " + lab.Counted(m.Samples, "acknowledged write")
	}
	return m
}

// measureGoneWrites returns the longest stretch of acknowledged writes that were undone or lost, and when it was.
// Only a probe's write proves that the data of its moment was kept, because nothing overwrites it.
func (c *evaluation) measureGoneWrites() (loss lab.OutageLength, when lab.Span) {
	h := c.history
	isLost := map[int32]bool{}
	for _, i := range c.losses.all {
		isLost[i] = true
	}
	loss.AtMost = new(0.0)
	var lastKept, firstGone float64
	for _, i := range h.returned {
		o := h.at(i)
		at := seconds(o.Return)
		switch {
		case !o.madeRevision():
		case isLost[i] || !isIncluded(c.lastLife, o):
			if firstGone == 0 {
				firstGone = at
			}
			stretch := lab.OutageLength{AtLeast: max(at-firstGone, instant)}
			if lastKept > 0 { // Otherwise the data is from before the load, of any age.
				stretch.AtMost = new(max(at-lastKept, instant))
			}
			if stretch.AtLeast > loss.AtLeast {
				when = lab.Span{Start: firstGone, End: at}
			}
			loss.Add(stretch)
		case h.client(o) == lab.ClientWriteProbe:
			lastKept, firstGone = at, 0
		}
	}
	return loss, when
}
