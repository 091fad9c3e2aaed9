package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// expectedEnd returns the state that the cluster must have after the last step.
func (r *run) expectedEnd(ctx context.Context, s *Session) lab.End {
	first := s.Cluster.Spec.Members
	voters, mayReturn := drill.ExpectedVoters(r.drill, first)
	if mayReturn && countVoters(ctx, s.NewEnv("end")) == first {
		voters = first
	}
	return lab.End{Voters: voters, Learners: r.drill.End.Learners}
}

// countVoters reads the member list. It returns 0 if it can't, and the check of the final state then says why.
func countVoters(ctx context.Context, e *lab.Env) (voters int) {
	ctx, cancel := e.WithTimeout(ctx, deadlineHealthy)
	defer cancel()
	_ = lab.Until(ctx, "the member list", func(ctx context.Context) error {
		answering, err := etcd.FindAnswering(ctx, e)
		if err != nil {
			return err
		}
		list, err := etcd.Members(ctx, e.Cluster, false, answering...)
		voters = list.Voters()
		return err
	})
	return voters
}

// explainEnd names the key behind a check that no step has asked for. Wrong data and crashes are never intended.
func explainEnd(err error) error {
	if lab.VerdictOf(err) != lab.Fail || lab.SignOf(err) != "" || errors.As(err, new(deathError)) {
		return err
	}
	return fmt.Errorf("%w. If the drill should end like this, set `end: {voters: N, learners: N}` or `end: {skip: REASON}`", err)
}
