package judge

import (
	"cmp"
	"math"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	probesWereSkipped = "this machine was too busy to send all probes"
	loadEndedEarly    = "the load ended before the drill"
)

// usualScatter is by how much a share of sampled requests may differ from that of the time without a reason.
const usualScatter = 0.05

// findLongestProbeDelay returns the longest time between two probes in which etcdrill has not stalled, in seconds.
func (s *story) findLongestProbeDelay() float64 {
	return 2*s.load().Probe.Seconds() + s.usualResolution()
}

// listStalls returns the times in which probes were due and none was sent, because etcdrill itself did not run.
func (c *evaluation) listStalls() []lab.Span {
	if c.stalls != nil || c.story.load() == nil {
		return c.stalls
	}
	var calls []float64
	for _, i := range c.history.returned {
		if o := c.history.at(i); c.history.client(o) == lab.ClientWriteProbe {
			calls = append(calls, seconds(o.Call))
		}
	}
	slices.Sort(calls)

	c.stalls = []lab.Span{}
	interval, longestDelay := c.story.load().Probe.Seconds(), c.story.findLongestProbeDelay()
	for i := 1; i < len(calls); i++ {
		if calls[i]-calls[i-1] > longestDelay {
			c.stalls = append(c.stalls, lab.Span{Start: calls[i-1] + interval, End: calls[i]})
		}
	}
	return c.stalls
}

// skippedProbes are those that were due during the stalls of a period.
type skippedProbes struct {
	count        float64
	longestStall float64 // seconds
}

// countSkippedProbes counts the write probes that were skipped in a period. As many read probes were.
func (c *evaluation) countSkippedProbes(p period) (skipped skippedProbes) {
	for _, stall := range c.listStalls() {
		for _, span := range p.spans {
			if inside := min(stall.End, span.End) - max(stall.Start, span.Start); inside > 0 {
				skipped.count += inside / c.story.load().Probe.Seconds()
				skipped.longestStall = max(skipped.longestStall, stall.End-stall.Start)
			}
		}
	}
	skipped.count = math.Round(skipped.count)
	return skipped
}

type probeCall struct {
	at        float64
	hasFailed bool
}

// findProbeBias returns by how much the share of time in which write probes failed exceeds the share of failed ones.
// It is positive if a busy machine sent them more rarely while they failed.
func (c *evaluation) findProbeBias(calls []probeCall, p period) float64 {
	slices.SortFunc(calls, func(a, b probeCall) int { return cmp.Compare(a.at, b.at) })
	interval, longestDelay := c.story.load().Probe.Seconds(), c.story.findLongestProbeDelay()
	var allTime, failedTime, all, failed float64
	for i := 1; i < len(calls); i++ {
		gap := calls[i].at - calls[i-1].at
		if !p.contains(calls[i].at - gap/2) { // It lies between two rounds.
			continue
		}
		if gap > longestDelay {
			gap = interval
		}
		all++
		allTime += gap
		if calls[i-1].hasFailed {
			failed++
			failedTime += gap
		}
	}
	if allTime == 0 {
		return 0
	}
	return failedTime/allTime - failed/all
}

// allowForSkippedProbes widens a share by what a busy machine has kept the probes from seeing.
func (c *evaluation) allowForSkippedProbes(share shareRange, all *tally, p period) shareRange {
	if c.story.load() == nil {
		return share
	}
	if bias := c.findProbeBias(all.probeCalls, p); math.Abs(bias) > usualScatter {
		share = shareRange{low: max(0, share.low+min(0, bias)), high: min(1, share.high+max(0, bias)), doubt: probesWereSkipped}
	}
	skipped := c.countSkippedProbes(p).count
	if skipped == 0 {
		return share
	}
	unseen := skipped / (skipped + float64(len(all.probeCalls)))
	return shareRange{
		low:          share.low * (1 - unseen),
		high:         share.high*(1-unseen) + unseen,
		doubt:        probesWereSkipped,
		countsAsNone: share.high == 0 && unseen <= usualScatter,
	}
}

// allowForLoadEnd drops the bounds of a figure of requests if the load reached its limit before the period was over.
func (c *evaluation) allowForLoadEnd(m lab.Measurement, p period) lab.Measurement {
	if c.full == nil || p.extent().End <= *c.full || m.Unknown != "" {
		return m
	}
	return lab.Measurement{Estimate: cmp.Or(m.Estimate, &m.AtLeast), Samples: m.Samples, Text: m.Text, Doubt: loadEndedEarly}
}

// allowQuantileForLoadEnd keeps the lower bound of a maximum, which later requests could only have raised.
func (c *evaluation) allowQuantileForLoadEnd(m lab.Measurement, q lab.Quantity, p period) lab.Measurement {
	widened := c.allowForLoadEnd(m, p)
	if q.Quantile() == 1 {
		widened.AtLeast = m.AtLeast
	}
	return widened
}
