// Package split ends a split brain with the data of one side.
//
// How the other members rejoin can't be decided while several clusters run. So the plan names the members whose
// writes are given up, [Isolate] stops them, and the operation that follows is held to that plan.
package split

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// KeepSide continues with the data of one side, and sets aside that of the others.
type KeepSide struct {
	Way    state.Way                             // the second plan finds it anew
	Backup func(context.Context, *lab.Env) error // see operation.Options

	planned bool
	isolate Isolate
	unread  []string // members without a host
	losesV2 bool
}

// Operation names the operation that lets the other members rejoin.
func (k *KeepSide) Operation() string {
	if k.Way.Rebuild {
		return "recover-quorum"
	}
	return "replace"
}

// Plan counts what the other sides have.
func (k *KeepSide) Plan(ctx context.Context, e *lab.Env) (gate.Plan, error) {
	if err := k.findWay(ctx, e); err != nil {
		return gate.Plan{}, err
	}
	way := k.Way
	others, err := control.FindNodes(e.Cluster, way.Others)
	if err != nil {
		return gate.Plan{}, err
	}

	if err := k.checkMembers(others[0]); err != nil {
		return gate.Plan{}, err
	}

	var losses []string
	k.isolate = Isolate{Stop: way.Stop, Start: way.Start}
	if way.Empty && verifyEmpty(ctx, others) == nil {
		k.isolate.Empty = way.Others
	} else {
		losses = append(losses, "the writes that are only on "+control.JoinNames(others))
	}

	last := "replace " + control.JoinNames(others) + " on its own host"
	if way.Rebuild {
		last = "rebuild all members from the newest data of " + strings.Join(way.Keep, ", ")
		more, err := k.countRebuildLosses(ctx, e)
		if err != nil {
			return gate.Plan{}, err
		}
		losses = append(losses, more...)
	}

	plan, err := (&operation.Change{Name: k.Operation(), New: func() operation.Operation { return &k.isolate }}).Plan(ctx, e)
	plan.Source = way.Keep
	plan.Steps = append(plan.Steps, last)
	plan.Loss.Writes = losses
	return plan, err
}

func (k *KeepSide) findWay(ctx context.Context, e *lab.Env) error {
	if !k.planned {
		k.planned = true
		return nil
	}
	_, ways := state.FindWays(ctx, e.Cluster, e.Look(ctx))
	for _, way := range ways {
		if slices.Equal(way.Keep, k.Way.Keep) {
			k.Way = way
			return nil
		}
	}
	return &gate.OutdatedError{}
}

// countRebuildLosses names what a rebuild gives up beside the other sides.
func (k *KeepSide) countRebuildLosses(ctx context.Context, e *lab.Env) (losses []string, err error) {
	nodes, _, err := state.InspectNodes(ctx, e)
	if err != nil {
		return nil, err
	}
	survey, err := state.ReadData(ctx, e, nodes)
	if err != nil {
		return nil, err
	}

	if err := k.checkRebuild(ctx, e, nodes); err != nil {
		return nil, err
	}
	k.unread = nil
	for i, log := range survey.ByNode(e) {
		hasUnreadLog := log.End == datadir.Position{} && slices.Contains(survey.Nodes, e.Nodes[i])
		if nodes[i].Away || hasUnreadLog {
			k.unread = append(k.unread, nodes[i].Name)
		}
	}
	if len(k.unread) > 0 {
		losses = append(losses, state.DescribeUnread(k.unread))
	}

	k.losesV2 = state.DescribeStoredV2Keys(ctx, survey) != ""
	if k.losesV2 {
		losses = append(losses, state.GivesUpV2)
	}
	return losses, nil
}

// checkMembers refuses before the stray member is stopped a member list with which it could not be replaced.
func (k *KeepSide) checkMembers(stray *lab.Node) error {
	for _, m := range k.Way.Members {
		switch {
		case k.Way.Rebuild:
		case m.Learner:
			return lab.Failf("%s could not join again, because member %s is a learner. Promote or remove that first", stray.Name, m.HexID())
		case !m.Started() && !slices.Contains(m.PeerURLs, stray.Etcd.PeerURL):
			return lab.Failf("%s could not join again, because member %s has never started. Remove that first", stray.Name, m.HexID())
		}
	}
	return nil
}

// checkRebuild refuses before any member is stopped what the rebuild would refuse. The members of a side have the same users and keys.
func (k *KeepSide) checkRebuild(ctx context.Context, e *lab.Env, nodes []state.Node) error {
	kept, err := e.Node(k.Way.Keep[0])
	if err != nil {
		return err
	}
	for i, p := range nodes {
		nodes[i].Target = p.Config || p.Old.HasData()
	}
	_, err = restore.Precheck(ctx, e, kept, nodes)
	return err
}

// Apply isolates the side and lets the others rejoin. If that is refused, the members run as before.
func (k *KeepSide) Apply(ctx context.Context, permit gate.Permit) error {
	if err := operation.RunPart(ctx, permit, IsolatePart, &k.isolate, operation.Options{}); err != nil {
		return err
	}

	err := k.rejoin(ctx, permit)
	var refused *operation.RefusedError
	if !errors.As(err, &refused) {
		return k.sayIsolated(permit.Env(), err)
	}

	reverse := &Isolate{Stop: k.isolate.Start, Start: k.isolate.Stop}
	if err := operation.RunPart(context.WithoutCancel(ctx), permit, IsolatePart, reverse, operation.Options{}); err != nil {
		return k.sayIsolated(permit.Env(), errors.Join(refused.Cause, err))
	}
	return fmt.Errorf("no data was changed, and the members that were stopped have been started again: %w", refused.Cause)
}

// sayIsolated adds to an error that the first part was done.
func (k *KeepSide) sayIsolated(e *lab.Env, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w\nThe stops and starts before that were not undone. `etcdrill recover %s` shows how to go on", err, e.TargetFlag())
}

func (k *KeepSide) rejoin(ctx context.Context, permit gate.Permit) error {
	if err := k.waitForStarted(ctx, permit.Env()); err != nil {
		return &operation.RefusedError{Cause: err}
	}

	options := operation.Options{Backup: k.Backup}
	if !k.Way.Rebuild {
		other := lab.Selector{Text: k.Way.Others[0]}
		options.Planned = func(string, []operation.Step) error { return nil } // it gives up only that member's data
		return operation.RunPart(ctx, permit, k.Operation(), &members.Replace{Member: other, With: other, Force: true}, options)
	}

	rebuild := &quorum.RecoverQuorum{Member: lab.Selector{Text: strings.Join(k.Way.Keep, ",")}}
	options.Planned = func(string, []operation.Step) error {
		if more := k.findUnconfirmed(rebuild); more != "" {
			return &operation.RefusedError{Cause: lab.Failf("the rebuild would also give up %s, which was not confirmed", more)}
		}
		return nil
	}
	return operation.RunPart(ctx, permit, k.Operation(), rebuild, options)
}

func (k *KeepSide) waitForStarted(ctx context.Context, e *lab.Env) error {
	started, err := control.FindNodes(e.Cluster, k.isolate.Start)
	if err != nil || len(started) == 0 {
		return err
	}
	ctx, cancel := e.WithTimeout(ctx, control.ServerLimit)
	defer cancel()
	return control.WaitReady(ctx, e, started)
}

// findUnconfirmed names what a decided rebuild gives up beyond the plan.
func (k *KeepSide) findUnconfirmed(rebuild *quorum.RecoverQuorum) string {
	survivor, ok := rebuild.Parts()[0].Operation.(*quorum.SaveSurvivor)
	if !ok {
		return "what can't be salvaged from damaged files"
	}
	if survivor.Decided.V2 && !k.losesV2 {
		return "v2 keys"
	}
	for _, name := range survivor.Decided.GivenUp() {
		if !slices.Contains(k.Way.Others, name) && !slices.Contains(k.unread, name) {
			return "writes on " + name
		}
	}
	return ""
}
