package judge

import (
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
)

// boundShare allows for the shares that so many samples can't show. high includes the requests that the clients abandoned.
func boundShare(low, high float64, samples int) lab.Measurement {
	m := lab.Measurement{AtLeast: low, AtMost: &high, Samples: samples, Resolution: 1.0 / lab.FewestSamples}
	switch {
	case samples < lab.FewestSamples:
		m.AtLeast, m.AtMost = low*float64(samples)/lab.FewestSamples, nil
		m.Doubt = fmt.Sprintf("it takes %d to tell. %s", lab.FewestSamples, adviseMoreSamples)
		if samples > 0 {
			m.Estimate = &low
		}
	case high > low:
		m.Resolution = 0
		m.Doubt = "the clients gave up at their default timeout. Set `timeout` in `load`"
	case high == 0: // The next request might have failed.
		m.AtMost = new(1 / float64(samples+1))
		m.Doubt = fmt.Sprintf("it takes more requests to tell a share below %.3g%%. %s", 100**m.AtMost, adviseMoreSamples)
	}
	return m
}

func describeShare(low, high float64) string {
	if high > low {
		return fmt.Sprintf("%.3g%% to %.3g%%", 100*low, 100*high)
	}
	return fmt.Sprintf("%.3g%%", 100*low)
}

func (c *evaluation) measureFailures(_ lab.Quantity, p period) lab.Measurement {
	all := c.tallyAll(p)
	count := all.countRequests()
	low, high := count.FailedShare(), count.FailedShare()
	if all.abandoned > 0 && all.writes.load.ClientsMeasureLatency() { // The probes don't show what these would have come to.
		high = max(high, float64(all.clients.Failed+all.abandoned)/float64(all.clients.Sent))
	}
	m := boundShare(low, high, count.Sent)
	m.Text = fmt.Sprintf("%s (%s)", describeShare(low, high), describeCount(count))
	return m
}

// measureThroughput counts the clients' writes by the time of their acknowledgement, while the clients were at work.
func (c *evaluation) measureThroughput(_ lab.Quantity, p period) lab.Measurement {
	h := c.history
	var writes int
	var length float64
	for _, span := range p.spans {
		start, end := max(span.Start, seconds(h.firstCall)), min(span.End, seconds(h.lastCall))
		length += max(0, end-start)
		for _, i := range h.returnedSince(h.returned, start) {
			o := h.at(i)
			if seconds(o.Return) > end {
				break
			}
			if h.client(o) > 0 && o.isAckedWrite() {
				writes++
			}
		}
	}
	if length == 0 {
		return notMeasured("not measured: there was no load during %s", p.name)
	}

	rate := float64(writes) / length
	m := exactly(rate)
	const longEnough = 1.0
	if writes < lab.FewestSamples && length < longEnough {
		m = lab.Measurement{Estimate: &rate, Doubt: "that is too short to tell"}
	}
	if c.full != nil && p.extent().End > *c.full {
		m = lab.Measurement{Estimate: &rate, Doubt: "the load ended before the drill"}
	}
	m.Samples = writes
	m.Text = fmt.Sprintf("%s (%s in %s)", lab.UnitPerSecond.Format(rate), lab.Counted(writes, "write"), lab.FormatSeconds(length, ""))
	return m
}
