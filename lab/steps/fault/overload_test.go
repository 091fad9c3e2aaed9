package fault

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// A write that is cancelled may arrive after the heal has deleted the keys, and then the fault never ends.
func TestCrowdFinishesItsWrites(t *testing.T) {
	for name, test := range map[string]struct {
		limit            time.Duration
		answered, failed int64
	}{
		"in time":          {limit: time.Minute, answered: 1},
		"the heal ends it": {limit: time.Millisecond, failed: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			bound, cancel := context.WithCancel(t.Context())
			defer cancel()
			c := &crowd{cancel: cancel, timeout: time.Minute}
			write := func(ctx context.Context) error { return lab.Sleep(ctx, time.Second) }
			c.writers.Go(func() { c.loop(bound, write) })
			synctest.Wait()

			heal, end := context.WithTimeout(t.Context(), test.limit)
			defer end()
			c.finishWrites(heal)
			if c.done.Load() != test.answered || c.failed.Load() != test.failed {
				t.Errorf("%s: %d writes were answered and %d failed", name, c.done.Load(), c.failed.Load())
			}
		})
	}
}
