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
	if err := lab.Sleep(ctx, spec.Warmup); err != nil || spec.MinRate == 0 {
		return err
	}

	isSlow := load.Rate() < float64(spec.MinRate)
	for extra := 0; isSlow && extra < mostExtraSeconds; extra++ {
		isSlow = load.Rate() < float64(spec.MinRate) // One more second follows a good one, because the judge leaves out the last moment.
		if err := lab.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
	return nil
}
