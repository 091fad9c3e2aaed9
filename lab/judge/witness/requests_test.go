package witness

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// fewestRequests is how many the witness needs for a percentile or a share.
const fewestRequests = 20

// countBlurred returns how many of the witness's requests of a kind may have fared differently from the load's.
func (e evidence) countBlurred() float64 {
	return (edgeSeconds + e.findBlur()) / requestInterval.Seconds()
}

// findQuantile returns the values at the ranks around a quantile, because it jumps if only some requests are slow.
func findQuantile(values []float64, q, blurred float64) bounds {
	slices.Sort(values)
	n := float64(len(values))
	if n < fewestRequests {
		return unbounded()
	}
	ranks := n*min(0.1, 4*(1-q)) + blurred
	b := bounds{high: values[int(min(n-1, q*n+ranks))]}
	if rank := q*n - ranks; rank >= 0 {
		b.low = values[int(min(n-1, rank))]
	}
	if q*n+ranks >= n {
		return b.widen(tailSeconds, latencyShare)
	}
	return b.widen(medianSeconds, latencyShare)
}

func (e evidence) measureWriteLatency(p period, q float64) bounds {
	return e.measureLatency(e.writes, p, q)
}

func (e evidence) measureReadLatency(p period, q float64) bounds {
	return e.measureLatency(e.reads, p, q)
}

// measureLatency counts a request that timed out with at least its wait. One that was refused after a wait may count or not.
func (e evidence) measureLatency(all []request, p period, q float64) bounds {
	var least, most []float64
	for _, r := range e.keepSent(all, p) {
		switch {
		case r.outcome == answered:
			least, most = append(least, r.getWait()), append(most, r.getWait())
		case r.outcome == timedOut:
			least, most = append(least, r.getWait()), append(most, math.Inf(1))
		case r.getWait() > edgeSeconds:
			least, most = append(least, 0), append(most, math.Inf(1))
		}
	}
	lowest, highest := q, q
	if !e.hasProbes() { // The clients leave a member that fails, and stay with one that is slow.
		lowest, highest = 0.1, 1
	}
	b := bounds{findQuantile(least, lowest, e.countBlurred()).low, findQuantile(most, highest, e.countBlurred()).high}

	mayHaveLostProposal := highest > 0.5 && e.countElections(p).high > 0 && p.name != "before"
	if mayHaveLostProposal || e.drill.hasLargeValues() || e.drill.hasUnevenClientLinks() {
		b.high = math.Inf(1)
	}
	return b
}

// measureWatchDelay looks at the slowest watcher of each write.
func (e evidence) measureWatchDelay(p period, q float64) bounds {
	d := e.drill
	if d.hasFault("rewind") || d.load["watch"] == "false" {
		return unbounded()
	}
	var slowest []float64
	for _, w := range keep(e.writes, func(w request) bool { return isAnswered(w) && p.contains(e.at(w.ended)) }) {
		delay := 0.0
		for _, got := range e.watchers {
			delay = max(delay, cmp.Or(got[w.revision], e.stopped).Sub(w.ended).Seconds())
		}
		slowest = append(slowest, delay)
	}
	b := bounds{high: findQuantile(slowest, 1, e.countBlurred()).high}
	for _, got := range e.watchers { // Whether an event was under way when a watcher fell silent is luck.
		silences := e.listGaps(slices.SortedFunc(maps.Values(got), time.Time.Compare))
		b.high = max(b.high, e.widenTime(bounds{high: findLongestNear(silences, p)}).high)
	}
	b.high += d.getBackoff().Seconds() // The load's watchers pause for that long.
	if d.hasUnevenClientLinks() {
		b.high = math.Inf(1)
	}

	// The figure also counts the quick watchers, and the writes of the clients, which may all fall into good times.
	dilution := float64(len(e.watchers)) * (1 + 2*d.getRate()*d.getProbeInterval().Seconds())
	if diluted := 1 - (1-q)*dilution; diluted > 0 && e.hasProbes() {
		b.low = findQuantile(slowest, diluted, e.countBlurred()).low
	}
	return b
}

func findFailedShare(all []request) float64 {
	return 1 - float64(len(keep(all, isAnswered)))/float64(max(1, len(all)))
}

// measureFailures returns percentages.
func (e evidence) measureFailures(p period, kinds ...[]request) bounds {
	sent := e.keepSent(slices.Concat(kinds...), p)
	if len(sent) < fewestRequests {
		return unbounded()
	}
	share := findFailedShare(sent)
	b := bounds{share, share}.widen(failedShare+e.findBlur()/p.length(), 0)
	// The share of the clients counts if it is much higher, and each of them may have had a request under way.
	b.high += e.drill.load.getNumber("clients", 4) / (e.drill.getRate() * p.length())
	if !e.hasProbes() { // The clients send more while they are refused, and less while they wait.
		b.low = 0
		if share > 0 {
			b.high = 1
		}
	}
	if b.high >= 1 || e.drill.hasUnevenClientLinks() {
		b.high = math.Inf(1)
	}
	return bounds{100 * b.low, 100 * b.high}
}
