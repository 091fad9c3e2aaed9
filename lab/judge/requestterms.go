package judge

import (
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
)

// shareRange is a share of requests that is known only within bounds.
type shareRange struct {
	low, high float64
	doubt     string // It says why they differ.
	// countsAsNone says that no request failed, and that the upper bound is only due to a short stall.
	countsAsNone bool
}

const (
	clientsGaveUp       = "the clients gave up at their default timeout. Set `timeout` in `load`"
	clientsSendUnevenly = "clients send fewer requests while they wait, and more while they are refused"
)

func (s shareRange) String() string {
	low, high := fmt.Sprintf("%.3g%%", 100*s.low), fmt.Sprintf("%.3g%%", 100*s.high)
	if low == high {
		return low
	}
	return low + " to " + high
}

// boundShare allows for the shares that so many samples can't show.
func boundShare(share shareRange, samples int) lab.Measurement {
	m := lab.Measurement{AtLeast: share.low, AtMost: &share.high, Samples: samples}
	switch {
	case samples < lab.FewestSamples:
		m.AtLeast, m.AtMost = share.low*float64(samples)/lab.FewestSamples, nil
		m.Doubt = fmt.Sprintf("it takes %d to tell. %s", lab.FewestSamples, adviseMoreSamples)
		if samples > 0 {
			m.Estimate = &share.low
		}
	case share.countsAsNone:
		m.Doubt, m.Resolution = share.doubt, usualScatter
	case share.high > share.low:
		m.Doubt = share.doubt
	case share.high == 0: // The next request might have failed.
		m.AtMost, m.Resolution = new(1/float64(samples+1)), 1.0/lab.FewestSamples
		m.Doubt = fmt.Sprintf("it takes more requests to tell a share below %.3g%%. %s", 100**m.AtMost, adviseMoreSamples)
	}
	return m
}

func (c *evaluation) measureFailures(_ lab.Quantity, p period) lab.Measurement {
	all := c.tallyAll(p)
	count := all.countRequests()
	share := shareRange{low: count.FailedShare(), high: count.FailedShare()}
	if count.OfClients {
		share.low, share.high = all.boundClientFailures()
		// Each client may have sent just one request at the worst moment, so only the share of all requests is certain.
		share.low = min(share.low, float64(all.clients.Failed+all.probes.Failed)/float64(max(1, all.clients.Sent+all.probes.Sent)))
		share.doubt = clientsSendUnevenly
	}
	if all.abandoned > 0 && all.writes.load.ClientsMeasureLatency() { // The probes don't show what these would have come to.
		share.high = max(share.high, float64(all.clients.Failed+all.abandoned)/float64(all.clients.Sent))
		share.doubt = clientsGaveUp
	}
	share = c.allowForSkippedProbes(share, all, p)
	m := boundShare(share, count.Sent)
	m.Text = fmt.Sprintf("%s (%s)", share, describeCount(count))
	return c.allowForLoadEnd(m, p)
}

// measureThroughput counts the clients' writes by the time of their acknowledgement, while the clients were at work.
// The deletes that a full database takes during its write outage don't count.
func (c *evaluation) measureThroughput(_ lab.Quantity, p period) lab.Measurement {
	h := c.history
	var outages period
	for _, o := range c.listOutages("write") {
		outages.spans = append(outages.spans, lab.Span{Start: o.Start, End: o.End})
	}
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
			isStrayDelete := o.kind() == kindDelete && outages.contains(seconds(o.Return))
			if h.client(o) > 0 && o.isAckedWrite() && !isStrayDelete {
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
	m.Samples = writes
	m.Text = fmt.Sprintf("%s (%s in %s)", lab.UnitPerSecond.Format(rate), lab.Counted(writes, "write"), lab.FormatSeconds(length, ""))
	return c.allowForLoadEnd(m, p)
}
