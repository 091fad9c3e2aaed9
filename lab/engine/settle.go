package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// settlingElections is how many election timeouts the cluster gets to settle after the last step. An election takes up to two.
const settlingElections = 5

// awaitConsequences keeps the load running until the cluster has settled and has taken a new write. Otherwise the outage
// that the last step causes would begin after the measuring. At its limit it just returns: the judge reports what is still open.
func (s *Session) awaitConsequences(ctx context.Context) {
	if s.Load == nil {
		return
	}
	limit := max(settlingElections*s.Cluster.Spec.Election, s.long(2*time.Second))
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	_ = lab.Until(ctx, "the cluster to settle", func(ctx context.Context) error {
		s.Load.AwaitWrite(ctx) // Until then, the members may still name a leader that has just left.
		return checkSettled(s.Parts.Look(ctx, s.Cluster))
	})
	s.Load.AwaitWrite(ctx)
}

// checkSettled returns nil if all members that answer follow one of them.
func checkSettled(look []lab.Status) error {
	answering := slices.DeleteFunc(slices.Clone(look), func(s lab.Status) bool { return s.Absent || !s.Up })
	if _, hasLeader := lab.FindLeader(answering); !hasLeader {
		return errors.New("there is no leader")
	}
	return lab.FollowOneLeader(answering)
}
