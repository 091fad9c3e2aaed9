package strace

import (
	"bufio"
	"regexp"
	"time"
)

// Delays is what an injection has done to the process of one host.
type Delays struct {
	Finished int           // calls that were delayed in full
	Held     time.Duration // how long the present call has been waiting; 0: there is none
}

// ReadDelays is zero unless the host has an injection of owner.
func (t *Traces) ReadDelays(owner, host string) Delays {
	t.mu.Lock()
	defer t.mu.Unlock()
	tr := t.all[host]
	if tr == nil || tr.owner != owner {
		return Delays{}
	}
	delays := Delays{Finished: int(tr.hits.Load())}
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
