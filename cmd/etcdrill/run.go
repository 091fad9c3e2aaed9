package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/judge"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/live"
)

func (a *app) run() *cobra.Command {
	var (
		c        choice
		adopts   = adoption{}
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
		listen   string
	)
	cmd := &cobra.Command{
		Use:   "run NAME|FILE...",
		Short: "Run drills and report what happened",
		Long: `run prints each step on standard error and the result on standard output. It
exits with 0 if all drills passed, 1 if an expectation or a check failed, 2 for
wrong usage, 3 for an error or if nothing ran, 4 if the result is inconclusive,
5 if something was left behind, and 130 if it was interrupted.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			asJSON, err := a.json()
			if err != nil {
				return err
			}
			ds, err := a.drills(&c, args)
			if err != nil {
				return err
			}
			if err := adopts.of(ds); err != nil {
				return err
			}
			if err := refused(ds); err != nil {
				return err
			}
			if err := checkKeep(keep); err != nil {
				return err
			}
			if dry {
				return a.printPlans(cmd.Context(), ds)
			}
			if parallel < 1 || times < 1 {
				return usage("--parallel and --times: expected at least 1")
			}
			if etcd = cmp.Or(etcd, release.AsDirectory(etcdDir)); etcd != "" {
				for _, d := range ds {
					d.Cluster.Etcd = etcd
				}
			}
			for _, d := range ds {
				if err := drill.SlowDown(d, slow); err != nil {
					return usage("--%s", err)
				}
			}
			drv, err := a.openNew()
			if err != nil {
				return err
			}
			var work []job
			for n := range times {
				for _, d := range ds {
					s := seed + uint64(n)
					if !cmd.Flags().Changed("seed") {
						s = anySeed()
					}
					work = append(work, job{drill: d, seed: s, repeat: repeatCommand(cmd, args, d, s), number: n})
				}
			}
			if listen != "" && !isLive {
				return usage("--listen: expected --live as well")
			}
			if isLive && len(work) != 1 {
				return usage("--live: expected one drill, and one run of it")
			}
			b := &batch{app: a, driver: drv, out: outDir, keep: engine.Keep(keep), quiet: a.quiet || parallel > 1 || asJSON, many: len(work) > 1, json: asJSON, failFast: failFast}
			if isLive {
				if b.page, err = reports.NewLive(work[0].drill.Title); err != nil {
					return err
				}
				server, err := a.serveLive(b.page, live.Options{Listen: listen})
				if err != nil {
					return err
				}
				defer server.Close()
				b.live = server
			}
			err = b.run(cmd.Context(), work, parallel)
			if isLive && len(b.reports) > 0 {
				a.keepLive(cmd.Context())
			}
			return err
		},
	}
	c.flags(cmd)
	adopts.flags(cmd)
	f := cmd.Flags()
	outFlag(cmd, &outDir)
	f.Uint64Var(&seed, "seed", 0, "repeat the random choices of an earlier run")
	f.StringVar(&keep, "keep", "never", "keep the lab: never, on-failure or always")
	etcdFlag(cmd, &etcd)
	f.StringVar(&etcdDir, "etcd-dir", "", "run the etcd, etcdctl and etcdutl of this directory")
	f.MarkDeprecated("etcd-dir", "use --etcd, which takes releases as well")
	f.BoolVar(&dry, "dry-run", false, "print what would be done, as etcdrill plan does")
	f.IntVar(&parallel, "parallel", 1, "run this many drills side by side")
	f.IntVar(&times, "times", 1, "run each drill this many times")
	f.IntVar(&slow, "slow", 1, "for slow hosts: make all times this many times longer, and the load lighter")
	f.BoolVar(&failFast, "fail-fast", false, "stop after the first drill that doesn't pass")
	f.BoolVar(&isLive, "live", false, "show the run in the browser while it happens, and its report afterwards, until Ctrl-C")
	listenFlag(cmd, &listen)
	return cmd
}

// checkKeep refuses a word that --keep doesn't know.
func checkKeep(word string) error {
	if !slices.Contains([]engine.Keep{engine.KeepNever, engine.KeepOnFailure, engine.KeepAlways}, engine.Keep(word)) {
		return usage("--keep %s: expected never, on-failure or always", word)
	}
	return nil
}

// etcdFlag takes the etcd of a lab.
func etcdFlag(cmd *cobra.Command, etcd *string) {
	cmd.Flags().StringVar(etcd, "etcd", "", "run this `release` of etcd, such as 3.5.12, or the etcd, etcdctl and etcdutl of a directory")
}

// outFlag says where the records of runs go.
func outFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "out", runsDir(), "write reports below this `dir`; $ETCDRILL_OUT")
}

// runsDir is where the records of runs go if no flag says so.
func runsDir() string { return cmp.Or(os.Getenv("ETCDRILL_OUT"), "etcdrill-runs") }

func anySeed() uint64 {
	var b [8]byte
	rand.Read(b[:])
	return uint64(binary.LittleEndian.Uint32(b[:])) // short enough to type
}

// repeatCommand is the command that runs one of the drills again, with the flags that decide what
// happens in it. The others say which drills run, how often, and what becomes of labs and reports.
func repeatCommand(cmd *cobra.Command, args []string, d *lab.Drill, seed uint64) []string {
	out := []string{"etcdrill", "run", d.Name}
	if slices.Contains(args, d.File) {
		out[2] = d.File
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		value := f.Value.String()
		switch f.Name {
		case "all", "tag", "times", "parallel", "fail-fast", "keep", "out", "output", "quiet", "verbose", "seed", "set", "accept-new-host-keys", "live", "listen":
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

// job is one run to be made.
type job struct {
	drill  *lab.Drill
	seed   uint64
	repeat []string // the command for that; nil: as etcdrill was called
	number int      // among the runs of --times, from 0
}

// screen asks the questions of a run, and shows its report.
type screen interface {
	Ask(ctx context.Context, q lab.Question) (string, error)
	ShowReport(dir string)
}

// batch runs drills, side by side if asked, and gathers their reports.
type batch struct {
	app      *app
	driver   lab.Driver
	out      string
	keep     engine.Keep
	quiet    bool
	many     bool
	json     bool
	failFast bool
	page     *reports.Live // nil without --live
	live     screen
	handOver engine.HandOver // nil: people do exercises on the page or the terminal
	tell     func(lab.Event) // also gets each event; may be nil

	mu      sync.Mutex
	reports []*lab.Report
	failed  error // what kept a run from having a report, or its report from being written
}

func (b *batch) run(ctx context.Context, work []job, parallel int) error {
	b.app.interrupts.set(b.interruption(work))
	jobs := make(chan job)
	var wg sync.WaitGroup
	for range parallel {
		wg.Go(func() {
			for j := range jobs {
				b.one(ctx, j)
			}
		})
	}
	for _, j := range work {
		if ctx.Err() != nil || b.stop() {
			break
		}
		jobs <- j
	}
	close(jobs)
	wg.Wait()
	if b.json {
		if err := reports.JSON(b.app.out, b.reports); err != nil {
			return err
		}
	} else if b.many {
		reports.Summary(b.app.out, b.reports)
	}
	if b.failed != nil {
		return b.failed
	}
	if code := exitCode(b.reports); code != exitPass {
		return &exit{code: code}
	}
	return nil
}

// interruption says what an interrupt does to drills. Labs are removed, unless they are kept or
// a cluster that was there before.
func (b *batch) interruption(work []job) interruption {
	out := interruption{changes: true, cleans: "healing faults and removing the lab", left: "Faults may be active, and the lab may be left.",
		next: fmt.Sprintf("`%s` heals and removes them.", b.app.onDriver("etcdrill gc"))}
	adopts := slices.ContainsFunc(work, func(j job) bool { return j.drill.Cluster.Adopt != nil })
	if b.keep != engine.KeepNever || adopts {
		out.cleans = "healing faults"
	}
	return out
}

// onDriver adds the flags of the present driver to a command that finds no lab by its name.
func (a *app) onDriver(command string) string {
	if a.driver != local.Name {
		command += " --driver " + a.driver
	}
	if a.driver == ssh.Name {
		command += " --inventory " + lab.Quote([]string{a.inventory})
	}
	return command
}

func (b *batch) stop() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failed != nil || b.failFast && exitCode(b.reports) != exitPass && !allSkipped(b.reports)
}

// judgeInto returns parts that leave the run that they judge in run, so that it is not read again to be drawn.
func (a *app) judgeInto(run **judge.Run) engine.Parts {
	parts := *a.parts
	parts.Judge = func(ctx context.Context, dir string) (*lab.Report, error) {
		*run = a.parts.ReadRun(dir)
		return (*run).Judge(ctx)
	}
	return parts
}

// one runs one drill and renders its report.
func (b *batch) one(ctx context.Context, j job) {
	var run *judge.Run
	parts := b.app.judgeInto(&run)
	// Not the run's seed: two machines may run the same one on the same hosts, and the lab has this name.
	o := engine.Options{
		Out: b.out, ID: engine.NewID(j.drill.Name, time.Now(), anySeed()), Seed: j.seed, Keep: b.keep,
		Command: os.Args, Repeat: j.repeat, Environment: environment(), Parts: &parts,
	}
	if j.number > 0 {
		o.Environment[reports.Repetition] = strconv.Itoa(j.number + 1)
	}
	if o.Repeat == nil {
		o.Repeat = append([]string{"etcdrill"}, os.Args[1:]...)
	}
	var story *reports.Story
	if !b.quiet {
		how := reports.Terminal(os.Stderr, os.Getenv)
		how.Verbose = b.app.verbose
		story = reports.NewStory(b.app.err, how)
		o.Tell, o.Ask = story.Tell, b.app.askOnTerminal(how)
	}
	o.HandOver = b.handOver
	if c := b.app.newConsole(b.page, story != nil, reports.Terminal(os.Stderr, os.Getenv)); c != nil && o.HandOver == nil {
		o.HandOver = c.handOver
	}
	if b.page != nil {
		b.follow(&o, &parts)
	}
	if told := o.Tell; b.tell != nil {
		o.Tell = func(e lab.Event) {
			if told != nil {
				told(e)
			}
			b.tell(e)
		}
	}
	r, err := engine.Run(ctx, j.drill, b.driver, o)
	if story != nil {
		story.Close()
	}
	dir := filepath.Join(b.out, o.ID)
	if err == nil {
		err = reports.Draw(dir, run, r)
	}
	if b.live != nil && err == nil {
		b.live.ShowReport(dir)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.failed = fmt.Errorf("%s: %w", j.drill.Name, err)
	}
	if file := (*fs.PathError)(nil); errors.As(err, &file) { // of the record or the reports
		b.failed = (&exit{code: exitError, text: b.failed.Error(), err: err}).advise("--out DIR writes the reports elsewhere")
	}
	if r == nil {
		return
	}
	b.reports = append(b.reports, r)
	if summary := os.Getenv("GITHUB_STEP_SUMMARY"); summary != "" {
		if err := reports.StepSummary(summary, dir, run, r); err != nil {
			fmt.Fprintln(b.app.err, "the step summary could not be written:", err)
		}
	}
	switch {
	case b.json:
	case b.many:
		fmt.Fprintf(b.app.err, "%-7s %s, seed %d, %.1fs: %s\n", r.Verdict, r.Drill, r.Seed, r.Duration, r.Reason)
	default:
		if err := reports.Text(b.app.out, r, dir, reports.Terminal(os.Stdout, os.Getenv)); err != nil {
			b.failed = err
		}
	}
}

// follow makes the live page get what happens in a run.
func (b *batch) follow(o *engine.Options, parts *engine.Parts) {
	o.Ask = b.app.askFirst(o.Ask, b.live.Ask)
	told, load := o.Tell, parts.Load
	o.Tell = func(e lab.Event) {
		if told != nil {
			told(e)
		}
		b.page.Tell(e)
	}
	parts.Load = func(ctx context.Context, c *lab.Cluster, spec lab.LoadSpec, h *lab.History, j *lab.Journal, seed uint64) (lab.Load, error) {
		h.Tell(b.page.Count)
		return load(ctx, c, spec, h, j, seed)
	}
}

// allSkipped tells that not one drill was performed.
func allSkipped(rs []*lab.Report) bool {
	return !slices.ContainsFunc(rs, func(r *lab.Report) bool { return r.Verdict != lab.Skipped })
}

// exitCode is the contract's code for a set of reports. A skipped drill is no
// error beside others. When all are skipped, nothing was tested.
func exitCode(rs []*lab.Report) int {
	if len(rs) > 0 && allSkipped(rs) {
		return exitError
	}
	rank := []int{exitPass, exitLeft, exitUnknown, exitError, exitFail, exitInterrupted} // worst last
	worst := 0
	for _, r := range rs {
		code := map[lab.Verdict]int{lab.Fail: exitFail, lab.Error: exitError, lab.Inconclusive: exitUnknown}[r.Verdict]
		switch {
		case r.Interrupted:
			code = exitInterrupted
		case code == exitPass && len(r.Left) > 0:
			code = exitLeft
		}
		worst = max(worst, slices.Index(rank, code))
	}
	return rank[worst]
}

// options is what drivers need to know of this program. Hosts of another system
// need one that was built for them, which ETCDRILL_BINARY names.
func (a *app) options() drivers.Options {
	exe := os.Getenv("ETCDRILL_BINARY")
	if exe == "" {
		var err error
		if exe, err = os.Executable(); err != nil {
			exe = os.Args[0]
		}
	}
	return drivers.Options{Binary: exe, Root: os.Getenv("ETCDRILL_HOME"), Inventory: a.inventory, AcceptNew: a.acceptNew, KubeDir: a.kubeDir, KindConfig: a.kind, Say: func(what string) { a.say("%s", what) }}
}

// openNew is open for commands that make labs.
func (a *app) openNew() (lab.Driver, error) {
	if a.driver == ssh.Name && a.inventory == "" {
		return nil, usage("--driver ssh: expected the file with the hosts as well: --inventory FILE").advise("`etcdrill vm up 3 --inventory FILE` makes three")
	}
	if err := a.checkInventory(); err != nil {
		return nil, err
	}
	return a.open()
}

// checkInventory refuses an inventory that can't be read, before anything is planned on its hosts.
func (a *app) checkInventory() error {
	if a.driver != ssh.Name || a.inventory == "" {
		return nil
	}
	i, err := ssh.ReadInventory(a.inventory)
	if err != nil {
		return usage("%s", err)
	}
	for _, note := range i.Notes {
		a.say("%s", note)
	}
	return nil
}

// openFor is open for commands that need a lab that exists. Unless --driver says another one, it is
// the driver of the lab. $ETCDRILL_DRIVER only decides where no lab is named.
func (a *app) openFor(name string) (lab.Driver, error) {
	name = cmp.Or(name, os.Getenv("ETCDRILL_LAB"))
	if !a.root.PersistentFlags().Changed("driver") && (name != "" || os.Getenv("ETCDRILL_DRIVER") == "") {
		found, err := drivers.FindDriver(a.options(), name)
		if err != nil {
			return nil, err
		}
		a.driver = cmp.Or(found, a.driver)
	}
	return a.open()
}

func (a *app) open() (lab.Driver, error) {
	if _, err := lifecycle.FindRoot(a.options().Root); err != nil {
		return nil, (&exit{code: exitError, text: err.Error(), err: err}).advise("export ETCDRILL_HOME=DIRECTORY")
	}
	drv, err := drivers.New(a.driver, a.options())
	if err != nil {
		return nil, usage("--%s", err)
	}
	return drv, nil
}
