package operate

import (
	"context"
	"errors"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/readdress"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/upgrade"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

// rehearseOperation performs an operation on a copy of a lab, under load, and keeps the times of
// its steps in the directory of the lab, for compareForecast.
func (a commands) rehearseOperation(ctx context.Context, name string, k operation.Kind, op operation.Operation, breakQuorum bool) (err error) {
	if r, restores := op.(*restore.Restore); restores && (r.Until != "" || r.From != "") {
		return exit.Usagef("--until and --from can't be rehearsed, because a copy doesn't have the members' files").
			Advise("--dry-run shows what they would restore")
	}
	drv, err := a.OpenNewBesideInventory()
	if err != nil {
		return err
	}
	_, moves := op.(*readdress.Readdress)
	if moves {
		if lacks := drv.Capabilities(ctx).Lacks([]lab.Capability{lab.CapUnits}); lacks != nil {
			return exit.Usagef("--driver %s: the copy needs hosts whose addresses can change (%s)", drv.Name(), lacks[0]).Advise("--driver docker has them")
		}
	}
	change := newChange(k, op)
	change.BreakQuorum = breakQuorum
	check := func(original *lab.Env) error {
		var err error
		if moves {
			err = rehearsal.VerifyEquipped(ctx, original, change)
		} else {
			err = rehearsal.VerifyRehearsable(ctx, original, k, change)
		}
		if err == nil && len(change.Steps()) > 0 {
			err = a.CheckHosts(ctx)
		}
		return cli.Judged(k.Name+" was not rehearsed", err)
	}
	_, upgrades := op.(*upgrade.Upgrade)
	c, err := a.CopyLabIf(ctx, name, drv, rehearsal.Options{Down: moves, NeedsSameEtcd: upgrades}, check)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	d, err := rehearsal.DrillOfCopy(ctx, c, k, change)
	if err != nil {
		return err
	}
	steps, err := drills.RunRehearsal(ctx, a.App, c.Driver(drv, a.Parts.Look), d, 1) // the first operation has made the copy
	if err != nil {
		return err
	}
	for _, title := range rehearsal.ListUnrehearsed(c.From, change.Steps(), steps) {
		a.Say("planned, but not rehearsed: %s", title)
	}
	for _, step := range change.Steps() {
		if step.GivesUp != "" {
			a.Say("the counts above are those of the test load. On %s, the operation would give up %s", c.From.Title(), step.GivesUp)
		}
	}
	return rehearsal.SaveForecast(c.From, k.Name, steps)
}

// compareForecast prints how long the steps of an operation took, beside its forecast if there
// is one.
func (a commands) compareForecast(c *lab.Cluster, op string) error {
	if a.Quiet {
		return nil
	}
	forecast, err := rehearsal.LoadForecast(c, op)
	if forecast == nil {
		return err
	}
	all, err := operation.List(c)
	if err != nil || len(all) == 0 {
		return err
	}
	drills.WriteStepTimes(a.Err, all[len(all)-1].Times(), forecast)
	return nil
}
