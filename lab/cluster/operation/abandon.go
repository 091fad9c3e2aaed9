package operation

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
)

// AdviseAbandon returns the command that gives up on the unfinished operation.
func AdviseAbandon(c *lab.Cluster) lab.Advice { return c.Etcdrill("rollback", "--abandon") }

// explainUnfinished adds the way out and the places of the data to an error that leaves the operation unfinished.
func (r *runner) explainUnfinished(ctx context.Context, err error) error {
	_, needsConsent := errors.AsType[*LossError](err)
	wasInterrupted := WasCut(err) || ctx.Err() != nil
	if err == nil || r.j.state.Over || needsConsent || wasInterrupted || r.HasOwnWayOut {
		return err
	}
	return lab.Errorf("%w\nIf the cause can't be fixed, give up on the operation. "+
		"That deletes nothing, and `%s` then works again:\n  %s\n%s",
		err, r.e.Etcdrill("recover"), AdviseAbandon(r.e.Cluster), DescribeCopies(ctx, r.e.Cluster, r.j.state))
}

// GiveUp ends an unfinished operation as it is. It needs none of its steps, so it also works for the journal of another version.
func GiveUp(ctx context.Context, permit gate.Permit, s State) error {
	e := permit.Env()
	guard := &dataGuard{e: e, dir: CopiesDir(e.Cluster, s.ID)}
	limited, cancel := guard.withTimeout(ctx, stepLimit)
	defer cancel()
	err := guard.dropOutdated(s)
	if err == nil {
		err = guard.settleAll(limited)
	}
	if err != nil {
		e.Note("", "%s", err) // It may be the very reason to give up.
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return closeJournal(e.Shared, s, Record{Mark: markBack, Abandoned: true})
}

// ListSetbacks returns the operations that were rolled back or abandoned since the last one that was done.
func ListSetbacks(all []State) []State {
	first := len(all)
	for first > 0 && all[first-1].Over && all[first-1].Back {
		first--
	}
	return all[first:]
}

// IsLeftAbandoned tells that no operation was done since one was abandoned that began after a time. The members that are
// stopped must then stay so, because they may have half-changed data, or none.
func IsLeftAbandoned(all []State, since time.Time) bool {
	return slices.ContainsFunc(ListSetbacks(all), func(s State) bool { return s.Abandoned && s.Began.After(since) })
}
