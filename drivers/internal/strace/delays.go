package strace

import (
	"bufio"
	"regexp"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// ReadDelays is zero unless the host has an injection of owner.
func (t *Traces) ReadDelays(owner, host string) lab.Delays {
	t.mu.Lock()
	defer t.mu.Unlock()
	tr := t.all[host]
	if tr == nil || tr.owner != owner {
		return lab.Delays{}
	}
	delays := lab.Delays{IsAttached: true, Finished: int(tr.hits.Load())}
	if since := tr.heldSince.Load(); since != nil {
		delays.Held = time.Since(*since)
	}
	return delays
}

func (t *trace) noteHeld() {
	now := time.Now()
	t.heldSince.Store(&now)
}

// entered matches the beginning of a call. strace prints that before the delay, and ends the line only after it.
var entered = regexp.MustCompile(`^(\[pid +\d+\] )?\w+\(`)

// splitCalls is bufio.ScanLines, and calls enter as soon as a line shows that a call has begun.
func splitCalls(enter func()) bufio.SplitFunc {
	isReported := false
	return func(data []byte, atEOF bool) (int, []byte, error) {
		if !isReported && entered.Match(data) {
			isReported = true
			enter()
		}
		advance, line, err := bufio.ScanLines(data, atEOF)
		if advance > 0 {
			isReported = false
		}
		return advance, line, err
	}
}
