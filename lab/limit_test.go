package lab_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// The clock of synctest is not real, so these times are exact.
func TestTimeoutGrowsWithData(t *testing.T) {
	for size, want := range map[int64]time.Duration{0: time.Minute, 20 << 20: time.Minute, 3000 << 20: 11 * time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			c, start := &lab.Cluster{}, time.Now()
			ctx, cancel := c.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			inner, cancelInner := context.WithTimeout(ctx, time.Hour)
			defer cancelInner()
			time.Sleep(time.Second)
			c.ExpectData(size)
			c.ExpectData(size / 2)
			<-inner.Done()
			if got := time.Since(start); got != want || !errors.Is(inner.Err(), context.DeadlineExceeded) {
				t.Errorf("with %d bytes: %v after %s, want a timeout after %s", size, inner.Err(), got, want)
			}
		})
	}
}

func TestTimeoutEndsWithItsParent(t *testing.T) {
	interrupted := errors.New("interrupted")
	parent, interrupt := context.WithCancelCause(t.Context())
	ctx, cancel := (&lab.Cluster{}).WithTimeout(parent, time.Hour)
	defer cancel()
	interrupt(interrupted)
	<-ctx.Done()
	if !errors.Is(ctx.Err(), context.Canceled) || !errors.Is(context.Cause(ctx), interrupted) {
		t.Errorf("%v, because of %v", ctx.Err(), context.Cause(ctx))
	}
}
