package restore

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
)

// beginReplacement tells the judge of a drill that clients may see the restored data from now on.
func (r *Restore) beginReplacement(_ context.Context, e *lab.Env) error {
	e.BeginReplacement(r.Decided.Token)
	return nil
}

// findUndoLoss names the writes that a rollback gives up, and remembers whether it is certain that there are none.
func (r *Restore) findUndoLoss(ctx context.Context, e *lab.Env) (string, error) {
	writes, err := r.findNewClusterWrites(ctx, e)
	r.isUndoLossless = err == nil && writes == ""
	return writes, err
}

// withdrawReplacement tells the judge that the old data is back, unless clients may have written to the restored data.
func (r *Restore) withdrawReplacement(_ context.Context, e *lab.Env) error {
	if r.isUndoLossless {
		e.EndReplacement(r.Decided.Token)
	}
	return nil
}
