package judge

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// LatencyMeter sums up how long a request took that was sent at a random moment. Verdicts and plots both use it.
//
// Probes are such requests, because they are sent at a fixed interval and wait for no other one. A client sends
// nothing while it waits, so each of its requests counts for the time until its next one. Where both measure,
// each figure is the worse of the two.
type LatencyMeter struct {
	load lab.LoadSpec
	// ownTimeout is the drill's timeout if it ends requests that etcd might still answer, and otherwise 0.
	ownTimeout time.Duration
	// hangsAfter is the wait from which a request without an answer has hung.
	hangsAfter      time.Duration
	probes, clients requestTimes
}

// requestTimes are the requests of one kind of sender. The sums are those of their weights.
type requestTimes struct {
	latencies
	count      int
	failed     int // It leaves out the abandoned ones.
	unanswered float64
	abandoned  float64 // This is the part of unanswered that the clients' default timeout has ended.
}

// NewLatencyMeter returns an empty meter for the load of a drill, which may be nil.
func NewLatencyMeter(d *lab.Drill) *LatencyMeter {
	m := &LatencyMeter{}
	timeout := time.Second
	if d != nil && d.Load != nil {
		m.load = *d.Load
		timeout = min(cmp.Or(m.load.Timeout, timeout), d.Cluster.RequestTimeout())
		if m.load.EtcdTimeoutFor == "" && m.load.Timeout < d.Cluster.RequestTimeout() {
			m.ownTimeout = m.load.Timeout
		}
	}
	m.hangsAfter = timeout * 9 / 10 // The timer starts a moment before the request.
	return m
}

// Measures tells whether a request counts for latency.
func (m *LatencyMeter) Measures(r Request) bool {
	if r.Client > 0 {
		return m.load.ClientsMeasureLatency()
	}
	return r.Client == lab.ClientWriteProbe || r.Client == lab.ClientReadProbe
}

func (m *LatencyMeter) hasHung(r Request) bool {
	return r.Outcome != lab.OK && !r.WasRejected && time.Duration(r.Return-r.Call) >= m.hangsAfter
}

// isAbandoned tells whether a client gave up at a timeout that the drill hasn't set. etcd might still have answered.
func (m *LatencyMeter) isAbandoned(r Request) bool {
	return r.Client > 0 && m.load.EtcdTimeoutFor == lab.OnlyProbes && m.hasHung(r)
}

// promptError is the time within which an error is a failure alone, and no wait.
const promptError = 100 * time.Millisecond

// Add takes a request, and ignores one that doesn't count.
func (m *LatencyMeter) Add(r Request) {
	if !m.Measures(r) {
		return
	}
	took := time.Duration(r.Return - r.Call)
	to, sample := &m.probes, latencySample{took: microseconds(took), weight: 1}
	if r.Client > 0 {
		to, sample.weight = &m.clients, microseconds(m.findTurn(took, r.Outcome))
	}
	to.count++
	switch {
	case r.Outcome == lab.OK:
		to.acked.add(sample)
		return
	case m.hasHung(r):
		to.hung.add(sample)
	case took > promptError:
		to.late.add(sample)
	}
	to.unanswered += float64(sample.weight)
	if m.isAbandoned(r) {
		to.abandoned += float64(sample.weight)
	} else {
		to.failed++
	}
}

// findTurn returns the time for which a client's request stands.
func (m *LatencyMeter) findTurn(took time.Duration, outcome lab.Outcome) time.Duration {
	if outcome != lab.OK {
		took += m.load.Backoff
	}
	if m.load.Rate == 0 {
		return took
	}
	return max(took, time.Duration(float64(m.load.Clients)/float64(m.load.Rate)*float64(time.Second)))
}

func microseconds(d time.Duration) uint32 {
	return uint32(min(max(d.Microseconds(), 1), math.MaxUint32))
}

// Summary has the figures of the acknowledged requests so far. It is zero without any.
func (m *LatencyMeter) Summary() lab.Latency {
	return lab.Latency{
		Count:      m.count(),
		P50:        m.quantile(0.5),
		P95:        m.quantile(0.95),
		P99:        m.quantile(0.99),
		Max:        m.quantile(1),
		Unanswered: m.unansweredShare(),
	}
}

// AtLeast returns the lower bound of a quantile, in which a request that hung counts with its wait.
func (m *LatencyMeter) AtLeast(q float64) float64 {
	ofProbes, _ := m.probes.bound(q)
	ofClients, _ := m.clients.bound(q)
	return max(ofProbes, ofClients)
}

func (m *LatencyMeter) count() int { return len(m.probes.acked.samples) + len(m.clients.acked.samples) }

// quantile leaves out the requests that were not acknowledged.
func (m *LatencyMeter) quantile(q float64) float64 {
	return max(m.probes.ofAcked(q), m.clients.ofAcked(q))
}

func (r *requestTimes) shareOf(weight float64) float64 {
	return weight / max(1, r.acked.weight+r.unanswered)
}

// unansweredShare is the share of the time for which the latencies say nothing.
func (m *LatencyMeter) unansweredShare() float64 {
	return max(m.probes.shareOf(m.probes.unanswered), m.clients.shareOf(m.clients.unanswered))
}

// areClientsWorse tells whether both kinds of senders measure, and an unanswered share is that of the clients.
func (m *LatencyMeter) areClientsWorse(share float64) bool {
	return m.probes.count > 0 && share > m.probes.shareOf(m.probes.unanswered)
}

// boundUnanswered allows for the clients' share by their requests and by their time, as tally.boundClientFailures does.
func (m *LatencyMeter) boundUnanswered() shareRange {
	clients := &m.clients
	ofProbes := m.probes.shareOf(m.probes.unanswered)
	byCount := float64(clients.failed) / float64(max(1, clients.count))
	byTime := clients.shareOf(clients.unanswered - clients.abandoned)
	ofAll := float64(clients.failed+m.probes.failed) / float64(max(1, clients.count+m.probes.count))
	share := shareRange{low: max(ofProbes, min(byCount, byTime, ofAll)), high: max(m.unansweredShare(), byCount), doubt: clientsSendUnevenly}
	if clients.abandoned > 0 {
		share.doubt = clientsGaveUp
	}
	return share
}

// summarizeLatencies returns the figures of the whole run. It leaves out a kind of which no request was acknowledged.
func (c *evaluation) summarizeLatencies() map[string]lab.Latency {
	wholeRun, _ := c.findPeriod("")
	out := map[string]lab.Latency{}
	for _, kind := range []string{"write", "read"} {
		if l := c.tallyAll(wholeRun).meter(kind).Summary(); l.Count > 0 {
			out[kind] = l
		}
	}
	return out
}

func (c *evaluation) measureLatency(kind string) meter {
	return func(q lab.Quantity, p period) lab.Measurement {
		requests := c.tallyAll(p).meter(kind)
		requests.probes.skipped = c.countSkippedProbes(p)
		m := boundQuantile(q.Quantile(), &requests.probes.latencies, &requests.clients.latencies)
		unanswered := requests.unansweredShare()
		switch {
		case m.Samples == 0 && p.name == "":
			return notMeasured("no %s was acknowledged", kind)
		case m.Samples == 0: // The load did run, so these are too few samples.
			return lab.Measurement{Text: fmt.Sprintf("no %s was acknowledged", kind)}
		case m.Estimate != nil:
		case m.AtMost == nil && requests.ownTimeout > 0:
			m.Doubt = fmt.Sprintf("`timeout: %s` hides slower ones", requests.ownTimeout)
		case m.AtMost != nil && unanswered > 0.5:
			m.Estimate, m.AtMost, m.Doubt = new(m.AtLeast), nil, "most requests failed"
		case m.Doubt == "" && requests.probes.skipped.count > 0:
			m.Doubt = probesWereSkipped
		}
		m.Text = fmt.Sprintf("%s of %s, %s unanswered", describeQuantile(m), lab.Counted(m.Samples, kind), lab.FormatShare(unanswered))
		if requests.areClientsWorse(unanswered) {
			m.Text += " for the clients"
		}
		return c.allowQuantileForLoadEnd(m, q, p)
	}
}

func (c *evaluation) measureUnanswered(kind string) meter {
	return func(_ lab.Quantity, p period) lab.Measurement {
		all := c.tallyAll(p)
		requests := all.meter(kind)
		count := requests.probes.count + requests.clients.count
		share := c.allowForSkippedProbes(requests.boundUnanswered(), all, p)
		m := boundShare(share, count)
		m.Text = fmt.Sprintf("%s of %s", share, lab.Counted(count, kind))
		if requests.areClientsWorse(requests.boundUnanswered().high) {
			m.Text = fmt.Sprintf("%s of %s", share, lab.Counted(requests.clients.count, "client "+kind))
		}
		return c.allowForLoadEnd(m, p)
	}
}
