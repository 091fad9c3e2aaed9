package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// Options say how Run performs a drill.
type Options struct {
	// Parts are what the engine works with; nil: NewParts().
	Parts  *Parts
	Out    string // directory that gets a directory per run; made when absent
	ID     string // name of the run, see NewID; empty: a new one
	Seed   uint64
	Keep   Keep
	Tell   func(lab.Event) // gets every event as it happens, one at a time; may be nil
	Ask    Ask             // asks the questions of the drill; nil: it continues at once
	Reveal Reveal          // shows their answers; nil: it continues at once
	// HandOver lets people do the exercises of the drill; nil: the run performs their solutions.
	HandOver HandOver
	// Apps allows the drill to run programs on this machine: its applications, probes and `run` steps. Set it to
	// apps.Start of package drivers/apps, for drills that you trust. With nil, such a drill is refused.
	Apps lab.AppStarter
	// RecordLogs records the ends of the members' raft logs, as a lesson always does. It has no effect on a lab that may
	// hold a user's data.
	RecordLogs bool
	// Overtime is how long a check goes on looking after it has failed its `within`, if a fault came before it. The step fails
	// all the same, and its report says whether it has held too late, or never.
	Overtime time.Duration
	// Then runs after the steps, while the lab is up, and may run more of them; may be nil.
	Then func(ctx context.Context, s *Session) error
	// Command, Repeat and Environment are recorded: see lab.RunInfo.
	Command     []string
	Repeat      []string
	Environment map[string]string
}

// Keep says whether a lab stays after its drill.
type Keep string

// When a lab stays.
const (
	KeepNever     Keep = "never"
	KeepOnFailure Keep = "on-failure" // when the verdict is anything but pass or skip
	KeepAlways    Keep = "always"
)

// NewID names a run after its drill, its start and its seed.
func NewID(drill string, start time.Time, seed uint64) string {
	return fmt.Sprintf("%s-%s-%04x", drill, start.UTC().Format("20060102-150405"), seed&0xffff)
}

// The deadlines of a run's phases.
const (
	deadlineUp       = 5 * time.Minute // three control planes by kubeadm on a busy machine
	deadlineHealthy  = 30 * time.Second
	deadlineHealAll  = 2 * time.Minute
	deadlineStopLoad = 60 * time.Second // and read everything back
	deadlineDown     = time.Minute
)

// Run performs a drill on a driver and records everything in Out/ID:
// events.ndjson, history.jsonl, metrics.ndjson and, of every node, logs and configuration. The
// report is computed from those files.
//
// If ctx ends, the run is interrupted: faults are healed and the lab is removed
// all the same, and the report says so. If the record can't be written, the
// report covers what was recorded, and its verdict is error. Run returns an
// error only if there is no report at all.
func Run(ctx context.Context, d *lab.Drill, drv lab.Driver, o Options) (*lab.Report, error) {
	parts := o.Parts
	if parts == nil {
		parts = NewParts()
	}
	o.ID = cmp.Or(o.ID, NewID(d.Name, time.Now(), rand.Uint64())) // two runs of a second may have one seed
	dir := filepath.Join(o.Out, o.ID)
	if err := os.MkdirAll(o.Out, 0o755); err != nil {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return nil, err
	}
	link := filepath.Join(o.Out, "latest")
	_ = os.Remove(link) // If this run is killed, an earlier one must not stand for it.
	start := time.Now()
	events, err := os.OpenFile(filepath.Join(dir, "events.ndjson"), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	journal := lab.NewJournal(events, start, o.Tell)
	journal.KeepOut(collectSecrets(d, o.Command))
	history, err := lab.NewHistory(filepath.Join(dir, "history.jsonl"), start)
	if err != nil {
		return nil, errors.Join(err, journal.Close())
	}
	r := &run{drill: d, driver: drv, parts: parts, opts: o, dir: dir, journal: journal, history: history}
	journal.Add(lab.Event{Kind: lab.EventRun, Run: &lab.RunInfo{ID: o.ID, Drill: hideNamedSecrets(d, o.Command), Driver: drv.Name(),
		Seed: o.Seed, Command: o.Command, Repeat: o.Repeat, Environment: o.Environment}})
	verdict, err := r.perform(ctx)
	broken := errors.Join(history.Close(), r.metricsError)
	if broken != nil { // The journal says so, or else what is left of the record could pass later.
		r.halted = true
		verdict, err = lab.Error, errors.Join(fmt.Errorf("the run's record is incomplete: %w", broken), err)
	}
	end := lab.Event{Kind: lab.EventEnd, Verdict: verdict, Lines: judge.CountLines(dir), HistorySum: history.Sum()}
	if err != nil {
		end.Error = err.Error()
	}
	switch {
	case ctx.Err() != nil:
		end.Text = lab.EndInterrupted
	case r.halted:
		end.Text = lab.EndHalted
	}
	journal.Add(end)
	broken = errors.Join(broken, journal.Close())
	os.Remove(link)
	os.Symlink(o.ID, link) // a convenience; some filesystems have none
	report, err := parts.Judge(context.WithoutCancel(ctx), dir)
	if broken == nil {
		return report, err
	}
	broken = lab.ExplainFullDisk(o.Out, fmt.Errorf("the run's record is incomplete: %w", broken))
	if err != nil {
		return nil, errors.Join(broken, err)
	}
	// What it has may look good, and what is missing is not known.
	report.Verdict, report.Reason = lab.Error, broken.Error()
	return report, nil
}

type run struct {
	drill   *lab.Drill
	driver  lab.Driver
	parts   *Parts
	opts    Options
	dir     string
	journal *lab.Journal
	history *lab.History
	halted  bool // by the lab, see Cluster.Halts, or by a record that could not be written

	labBegun     time.Time
	metricsError error
}

func (r *run) phase(name string) { r.journal.Add(lab.Event{Kind: lab.EventPhase, Text: name}) }

// perform does what the drill says, from top to bottom. It returns the verdict of
// the steps; what the judges find in the history comes on top.
func (r *run) perform(ctx context.Context) (verdict lab.Verdict, err error) {
	if err := drill.CheckAdopted(r.drill); err != nil {
		return lab.Error, err
	}
	if r.opts.Apps == nil && len(r.drill.ListCommands()) > 0 {
		return lab.Error, errors.New("the drill runs commands on this machine, which this run doesn't allow. Use `etcdrill run --allow-commands`, or Options.Apps in Go")
	}
	if err := r.drill.Cluster.Valid(); err != nil { // the file was valid, but not with the options of this run
		return lab.Skipped, fmt.Errorf("not possible with these options: %w", err)
	}
	if lacks := r.driver.Capabilities(ctx).Lacks(r.drill.AllNeeds()); len(lacks) > 0 {
		if r.drill.Cluster.Slower > 1 && r.driver.Capabilities(ctx).Lacks([]lab.Capability{lab.CapMembers}) != nil {
			lacks = append(lacks, "--slow needs that too, because it changes etcd's heartbeat and election timeout")
		}
		return lab.Skipped, fmt.Errorf("not possible with driver %s here: %s", r.driver.Name(), strings.Join(lacks, "; "))
	}
	lasting := context.WithoutCancel(ctx) // for all that must happen however the run ends

	r.phase("up")
	c, err := r.startLab(ctx)
	if err != nil {
		r.removeLab(lasting, lab.Error)
		return lab.Error, fmt.Errorf("could not bring the lab up: %w", err)
	}
	var cleanup error
	ctx, stop := stopWithLab(ctx, c)
	defer func() {
		if why := stop(); why != nil {
			// What the loss of the lab did to the steps is no finding.
			r.halted = true
			verdict, err = lab.Error, errors.Join(fmt.Errorf("the drill was stopped: %w", why), cleanup)
		}
		r.saveFiles(lasting, c)
		r.removeLab(lasting, verdict)
	}()
	// Of some hosts it is known only now what can be done there.
	if lacks := c.Capabilities.Lacks(r.drill.AllNeeds()); len(lacks) > 0 {
		what := cmp.Or(c.Spec.Target().Adopt.Name, "this lab")
		return lab.Skipped, fmt.Errorf("not possible with %s: %s", what, strings.Join(lacks, "; "))
	}
	if err := drill.CheckFits(r.drill, c); err != nil {
		return lab.Skipped, err
	}
	r.fitElection(c)
	session := &Session{Cluster: c, Parts: r.parts, Journal: r.journal, Cleanups: OpenCleanupLog(c.Dir), Seed: r.opts.Seed, Ask: r.opts.Ask, HandOver: r.opts.HandOver, Held: &lab.Held{}}
	defer session.Held.Close()
	session.overtime = r.opts.Overtime
	if c.Spec.Target().CanDestroy && cmp.Or(r.opts.Keep, KeepNever) == KeepNever {
		session.abandoned = ctx
	}
	for step := range r.drill.Each {
		session.claimKeys(step) // a watch comes before the writes that it waits for
	}
	if err := r.prepareData(ctx, session); err != nil {
		return lab.VerdictOf(err), err
	}
	defer r.watch(ctx, c)()

	r.phase("steady")
	if err := r.checkState(ctx, session, "start", lab.End{Voters: c.Spec.Members}); err != nil {
		// A cluster that is unhealthy before the first step says nothing about
		// etcd's behaviour under faults.
		return lab.Error, fmt.Errorf("the cluster is not healthy before the drill: %w", err)
	}
	if err := r.prepareSteps(ctx, session); err != nil {
		return lab.Error, err
	}
	stopMetrics, err := r.recordMetrics(ctx, session)
	if err != nil {
		return lab.Error, err
	}
	defer stopMetrics()
	logs := r.recordLogs(ctx, session)
	defer logs.stop()
	if err := r.startLoad(ctx, session); err != nil {
		return lab.Error, errors.Join(err, r.stopLoad(lasting, session))
	}

	steps, exited := context.WithCancelCause(ctx) // by an application that ends
	defer exited(nil)
	if err := r.startApps(ctx, session, exited); err != nil {
		return lab.Error, errors.Join(err, session.closeApps(), r.stopLoad(lasting, session))
	}

	noteRestarts := r.watchComponents(ctx, c)
	metrics.FindRecorder(session.Held).Begin(ctx, metrics.AllSteps)
	r.phase("steps")
	for i := range r.drill.Steps {
		s := &r.drill.Steps[i]
		if err = session.RunStep(steps, s, fmt.Sprint(i+1)); err != nil {
			err = r.locateError(s, err)
			break
		}
		logs.sampleAfter(steps, i)
		if err = r.revealAnswers(steps, session, i+1); err != nil {
			break
		}
	}

	if err == nil && r.opts.Then != nil {
		err = r.opts.Then(steps, session)
	}
	if err == nil {
		err = session.awaitArmed(ctx, "")
	}

	r.phase("heal")
	healed := within(lasting, c.Timeout(deadlineHealAll)+c.StartDelay, session.HealAll)
	if err == nil && healed == nil {
		session.awaitConsequences(steps)
	}
	noteRestarts()

	r.phase("end")
	cleanup = errors.Join(healed, session.closeApps(), r.stopLoad(lasting, session))
	if err == nil {
		err = lab.FindCause(steps)
	}
	session.Held.Close()
	if err == nil && healed == nil && r.drill.End.Skip == "" && ctx.Err() == nil {
		err = r.checkState(ctx, session, "end", r.expectedEnd(ctx, session))
	}
	if err == nil {
		err = ctx.Err()
	}
	return weighCleanup(err, cleanup)
}

func (r *run) locateError(s *lab.Step, err error) error {
	return fmt.Errorf("%s:%d: %s %s: %w", filepath.Base(r.drill.File), s.Line, s.Kind, s.Name, err)
}

// weighCleanup adds what went wrong after the steps. Of that, only the death of a member is a finding of the drill.
func weighCleanup(err, cleanup error) (lab.Verdict, error) {
	verdict := lab.VerdictOf(err)
	death, died := errors.AsType[deathError](cleanup)
	switch {
	case errors.As(err, new(deathError)) && (died || errors.Is(cleanup, errNoQuorum)):
		return verdict, err
	case died && !errors.Is(err, context.Canceled):
		verdict = lab.Worst(verdict, lab.VerdictOf(death))
	case cleanup != nil:
		verdict = lab.Worst(verdict, lab.Error)
	}
	return verdict, errors.Join(err, cleanup)
}

// fitElection stretches the limits of a drill that was written for a shorter election timeout than an adopted cluster has.
// The record gets the changed drill, because the judge goes by the last one.
func (r *run) fitElection(c *lab.Cluster) {
	fitted, times := drill.FitElection(r.drill, c.Spec)
	if times == 1 {
		return
	}
	r.drill = fitted
	text := fmt.Sprintf("the election timeout is %s, so the drill's time limits are %d times as long", c.Spec.Election, times)
	r.journal.Add(lab.Event{Kind: lab.EventProgress, Text: text})
	r.journal.Add(lab.Event{Kind: lab.EventFitted, Run: &lab.RunInfo{Drill: fitted}})
}

// watch journals every change of a member's status until stop is called.
func (r *run) watch(ctx context.Context, c *lab.Cluster) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() { defer close(ended); r.parts.Watch(ctx, c, r.journal) }()
	return func() { cancel(); <-ended }
}

func (r *run) prepareSteps(ctx context.Context, s *Session) error {
	for step := range r.drill.Each {
		p, ok := step.Args.(lab.Preparer)
		if !ok {
			continue
		}
		if err := p.Prepare(ctx, s.NewEnv(step.Name)); err != nil {
			return fmt.Errorf("%s %s: %w", step.Kind, step.Name, err)
		}
	}
	return nil
}

// startLoad starts the clients and lets them warm up; nothing without a load.
func (r *run) startLoad(ctx context.Context, s *Session) (err error) {
	if r.drill.Load == nil {
		return nil
	}
	if s.Load, err = r.parts.Load(ctx, s.Cluster, *r.drill.Load, r.history, r.journal, r.opts.Seed); err != nil {
		return fmt.Errorf("could not put load on the cluster: %w", err)
	}
	return warmUp(ctx, s.Load, *r.drill.Load)
}

// stopLoad ends the clients after they have read everything back.
func (r *run) stopLoad(ctx context.Context, s *Session) error {
	if s.Load == nil {
		return nil
	}
	limit := s.Cluster.Timeout(deadlineStopLoad)
	if r.drill.HasRunbook() && etcd.ServesNow(ctx, s.Cluster) != nil {
		limit = s.long(3 * time.Second) // the repair has failed, and nothing else will bring the cluster back
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	isHopeless := func(ctx context.Context, now census) error { return lacksQuorum(ctx, s.Cluster, now) }
	if err := s.awaitHealth(ctx, "read everything back", isHopeless, s.Load.Stop); err != nil {
		return fmt.Errorf("the load could not read everything back: %w", err)
	}
	return nil
}

// checkState compares the cluster with what is wanted of it, as a step of its own
// in the record.
func (r *run) checkState(ctx context.Context, s *Session, index string, want lab.End) error {
	c := s.Cluster
	j := r.journal.At(index, "")
	j.Add(lab.Event{Kind: lab.EventStep, StepKind: "check", Name: "state",
		Text: fmt.Sprintf("voters: %d, learners: %d, one leader, no alarm, equal hashes", want.Voters, want.Learners)})
	start := time.Now()
	isHopeless := func(_ context.Context, now census) error {
		if expected := want.Voters + want.Learners; now.alive < expected {
			return cmp.Or(now.explainDeath(), lab.Failf("only %d of %s run", now.alive, lab.Counted(expected, "member")))
		}
		return nil
	}
	err := within(ctx, c.Timeout(deadlineHealthy), func(ctx context.Context) error {
		return s.awaitHealth(ctx, "check the cluster", isHopeless, func(ctx context.Context) error { return r.parts.Final(ctx, c, want) })
	})
	if index == "end" {
		err = explainEnd(err)
	}
	e := lab.Event{Kind: lab.EventDone, Verdict: lab.VerdictOf(err), Sign: lab.SignOf(err), Seconds: time.Since(start).Seconds()}
	if err != nil {
		e.Error = err.Error()
	}
	j.Add(e)
	return err
}
