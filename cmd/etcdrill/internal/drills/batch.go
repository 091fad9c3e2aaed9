package drills

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/judge"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/reports/results"
)

// RunRehearsal runs a drill, and prints how long the steps of its operations took. It skips the first operations.
func RunRehearsal(ctx context.Context, a *cli.App, drv lab.Driver, d *lab.Drill, skip int) ([]operation.StepTime, error) {
	b := &Batch{App: a, Driver: drv, Out: RunsDir(), Keep: engine.KeepNever, Quiet: a.Quiet || a.JSON(), Json: a.JSON()}
	ended := b.run(ctx, []Job{{Drill: d, Seed: cli.AnySeed()}}, 1)
	if len(b.reports) == 0 {
		return nil, ended
	}
	r := b.reports[0]
	if r.Verdict != lab.Pass {
		return nil, ended
	}
	past, err := operation.ReadJournals(filepath.Join(b.Out, r.ID, engine.OperationsDir))
	if err != nil {
		return nil, errors.Join(ended, err)
	}
	var steps []operation.StepTime
	for _, s := range past[min(skip, len(past)):] {
		steps = append(steps, s.Times()...)
	}
	if !a.JSON() {
		WriteStepTimes(a.Out, steps, nil)
		if r.NoWrites != nil {
			fmt.Fprintf(a.Out, "longest time without an accepted write: %s\n", r.NoWrites)
		}
	}
	return steps, ended
}

// WriteStepTimes prints a table. forecast may be nil.
func WriteStepTimes(out io.Writer, steps, forecast []operation.StepTime) {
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
	areAllKnown := true
	for _, s := range steps {
		e, known := expected[s.Step]
		row(s.Step, s.Seconds, e, known)
		sum, sumExpected = sum+s.Seconds, sumExpected+e
		areAllKnown = areAllKnown && known
	}
	row("all", sum, sumExpected, areAllKnown)
	_ = w.Flush()
}

// keepLive keeps a live page until the user interrupts.
func (a commands) keepLive(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	a.Interrupts.Set(cli.Interruption{Changes: true}) // what was done stays
	fmt.Fprintln(a.Err, "The live page stays up until you press Ctrl-C.")
	<-ctx.Done()
}

// askFirst asks on the terminal, if there is one, and on the page. The first answer counts.
func (a commands) askFirst(terminal, page engine.Ask) engine.Ask {
	if terminal == nil {
		return page
	}
	return func(ctx context.Context, q lab.Question) (string, error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var typed string
		var failed error
		done := make(chan bool)
		go func() {
			defer close(done)
			if typed, failed = terminal(ctx, q); failed == nil {
				cancel()
			}
		}()
		clicked, err := page(ctx, q)
		cancel()
		<-done // it reads no more from the terminal
		if err != nil && failed == nil {
			return typed, nil
		}
		if err == nil {
			fmt.Fprintf(a.Err, "\nanswered on the page: %s\n", cmp.Or(clicked, "skipped"))
		}
		return clicked, err
	}
}

// revealOnBoth shows an answer on the terminal, if there is one, and on the page, until people continue in either.
func revealOnBoth(terminal, page engine.Reveal) engine.Reveal {
	if terminal == nil {
		return page
	}
	return func(ctx context.Context, p lab.Prediction) error {
		reading, read := context.WithCancel(ctx)
		var both sync.WaitGroup
		for _, show := range []engine.Reveal{terminal, page} {
			both.Go(func() {
				if show(reading, p) == nil {
					read()
				}
			})
		}
		both.Wait()
		read()
		return ctx.Err()
	}
}

// OutFlag says where the records of runs go.
func OutFlag(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "out", RunsDir(), "write reports under this `dir`; $ETCDRILL_OUT")
}

// RunsDir is where the records of runs go if no flag says so.
func RunsDir() string { return cmp.Or(os.Getenv("ETCDRILL_OUT"), "etcdrill-runs") }

// Job is one run to be made.
type Job struct {
	ID      string // of the run; empty: a new one
	Drill   *lab.Drill
	Seed    uint64
	Repeat  []string // the command for that; nil: as etcdrill was called
	Cluster string   // see lab.ClusterName
	number  int      // among the runs of --times, from 0

	driver string            // It is empty unless --vary names it.
	labels map[string]string // They are added to the environment that the run records.
}

// screen asks the questions of a run, and shows its report.
type screen interface {
	Ask(ctx context.Context, q lab.Question) (string, error)
	Reveal(ctx context.Context, p lab.Prediction) error
	ShowReport(dir string)
}

// Batch runs drills, side by side if asked, and gathers their reports.
type Batch struct {
	App      *cli.App
	Driver   lab.Driver
	Out      string
	Keep     engine.Keep
	Quiet    bool
	Many     bool
	Json     bool
	failFast bool
	Page     *reports.Live // nil without --live
	Live     screen
	HandOver engine.HandOver                              // nil: people do exercises on the page or the terminal
	Tell     func(lab.Event)                              // also gets each event; may be nil
	Apps     lab.AppStarter                               // nil: drills may not run commands
	Then     func(context.Context, *engine.Session) error // see engine.Options
	Overtime time.Duration                                // see engine.Options
	Revise   func(*lab.Report)                            // is called before a report is saved; may be nil
	// Ended gets each report instead of the screen, one at a time; may be nil.
	Ended func(r *lab.Report, dir string)

	// drivers has those that jobs name. The other jobs use Driver.
	drivers map[string]lab.Driver
	// These are set for runs that get one summary.
	id       string
	planned  int
	parallel int

	mu      sync.Mutex
	lastID  uint64
	stopped bool // no further run begins
	reports []*lab.Report
	Failed  error // what kept a run from having a report, or its report from being written
}

func (b *Batch) run(ctx context.Context, work []Job, parallel int) error {
	b.runAll(ctx, work, parallel)
	err := b.Finish()
	if ctx.Err() != nil && len(b.reports) < len(work) && b.Failed == nil {
		return exitWith(exit.Interrupted) // No report says so if it came between two runs.
	}
	return err
}

func (b *Batch) runAll(ctx context.Context, work []Job, parallel int) {
	b.App.Interrupts.Set(b.Interruption(work))
	if b.Many {
		b.id = fmt.Sprintf("%08x%08x", cli.AnySeed(), cli.AnySeed())
		b.planned = len(work)
		b.parallel = parallel
	}

	var running errgroup.Group
	running.SetLimit(parallel)
	for _, j := range work {
		running.Go(func() error {
			if ctx.Err() == nil && !b.stop() {
				b.One(ctx, j)
			}
			return nil
		})
	}
	_ = running.Wait() // One keeps its errors in the batch.
}

// Finish prints what is about all runs, and returns the exit code.
func (b *Batch) Finish() error {
	a := commands{b.App}
	result := results.New(b.collectRuns())
	ended := exitWith(ExitCode(b.reports))
	if b.Many {
		return cmp.Or(b.Failed, a.showResult(b.Out, result, b.reports), ended)
	}
	a.annotate(result)
	if b.Json {
		return cmp.Or(reports.JSON(cli.Verbatim(b.App.Out), b.reports), b.Failed, ended)
	}
	return cmp.Or(b.Failed, ended)
}

// newID counts up from a random number, so that many quick runs in one second get different names. That is not the
// run's seed: two machines may run the same one on the same hosts, and the lab has this name.
func (b *Batch) newID(drill string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastID = cmp.Or(b.lastID, cli.AnySeed()) + 1
	return engine.NewID(drill, time.Now(), b.lastID)
}

// describeEnvironment returns what a run records about its machine, and about its place among the others.
func (b *Batch) describeEnvironment(j Job) map[string]string {
	env := cli.Environment()
	maps.Copy(env, j.labels)
	if b.id != "" {
		env[results.KeyBatch] = b.id
		env[results.KeyBatchSize] = strconv.Itoa(b.planned)
	}
	if j.Cluster != "" {
		env[lab.ClusterName] = j.Cluster
	}
	if j.Drill.HasRunbook() {
		env[lab.Operator] = cli.NameOperator()
	}
	if j.number > 0 {
		env[reports.Repetition] = strconv.Itoa(j.number + 1)
	}
	return env
}

// adviseCleanup names the command that removes the labs of each driver.
func (b *Batch) adviseCleanup() string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(b.drivers)) {
		lines = append(lines, commands{b.App}.onDriver(name).OnDriver("etcdrill gc"))
	}
	return cmp.Or(strings.Join(lines, "; "), b.App.OnDriver("etcdrill gc"))
}

// Interruption says what an interrupt does to drills. Labs are removed, unless they are kept or
// a cluster that was there before.
func (b *Batch) Interruption(work []Job) cli.Interruption {
	out := cli.Interruption{Changes: true, Cleans: "healing faults and removing the lab", Left: "Faults may still be active, and the lab may be left behind.",
		Next: fmt.Sprintf("`%s` heals and removes them.", b.adviseCleanup())}
	stays := slices.ContainsFunc(work, func(j Job) bool { return !j.Drill.Cluster.Target().CanDestroy })
	if b.Keep != engine.KeepNever || stays {
		out.Cleans = "healing faults"
	}
	if b.App.NamesStatefulSet() {
		out.Left = "Members may still be held."
		out.Next = "The commands that were printed before the drill release them."
	}
	return out
}

func (b *Batch) stop() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Failed != nil || b.stopped || b.failFast && ExitCode(b.reports) != exit.Pass && !allSkipped(b.reports)
}

// One runs one drill and renders its report.
func (b *Batch) One(ctx context.Context, j Job) {
	var run *judge.Run
	parts := b.App.Parts.JudgeInto(&run)
	o := engine.Options{
		Out: b.Out, ID: cmp.Or(j.ID, b.newID(j.Drill.Name)), Seed: j.Seed, Keep: b.Keep,
		Command: os.Args, Repeat: j.Repeat, Environment: b.describeEnvironment(j), Parts: &parts, Apps: b.Apps, Then: b.Then,
		Overtime: b.Overtime,
	}
	if o.Repeat == nil {
		o.Repeat = append([]string{"etcdrill"}, os.Args[1:]...)
	}
	var story *reports.Story
	if !b.Quiet {
		how := reports.Terminal(os.Stderr, os.Getenv)
		how.Verbose = b.App.Verbose
		story = reports.NewStory(cli.Verbatim(b.App.Err), how)
		o.Tell, o.Ask, o.Reveal = story.Tell, b.App.AskOnTerminal(how), b.App.RevealOnTerminal(how)
	}
	o.HandOver = b.HandOver
	if c := b.App.NewConsole(b.Page, story != nil, reports.Terminal(os.Stderr, os.Getenv)); c != nil && o.HandOver == nil {
		o.HandOver = c.HandOver
	}
	if b.Page != nil {
		b.follow(&o, &parts)
	}
	if told := o.Tell; b.Tell != nil {
		o.Tell = func(e lab.Event) {
			if told != nil {
				told(e)
			}
			b.Tell(e)
		}
	}
	r, err := engine.Run(ctx, j.Drill, cmp.Or(b.drivers[j.driver], b.Driver), o)
	if story != nil {
		story.Close()
	}
	dir := filepath.Join(b.Out, o.ID)
	if err == nil && b.Revise != nil {
		b.mu.Lock()
		b.Revise(r)
		b.mu.Unlock()
	}
	if err == nil {
		err = reports.Draw(dir, run, r)
	}
	if b.Live != nil && err == nil {
		b.Live.ShowReport(dir)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.Failed = fmt.Errorf("%s: %w", j.Drill.Name, err)
	}
	if file := (*fs.PathError)(nil); errors.As(err, &file) { // of the record or the reports
		b.Failed = (&exit.Error{Code: exit.Trouble, Text: b.Failed.Error(), Err: err}).Advise("--out DIR writes the reports elsewhere")
	}
	if r == nil {
		return
	}
	b.reports = append(b.reports, r)
	if summary := os.Getenv("GITHUB_STEP_SUMMARY"); summary != "" && !b.Many {
		if err := reports.StepSummary(summary, dir, run, r); err != nil {
			fmt.Fprintln(b.App.Err, "the step summary could not be written:", err)
		}
	}
	switch {
	case b.Ended != nil:
		b.Ended(r, dir)
	case b.Json && b.App.Quiet, b.Json && !b.Many:
	case b.Many:
		b.tellProgress(r)
	default:
		if err := reports.Text(cli.Verbatim(b.App.Out), r, dir, reports.Terminal(os.Stdout, os.Getenv)); err != nil {
			b.Failed = err
		}
	}
}

// follow makes the live page get what happens in a run.
func (b *Batch) follow(o *engine.Options, parts *engine.Parts) {
	o.Ask = commands{b.App}.askFirst(o.Ask, b.Live.Ask)
	o.Reveal = revealOnBoth(o.Reveal, b.Live.Reveal)
	o.RecordLogs = true
	told, load := o.Tell, parts.Load
	o.Tell = func(e lab.Event) {
		if told != nil {
			told(e)
		}
		b.Page.Tell(e)
	}
	parts.Load = func(ctx context.Context, c *lab.Cluster, spec lab.LoadSpec, h *lab.History, j *lab.Journal, seed uint64) (lab.Load, error) {
		h.Tell(b.Page.Count)
		return load(ctx, c, spec, h, j, seed)
	}
}

// allSkipped tells that not one drill was performed.
func allSkipped(rs []*lab.Report) bool {
	return !slices.ContainsFunc(rs, func(r *lab.Report) bool { return r.Verdict != lab.Skipped })
}

// ExitCode is the contract's code for a set of reports. A skipped drill is no
// error beside others. When all are skipped, nothing was tested.
func ExitCode(rs []*lab.Report) int {
	if len(rs) > 0 && allSkipped(rs) {
		return exit.Trouble
	}
	rank := []int{exit.Pass, exit.Left, exit.Unknown, exit.Trouble, exit.Fail, exit.Interrupted} // worst last
	worst := 0
	for _, r := range rs {
		code := map[lab.Verdict]int{lab.Fail: exit.Fail, lab.Error: exit.Trouble, lab.Inconclusive: exit.Unknown}[r.Verdict]
		switch {
		case r.Interrupted:
			code = exit.Interrupted
		case code == exit.Pass && len(r.Left) > 0:
			code = exit.Left
		}
		worst = max(worst, slices.Index(rank, code))
	}
	return rank[worst]
}
