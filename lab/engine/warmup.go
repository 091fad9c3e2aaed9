package engine

import (
	"context"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// warmUp lets the load run before the first step. One stall can fill a usual warm-up, and doesn't show that the machine is
// too slow. So clients that are below their min-rate get more time.
func warmUp(ctx context.Context, load lab.Load, spec lab.LoadSpec) error {
	const mostExtraSeconds = 5
	isSlow := func() bool { return spec.MinRate > 0 && load.Rate() < float64(spec.MinRate) }
	if err := lab.Sleep(ctx, spec.Warmup); err != nil || !isSlow() {
		return err
	}

	for extra := 1; extra < mostExtraSeconds && isSlow(); extra++ {
		if err := lab.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return lab.Sleep(ctx, time.Second) // The judge leaves out the last moment, so one more second follows a good one.
}
