package drills

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/apps"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/live"
)

func (a commands) run() *cobra.Command {
	var (
		c        Choice
		adopts   = cli.Adoption{}
		like     likeness
		outDir   string
		seed     uint64
		keep     string
		etcd     string
		etcdDir  string
		parallel int
		times    int
		slow     int
		failFast bool
		dry      bool
		isLive   bool
		allowed  bool
		listen   string
	)
	cmd := &cobra.Command{
		Use:   "run NAME|FILE...",
		Short: "Run drills and report what happened",
		Long: `run prints each step to stderr and the result to stdout. It exits with 0 if all
drills passed, 1 if an expectation or a check failed, 2 on a usage error, 3 on an
error or if nothing ran, 4 if the result is inconclusive, 5 if something was
left behind, and 130 if it was interrupted.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			asJSON, err := a.JSON()
			if err != nil {
				return err
			}
			ds, err := Choose(a.App, &c, args)
			if err != nil {
				return err
			}
			if err := adopts.Of(ds); err != nil {
				return err
			}
			if err := cli.Refused(ds); err != nil {
				return err
			}
			if err := checkKeep(keep); err != nil {
				return err
			}
			if parallel < 1 || times < 1 {
				return exit.Usagef("--parallel and --times: expected at least 1")
			}
			if etcd = cmp.Or(etcd, release.AsDirectory(etcdDir)); etcd != "" {
				for _, d := range ds {
					d.Cluster.Etcd = etcd
				}
			}
			defer like.close(a.App)
			if err := like.apply(cmd.Context(), a.App, ds); err != nil {
				return err
			}
			for _, d := range ds {
				if err := drill.SlowDown(d, slow); err != nil {
					return exit.Usagef("--%s", err)
				}
			}
			if err := a.checkBeforeRun(ds); err != nil {
				return err
			}
			if dry {
				return a.printPlans(cmd.Context(), ds)
			}
			starter, err := a.allowCommands(ds, allowed)
			if err != nil {
				return err
			}
			drv, err := a.openForRun(cmd.Context(), ds)
			if err != nil {
				return err
			}
			drv = like.wrap(a.App, drv)
			if d := findDisturbing(drv.Name(), ds); d != nil && parallel > 1 {
				a.Say("running one drill at a time: %s changes the power or the clock of machines that all labs share", d.Name)
				parallel = 1
			}
			var work []Job
			for n := range times {
				for _, d := range ds {
					s := seed + uint64(n)
					if !cmd.Flags().Changed("seed") {
						s = cli.AnySeed()
					}
					work = append(work, Job{Drill: d, Seed: s, Repeat: RepeatCommand(cmd, args, d, s), number: n})
				}
			}
			if listen != "" && !isLive {
				return exit.Usagef("--listen: expected --live as well")
			}
			if isLive && len(work) != 1 {
				return exit.Usagef("--live: expected one drill and a single run")
			}
			b := &Batch{App: a.App, Driver: drv, Out: outDir, Keep: engine.Keep(keep), Quiet: a.Quiet || parallel > 1 || asJSON, Many: len(work) > 1, Json: asJSON, failFast: failFast, Apps: starter}
			if cmd.Flags().Changed("inventory") && drv.Name() != ssh.Name {
				b.untested = a.Inventory
			}
			if isLive {
				if b.Page, err = reports.NewLive(work[0].Drill.Title); err != nil {
					return err
				}
				server, err := a.ServeLive(b.Page, live.Options{Listen: listen})
				if err != nil {
					return err
				}
				defer func() { _ = server.Close() }()
				b.Live = server
			}
			err = b.run(cmd.Context(), work, parallel)
			if isLive && len(b.reports) > 0 {
				a.keepLive(cmd.Context())
			}
			return err
		},
	}
	c.flags(cmd)
	like.Flags(cmd)
	adopts.Flags(cmd)
	cli.AllowStatefulSet(cmd)
	f := cmd.Flags()
	OutFlag(cmd, &outDir)
	f.Uint64Var(&seed, "seed", 0, "repeat the random choices of an earlier run")
	f.StringVar(&keep, "keep", "never", "keep the lab: never, on-failure or always")
	cli.EtcdFlag(cmd, &etcd)
	f.StringVar(&etcdDir, "etcd-dir", "", "use the etcd, etcdctl and etcdutl binaries in this directory")
	_ = f.MarkDeprecated("etcd-dir", "use --etcd, which also accepts versions")
	f.BoolVar(&allowed, "allow-commands", false, "let the drills run their apps, probes and commands on this machine")
	f.BoolVar(&dry, "dry-run", false, "print what would be done, like etcdrill plan")
	f.IntVar(&parallel, "parallel", 1, "run this many drills in parallel")
	f.IntVar(&times, "times", 1, "run each drill this many times")
	f.IntVar(&slow, "slow", 1, "for slow hosts: multiply all durations by this factor and lighten the load")
	f.BoolVar(&failFast, "fail-fast", false, "stop after the first drill that doesn't pass")
	f.BoolVar(&isLive, "live", false, "show the run live in the browser, then its report, until Ctrl-C")
	cli.ListenFlag(cmd, &listen)
	return cmd
}

// allowCommands returns what starts the commands of drills, once the user has agreed to them; nil if there are none.
func (a commands) allowCommands(ds []*lab.Drill, allowed bool) (lab.AppStarter, error) {
	question := ""
	for _, d := range ds {
		if lines := d.ListCommands(); len(lines) > 0 {
			question += fmt.Sprintf("%s runs this on your machine, with your rights:\n  %s\n", lab.Printable(d.File), strings.Join(lines, "\n  "))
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
		case "all", "tag", "times", "parallel", "fail-fast", "keep", "out", "output", "quiet", "verbose", "seed", "set", "accept-new-host-keys", "live", "listen":
			return
		case "allow-commands", "without-secrets":
			if f.Changed && value == "true" {
				out = append(out, "--"+f.Name)
			}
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
		out = append(out, "--"+f.Name, value)
	})
	variables := drill.ListVariables([]byte(d.Source))
	set, _ := cmd.Flags().GetStringToString("set")
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if slices.Contains(variables, name) { // another drill may have the others
			out = append(out, "--set", name+"="+set[name])
		}
	}
	return append(out, "--seed", fmt.Sprint(seed))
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
