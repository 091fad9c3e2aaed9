package drills

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
	"github.com/etcdrill/etcdrill/lab/steps/validate"
)

// likeness is --like of `run`. Without that flag its methods change nothing.
type likeness struct {
	cli.Likeness
	original  *rehearsal.Original
	hasFailed bool // The original could not be read.
}

// apply makes the cluster of a drill like the original, which only the first call reads. It comes after --etcd and before --slow.
func (l *likeness) apply(ctx context.Context, a *cli.App, d *lab.Drill, varied []drill.Override) error {
	if isGiven, err := l.IsGiven(); !isGiven {
		return err
	}
	if !d.Cluster.Target().CanDestroy || a.NamesStatefulSet() {
		return exit.Usagef("--like makes a new lab, but %s would run on an existing cluster. Use one or the other", d.Name)
	}
	driver, err := a.OpenNewBesideInventory()
	if err != nil {
		return err
	}
	if l.original == nil {
		if l.original, err = l.Read(ctx, a, driver, filepath.Dir(d.File)); err != nil {
			l.hasFailed = true
			return err
		}
	}
	return l.applyTo(ctx, driver, d, varied)
}

func (l *likeness) applyTo(ctx context.Context, driver lab.Driver, d *lab.Drill, varied []drill.Override) error {
	var defaults lab.Spec
	drill.Defaults(&defaults)
	isGiven := func(key string) bool {
		isVaried := slices.ContainsFunc(varied, func(o drill.Override) bool { return slices.Equal(o.Path, []string{"cluster", key}) })
		isChanged := drill.FindValue(&d.Cluster, key) != drill.FindValue(&defaults, key)
		return isVaried || isChanged || validate.SetsClusterKey(d, key)
	}
	spec := d.Cluster
	if err := l.original.Apply(ctx, driver, &spec, isGiven); err != nil {
		return err
	}
	spec.Origin.IsPrivate = spec.Origin.DataSize > 0

	if cli.IsShipped(d) { // The limits in people's own drills are their objectives.
		allowForElection(d, spec)
		allowForData(d, spec.Origin)
	}
	d.Cluster = spec
	return nil
}

func allowForElection(d *lab.Drill, spec lab.Spec) {
	stretched, times := drill.StretchTo(d, spec.Election)
	if times == 1 {
		return
	}
	*d = *stretched
	fact := fmt.Sprintf("The drill's time limits are %d times as long, because of the election timeout", times)
	spec.Origin.Facts = append(spec.Origin.Facts, fact)
}

// allowForData gives more time to the steps that wait while data is copied, loaded or compared. The limits for clients stay.
func allowForData(d *lab.Drill, origin *lab.Origin) {
	var planned lab.Cluster
	planned.ExpectData(origin.DataSize)
	extra := planned.Timeout(0)
	if extra == 0 {
		return
	}
	for step := range d.Each {
		if step.Within > 0 && (step.Kind == "do" || step.Kind == "heal" || step.Name == "members") {
			step.Within += extra
		}
	}
	origin.Facts = append(origin.Facts, fmt.Sprintf("Steps that copy, load or compare the data may take %s longer", extra))
}

// wrap returns a driver whose labs begin with the data.
func (l *likeness) wrap(a *cli.App, driver lab.Driver) lab.Driver {
	if l.original == nil {
		return driver
	}
	return l.original.Driver(driver, a.Parts.Look)
}

// close deletes the copy of the data.
func (l *likeness) close(a *cli.App) {
	if l.original == nil {
		return
	}
	if err := l.original.Close(); err != nil {
		fmt.Fprintln(a.Err, "the temporary copy of your data could not be deleted:", err)
	}
}
