// Package quorum has the operation that brings back a cluster without a quorum, from the data on its hosts.
package quorum

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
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

	decided plan.Quorum
	parts   []operation.Part
}

func (q *RecoverQuorum) Parts() []operation.Part { return q.parts }

// Decided is the plan after Decide.
func (q *RecoverQuorum) Decided() plan.Quorum { return q.decided }

// Decide implements operation.Operation.
func (q *RecoverQuorum) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) error {
	named, err := decide.Names(ctx, reader, q.Member)
	if err != nil {
		return err
	}
	choose := func(p *plan.Planner) (plan.Quorum, error) { return p.RecoverQuorum(named) }
	d, err := decide.With(ctx, reader, choose)
	if errors.Is(err, plan.ErrChanged) {
		reader = survey.New(e)
		d, err = decide.With(ctx, reader, choose)
	}
	if err != nil {
		return err
	}

	q.Follow(d)
	switch {
	case d.Majority != nil:
		return checkStarts(ctx, reader, *d.Majority)
	case d.Survivor != nil:
		q.parts[0].Operation.(*SaveSurvivor).surveyed = reader
		return restore.Precheck(ctx, e, reader, d.Survivor.Survivor, d.Nodes)
	case d.Salvage != nil:
		if err := q.parts[0].Decide(ctx, e, reader); err != nil {
			return fmt.Errorf("%s. Salvage: %w", d.Salvage.Why, err)
		}
	}
	return nil
}

// Follow makes the parts of a plan.
func (q *RecoverQuorum) Follow(d plan.Quorum) {
	q.decided = d
	switch {
	case d.Majority != nil:
		q.parts = []operation.Part{{Name: MajorityPart, Operation: &StartMajority{Decided: *d.Majority}}}
	case d.Survivor != nil:
		s := &SaveSurvivor{Member: q.Member, Decided: *d.Survivor}
		s.Decided.Token = settings.NewToken()
		s.Decided.File = "survivor-" + s.Decided.Token + ".snapshot"
		s.restore = restore.OfSurvivor(s.Decided.Survivor, s.Decided.File, d.Nodes)
		q.parts = []operation.Part{{Name: SurvivorPart, Operation: s}, {Name: "restore", Operation: s.restore}}
	default:
		r := restore.OfRemains()
		r.Inexact = q.Inexact
		r.Hosts = d.Salvage.Hosts
		r.Sources = d.Salvage.Sources
		q.parts = []operation.Part{{Name: "restore", Operation: r}}
	}
}

// ContinuesWith implements operation.Replacing.
func (q *RecoverQuorum) ContinuesWith(m *lab.Node) bool {
	rebuild, isRebuild := q.parts[len(q.parts)-1].Operation.(*restore.Restore)
	return !isRebuild || rebuild.ContinuesWith(m)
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
