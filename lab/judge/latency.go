package judge

import (
	"cmp"
	"fmt"
	"math"
	"slices"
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
	ownTimeout      time.Duration
	probes, clients latencies
}

// NewLatencyMeter returns an empty meter for the load of a drill, which may be nil.
func NewLatencyMeter(d *lab.Drill) *LatencyMeter {
	m := &LatencyMeter{}
	if d == nil || d.Load == nil {
		return m
	}
	m.load = *d.Load
	if m.load.EtcdTimeoutFor == "" && m.load.Timeout < d.Cluster.RequestTimeout() {
		m.ownTimeout = m.load.Timeout
	}
	return m
}

// Measures tells whether a request counts for latency.
func (m *LatencyMeter) Measures(r Request) bool {
	if r.Client > 0 {
		return m.load.ClientsMeasureLatency()
	}
	return r.Client == lab.ClientWriteProbe || r.Client == lab.ClientReadProbe
}

// Add takes a request, and ignores one that doesn't count.
func (m *LatencyMeter) Add(r Request) {
	if !m.Measures(r) {
		return
	}
	took := time.Duration(r.Return - r.Call)
	to, weight := &m.probes, uint32(1)
	if r.Client > 0 {
		to, weight = &m.clients, microseconds(m.findTurn(took, r.Outcome))
	}
	if r.Outcome == lab.OK {
		to.samples = append(to.samples, latencySample{took: microseconds(took), weight: weight})
		to.answered += float64(weight)
		return
	}
	to.unanswered += float64(weight)
	if m.ownTimeout > 0 && took >= m.ownTimeout*9/10 { // The timer starts a moment before the request.
		to.abandoned += float64(weight)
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

// Summary has the figures of all requests so far. It is zero without any.
func (m *LatencyMeter) Summary() lab.Latency {
	return lab.Latency{
		Count:      m.count(),
		P50:        m.quantile(0.5),
		P95:        m.quantile(0.95),
		P99:        m.quantile(0.99),
		Max:        m.quantile(1),
		Unanswered: max(m.probes.unansweredShare(), m.clients.unansweredShare()),
	}
}

func (m *LatencyMeter) count() int { return len(m.probes.samples) + len(m.clients.samples) }

func (m *LatencyMeter) quantile(q float64) float64 {
	return max(m.probes.atWeight(q*m.probes.answered), m.clients.atWeight(q*m.clients.answered))
}

// worstQuantile is what a quantile could have been if the drill's own timeout had ended no request.
func (m *LatencyMeter) worstQuantile(q float64) float64 {
	worst := func(l *latencies) float64 { return l.atWeight(q * (l.answered + l.abandoned)) }
	return max(worst(&m.probes), worst(&m.clients))
}

// latencies are the requests of one kind of sender. The sums are those of their weights.
type latencies struct {
	samples    []latencySample // acknowledged requests
	answered   float64
	unanswered float64
	abandoned  float64 // the part of unanswered that the drill's own timeout has ended
}

type latencySample struct {
	took   uint32 // microseconds
	weight uint32
}

// atWeight returns the seconds within which requests of so much weight were acknowledged, or infinity.
func (l *latencies) atWeight(weight float64) float64 {
	if weight == 0 {
		return 0
	}
	slices.SortFunc(l.samples, func(a, b latencySample) int { return cmp.Compare(a.took, b.took) })
	for _, s := range l.samples {
		weight -= float64(s.weight)
		if weight <= 0 {
			return float64(s.took) / 1e6
		}
	}
	return math.Inf(1)
}

func (l *latencies) unansweredShare() float64 { return l.unanswered / max(1, l.answered+l.unanswered) }

// measureLatencies returns a meter for each kind of request: write and read.
func measureLatencies(d *lab.Drill, h *history) map[string]*LatencyMeter {
	writes, reads := NewLatencyMeter(d), NewLatencyMeter(d)
	for r := range h.requests {
		if r.Write {
			writes.Add(r)
		} else {
			reads.Add(r)
		}
	}
	return map[string]*LatencyMeter{"write": writes, "read": reads}
}

// summarizeLatencies leaves out a kind of which no request was acknowledged.
func summarizeLatencies(meters map[string]*LatencyMeter) map[string]lab.Latency {
	out := map[string]lab.Latency{}
	for kind, m := range meters {
		if l := m.Summary(); l.Count > 0 {
			out[kind] = l
		}
	}
	return out
}

// weigh decides an expectation about the latency of a kind of request.
func (m *LatencyMeter) weigh(e lab.Expect, kind string) (string, lab.Verdict) {
	q := e.Quantile()
	if q == 0 {
		return fmt.Sprintf("%s.%s: expected a percentile such as p99, or max", e.Term, e.Arg), lab.Error
	}
	all := m.Summary()
	if all.Count == 0 {
		return fmt.Sprintf("no %s was acknowledged", kind), lab.Error
	}
	measured := m.quantile(q)
	text := fmt.Sprintf("%s of %s, %s unanswered", lab.FormatSeconds(measured, ""), lab.Counted(all.Count, kind), FormatShare(all.Unanswered))
	needed := CountNeededSamples(q)
	switch {
	case all.Count < needed && !m.isHopeless(e, needed):
		return text + adviseMoreSamples(needed), lab.Inconclusive
	case e.Met(measured) != e.Met(m.worstQuantile(q)):
		return text + fmt.Sprintf("; `timeout: %s` hides slower ones", m.ownTimeout), lab.Inconclusive
	case e.Met(measured) && all.Unanswered > 0.5:
		return text, lab.Inconclusive
	}
	return text, compare(e, measured)
}

// CountNeededSamples returns how many requests a quantile needs: 100 for p99, and just one for the maximum.
func CountNeededSamples(q float64) int {
	if q == 1 {
		return 1
	}
	return countNeeded(min(q, 1-q))
}

// isHopeless tells that a limit would be exceeded even if all the requests that are still needed took no time.
func (m *LatencyMeter) isHopeless(e lab.Expect, needed int) bool {
	mayBeSlower := (1 - e.Quantile()) * float64(needed)
	const roundingError = 1e-9
	q := 1 - mayBeSlower/float64(m.count()) - roundingError
	return isUpperLimit(e) && q > 0 && !e.Met(m.quantile(q))
}

// FormatShare writes a share from 0 to 1 as a percentage. Only none is 0%, and only all is 100%.
func FormatShare(share float64) string {
	if share > 0 && share < 0.01 {
		return "<1%"
	}
	if share > 0.99 && share < 1 {
		return ">99%"
	}
	return fmt.Sprintf("%.0f%%", 100*share)
}
