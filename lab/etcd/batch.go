package etcd

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
)

// Limits of etcd's defaults: operations per transaction, and bytes per request with room for the keys.
const (
	TxnOps   = 100
	TxnBytes = 1 << 20
)

// inFlight is how many transactions are sent at a time. etcd then syncs its log once for several.
const inFlight = 4

// EachBatch calls write with batches of at most size keys, a few at a time, and reports the progress. It stops at the
// first error.
func EachBatch[Key any](ctx context.Context, keys []Key, size int, write func(ctx context.Context, batch []Key) error) error {
	all, writing := errgroup.WithContext(ctx)
	all.SetLimit(inFlight)
	var written atomic.Int64
	for batch := range slices.Chunk(keys, size) {
		if writing.Err() != nil {
			break
		}
		all.Go(func() error {
			err := write(writing, batch)
			lab.ReportProgress(ctx, written.Add(int64(len(batch))), int64(len(keys)), "keys")
			return err
		})
	}
	return cmp.Or(all.Wait(), ctx.Err())
}
