package judge

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

type latencySample struct {
	took   uint32 // microseconds
	weight uint32
}

// sampleList sorts itself when a quantile is needed.
type sampleList struct {
	samples  []latencySample
	weight   float64
	isSorted bool
}

func (l *sampleList) add(s latencySample) {
	l.samples = append(l.samples, s)
	l.weight += float64(s.weight)
	l.isSorted = false
}

func (l *sampleList) sort() []latencySample {
	if !l.isSorted {
		slices.SortFunc(l.samples, func(a, b latencySample) int { return cmp.Compare(a.took, b.took) })
		l.isSorted = true
	}
	return l.samples
}

// atWeight returns the seconds within which samples of so much weight lie in some sorted lists, or infinity.
func atWeight(weight float64, lists ...[]latencySample) float64 {
	if weight == 0 {
		return 0
	}
	for {
		next := -1
		for i, list := range lists {
			if len(list) > 0 && (next < 0 || list[0].took < lists[next][0].took) {
				next = i
			}
		}
		if next < 0 {
			return math.Inf(1)
		}
		s := lists[next][0]
		lists[next] = lists[next][1:]
		if weight -= float64(s.weight); weight <= 0 {
			return float64(s.took) / 1e6
		}
	}
}

// latencies are the waits of one kind of sender.
type latencies struct {
	acked sampleList
	hung  sampleList // They got no answer, so each was at least as slow as its wait.
	late  sampleList // They got an error, but only after a wait.

	skipped skippedProbes
}

// ofAcked returns a quantile of the acknowledged requests alone.
func (l *latencies) ofAcked(q float64) float64 { return atWeight(q*l.acked.weight, l.acked.sort()) }

// bound returns the range of a quantile. An error only counts if it came later than that, so that failing can't look fast.
func (l *latencies) bound(q float64) (low, high float64) {
	usual := l.ofAcked(q)
	late := l.late.sort()
	weight := l.acked.weight + l.hung.weight + l.late.weight
	for len(late) > 0 && float64(late[0].took)/1e6 <= usual {
		weight -= float64(late[0].weight)
		late = late[1:]
	}
	rank := q * (weight + l.skipped.count)
	low = atWeight(min(weight, max(0, rank-l.skipped.count)), l.acked.sort(), late, l.hung.sort())
	if rank <= weight {
		return low, atWeight(rank, l.acked.sort(), late)
	}
	// At worst, a skipped probe would have waited out the stall, and then been as slow as the slowest one that was sent.
	return low, l.skipped.longestStall + atWeight(weight, l.acked.sort(), late)
}

// boundQuantile returns the worse figure of several kinds of senders. With too few samples, the missing ones may have taken any time.
func boundQuantile(q float64, senders ...*latencies) (m lab.Measurement) {
	bound := func(q float64) (low, high float64) {
		for _, l := range senders {
			from, to := l.bound(q)
			low, high = max(low, from), max(high, to)
		}
		return low, high
	}
	for _, l := range senders {
		m.Samples += len(l.acked.samples) + len(l.hung.samples)
	}
	low, high := bound(q)
	needed := lab.CountNeededSamples(q)
	switch {
	case m.Samples < needed:
		m.Doubt = fmt.Sprintf("it takes %s to tell. %s", lab.FormatCount(needed), adviseMoreSamples)
		if m.Samples == 0 {
			return m
		}
		m.Estimate = &low
		const roundingError = 1e-9
		mayBeSlower := (1 - q) * float64(needed)
		m.AtLeast, _ = bound(max(0, 1-mayBeSlower/float64(m.Samples)-roundingError))
	case math.IsInf(high, 1):
		m.AtLeast, m.Doubt = low, "some never got their answer"
	default:
		m.AtLeast, m.AtMost = low, &high
	}
	return m
}

const adviseMoreSamples = "Measure for longer, or lower `probe` in `load`"

// describeQuantile returns the range, or the estimate from too few samples.
func describeQuantile(m lab.Measurement) string {
	if m.Estimate != nil {
		return lab.FormatSeconds(*m.Estimate, "")
	}
	m.Unit = lab.UnitSeconds
	return m.Range()
}
