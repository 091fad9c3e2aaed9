package drills

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/apps"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/live"
)

// runCommand has the flags of `etcdrill run`.
type runCommand struct {
	commands
	cmd      *cobra.Command
	choice   Choice
	adopts   cli.Adoption
	like     likeness
	out      string
	seed     uint64
	keep     string
	etcd     string
	vary     []string
	shard    string
	parallel int
	times    int
	slow     int
	failFast bool
	isDry    bool
	isLive   bool
	allowed  bool
	listen   string
}

func (a commands) newRunCommand() *runCommand {
	r := &runCommand{commands: a}
	cmd := &cobra.Command{
		Use:   "run NAME|FILE|FOLDER...",
		Short: "Run drills and report what happened",
		Long: `run starts a disposable cluster (a lab), performs the steps of a drill, and
reports what the clients saw. It takes your YAML file, a folder of them, or a name from etcdrill list.

To write a drill:
  etcdrill show leader-kill > my.yaml   start from one that is close
  etcdrill list steps                   all actions, faults and checks
  etcdrill validate my.yaml             find mistakes without running it
  etcdrill help drills                  the guide; every key: help drill-file

When it fails, report.html says when and on which members. --keep always leaves
the lab running, and --keep on-failure does so if a step fails. --seed repeats
the same random choices. --set fills the drill's variables, and its own
programs need --allow-commands.

Several runs get one summary, with statistics for --times and --vary. More:
etcdrill help ci, and etcdrill help choosing.

Steps go to stderr, and the result to stdout. Exit codes: 0 passed, 1 failed, 2
wrong usage, 3 an error or nothing ran, 4 inconclusive, 5 something was left
behind, 130 interrupted.`,
		RunE: func(cmd *cobra.Command, args []string) error { return r.execute(cmd.Context(), args) },
	}
	r.cmd = cmd
	r.choice.flags(cmd)
	r.like.Flags(cmd)
	r.adopts.Flags(cmd)
	cli.AllowContainers(cmd)
	f := cmd.Flags()
	OutFlag(cmd, &r.out)
	f.Uint64Var(&r.seed, "seed", 0, "repeat the random choices of an earlier run")
	f.StringVar(&r.keep, "keep", "never", "`when` to keep the lab: never, on-failure or always")
	cli.EtcdFlag(cmd, &r.etcd)
	f.BoolVar(&r.allowed, "allow-commands", false, "let the drills run their apps, probes and commands on this machine")
	f.BoolVar(&r.isDry, "dry-run", false, "print what would be done, like etcdrill plan")
	f.IntVar(&r.parallel, "parallel", 1, "run this many drills in parallel")
	f.IntVar(&r.times, "times", 1, "run each drill this many times")
	f.StringArrayVar(&r.vary, "vary", nil, "compare `NAME=A,B`: a variable, a key of cluster or load, an etcd flag, or driver (repeatable)")
	f.StringVar(&r.shard, "shard", "", "run only part `N/M` of the selection, for parallel CI jobs")
	f.IntVar(&r.slow, "slow", 1, "for slow hosts: multiply all durations by this factor and lighten the load")
	f.BoolVar(&r.failFast, "fail-fast", false, "stop after the first drill that doesn't pass")
	f.BoolVar(&r.isLive, "live", false, "show the run live in the browser, then its report, until Ctrl-C")
	cli.ListenFlag(cmd, &r.listen)
	return r
}

func (r *runCommand) execute(ctx context.Context, args []string) error {
	defer r.like.close(r.App)
	r.like.SetDry(r.isDry)
	if !r.isDry {
		_ = os.Remove(filepath.Join(r.out, "latest")) // If a drill file is refused, an earlier run must not stand for it.
	}
	if r.namesSeveralRuns(args) && !r.isDry {
		if err := forgetResult(r.out); err != nil {
			return err
		}
	}
	work, err := r.planJobs(ctx, args)
	if err != nil {
		return err
	}
	if r.isDry {
		return r.printPlans(ctx, work)
	}
	b, err := r.newBatch(ctx, work)
	if err != nil {
		return err
	}
	// A job's files must not depend on how many drills its folder or shard happens to have.
	b.Many = len(work) > 1 || r.shard != "" || slices.ContainsFunc(args, isFolder)

	if r.isLive {
		return r.runLive(ctx, b, work)
	}
	if len(work) > 1 {
		r.Say("%s. Ctrl-C stops, and reports those that have ended.", lab.Counted(len(work), "run"))
	}
	return b.run(ctx, work, r.parallel)
}

func (r *runCommand) namesSeveralRuns(args []string) bool {
	hasFlag := slices.ContainsFunc([]string{"all", "tag", "vary", "shard"}, r.cmd.Flags().Changed)
	namesSeveral := len(args) > 1 || slices.ContainsFunc(args, isFolder)
	return hasFlag || namesSeveral || r.times > 1
}

func (r *runCommand) planJobs(ctx context.Context, args []string) ([]Job, error) {
	if err := checkKeep(r.keep); err != nil {
		return nil, err
	}
	if r.parallel < 1 || r.times < 1 {
		return nil, exit.Usagef("--parallel and --times: expected at least 1")
	}
	chosen, err := r.chooseVariants(ctx, args)
	if err != nil {
		return nil, err
	}
	return r.listJobs(chosen)
}

func (r *runCommand) newBatch(ctx context.Context, work []Job) (b *Batch, err error) {
	if r.listen != "" && !r.isLive {
		return nil, exit.Usagef("--listen: expected --live as well")
	}
	b = &Batch{App: r.App, Out: r.out, Keep: engine.Keep(r.keep), Json: r.JSON(), failFast: r.failFast}
	if b.Apps, err = r.allowCommands(listDrills(work), r.allowed); err != nil {
		return nil, err
	}
	b.drivers, err = r.openDrivers(work, func(a commands, ds []*lab.Drill) (lab.Driver, error) { return a.openForRun(ctx, ds) })
	if err != nil {
		return nil, err
	}

	usesInventory := false
	for name, drv := range b.drivers {
		b.drivers[name] = r.like.wrap(r.App, drv)
		usesInventory = usesInventory || drv.Name() == ssh.Name
		if d := findDisturbing(drv.Name(), listDrills(work)); d != nil && r.parallel > 1 {
			r.Say("running one drill at a time: %s changes the power or the clock of machines that all labs share", d.Name)
			r.parallel = 1
		}
	}
	if r.HasTypedInventory() && !usesInventory && !slices.ContainsFunc(listDrills(work), hasStoreOnHost) {
		return nil, r.RefuseLabElsewhere()
	}

	isComparison := len(r.vary) > 0 && len(work) > 1
	b.Quiet = r.Quiet || r.parallel > 1 || b.Json || isComparison && !r.Verbose
	return b, nil
}

// hasStoreOnHost tells whether a step needs the inventory to reach its store.
func hasStoreOnHost(d *lab.Drill) bool {
	for step := range d.Each {
		var args struct{ Store string }
		text, _ := json.Marshal(step.Args) // the record has them as JSON too
		if json.Unmarshal(text, &args) == nil && backup.IsOnHost(args.Store) {
			return true
		}
	}
	return false
}

func (r *runCommand) runLive(ctx context.Context, b *Batch, work []Job) (err error) {
	if len(work) != 1 {
		return exit.Usagef("--live: expected one drill and a single run")
	}
	if b.Page, err = reports.NewLive(work[0].Drill.Title); err != nil {
		return err
	}
	server, err := r.ServeLive(b.Page, live.Options{Listen: r.listen})
	if err != nil {
		return err
	}
	defer func() { _ = server.Close() }()
	b.Live = server

	err = b.run(ctx, work, 1)
	if len(b.reports) > 0 {
		r.keepLive(ctx)
	}
	return err
}

// allowCommands returns what starts the commands of drills, once the user has agreed to them; nil if there are none.
func (a commands) allowCommands(ds []*lab.Drill, allowed bool) (lab.AppStarter, error) {
	question := ""
	isListed := map[string]bool{}
	for _, d := range ds {
		lines := d.ListCommands()
		text := fmt.Sprintf("%s runs this on your machine, with your rights:\n  %s\n", d.File, strings.Join(lines, "\n  "))
		if len(lines) > 0 && !isListed[text] { // Variants often have the same commands.
			isListed[text] = true
			question += text
		}
	}
	if question == "" {
		return nil, nil
	}
	return apps.Start, a.Consent(question+"Run these commands?", "--allow-commands", allowed)
}

// checkKeep refuses a word that --keep doesn't know.
func checkKeep(word string) error {
	if !slices.Contains([]engine.Keep{engine.KeepNever, engine.KeepOnFailure, engine.KeepAlways}, engine.Keep(word)) {
		return exit.Usagef("--keep %s: expected never, on-failure or always", word)
	}
	return nil
}

// RepeatCommand is the command that runs one of the drills again, with the flags that decide what
// happens in it. The others say which drills run, how often, and what becomes of labs and reports.
func RepeatCommand(cmd *cobra.Command, args []string, d *lab.Drill, seed uint64) []string {
	out := []string{"etcdrill", "run", d.Name}
	if slices.Contains(args, d.File) {
		out[2] = d.File
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		value := f.Value.String()
		switch f.Name {
		case "all", "tag", "times", "parallel", "fail-fast", "keep", "out", "output", "quiet", "verbose", "seed", "set",
			"vary", "shard", "accept-new-host-keys", "live", "listen":
			return
		case "driver", "inventory", "kind-config": // the environment may say them too
			if value == "" || value == local.Name {
				return
			}
		default:
			if !f.Changed {
				return
			}
		}
		out = append(out, spellFlag(f)...)
	})
	variables := drill.ListVariables([]byte(d.Source))
	set, _ := cmd.Flags().GetStringToString("set")
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if slices.Contains(variables, name) { // another drill may have the others
			out = append(out, "--set", spellVariable(name, set[name]))
		}
	}
	return append(out, "--seed", fmt.Sprint(seed))
}

// spellFlag returns the arguments that give a flag its present value.
func spellFlag(f *pflag.Flag) (words []string) {
	name, value := "--"+f.Name, f.Value.String()
	if list, isList := f.Value.(pflag.SliceValue); isList {
		for _, one := range list.GetSlice() {
			words = append(words, name, one)
		}
		return words
	}
	switch f.NoOptDefVal {
	case "":
		return []string{name, value}
	case value:
		return []string{name}
	}
	return []string{name + "=" + value}
}

// spellVariable returns the value of --set. With a second equals sign, that flag reads it as a line of CSV.
func spellVariable(name, value string) string {
	if strings.Contains(value, "=") && strings.ContainsAny(value, ",\"\n") {
		return `"` + strings.ReplaceAll(name+"="+value, `"`, `""`) + `"`
	}
	return name + "=" + value
}

// findDisturbing finds a drill that would also hit the labs of other drills. Only those over ssh share machines that a drill can switch off.
func findDisturbing(driver string, drills []*lab.Drill) *lab.Drill {
	for _, d := range drills {
		if needs := d.AllNeeds(); driver == ssh.Name && (slices.Contains(needs, lab.CapPower) || slices.Contains(needs, lab.CapClock)) {
			return d
		}
	}
	return nil
}
