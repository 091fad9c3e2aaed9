package judge

import (
	"fmt"
	"iter"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// delivery is the way of one acknowledged write to one watcher, in seconds.
type delivery struct {
	acked, delay float64
	isMissing    bool // The watcher was still waiting for it when the record ended.
	member       string
}

func (c *evaluation) measureWatchDelay(q lab.Quantity, p period) lab.Measurement {
	switch {
	case len(c.history.watchers) == 0:
		return notMeasured("no watcher ran")
	case len(c.restores) > 0:
		return notMeasured("not measured: a restore may have given out revisions twice")
	}
	var delays latencies
	for d := range c.listDeliveries(p) {
		sample := latencySample{took: microseconds(time.Duration(nanoseconds(d.delay))), weight: 1}
		if d.isMissing {
			delays.hung.add(sample)
		} else {
			delays.acked.add(sample)
		}
	}
	m := boundQuantile(q.Quantile(), &delays)
	m.Text = fmt.Sprintf("%s of %s", describeQuantile(m), lab.Counted(m.Samples, "event"))
	if missing := len(delays.hung.samples); missing > 0 {
		m.Text += fmt.Sprintf(", %s never delivered", lab.FormatCount(missing))
	}
	return c.allowQuantileForLoadEnd(m, q, p)
}

// listDeliveries yields the writes that were acknowledged in a period, for each watcher that had started by then.
// An event that was compacted counts as delivered with the next one, by when the watcher has been told.
func (c *evaluation) listDeliveries(p period) iter.Seq[delivery] {
	h := c.history
	made := h.findMade(nil)
	return func(yield func(delivery) bool) {
		for _, w := range h.watchers {
			log := logReader{h: h, rest: w.log}
			seen, more := log.next()
			started := seen.time
			for _, i := range made {
				o := h.at(i)
				for more && seen.mod < o.Revision {
					seen, more = log.next()
				}
				d := delivery{acked: seconds(o.Return), delay: seconds(max(0, seen.time-o.Return)), member: h.string(w.member)}
				if !more {
					d.delay, d.isMissing = seconds(h.end-o.Return), true
				}
				if o.Return >= started && p.contains(d.acked) && !yield(d) {
					return
				}
			}
		}
	}
}

// locateLateEvents finds the largest burst of events that took at least a limit.
func (c *evaluation) locateLateEvents(p period, limit float64) *lab.Explanation {
	var late []badRequest
	for d := range c.listDeliveries(p) {
		if d.delay >= limit {
			late = append(late, badRequest{at: d.acked, member: d.member})
		}
	}
	return locateBurst(late, "event", "took "+lab.FormatSeconds(limit, "")+" or more")
}
