package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/spf13/cobra"
	embedded "go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/hunt"
	"github.com/etcdrill/etcdrill/lab/judge"
	"github.com/etcdrill/etcdrill/lab/versions"
	"github.com/etcdrill/etcdrill/reports"
)

func (a *app) hunt() *cobra.Command {
	var (
		h     hunter
		limit time.Duration
		until string
		first uint64
		store string
		many  huntJob

		upgradeTo string
	)
	cmd := &cobra.Command{
		Use:   "hunt [DIRECTORY...]",
		Short: "Look for unknown bugs of etcd with random drills",
		Long: `hunt runs random drills until the time is over. What it finds is repeated, and the
drill is made as small as possible. A hunt that was interrupted continues if it is
started again with the same --out. With directories, the report also has the
results of the hunts there.

With --store, several machines hunt together. --on kubernetes starts them.`,
	}
	cmd.RunE = func(cmd *cobra.Command, others []string) error {
		h.app, h.works = a, cmd.Flags().Changed("worker")
		end := time.Now().Add(limit)
		switch {
		case h.parallel < 1:
			return usage("--parallel: expected at least 1")
		case h.worker < 0:
			return usage("--worker: expected a number from 0 on")
		case until != "":
			var err error
			if end, err = time.Parse(time.RFC3339, until); err != nil {
				return usage("--until: expected a time such as %s", time.Now().UTC().Format(time.RFC3339))
			}
		}
		var err error
		if h.release, err = findRelease(cmd.Context(), h.etcd); err != nil {
			return err
		}
		if h.driver, err = a.openNew(); err != nil {
			return err
		}
		target, err := h.target(cmd.Context(), upgradeTo)
		if err != nil {
			return err
		}
		if h.hunt, err = hunt.New(target, first+uint64(h.worker)*hunt.Block, a.parts.Catalog); err != nil {
			return usage("--etcd: %s", err)
		}
		if many.on != "" {
			many.parallel = 1 // that of this machine says nothing about others
			if cmd.Flags().Changed("parallel") {
				many.parallel = h.parallel
			}
			if err := many.plan(&h, first, store, upgradeTo, end); err != nil || many.dry {
				return err
			}
		}
		if store != "" {
			opened, err := backup.OpenStore(a.parts.NewEnv(&lab.Cluster{}), store)
			if err != nil {
				return usage("--store: %s", err)
			}
			h.shared = &hunt.Shared{Store: opened}
		}
		if err := h.open(cmd.Context(), others); err != nil {
			return err
		}
		defer h.results.Close()
		if many.on != "" {
			if err := many.start(cmd.Context(), &h); err != nil {
				return err
			}
			failed := many.follow(cmd.Context(), &h)
			return cmp.Or(h.finish(cmd.Context()), failed, cmd.Context().Err())
		}
		a.interrupts.set(interruption{changes: true, cleans: "healing faults and removing the labs", left: "Faults may be active, and labs may be left.",
			next: fmt.Sprintf("`%s` heals and removes them.", a.onDriver("etcdrill gc"))})
		if time.Until(end) > 0 {
			a.say("Looking for bugs of etcd %s until %s. Ctrl-C ends it, and the same command continues.", h.release, end.Format("15:04"))
			if !target.SlowDisks {
				a.say("This machine can't slow disks down, so no drill does: %s", h.driver.Capabilities(cmd.Context())[lab.CapTrace])
			}
		}
		failed := h.hunt.Search(cmd.Context(), hunt.Search{Until: end, Parallel: h.parallel, Run: h.run, Done: func(r hunt.Result) error {
			if err := h.keep(cmd.Context(), r); err != nil {
				return err
			}
			return h.tell()
		}})
		return cmp.Or(h.finish(cmd.Context()), failed, cmd.Context().Err())
	}
	f := cmd.Flags()
	f.DurationVar(&limit, "for", 30*time.Minute, "run drills for this `time`; 0s only writes the report")
	f.StringVar(&until, "until", "", "run drills until this `time` instead, such as 2027-01-31T18:00:00Z")
	f.Uint64Var(&first, "seed", 1, "first seed")
	f.IntVar(&h.parallel, "parallel", max(1, runtime.NumCPU()/2), "run this many drills side by side")
	f.StringVar(&upgradeTo, "upgrade-to", "", "let some drills upgrade to this `release` (default for etcd 3.6: the embedded one)")
	f.StringVar(&h.out, "out", "etcdrill-hunt", "keep results in this `dir`")
	f.StringVar(&store, "store", "", "share results with other machines in this `store`: a directory, or s3://BUCKET/PREFIX?endpoint=URL")
	f.IntVar(&h.worker, "worker", 0, fmt.Sprintf("be this machine of several: its seeds begin `N` x %d after --seed, and findings don't change the exit code", hunt.Block))
	many.flags(f)
	etcdFlag(cmd, &h.etcd)
	return cmd
}

// findRelease tells which release --etcd means. Without it, it is the embedded one.
func findRelease(ctx context.Context, given string) (string, error) {
	if given == "" {
		return embedded.Version, nil
	}
	if version := release.Parse(given); version != "" {
		return version, nil
	}
	version, err := release.Read(ctx, given)
	if err != nil {
		return "", usage("--etcd %s: %s", given, err)
	}
	return version, nil
}

// target says what drills are made for.
func (h *hunter) target(ctx context.Context, upgradeTo string) (hunt.Target, error) {
	t := hunt.Target{Etcd: h.release, SlowDisks: h.driver.Capabilities(ctx).Lacks([]lab.Capability{lab.CapTrace}) == nil}
	if upgradeTo == "" {
		was, err := versions.Parse(h.release)
		if will, eerr := versions.Parse(embedded.Version); err == nil && eerr == nil && was[1]+1 == will[1] {
			t.UpgradeTo = embedded.Version
		}
		return t, nil // hunt.New says what is wrong with the release
	}
	if t.UpgradeTo = release.Parse(upgradeTo); t.UpgradeTo == "" {
		return t, usage("--upgrade-to %s: expected a release, such as %s", upgradeTo, embedded.Version)
	}
	return t, nil
}

// hunter runs the drills of a hunt, and writes what it finds.
type hunter struct {
	app     *app
	driver  lab.Driver
	hunt    *hunt.Hunt
	release string
	etcd    string // of --etcd
	out     string
	results *hunt.Results
	written map[string]string // drills of findings that were told, by name
	told    time.Time

	parallel int
	worker   int
	works    bool // as one of several, for a report that another machine writes

	shared   *hunt.Shared // nil: this machine hunts alone
	unsent   []hunt.Result
	received time.Time              // when the results of others were read
	recorded map[string]hunt.Result // results by their records, which may be on another machine
}

// open reads the results of earlier hunts, and removes what is left of runs that were killed.
func (h *hunter) open(ctx context.Context, others []string) (err error) {
	if h.results, err = hunt.OpenResults(h.out); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			h.results.Close()
		}
	}()
	h.written, h.told, h.recorded = map[string]string{}, time.Now(), map[string]hunt.Result{}
	var own []hunt.Result
	for _, dir := range append(others, h.out) {
		old, err := hunt.ReadResults(dir)
		if err == nil && len(old) == 0 && dir != h.out {
			err = usage("%s has no results of a hunt", dir)
		}
		if err != nil {
			return err
		}
		for _, r := range old {
			if r.Etcd != h.release {
				return usage("%s has results of etcd %s, and this is %s", dir, r.Etcd, h.release).advise("--out DIR takes another directory")
			}
			if r.Record != "" && dir != h.out {
				if r.Record, err = filepath.Rel(h.out, filepath.Join(dir, r.Record)); err != nil {
					return err
				}
			}
			h.add(&r)
		}
		own = old
	}
	runs, err := filepath.Glob(filepath.Join(h.records(), "hunt-*"))
	for _, dir := range runs {
		id := filepath.Base(dir)
		if _, kept := h.recorded[path.Join(recordsDir, id)]; !kept {
			err = cmp.Or(err, h.driver.Down(ctx, id), os.RemoveAll(dir)) // the lab has the name of the run
		}
	}
	if err != nil || h.shared == nil {
		return err
	}
	return h.join(ctx, own)
}

// add takes a result of any machine.
func (h *hunter) add(r *hunt.Result) {
	h.hunt.Add(r)
	if r.Record != "" {
		h.recorded[r.Record] = *r
	}
}

// recordsDir has the records of runs, as long as they are needed.
const recordsDir = "runs"

func (h *hunter) records() string { return filepath.Join(h.out, recordsDir) }

// longestRun is the limit for one drill. Most take some seconds.
const longestRun = 5 * time.Minute

func (h *hunter) run(ctx context.Context, j hunt.Job) (out hunt.Result, err error) {
	d, err := drill.Parse("hunt.yaml", []byte(j.Drill), h.app.parts.Catalog, nil)
	if err != nil {
		return out, fmt.Errorf("seed %s: %w", j.Seed, err)
	}
	d.Cluster.Etcd = h.etcd
	seed, err := hunt.ParseSeed(j.Seed)
	if err != nil {
		return out, err
	}
	var run *judge.Run
	parts := h.app.judgeInto(&run)
	parts.Final = untilDifferent(parts.Final)
	o := engine.Options{Parts: &parts, Out: h.records(), ID: engine.NewID(d.Name, time.Now(), uint64(time.Now().UnixNano())), Seed: seed.Start, Keep: engine.KeepNever, Command: os.Args, Environment: environment()}
	dir := filepath.Join(o.Out, o.ID)
	bound, cancel := context.WithTimeout(ctx, longestRun)
	defer cancel()
	report, err := engine.Run(bound, d, h.driver, o)
	if ctx.Err() != nil {
		return out, cmp.Or(ctx.Err(), os.RemoveAll(dir))
	}
	if err != nil {
		return out, err
	}
	logs := map[string][]byte{}
	for _, m := range report.Members {
		if log, err := os.ReadFile(filepath.Join(dir, "nodes", m.Name, lab.ProgramEtcd+".log")); err == nil {
			logs[m.Name] = log
		}
	}
	out = hunt.NewResult(h.release, j, hunt.Record{Report: report, Events: run.Events, Logs: logs})
	if len(out.Found) == 0 {
		return out, os.RemoveAll(dir)
	}
	out.Record = path.Join(recordsDir, o.ID)
	return out, reports.Draw(dir, run, report)
}

// untilDifferent makes the check at the end of a drill return as soon as data is known to be wrong.
// Otherwise it waits for members that may only be behind.
func untilDifferent(final func(context.Context, *lab.Cluster, lab.End) error) func(context.Context, *lab.Cluster, lab.End) error {
	return func(ctx context.Context, c *lab.Cluster, end lab.End) error {
		for {
			short, cancel := context.WithTimeout(ctx, 6*time.Second)
			err := final(short, c, end)
			cancel()
			if err == nil || ctx.Err() != nil || lab.SignOf(err) != "" {
				return err
			}
		}
	}
}

// tell prints what is new after some runs, and writes it.
func (h *hunter) tell() error {
	s, err := h.write()
	if err != nil {
		return err
	}
	for _, f := range s.Findings {
		if h.written[f.Name()] == f.Drill {
			continue
		}
		h.app.say("%s: %s, %s", f.Sign, describeOdds(f), lab.Counted(f.Steps, "step"))
		h.written[f.Name()] = f.Drill
	}
	if time.Since(h.told) > time.Minute {
		h.told = time.Now()
		h.app.say("%s, %s, %s", lab.Counted(s.Runs, "run"), lab.Counted(len(s.Findings), "finding"), lab.Counted(s.States, "state"))
	}
	return nil
}

func describeOdds(f hunt.Finding) string {
	if f.Harmless {
		return "a harmless known bug, " + f.Known
	}
	if f.Confirmed() {
		return fmt.Sprintf("seen again in %d of %s", f.Seen, lab.Counted(f.Runs, "run"))
	}
	return fmt.Sprintf("seen once, not again in %s", lab.Counted(f.Runs, "run"))
}

// write writes the report, and the drill of each finding.
func (h *hunter) write() (hunt.Summary, error) {
	s := h.hunt.Summary()
	data, err := json.MarshalIndent(s, "", "  ")
	var page bytes.Buffer
	err = cmp.Or(err, reports.Hunt(&page, s))
	if err == nil {
		err = cmp.Or(lab.ReplaceFile(filepath.Join(h.out, "hunt.json"), 0o644, bytes.NewReader(append(data, '\n')), false),
			lab.ReplaceFile(h.page(), 0o644, &page, false))
	}
	for _, f := range s.Findings {
		err = cmp.Or(err, lab.ReplaceFile(h.fileOf(f), 0o644, strings.NewReader(f.File(h.release)), false))
	}
	return s, err
}

func (h *hunter) page() string { return filepath.Join(h.out, "hunt.html") }

func (h *hunter) fileOf(f hunt.Finding) string { return filepath.Join(h.out, f.Name()+".yaml") }

// finish prints the result, and gives it an exit code.
func (h *hunter) finish(ctx context.Context) error {
	os.Remove(filepath.Join(h.records(), "latest"))
	if h.shared != nil {
		if err := h.leave(ctx); err != nil {
			return err
		}
	}
	os.Remove(h.records()) // if it is empty
	s, err := h.write()
	if err != nil {
		return err
	}
	if err := h.app.print(s, func() { h.print(s) }); err != nil {
		return err
	}
	if h.works {
		return nil
	}
	switch s.Verdict() {
	case lab.Fail:
		return &exit{code: exitFail}
	case lab.Inconclusive:
		if s.Runs > 0 {
			return &exit{code: exitUnknown}
		}
	}
	return nil
}

func (h *hunter) print(s hunt.Summary) {
	out := h.app.out
	fmt.Fprintf(out, "etcd %s: %s in %s of drills, %d of them judged. %s reached.\n", s.Etcd, lab.Counted(s.Runs, "run"),
		(time.Duration(s.Seconds) * time.Second).String(), s.Judged, lab.Counted(s.States, "state"))
	if len(s.Findings) > 0 {
		fmt.Fprintln(out)
		writeTable(out, "  FINDING\tSEEN AGAIN\tSTEPS\tLOOKS LIKE\tDRILL", s.Findings, func(f hunt.Finding) []any {
			return []any{"  " + f.Sign, fmt.Sprintf("%d of %d", f.Seen, f.Runs), f.Steps, cmp.Or(f.Known, "-"), h.fileOf(f)}
		})
		again := []string{"etcdrill", "run", h.fileOf(s.Findings[0])}
		if h.etcd != "" {
			again = append(again, "--etcd", h.etcd)
		}
		again = append(again, "--seed", fmt.Sprint(s.Findings[0].RunSeed))
		fmt.Fprintf(out, "\nRepeat: %s\n", lab.Quote(again))
	}
	if n := s.Runs - s.Judged; n > 0 {
		fmt.Fprintf(out, "\nNothing is known of %s:\n", lab.Counted(n, "run"))
		reasons := s.ListReasons()
		for _, r := range reasons[:min(len(reasons), 5)] {
			fmt.Fprintf(out, "  %4d  %s\n", r.Runs, r.Why)
		}
	}
	if s.Runs > 0 {
		fmt.Fprintf(out, "\nReport: %s\n", h.page())
	}
}
