package drills

import (
	"context"
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// openForRun returns the driver of `run`. For a StatefulSet it prints the way back, also with --quiet.
func (a commands) openForRun(ctx context.Context, ds []*lab.Drill) (lab.Driver, error) {
	if !a.NamesStatefulSet() {
		return a.OpenNewBesideInventory()
	}
	driver, releaseCommands, err := a.AdoptStatefulSet(ctx, ds)
	if err != nil {
		return nil, err
	}
	cluster := driver.Site.Bare()
	a.Say("drilling %s", cluster.Spec.Target().Direct.Title)
	if len(releaseCommands) > 0 {
		fmt.Fprintf(a.Err, "If etcdrill is killed, held members stay stopped. To release them:\n  %s\nor: etcdrill recover %s\n",
			strings.Join(releaseCommands, "\n  "), cluster.TargetFlag())
	}
	return driver, nil
}

// openForPlan returns the driver whose plans are printed, and tells the drills of a StatefulSet where they would run.
func (a commands) openForPlan(ctx context.Context, ds []*lab.Drill) (lab.Driver, error) {
	if !a.NamesStatefulSet() {
		return a.Open()
	}
	driver, _, err := a.AdoptStatefulSet(ctx, ds)
	if err != nil {
		return nil, err
	}
	for _, d := range ds {
		d.Cluster.Adopt.Direct = driver.Site.Bare().Spec.Adopt.Direct
	}
	return driver, nil
}
