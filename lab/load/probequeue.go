package load

import (
	"context"
	"sync"
	"time"
)

// probeQueue has the probes of one kind that wait for one member, oldest first.
//
// A member answers in the order of its log. So a probe that still waits long after a later one was
// acknowledged has been dropped, usually on its way to a dead leader. It is given up then, because
// a member that is told to stop waits for its open requests, and measuring must not delay that.
type probeQueue struct {
	grace time.Duration // how long a probe still waits after it was overtaken

	mu      sync.Mutex
	waiting []queuedProbe
}

type queuedProbe struct {
	n      int
	ctx    context.Context
	cancel context.CancelFunc
}

// add returns the context of the nth probe. The caller cancels it when the probe has returned.
func (q *probeQueue) add(ctx context.Context, n int) (context.Context, context.CancelFunc) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 && q.waiting[0].ctx.Err() != nil {
		q.waiting = q.waiting[1:]
	}
	ctx, cancel := context.WithCancel(ctx)
	q.waiting = append(q.waiting, queuedProbe{n: n, ctx: ctx, cancel: cancel})
	return ctx, cancel
}

// overtake notes that the nth probe was acknowledged.
func (q *probeQueue) overtake(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.waiting) > 0 && q.waiting[0].n < n {
		time.AfterFunc(q.grace, q.waiting[0].cancel)
		q.waiting = q.waiting[1:]
	}
}
