package engine

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// stalledLoad gets nothing through until a time.
type stalledLoad struct {
	lab.Load
	until time.Time
}

func (l stalledLoad) Rate() float64 {
	if time.Now().Before(l.until) {
		return 0
	}
	return 10
}

func TestAStallLengthensTheWarmUp(t *testing.T) {
	for name, c := range map[string]struct {
		stall, want time.Duration
		minRate     lab.Rate
	}{
		"no stall":       {minRate: 10, want: time.Second},
		"a stall":        {minRate: 10, stall: 1500 * time.Millisecond, want: 3 * time.Second},
		"a slow machine": {minRate: 11, want: 6 * time.Second},
		"no min-rate":    {stall: time.Hour, want: time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			err := warmUp(t.Context(), stalledLoad{until: start.Add(c.stall)}, lab.LoadSpec{Warmup: time.Second, MinRate: c.minRate})
			if took := time.Since(start); err != nil || took != c.want {
				t.Errorf("%s: %s on the test's clock, want %s (%v)", name, took, c.want, err)
			}
		})
	}
}
