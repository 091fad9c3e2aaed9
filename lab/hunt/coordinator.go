package hunt

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	embedded "go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/judge"
	"github.com/etcdrill/etcdrill/reports"
)

// FindRelease tells which release --etcd means. Without it, it is the embedded one.
func FindRelease(ctx context.Context, given string) (string, error) {
	if given == "" {
		return embedded.Version, nil
	}
	if version := release.Parse(given); version != "" {
		return version, nil
	}
	version, err := release.Read(ctx, given)
	if err != nil {
		return "", exit.Usagef("--etcd %s: %s", given, err)
	}
	return version, nil
}

// target says what drills are made for.
func (h *Coordinator) target(ctx context.Context, upgradeTo string) (Target, error) {
	t := Target{Etcd: h.Release, SlowDisks: h.Driver.Capabilities(ctx).Lacks([]lab.Capability{lab.CapTrace}) == nil}
	t.PowerCuts = h.Driver.Name() == "local" && h.Driver.Capabilities(ctx).Lacks([]lab.Capability{lab.CapPower}) == nil // others boot
	if upgradeTo == "" {
		was, err := versions.Parse(h.Release)
		if will, eerr := versions.Parse(embedded.Version); err == nil && eerr == nil && was[1]+1 == will[1] {
			t.UpgradeTo = embedded.Version
		}
		return t, nil // hunt.New says what is wrong with the release
	}
	if t.UpgradeTo = release.Parse(upgradeTo); t.UpgradeTo == "" {
		return t, exit.Usagef("--upgrade-to %s: expected a version, such as %s", upgradeTo, embedded.Version)
	}
	return t, nil
}

// Coordinator runs the drills of a hunt, and writes what it finds. Call Prepare, Open, Search or a method of Pods, and Finish.
type Coordinator struct {
	Parts       *engine.Parts
	Driver      lab.Driver
	Environment map[string]string                // for the records of runs
	Say         func(format string, args ...any) // prints what happens on the way
	Release     string                           // of FindRelease
	Etcd        string                           // of --etcd
	Out         string
	Parallel    int
	Worker      int
	Works       bool // as one of several, for a report that another machine writes

	hunt      *Hunt
	slowDisks bool
	results   *Results
	written   map[string]string  // how far each finding was when it was told, by name
	saved     map[string]Finding // whose files were written, by name
	told      time.Time

	shared   *Shared // nil: this machine hunts alone
	unsent   []Result
	received time.Time         // when the results of others were read
	recorded map[string]Result // results by their records, which may be on another machine
}

// Prepare decides which drills are made. first is the first seed of all machines.
func (h *Coordinator) Prepare(ctx context.Context, first uint64, upgradeTo string) error {
	target, err := h.target(ctx, upgradeTo)
	if err != nil {
		return err
	}
	h.slowDisks = target.SlowDisks
	if h.hunt, err = New(target, first+uint64(h.Worker)*Block, h.Parts.Catalog); err != nil {
		return exit.Usagef("--etcd: %s", err)
	}
	return nil
}

// Search runs drills on this machine until a time.
func (h *Coordinator) Search(ctx context.Context, end time.Time) error {
	if time.Until(end) > 0 {
		h.Say("Looking for bugs in etcd %s until %s. Press Ctrl-C to stop; rerun the same command to resume.", h.Release, end.Format("15:04"))
		if !h.slowDisks {
			h.Say("This machine can't slow disks down, so no drill does: %s", h.Driver.Capabilities(ctx)[lab.CapTrace])
		}
	}
	return h.hunt.Search(ctx, Search{Until: end, Parallel: h.Parallel, Run: h.run, Done: func(r Result) error {
		if r.Record != "" && !h.hunt.isWorthKeeping(r) {
			if err := os.RemoveAll(filepath.Join(h.Out, r.Record)); err != nil {
				return err
			}
			r.Record = ""
		}
		if err := h.keep(ctx, r); err != nil {
			return err
		}
		return h.tell()
	}})
}

// Close ends what Open began.
func (h *Coordinator) Close() error { return h.results.Close() }

// Open reads the results of earlier hunts, and removes what is left of runs that were killed. store is
// where machines share their results, or empty.
func (h *Coordinator) Open(ctx context.Context, store string, others []string) (err error) {
	if store != "" {
		if h.shared, err = h.openShared(store); err != nil {
			return err
		}
	}
	if h.results, err = OpenResults(h.Out); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = h.results.Close()
		}
	}()
	h.written, h.saved, h.told, h.recorded = map[string]string{}, map[string]Finding{}, time.Now(), map[string]Result{}
	var own []Result
	for _, dir := range append(others, h.Out) {
		old, err := ReadResults(dir)
		if err == nil && len(old) == 0 && dir != h.Out {
			err = exit.Usagef("%s has no hunt results", dir)
		}
		if err != nil {
			return err
		}
		for _, r := range old {
			if r.Etcd != h.Release {
				return exit.Usagef("%s has results for etcd %s, but this hunt is for %s", dir, r.Etcd, h.Release).
					Advise("give each etcd version its own directory with --out DIR")
			}
			if r.Record != "" && dir != h.Out {
				if r.Record, err = filepath.Rel(h.Out, filepath.Join(dir, r.Record)); err != nil {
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
			err = cmp.Or(err, h.Driver.Down(ctx, id), os.RemoveAll(dir)) // the lab has the name of the run
		}
	}
	if err != nil || h.shared == nil {
		return err
	}
	return h.join(ctx, own)
}

// add takes a result of any machine.
func (h *Coordinator) add(r *Result) {
	h.hunt.Add(r)
	if r.Record != "" {
		h.recorded[r.Record] = *r
	}
}

// recordsDir has the records of runs, as long as they are needed.
const recordsDir = "runs"

func (h *Coordinator) records() string { return filepath.Join(h.Out, recordsDir) }

// longestRun is the limit for one drill. Most take some seconds.
const longestRun = 5 * time.Minute

func (h *Coordinator) run(ctx context.Context, j Job) (out Result, err error) {
	d, err := drill.Parse("hunt.yaml", []byte(j.Drill), h.Parts.Catalog, nil)
	if err != nil {
		return out, fmt.Errorf("seed %s: %w", j.Seed, err)
	}
	d.Cluster.Etcd = h.Etcd
	seed, err := ParseSeed(j.Seed)
	if err != nil {
		return out, err
	}
	var run *judge.Run
	parts := h.Parts.JudgeInto(&run)
	parts.Final = untilDifferent(parts.Final)
	o := engine.Options{Parts: &parts, Out: h.records(), ID: engine.NewID(d.Name, time.Now(), uint64(time.Now().UnixNano())), Seed: seed.Start, Keep: engine.KeepNever, Command: os.Args, Environment: maps.Clone(h.Environment)}
	dir := filepath.Join(o.Out, o.ID)
	bound, cancel := context.WithTimeout(ctx, longestRun)
	defer cancel()
	report, err := engine.Run(bound, d, h.Driver, o)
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
	out = NewResult(h.Release, j, Record{Report: report, Events: run.Events, Logs: logs})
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
func (h *Coordinator) tell() error {
	s, err := h.write()
	if err != nil {
		return err
	}
	for _, f := range s.Findings {
		if progress := fmt.Sprint(f.Confirmed(), f.Steps, f.Settled); h.written[f.Name()] != progress {
			h.Say("%s: %s, %s", f.Sign, describeOdds(f), lab.Counted(f.Steps, "step"))
			h.written[f.Name()] = progress
		}
	}
	if time.Since(h.told) > time.Minute {
		h.told = time.Now()
		h.Say("%s, %s, %s", lab.Counted(s.Runs, "run"), lab.Counted(len(s.Findings), "finding"), lab.Counted(s.States, "state"))
	}
	return nil
}

func describeOdds(f Finding) string {
	if f.Harmless {
		return "a harmless known bug, " + f.Known
	}
	if f.Confirmed() {
		return fmt.Sprintf("seen again in %d of %s", f.Seen, lab.Counted(f.Runs, "run"))
	}
	return fmt.Sprintf("seen once, not again in %s", lab.Counted(f.Runs, "run"))
}

// write writes the report, and the drill of each finding.
func (h *Coordinator) write() (Summary, error) {
	s := h.hunt.Summary()
	data, err := json.MarshalIndent(s, "", "  ")
	var page bytes.Buffer
	err = cmp.Or(err, reports.Hunt(&page, newPage(s)))
	if err == nil {
		err = cmp.Or(lab.ReplaceFile(filepath.Join(h.Out, "hunt.json"), 0o644, bytes.NewReader(append(data, '\n')), false),
			lab.ReplaceFile(h.Page(), 0o644, &page, false))
	}
	for _, f := range s.Findings {
		if h.saved[f.Name()] != f {
			err = cmp.Or(err, lab.ReplaceFile(h.FileOf(f), 0o644, strings.NewReader(f.File(h.Release)), false))
			h.saved[f.Name()] = f
		}
	}
	return s, err
}

func (h *Coordinator) Page() string { return filepath.Join(h.Out, "hunt.html") }

func (h *Coordinator) FileOf(f Finding) string { return filepath.Join(h.Out, f.Name()+".yaml") }

// Finish shares what is left, and writes the report.
func (h *Coordinator) Finish(ctx context.Context) (Summary, error) {
	_ = os.Remove(filepath.Join(h.records(), "latest"))
	if h.shared != nil {
		if err := h.leave(ctx); err != nil {
			return Summary{}, err
		}
	}
	_ = os.Remove(h.records()) // if it is empty
	return h.write()
}

// newPage is what the report of a hunt shows.
func newPage(s Summary) reports.HuntPage {
	p := reports.HuntPage{Etcd: s.Etcd, Verdict: s.Verdict(), Runs: s.Runs, Judged: s.Judged, States: s.States, Seconds: s.Seconds}
	for _, f := range s.Findings {
		p.Findings = append(p.Findings, reports.HuntFinding{Name: f.Name(), Sign: f.Sign, Drill: f.Drill, Record: f.Record, Known: f.Known, Reason: f.Reason,
			Seen: f.Seen, Runs: f.Runs, Steps: f.Steps, Confirmed: f.Confirmed(), Settled: f.Settled, Harmless: f.Harmless})
	}
	for _, r := range s.ListReasons() {
		p.Reasons = append(p.Reasons, reports.HuntReason(r))
	}
	for _, c := range s.Curve {
		p.Curve = append(p.Curve, reports.HuntPoint{Seconds: c.Seconds, States: c.States})
	}
	return p
}
