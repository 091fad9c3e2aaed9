package action

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/undelete"
)

// RestorePrefix makes the keys below a prefix what they are in a snapshot; see
// undelete.RestorePrefix.
type RestorePrefix struct{ undelete.RestorePrefix }

func (*RestorePrefix) Doc() string { return "Restore the keys under a prefix, without downtime" }

func (a *RestorePrefix) Do(ctx context.Context, e *lab.Env) error {
	_, err := a.RestorePrefix.Do(ctx, e, false)
	if err == nil || lab.VerdictOf(err) == lab.Inconclusive {
		e.EndReplacement(e.Owner) // It begins with the first key that is written.
	}
	return err
}
