package lab

import (
	"context"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// largeData is the size from which data needs more time than the fixed timeouts allow for.
	largeData = 32 << 20
	// The lowest rates that timeouts allow for, in bytes per second: to copy, restore or load a
	// database, and for a member to hash its own. A small machine is ten times as fast, but a hash
	// of pages that are not in the page cache runs at 40 MB/s even on an SSD.
	slowestCopy = 5 << 20
	slowestHash = 10 << 20
)

// ExpectData says that work on the cluster involves a database of this size. Timeouts grow with
// the largest size so far, including those of WithTimeout that are already running. Looking at
// the members calls it.
func (c *Cluster) ExpectData(bytes int64) {
	for was := c.dataSize(); c != nil && bytes >= largeData && bytes > was; was = c.dataSize() {
		atomic.CompareAndSwapInt64(&c.largest, was, bytes)
	}
}

// ExpectFile is ExpectData for a file of this machine. One that can't be read adds no time.
func (c *Cluster) ExpectFile(file string) {
	if info, err := os.Stat(file); err == nil {
		c.ExpectData(info.Size())
	}
}

// dataSize is the largest size that ExpectData was told, or 0 if all were small.
func (c *Cluster) dataSize() int64 {
	if c == nil { // an Env that only opens a store
		return 0
	}
	return atomic.LoadInt64(&c.largest)
}

// Timeout is how long something may take that takes at most base with little data, and that may
// copy, read or load the database.
func (c *Cluster) Timeout(base time.Duration) time.Duration {
	return c.Spec.Long(base + time.Duration(c.dataSize()/slowestCopy)*time.Second)
}

// HashTimeout is Timeout for comparing the hashes of members, which copies nothing.
func (c *Cluster) HashTimeout(base time.Duration) time.Duration {
	if slices.ContainsFunc(c.Nodes, func(m *Node) bool { return m.Etcd.MemoryLimit > 0 }) {
		return c.Timeout(base) // Their keys may have to be read.
	}
	return c.Spec.Long(base + time.Duration(c.dataSize()/slowestHash)*time.Second)
}

// WithTimeout is context.WithTimeout for Timeout(base). Work often learns the size of the data
// only after it has begun, so the deadline moves whenever ExpectData learns of more.
func (c *Cluster) WithTimeout(parent context.Context, base time.Duration) (context.Context, context.CancelFunc) {
	return c.WithAllowance(parent, base, func() time.Duration { return 0 })
}

// WithAllowance is WithTimeout for work that may be interrupted by other work. allowance says how much time that has added so far.
func (c *Cluster) WithAllowance(parent context.Context, base time.Duration, allowance func() time.Duration,
) (context.Context, context.CancelFunc) {
	start := time.Now()
	end := func() time.Time { return start.Add(c.Timeout(base) + allowance()) }
	g := &growingContext{Context: parent, done: make(chan struct{}), end: end}
	go g.watch()
	return g, func() { g.finish(context.Canceled) }
}

// growingContext is a context whose deadline can move into the future. It can't be built on
// context.WithCancel, because contexts derived from it must report DeadlineExceeded too.
type growingContext struct {
	context.Context
	end  func() time.Time
	done chan struct{}
	once sync.Once
	err  error // set before done is closed
}

func (g *growingContext) watch() {
	for left := time.Until(g.end()); left > 0; left = time.Until(g.end()) {
		select {
		case <-time.After(left):
		case <-g.Context.Done():
			g.finish(g.Context.Err())
			return
		case <-g.done:
			return
		}
	}
	g.finish(context.DeadlineExceeded)
}

func (g *growingContext) finish(err error) {
	g.once.Do(func() {
		g.err = err
		close(g.done)
	})
}

func (g *growingContext) Deadline() (time.Time, bool) {
	end := g.end()
	if outer, ok := g.Context.Deadline(); ok && outer.Before(end) {
		return outer, true
	}
	return end, true
}

func (g *growingContext) Done() <-chan struct{} { return g.done }

func (g *growingContext) Err() error {
	if err := g.Context.Err(); err != nil { // don't wait for watch to notice
		g.finish(err)
	}
	select {
	case <-g.done:
		return g.err
	default:
		return nil
	}
}
