package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/action"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/fault"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/readdress"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

// likeness is what the command line says about a copy of another lab.
type likeness struct {
	name    string
	options rehearsal.Options
	cmd     *cobra.Command
}

func (l *likeness) flags(cmd *cobra.Command) {
	l.cmd = cmd
	cmd.Flags().StringVar(&l.name, "like", "", "copy this `lab` or adopted cluster, with its data; nothing is changed there")
	cmd.Flags().BoolVar(&l.options.WithoutSecrets, "without-secrets", false, "leave the Secrets of Kubernetes out of the copy")
}

// driver makes a driver for copies, and changes the spec to that of a copy. Without --like it
// returns the given driver. The caller calls done.
func (l *likeness) driver(ctx context.Context, a *app, d lab.Driver, spec *lab.Spec) (_ lab.Driver, done func() error, err error) {
	if l.name == "" {
		if l.options.WithoutSecrets {
			return nil, nil, usage("--without-secrets: expected with --like only")
		}
		return d, func() error { return nil }, nil
	}
	if l.cmd.Flags().Changed("members") || spec.Adopt != nil {
		return nil, nil, usage("--like %s: the copy has the members of the original: leave out --members and --adopt", l.name)
	}
	c, err := a.copyLab(ctx, l.name, d, l.options)
	if err != nil {
		return nil, nil, err
	}
	given := *spec
	*spec = c.Spec
	to := drill.Fields(spec)
	for i, f := range drill.Fields(&given) {
		if l.cmd.Flags().Changed(f.Key) {
			to[i].Copy(f)
		}
	}
	return c.Driver(d, a.parts.Look), c.Close, nil
}

// withDriverOf is the app with the driver of a lab, while --driver is for the copy.
func (a *app) withDriverOf(lab string) (*app, error) {
	found, err := drivers.FindDriver(a.options(), cmp.Or(lab, os.Getenv("ETCDRILL_LAB")))
	from := *a
	from.driver = cmp.Or(found, from.driver)
	return &from, err
}

// copyLab copies a lab for labs of a driver, and says on standard error what it has copied. No
// name means the only lab that there is.
func (a *app) copyLab(ctx context.Context, name string, to lab.Driver, o rehearsal.Options) (*rehearsal.Copy, error) {
	from, err := a.withDriverOf(name)
	if err != nil {
		return nil, err
	}
	e, done, err := from.labEnv(ctx, name)
	if err != nil {
		return nil, err
	}
	c, err := rehearsal.Take(ctx, e, o)
	if err = errors.Join(err, done()); err != nil {
		return nil, judged("copy of "+e.ID, err)
	}
	c.Fit(ctx, to)
	a.say("copied %s: %s", e.ID, c.Describe())
	for _, n := range c.Notes {
		a.say("%s", n)
	}
	return c, nil
}

// rehearseOperation performs an operation on a copy of a lab, under load, and keeps the times of
// its steps in the directory of the lab, for compareForecast.
func (a *app) rehearseOperation(ctx context.Context, name string, k operation.Kind, op operation.Operation, breakQuorum bool) (err error) {
	if _, err := a.json(); err != nil { // the copy may take long
		return err
	}
	drv, err := a.openNew()
	if err != nil {
		return err
	}
	readdress, moves := op.(*readdress.Readdress)
	if moves {
		if lacks := drv.Capabilities(ctx).Lacks([]lab.Capability{lab.CapUnits}); lacks != nil {
			return usage("--driver %s: the copy needs hosts whose addresses can change (%s)", drv.Name(), lacks[0]).advise("--driver docker has them")
		}
	}
	c, err := a.copyLab(ctx, name, drv, rehearsal.Options{Down: moves})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	act := action.NewOperation(k)
	act.Operation, act.BreakQuorum = op, breakQuorum
	for _, f := range drill.Fields(op) {
		value := ""
		switch {
		case f.Key == "store" && f.Empty():
			value = c.Store
		case f.Key == "direct" && c.From.Spec.Adopt != nil: // as the operation decides there
			value = "true"
		}
		if value != "" {
			if err := f.Set(value); err != nil {
				return err
			}
		}
	}
	d := newRehearsal(k, act, c.Spec)
	if moves {
		readdress.Addresses = nil // the copy must not know the original
		renumberFirst(d, state.FindMoved(ctx, c.From))
	}
	steps, err := a.runRehearsal(ctx, c.Driver(drv, a.parts.Look), d, 1) // the first operation has made the copy
	if err != nil {
		return err
	}
	data, err := json.Marshal(steps)
	if err != nil {
		return err
	}
	return os.WriteFile(forecastFile(c.From, k.Name), data, 0o600)
}

// runRehearsal runs a drill, and prints how long the steps of its operations took. It skips the first operations.
func (a *app) runRehearsal(ctx context.Context, drv lab.Driver, d *lab.Drill, skip int) ([]operation.StepTime, error) {
	asJSON, err := a.json()
	if err != nil {
		return nil, err
	}
	b := &batch{app: a, driver: drv, out: runsDir(), keep: engine.KeepNever, quiet: a.quiet || asJSON, json: asJSON}
	ended := b.run(ctx, []job{{drill: d, seed: anySeed()}}, 1)
	if len(b.reports) == 0 {
		return nil, ended
	}
	r := b.reports[0]
	if r.Verdict != lab.Pass {
		return nil, ended
	}
	past, err := operation.ReadJournals(filepath.Join(b.out, r.ID, engine.OperationsDir))
	if err != nil {
		return nil, errors.Join(ended, err)
	}
	var steps []operation.StepTime
	for _, s := range past[min(skip, len(past)):] {
		steps = append(steps, s.Times()...)
	}
	if !asJSON {
		writeStepTimes(a.out, steps, nil)
		if r.WriteOutage != nil {
			fmt.Fprintf(a.out, "longest time without an accepted write: %.2fs\n", *r.WriteOutage)
		}
	}
	return steps, ended
}

// newRehearsal is a drill that performs an operation under load.
func newRehearsal(k operation.Kind, act *action.Operation, spec lab.Spec) *lab.Drill {
	d := &lab.Drill{APIVersion: lab.APIVersion, Kind: lab.Kind, Name: "rehearse-" + k.Name, Title: k.Doc + ", on a copy", File: "rehearsal", Cluster: spec, Load: &lab.LoadSpec{},
		Steps: []lab.Step{{Kind: "do", Name: k.Name, Line: 1, Args: act}},
		End:   lab.End{Skip: "the operation may change the number of members"}}
	drill.Defaults(d.Load)
	d.Load.Clients = 2
	return d
}

// renumberFirst gives the same hosts of a copy new addresses that have them in the original. Before a move, all
// hosts get them.
func renumberFirst(d *lab.Drill, moved []address.Change) {
	var names []string
	for _, c := range moved {
		names = append(names, c.Node)
	}
	f := &fault.Renumber{Member: lab.Selector{Text: cmp.Or(strings.Join(names, ", "), "all")}}
	d.Cluster.Leased, d.Steps[0].Line = true, 2
	d.Steps = slices.Insert(d.Steps, 0, lab.Step{Kind: "break", Name: "renumber", As: "moved", Line: 1, Args: f})
}

// forecastFile has the last forecast for an operation, in the directory of a lab.
func forecastFile(c *lab.Cluster, op string) string {
	return filepath.Join(c.Dir, "forecast-"+op+".json")
}

// readForecasts reads all forecasts for a lab, by the names of their files.
func readForecasts(c *lab.Cluster) (map[string][]byte, error) {
	files, err := filepath.Glob(forecastFile(c, "*"))
	out := map[string][]byte{}
	for _, file := range files {
		data, rerr := os.ReadFile(file)
		out[filepath.Base(file)], err = data, errors.Join(err, rerr)
	}
	return out, err
}

// compareForecast prints how long the steps of an operation took, beside its forecast if there
// is one.
func (a *app) compareForecast(c *lab.Cluster, op string) error {
	data, err := os.ReadFile(forecastFile(c, op))
	if a.quiet || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var forecast []operation.StepTime
	if err == nil {
		err = json.Unmarshal(data, &forecast)
	}
	if err != nil {
		return err
	}
	all, err := operation.List(c)
	if err != nil || len(all) == 0 {
		return err
	}
	writeStepTimes(a.err, all[len(all)-1].Times(), forecast)
	return nil
}

// writeStepTimes prints a table. forecast may be nil.
func writeStepTimes(out io.Writer, steps, forecast []operation.StepTime) {
	expected := map[string]float64{}
	for _, s := range forecast {
		expected[s.Step] = s.Seconds
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	head, row := "\nSTEP\tTOOK", func(name string, took, expected float64, known bool) {
		fmt.Fprintf(w, "%s\t%.1fs", name, took)
		switch {
		case forecast != nil && known:
			fmt.Fprintf(w, "\t%.1fs", expected)
		case forecast != nil:
			fmt.Fprint(w, "\t-")
		}
		fmt.Fprintln(w)
	}
	if forecast != nil {
		head += "\tREHEARSED"
	}
	fmt.Fprintln(w, head)
	sum, sumExpected := 0.0, 0.0
	for _, s := range steps {
		e, known := expected[s.Step]
		row(s.Step, s.Seconds, e, known)
		sum, sumExpected = sum+s.Seconds, sumExpected+e
	}
	row("all", sum, sumExpected, true)
	w.Flush()
}
