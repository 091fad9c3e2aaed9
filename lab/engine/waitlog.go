package engine

import (
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	// longestStall is how much longer than usual a request may wait during `for`. Busy machines cause shorter stalls.
	longestStall = 750 * time.Millisecond
	// longestHandover is the lowest limit for a request during which the term changes.
	longestHandover = 150 * time.Millisecond
	// baselineSize is the number of requests from which the usual latency is known.
	baselineSize = 3
)

// waitLog finds outages among requests that were all served in the end.
type waitLog struct {
	spec     *lab.Spec
	term     uint64          // It is the highest so far.
	baseline []time.Duration // These are the latencies of all requests.
	suspects []wait          // These are outages, unless requests are always slow.
}

// wait is the time until one request was served.
type wait struct {
	start  time.Time
	length time.Duration
	limit  time.Duration

	metElection bool
}

// add records a call of a check that has just ended.
func (l *waitLog) add(start time.Time, seen lab.Observation) {
	if !seen.Served {
		return
	}
	w := wait{start: start, length: time.Since(start), limit: l.spec.Long(longestStall)}
	if l.term != 0 && seen.Term > l.term {
		w.metElection = true
		// Followers notice a lost leader after most of an election timeout. A leader that hands over is quicker.
		w.limit = min(w.limit, max(l.spec.Election*2/3, l.spec.Long(longestHandover)))
	}
	l.term = max(l.term, seen.Term)
	l.baseline = append(l.baseline, w.length)
	if w.length > w.limit {
		l.suspects = append(l.suspects, w)
	}
}

func (l *waitLog) needsBaseline() bool { return len(l.suspects) > 0 && len(l.baseline) < baselineSize }

// findOutage returns the first wait that exceeds its limit by more than twice the median latency.
func (l *waitLog) findOutage() (outage wait, found bool) {
	var median time.Duration
	if len(l.baseline) >= baselineSize {
		median = slices.Sorted(slices.Values(l.baseline))[(len(l.baseline)-1)/2]
	}
	for _, w := range l.suspects {
		if w.length > w.limit+2*median {
			return w, true
		}
	}
	return wait{}, false
}

// findDoubt returns the first wait that met an election, and that only the usual latency keeps from being an outage.
func (l *waitLog) findDoubt() (doubt wait, found bool) {
	for _, w := range l.suspects {
		if w.metElection {
			return w, true
		}
	}
	return wait{}, false
}
