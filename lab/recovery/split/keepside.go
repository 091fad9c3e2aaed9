// Package split ends a split brain with the data of one side.
//
// How the other members rejoin can't be decided while several clusters run. So the plan names the members whose
// writes are given up, [Isolate] stops them, and the operation that follows is held to that plan.
package split

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// KeepSide continues with the data of one side, and sets aside that of the others.
type KeepSide struct {
	Keep []string // the members of that side
	// Backup returns operation.Options.Backup for the operation that lets the others rejoin.
	Backup func(operation string) func(context.Context, *lab.Env) error

	side      plan.Side
	isolate   Isolate
	steps     []string
	isolating int // how many of the steps are done once the side is isolated
}

// ListSteps returns the titles of the steps of the last plan, as its progress will count them.
func (k *KeepSide) ListSteps() []string { return k.steps }

// Operation names the operation that lets the other members rejoin.
func (k *KeepSide) Operation() string {
	switch {
	case k.side.Rebuild:
		return "recover-quorum"
	case k.side.Grow:
		return "grow"
	case len(k.side.Rejoin) > 1:
		return "repair"
	}
	return "replace"
}

// Decided is the last plan.
func (k *KeepSide) Decided() plan.Side { return k.side }

// Plan implements gate.Change.
func (k *KeepSide) Plan(ctx context.Context, e *lab.Env) (gate.Plan, error) {
	return k.PlanOn(ctx, survey.New(e))
}

// PlanOn is Plan for a survey that the caller has.
func (k *KeepSide) PlanOn(ctx context.Context, reader *survey.Reader) (offered gate.Plan, err error) {
	e := reader.Env()
	k.side, err = decide.With(ctx, reader, func(p *plan.Planner) (plan.Side, error) { return p.KeepSide(k.Keep) })
	if errors.Is(err, plan.ErrNoSide) {
		err = &gate.OutdatedError{}
	}
	last := "replace " + strings.Join(k.side.Others, ", ") + " on its own host"
	if len(k.side.Rejoin) > 1 {
		last = "set the old data of " + strings.Join(k.side.Rejoin, ", ") + " aside, and let each join again"
	}
	if k.side.Grow {
		last = "set the old data of " + strings.Join(k.side.Others, ", ") + " aside, and add each host to the cluster"
	}
	if err == nil && k.side.Rebuild {
		last = "rebuild all members from the newest data of " + strings.Join(k.Keep, ", ")
		err = restore.Precheck(ctx, e, reader, k.Keep[0], k.side.Nodes) // the members of a side have the same users and keys
	} else if err == nil {
		err = k.checkRejoins(ctx, reader)
	}
	if err != nil {
		return offered, err
	}

	if err := cmp.Or(k.checkLogin(ctx, e), k.checkHolds(ctx, e)); err != nil {
		return offered, err
	}

	k.isolate = Isolate{Stop: k.side.Stop, Start: k.side.Start}
	if k.side.Empty {
		k.isolate.Empty = k.side.Others
	} else if k.side.Outlived {
		k.isolate.Outlived = k.side.LeftOut
	}
	isolating := &operation.Change{Name: k.Operation(), New: func() operation.Operation { return &k.isolate }}
	offered, err = isolating.PlanOn(ctx, reader)
	offered.Source = k.Keep
	k.steps = isolating.ListSteps()
	if k.savesFirst(e) {
		k.steps = slices.Insert(k.steps, 0, "save the data of "+k.Keep[0]+" on this machine")
	}
	k.isolating = len(k.steps)
	if k.Backup(k.Operation()) != nil {
		k.steps = append(k.steps, operation.BackupStep)
	}
	k.steps = append(k.steps, last)
	offered.Steps = append(offered.Steps, last)
	offered.Loss.Writes = slices.Concat(k.side.ListLosses(), offered.Loss.Writes)
	if k.side.Rebuild {
		kept := e.Only(func(m *lab.Node) bool { return slices.Contains(k.Keep, m.Name) })
		operation.FindUncopied(ctx, e, kept.Nodes).AddTo(&offered)
	}
	offered.Loss.Count = countLoss(k.side)
	if k.side.NoUndo != "" {
		offered.NoUndo = []string{k.side.NoUndo}
	}
	return offered, err
}

func countLoss(side plan.Side) *gate.Count {
	if side.Own == nil {
		return nil
	}
	return &gate.Count{Writes: side.Own.Writes, Text: side.Own.String()}
}

// checkLogin is for a side that keeps serving. restore.Precheck tests one that is rebuilt.
func (k *KeepSide) checkLogin(ctx context.Context, e *lab.Env) error {
	m, err := e.Node(k.Keep[0])
	if err != nil || k.side.Rebuild || !etcd.RefusesPassword(ctx, e.Cluster, m) {
		return err
	}
	return plan.OtherLoginError{Refusal: lab.Failf("%s refuses the password. Give the one that is valid there with `password-file`", m.Name)}
}

// checkRejoins refuses what the second part would refuse, when the first one has already stopped members.
func (k *KeepSide) checkRejoins(ctx context.Context, reader *survey.Reader) error {
	demands := decide.DemandJoins(reader.Records.Named(slices.Concat(k.side.Others, k.side.Rejoin)...), reader.Records.Named(k.Keep...))
	for _, r := range reader.Records.Named(k.side.Start...) {
		demands[r] = survey.Demand{}
	}
	return decide.CheckNeeds(ctx, reader, demands)
}

// checkHolds is for the members that the second part will restart, whose steps are not known yet.
func (k *KeepSide) checkHolds(ctx context.Context, e *lab.Env) error {
	keepsRunning := func(m *lab.Node) bool { return !k.side.Rebuild && !slices.Contains(k.side.Others, m.Name) }
	return operation.CheckHolds(ctx, slices.DeleteFunc(slices.Clone(e.Nodes), keepsRunning))
}

// savesFirst tells that the side can't wait for the backup, because a start script may delete its data once it has stopped.
func (k *KeepSide) savesFirst(e *lab.Env) bool {
	return e.NeedsBackupFirst() && k.side.Rebuild && k.Backup(k.Operation()) != nil
}

// Apply isolates the side and lets the others rejoin. If that is refused, the members run as before.
func (k *KeepSide) Apply(ctx context.Context, permit gate.Permit) error {
	first := operation.Options{Numbering: operation.Numbering{Name: k.Operation(), Total: len(k.steps)}}
	if e := permit.Env(); k.savesFirst(e) {
		first.Numbering.Before = 1
		first.Numbering.Announce(e, "1", k.steps[0])
		if err := backup.SaveMemberBefore(ctx, e, k.Keep[0], k.Operation()); err != nil {
			return &operation.RefusedError{Cause: err}
		}
	}
	if err := operation.RunPart(ctx, permit, IsolatePart, &k.isolate, first); err != nil {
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
	return lab.Errorf("%w\nThe stops and starts before that were not undone. `%s` shows how to go on", err, e.Etcdrill("recover"))
}

func (k *KeepSide) rejoin(ctx context.Context, permit gate.Permit) error {
	if err := k.waitForStarted(ctx, permit.Env()); err != nil {
		return &operation.RefusedError{Cause: err}
	}

	options := operation.Options{Backup: k.Backup(k.Operation()), ListsBackup: true}
	options.Numbering = operation.Numbering{Before: k.isolating, Folded: true}
	if k.side.Grow {
		grow := &members.Grow{To: k.side.Size(), With: k.side.Others}
		grow.IsChosen = true
		if k.side.GivesUpOthers() {
			grow.Discarded = k.side.Others
		}
		return operation.RunPart(ctx, permit, k.Operation(), grow, options)
	}
	if !k.side.Rebuild {
		others := lab.Selector{Text: strings.Join(k.side.Rejoin, ",")}
		options.Planned = func(string, []operation.Step) error { return nil } // It gives up only their data.
		var rejoin operation.Operation = &members.Replace{Member: others, With: others, Force: true}
		if len(k.side.Rejoin) > 1 {
			rejoin = &members.Repair{Member: others, Force: true}
		}
		return operation.RunPart(ctx, permit, k.Operation(), rejoin, options)
	}

	rebuild := &quorum.RecoverQuorum{Member: lab.Selector{Text: strings.Join(k.side.Keep, ",")}}
	options.Planned = func(string, []operation.Step) error {
		if more := k.side.FindUnconfirmed(rebuild.Decided()); more != "" {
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
	ctx, cancel := e.WithTimeout(ctx, kube.RestartLimit)
	defer cancel()
	return control.WaitReady(ctx, e, started)
}
