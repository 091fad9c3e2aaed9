package drills

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/vary"
	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/steps/validate"
	"github.com/etcdrill/etcdrill/reports/results"
)

// chosenDrill is a drill file with all of its variants. Without --vary it has one.
type chosenDrill struct {
	source
	axes     []vary.Axis
	variants []vary.Variant
}

// chooseVariants parses and checks every variant of every drill, also those of other shards.
func (r *runCommand) chooseVariants(ctx context.Context, args []string) ([]*chosenDrill, error) {
	sources, err := r.choice.findSources(r.App, args)
	if err != nil {
		return nil, err
	}
	chosen, err := r.assignAxes(sources)
	if err != nil {
		return nil, exit.Usagef("%s", err)
	}

	var problems []error
	var all []*lab.Drill
	for _, c := range chosen {
		c.variants, err = vary.Expand(c.axes, r.newBuilder(ctx, c.source))
		if errors.As(err, new(*exit.Error)) || err != nil && r.like.hasFailed {
			return nil, err // A wrong flag is wrong for all drills.
		}
		problems = append(problems, err, c.validate())
		for _, v := range c.variants {
			all = append(all, v.Drill)
		}
	}
	if err := joinUsage(append(problems, r.choice.checkSelection(sources)...)); err != nil {
		return nil, err
	}
	if err := refuseProblems(all, drill.CheckAdopted); err != nil {
		return nil, err
	}
	return chosen, r.checkBeforeRun(all)
}

// assignAxes gives each drill the axes that apply to it, and counts the runs before any variant is built.
func (r *runCommand) assignAxes(sources []source) ([]*chosenDrill, error) {
	axes, err := vary.Parse(r.vary, listVariables(sources))
	if err != nil {
		return nil, err
	}
	var chosen []*chosenDrill
	for _, s := range sources {
		chosen = append(chosen, &chosenDrill{source: s})
	}
	for _, axis := range axes {
		if err := cmp.Or(r.checkAxis(axis), r.assignAxis(axis, chosen)); err != nil {
			return nil, fmt.Errorf("--vary %s: %w", axis.Name, err)
		}
	}

	runs := 0.0
	for _, c := range chosen {
		runs += vary.Count(c.axes) * float64(r.times)
	}
	if runs > results.MaxRuns {
		return nil, fmt.Errorf("that would be %.0f runs, and the limit is %s. Lower --times, or choose fewer drills or values",
			runs, lab.FormatCount(results.MaxRuns))
	}
	return chosen, nil
}

func (r *runCommand) assignAxis(axis vary.Axis, chosen []*chosenDrill) error {
	var unaffected []string
	for _, c := range chosen {
		o, err := c.readOutline()
		isLeftToParser := err != nil
		if isLeftToParser || axis.AppliesTo(drill.ListVariables(c.text), o.hasLoad) {
			c.axes = append(c.axes, axis)
		} else {
			unaffected = append(unaffected, lab.ShowKey(c.file))
		}
	}
	if len(unaffected) == len(chosen) {
		return errors.New("it changes nothing, because no drill that was chosen has a `load`")
	}
	if len(unaffected) > 0 {
		r.Say("--vary %s doesn't apply to %s", axis.Name, lab.JoinFirst(unaffected, 5))
	}
	return nil
}

// checkAxis refuses an axis that another flag contradicts, and unknown drivers.
func (r *runCommand) checkAxis(axis vary.Axis) error {
	_, isSet := r.choice.set[axis.Variable()]
	switch {
	case isSet:
		return errors.New("--set gives it a value too. Remove one of them")
	case axis.Target() == "cluster.etcd" && r.etcd != "":
		return errors.New("--etcd gives it a value too. Remove one of them")
	case axis.Target() != "driver":
		return nil
	case r.cmd.Flags().Changed("driver"):
		return errors.New("--driver gives it a value too. Remove one of them")
	}
	for _, name := range axis.Values {
		if !slices.Contains(drivers.Names(), name) {
			return fmt.Errorf("there is no driver %q%s", name, drill.ListChoices(name, drivers.Names()))
		}
	}
	return nil
}

func (r *runCommand) newBuilder(ctx context.Context, s source) vary.Build {
	return func(variables map[string]string, overrides []drill.Override) (*lab.Drill, error) {
		maps.Copy(variables, r.choice.set)
		parser := drill.Parser{Catalog: r.Parts.Catalog, Variables: variables, Overrides: overrides, Nodes: r.ListPodNames()}
		d, err := parser.Parse(s.file, s.text)
		if err != nil {
			return nil, err
		}
		return d, r.applyFlags(ctx, d, overrides)
	}
}

// applyFlags changes a drill as the flags other than --vary and --set say.
func (r *runCommand) applyFlags(ctx context.Context, d *lab.Drill, varied []drill.Override) error {
	if err := r.adopts.Of([]*lab.Drill{d}); err != nil {
		return err
	}
	d.Cluster.Etcd = cmp.Or(r.etcd, d.Cluster.Etcd)
	if err := r.like.apply(ctx, r.App, d, varied); err != nil {
		return err
	}
	if err := drill.SlowDown(d, r.slow); err != nil {
		return exit.Usagef("--%s", err)
	}
	return nil
}

// validate refuses in a suite or a comparison what is only a warning for a named drill, which may be meant to fail.
func (c *chosenDrill) validate() error {
	if c.origin != fromFolder && len(c.axes) == 0 {
		return nil
	}
	overriding := slices.Collect(maps.Values(validate.OverridingFlags()))
	if slices.ContainsFunc(c.axes, func(a vary.Axis) bool { return slices.Contains(overriding, a.EtcdFlag()) }) {
		return nil // It would object that this flag wins over a key of the file, which is what was asked for.
	}
	for _, v := range c.variants {
		if err := validate.Drill(v.Drill); err != nil {
			return v.Explain(err)
		}
	}
	return nil
}
