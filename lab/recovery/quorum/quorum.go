// Package quorum has the operation that brings back a cluster without a quorum, from the data on its hosts.
package quorum

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/inspect/survivor"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// RecoverQuorum recovers a cluster that lost its quorum, and loses as little data as
// possible. If a majority of the members still have their data, it starts them, and
// nothing is lost. Otherwise it saves the data of the best member and restores that as a new
// cluster. If no member can start, it salvages their files.
// It decides that once: if the members don't start, it stops and says why.
//
// Each part is an operation of its own. If etcdrill is killed between two of them, run
// RecoverQuorum again.
type RecoverQuorum struct {
	Member  lab.Selector `doc:"continue with only this member's data, or with the newest of several (m1,m2); required if members have different histories, can't be reached or can't start"`
	Inexact bool         `json:",omitempty" doc:"if no member can start: install what can be salvaged from their files, even if it lacks something or may"`

	parts []operation.Part
}

func (q *RecoverQuorum) Parts() []operation.Part { return q.parts }

func (q *RecoverQuorum) Decide(ctx context.Context, e *lab.Env) error {
	if err := state.RefuseMoved(ctx, e.Cluster); err != nil {
		return err
	}
	look := e.Look(ctx)
	split := state.FindSeparate(ctx, e, look)
	if len(split.Sides) > 0 && (!control.NamesMember(q.Member) || slices.ContainsFunc(split.Sides, func(s survey.Side) bool { return s.Serves })) {
		return state.RefuseSplit(split)
	}
	if err := refuseLed(ctx, e, look); err != nil {
		return err
	}
	if mayServe(ctx, e, look) && etcd.ServesNow(ctx, e.Cluster) == nil {
		return servesError{}
	}
	hosts, err := readHosts(ctx, e)
	if err != nil {
		return err
	}
	if !control.NamesMember(q.Member) {
		s := &StartMajority{}
		err := s.decideDown(ctx, e, hosts)
		if err == nil {
			q.parts = []operation.Part{{Name: MajorityPart, Operation: s}}
			return s.refusePartition(ctx, e)
		}
		if lab.VerdictOf(err) != lab.Fail || Serves(err) {
			return err
		}
		e.NoteRoutine("", "no majority of the members can be started: %s", err)
	}
	if err := nextstart.CheckStops(ctx, e, hosts.listRunningWithoutFiles(e)); err != nil {
		return err
	}
	s := &SaveSurvivor{Member: q.Member, split: split}
	err = s.decideDown(ctx, e, hosts)
	if remains := (*remainsError)(nil); errors.As(err, &remains) {
		return q.decideSalvage(ctx, e, remains)
	}
	if err != nil {
		return err
	}
	q.parts = []operation.Part{{Name: SurvivorPart, Operation: s}, {Name: "restore", Operation: s.restore}}
	return nil
}

// TakeOverBackup implements operation.LateBackup.
func (q *RecoverQuorum) TakeOverBackup() bool {
	s, ok := q.parts[0].Operation.(*SaveSurvivor)
	if ok {
		s.Decided.BeginsBackup = true
		s.restore.FinishesBackup = true
	}
	return ok
}

// hosts is what all nodes have. It is read once for each plan.
type hosts struct {
	nodes  []state.Node
	silent []string
	data   survivor.Set
}

func readHosts(ctx context.Context, e *lab.Env) (h hosts, err error) {
	h.nodes, h.silent, err = state.InspectNodes(ctx, e)
	if err == nil {
		h.data, err = state.ReadData(ctx, e, h.nodes)
	}
	return h, err
}

// listRunningWithoutFiles lists members that seem to have no data, although their processes may have the newest.
func (h hosts) listRunningWithoutFiles(e *lab.Env) (members []*lab.Node) {
	for i, p := range h.nodes {
		if p.Ran && !p.Old.HasData() {
			members = append(members, e.Nodes[i])
		}
	}
	return members
}

// remainsError says that members have files, but etcd can't start with any of them.
type remainsError struct {
	error
	hosts []string // to restore on, if some can't be reached
}

func (e *remainsError) Unwrap() error { return e.error }

func (q *RecoverQuorum) decideSalvage(ctx context.Context, e *lab.Env, remains *remainsError) error {
	r := restore.OfRemains()
	r.Inexact, r.Hosts = q.Inexact, remains.hosts
	if control.NamesMember(q.Member) {
		named, err := state.ResolveNodes(ctx, e, q.Member)
		if err != nil {
			return err
		}
		for _, m := range named {
			r.Sources = append(r.Sources, m.Name)
		}
	}
	q.parts = []operation.Part{{Name: "restore", Operation: r}}
	if err := r.Decide(ctx, e); err != nil {
		return fmt.Errorf("%s. Salvage: %w", remains.Error(), err)
	}
	return nil
}

func (q *RecoverQuorum) Steps(e *lab.Env) (all []operation.Step, err error) {
	for _, part := range q.parts {
		steps, err := part.Steps(e)
		if err != nil {
			return nil, err
		}
		all = append(all, steps...)
	}
	return all, nil
}

// mayServe is false if at most one member runs, and says that it has no leader. Then a request would only wait for its timeout.
func mayServe(ctx context.Context, e *lab.Env, look []lab.Status) bool {
	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(time.Second))
	defer cancel()
	up := 0
	for i, s := range look {
		if s.Up && s.Leader == "" {
			up++
		} else if state, err := e.Nodes[i].Etcd.State(ctx); err != nil || state.Running {
			return true
		}
	}
	return up > 1
}

// refuseLed refuses a cluster in which most members have a leader. If it doesn't answer in time, it may be slow.
func refuseLed(ctx context.Context, e *lab.Env, look []lab.Status) error {
	members, led := 0, 0
	for _, s := range look {
		if !s.Absent && s.Role != "learner" {
			if members++; s.Leader != "" {
				led++
			}
		}
	}
	switch {
	case led < lab.Quorum(members):
		return nil
	case etcd.ServesNow(ctx, e.Cluster) == nil:
		return servesError{}
	case slices.ContainsFunc(e.Look(ctx), func(s lab.Status) bool { return s.Role == "leader" }):
		return errors.New("most members have a leader, so the cluster may only be slow. Try again")
	}
	return nil
}

// servesError refuses an operation because the cluster has a quorum.
type servesError struct{}

func (servesError) Error() string { return "the cluster is serving requests, so it has a quorum" }

func (e servesError) Unwrap() error { return lab.Failf("%s", e.Error()) }

// Serves tells whether an operation was refused because the cluster has a quorum.
func Serves(err error) bool { return errors.Is(err, servesError{}) }
