package judge

import (
	"fmt"
	"math"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// isTooSlow tells that the machine has missed the rate that the drill requires, so times say nothing.
func (c *evaluation) isTooSlow() bool {
	load := c.story.load()
	return load != nil && c.ran && c.reached < float64(load.MinRate)
}

// weighRate says in the report if the clients were slower than the drill has asked for.
func (c *evaluation) weighRate(rep *lab.Report) {
	load := c.story.load()
	if load == nil || !c.ran {
		return
	}
	reached := fmt.Sprintf("%g operations per second before the first fault", c.reached)
	hasMinRate := load.MinRate > 0 || load.NoMinRate
	switch {
	case c.isTooSlow():
		rep.TooSlow = fmt.Sprintf("%s, the drill needs %.6g (min-rate)", reached, load.MinRate)
	case !hasMinRate && c.reached < float64(load.Rate)/2:
		rep.Warnings = append(rep.Warnings, fmt.Sprintf("the clients reached only %s, instead of %.6g. "+
			"Add clients, or set min-rate to make this an error", reached, load.Rate))
	}
}

// roundRate rounds a rate as it is shown, so that the figure that people read is the one that decides.
func roundRate(rate float64) float64 {
	if rate < 5 {
		return math.Round(rate*100) / 100
	}
	return math.Round(rate)
}

// explainIdleLoad says why the clients' load did not happen at all. It is empty if some got through.
func explainIdleLoad(h *history) string {
	const enoughPuts = 10 // Fewer may all have fallen into one outage.
	var requests, puts struct {
		sent, acked int
		last        int32
	}
	for _, i := range h.returned {
		o := h.at(i)
		if h.client(o) <= 0 {
			continue
		}
		acked := 0
		if o.outcome() == outcomeOK {
			acked = 1
		}
		requests.sent++
		requests.acked += acked
		requests.last = i
		if o.kind() == kindPut {
			puts.sent++
			puts.acked += acked
			puts.last = i
		}
	}
	switch {
	case requests.sent > 0 && requests.acked == 0:
		return "no request of the clients got through: " + oneLine(h.restore(requests.last).Error)
	case puts.sent >= enoughPuts && puts.acked == 0:
		return "no put of the clients got through: " + oneLine(h.restore(puts.last).Error)
	}
	return ""
}

// countProbeWrites counts the writes that measure, and are no part of the load that the drill describes.
func countProbeWrites(h *history) lab.WriteCounts {
	count := func(outcome form) int {
		return h.countClients(func(o *op) bool { return h.client(o) == lab.ClientWriteProbe && o.outcome() == outcome })
	}
	return lab.WriteCounts{Acked: count(outcomeOK), Unknown: count(outcomeUnknown)}
}

// Reached is the rate of acknowledged client operations in the best second
// between the start of the load and a time in seconds: what the machine and
// the cluster can do before anything is broken.
func Reached(r *history, until float64) float64 {
	const part = int64(100 * time.Millisecond)
	begin, limit := int64(math.MaxInt64), int64(math.MaxInt64)
	if until < math.MaxInt64/1e9 {
		limit = int64(until * 1e9)
	}
	end := int64(0)
	for _, i := range r.returned {
		if o := r.at(i); r.client(o) > 0 {
			begin, end = min(begin, o.Call), max(end, o.Return)
		}
	}
	if end = min(end, limit); end <= begin {
		return 0
	}
	counts := make([]int, (end-begin)/part+1)
	for _, i := range r.returned {
		if o := r.at(i); r.client(o) > 0 && o.outcome() == outcomeOK && o.Return <= end {
			counts[(o.Return-begin)/part]++
		}
	}
	// The last part is not whole; nor is a first second that is shorter.
	if len(counts) <= 10 {
		n := 0
		for _, c := range counts {
			n += c
		}
		return float64(n) / seconds(end-begin)
	}
	best, sum := 0, 0
	for i, c := range counts[:len(counts)-1] {
		if sum += c; i >= 10 {
			sum -= counts[i-10]
		}
		best = max(best, sum)
	}
	return float64(best)
}
