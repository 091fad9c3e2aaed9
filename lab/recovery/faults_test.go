package recovery_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

// Each operation is run again and again while a client writes, until each of its calls to a host has failed in
// each way: also those of its resume and its rollback. After each run, all acknowledged writes are served or were
// given up by name and are on a disk, the steps were those of the plan, and the cluster serves or there is advice.
//
// ETCDRILL_FAULTS=N tries one of N failures, chosen by ETCDRILL_SEED.
//
//test:needs faults
func TestOperationsSurviveFailingHosts(t *testing.T) {
	every, _ := strconv.ParseUint(os.Getenv("ETCDRILL_FAULTS"), 10, 64)
	if every == 0 {
		t.Skip("make test-faults runs it; it takes minutes")
	}
	seed := testenv.Seed()
	for _, k := range recovery.Operations() {
		for _, c := range faultCases()[k.Name] {
			parts := max(1, c.parts)
			for share := range parts {
				name := strings.TrimSuffix(k.Name+"-"+c.variant, "-")
				if parts > 1 {
					name += fmt.Sprint("-", share+1)
				}
				t.Run(name, func(t *testing.T) {
					if c.needs != "" && !testenv.Requires(c.needs) {
						t.Skipf("make test-faults ALL=1 runs it; it needs %s", c.needs)
					}
					t.Parallel()
					p := &points{seed: seed, every: every * parts, share: share, seen: map[string]bool{}, tried: map[string]bool{}}
					random, runs := rand.New(rand.NewPCG(seed, p.draw(t.Name()))), 0
					for more := true; more; {
						f := &faultyLab{faultCase: c, t: t, kind: k, points: p, random: random}
						f.with(func() { more = f.explore(&runs) })
					}
					t.Logf("seed %d: %d calls, %d failures, %d runs", seed, len(p.seen), len(p.tried), runs)
				})
			}
		}
	}
}

// explore runs the operation until it is done. It returns false if no failure is left to try.
func (f *faultyLab) explore(runs *int) (more bool) {
	if f.down { // otherwise the plan depends on who leads
		op := f.newOperation()
		testenv.Must(f.t, op.Decide(f.t.Context(), f.Env, survey.New(f.Env)))
		if late, ok := op.(operation.LateBackup); ok {
			late.TakeOverBackup()
		}
		steps, err := op.Steps(f.Env)
		testenv.Must(f.t, err)
		f.dryRun = recovery.StepNames(steps)
	}
	for n := 1; ; n++ {
		*runs++
		tried := len(f.points.tried)
		f.story = nil
		changed, done := f.trial()
		if f.needs != "" { // these take an hour
			f.t.Logf("run %d: %d calls, %d failures", *runs, len(f.points.seen), len(f.points.tried))
		}
		if len(f.points.tried) == tried {
			if !done {
				f.fail("nothing failed, and the operation is not done")
			}
			return false
		}
		// Data that rollbacks keep piles up.
		if done || changed && (f.once || n > 20) {
			if !done && f.down { // the writes can be read only after it
				_, err := f.command(nil, "operation", f.perform)
				testenv.Must(f.t, err)
				f.verify(true)
			}
			return true
		}
	}
}

func (f *faultyLab) fail(format string, args ...any) {
	f.t.Helper()
	f.t.Logf("seed %d:\n%s", f.points.seed, strings.Join(f.story, "\n"))
	f.t.Fatalf(format, args...)
}

// trial runs the operation once, and then resume or rollback until it has ended. changed says that it has
// begun, and done that it has reached its goal.
func (f *faultyLab) trial() (changed, done bool) {
	before, ran := f.journals(), f.running()
	f.plans = nil
	injected, err := f.command(f.points, "operation", f.perform)
	if err != nil && !injected {
		f.fail("it failed by itself: %v", err)
	}
	testenv.Must(f.t, os.Rename(f.input, f.input+".gone"))
	for open := f.unfinished(); open != nil; open = f.unfinished() {
		if !errors.Is(err, errKilled) && !errors.As(err, new(*operation.LossError)) && !strings.Contains(fmt.Sprint(err), "`resume`") {
			f.fail("%s, and the message doesn't say how to continue", open)
		}
		if errors.Is(err, errKilled) {
			f.waitForWrite()
		}
		err = f.finish(*open)
	}
	testenv.Must(f.t, os.Rename(f.input+".gone", f.input))

	journals := f.journals()[len(before):]
	if len(journals) == 0 {
		if err == nil {
			f.fail("it passed without a journal")
		}
		return false, false
	}
	f.verifyPlan(journals)
	last := journals[len(journals)-1]
	done = !last.Back && len(f.begun(journals)) == len(f.plans[0])
	if now := f.running(); last.Back && !f.once && !slices.Equal(now, ran) {
		f.fail("after the rollback etcd runs on %q, and before the operation on %q", now, ran)
	}
	f.verify(done)
	if f.check != nil {
		f.check(f, done)
	}
	return true, done
}

func (f *faultyLab) newOperation() operation.Operation {
	if f.build != nil {
		return f.build(f)
	}
	op := f.kind.New()
	testenv.Must(f.t, labtest.Fill(op, strings.Fields(strings.ReplaceAll(f.args, "INPUT", f.input))...))
	return op
}

func (f *faultyLab) perform(ctx context.Context, e *lab.Env, o operation.Options) error {
	o.BreakQuorum, o.Planned = true, func(_ string, steps []operation.Step) error {
		f.plans = append(f.plans, steps)
		return nil
	}
	return f.kind.Perform(ctx, e, f.newOperation(), o)
}

// finish resumes or rolls back. Unless a host fails again, it must end the operation or be refused for a reason.
func (f *faultyLab) finish(open operation.State) error {
	way, how := "resume", operation.Resume
	if f.random.IntN(5) == 0 {
		way, how = "rollback", operation.Rollback
	}
	yes := f.random.IntN(2) == 0
	injected, err := f.command(f.points, way, func(ctx context.Context, e *lab.Env, o operation.Options) error {
		if yes {
			o.ConfirmLoss = func(writes string) error {
				f.story, f.agreed = append(f.story, "  yes to: "+writes), true
				return nil
			}
		}
		return how(ctx, e, recovery.Operations(), o)
	})
	var loss *operation.LossError
	final := slices.ContainsFunc(slices.Concat(f.plans...), func(s operation.Step) bool { return s.NoReturn != "" && slices.Contains(open.Done, s.Name) })
	switch {
	case err == nil, injected, errors.As(err, &loss):
	case way == "rollback" && final:
	case way == "resume" && len(open.Done) == 0 && !open.Back && strings.Contains(f.args, "INPUT") && f.unfinished() == nil: // its input was never copied
	default:
		f.fail("%s failed by itself: %v", way, err)
	}
	return err
}

// command runs a command as a process of its own would. injected says whether a call to a host has failed.
func (f *faultyLab) command(at *points, name string, do func(context.Context, *lab.Env, operation.Options) error) (injected bool, err error) {
	c, err := f.driver.Open(f.t.Context(), f.ID)
	testenv.Must(f.t, err)
	var journals map[string][]byte // at its death
	p := &process{points: at, failed: f.waitForWrite, kill: func() { journals = readFiles(operation.JournalDir(c)) }}
	p.intercept(c)
	eyes := &etcd.Observer{}
	defer func() { testenv.Must(f.t, eyes.Close()) }()
	noBackupFirst := func(context.Context, *lab.Env) error { return nil } // only one that is a step is saved
	options := operation.Options{Wrap: p.wrap, Backup: noBackupFirst, BackupMayFollow: true}
	err = do(f.t.Context(), &lab.Env{Cluster: c, Observe: eyes.Look}, options)

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead { // it wrote nothing more
		for file := range readFiles(operation.JournalDir(c)) {
			if data, was := journals[file]; was {
				testenv.Must(f.t, os.WriteFile(file, data, 0o600))
			} else {
				testenv.Must(f.t, os.Remove(file))
			}
		}
		err = errKilled
	}
	f.story = append(append(f.story, p.injected...), fmt.Sprintf("%s: %v", name, err))
	if len(p.unlimited) > 0 {
		f.fail("no timeout ends %s", p.unlimited[0])
	}
	return len(p.injected) > 0, err
}

func readFiles(dir string) map[string][]byte {
	files, _ := filepath.Glob(filepath.Join(dir, "*.ndjson"))
	out := map[string][]byte{}
	for _, file := range files {
		out[file], _ = os.ReadFile(file)
	}
	return out
}

func (f *faultyLab) journals() []operation.State {
	all, err := operation.List(f.Cluster)
	testenv.Must(f.t, err)
	return all
}

func (f *faultyLab) unfinished() *operation.State {
	open, err := operation.Unfinished(f.Cluster)
	testenv.Must(f.t, err)
	return open
}

// begun lists the steps that journals have begun.
func (f *faultyLab) begun(journals []operation.State) (steps []string) {
	for _, j := range journals {
		records, err := lab.ReadLines[operation.Record](filepath.Join(operation.JournalDir(f.Cluster), j.ID+".ndjson"))
		testenv.Must(f.t, err)
		for _, r := range records {
			if r.Mark == "begin" {
				steps = append(steps, r.Step)
			}
		}
	}
	return slices.Compact(steps)
}

// verifyPlan verifies that one plan was confirmed, and that no other step was begun.
func (f *faultyLab) verifyPlan(journals []operation.State) {
	if len(f.plans) != 1 {
		f.fail("%d plans were confirmed, want 1", len(f.plans))
	}
	if got := recovery.StepNames(f.plans[0]); f.dryRun != nil && !slices.Equal(got, f.dryRun) {
		f.fail("a failed call has changed the plan to %q, from %q", got, f.dryRun)
	}
	for i, step := range f.begun(journals) {
		if i >= len(f.plans[0]) || f.plans[0][i].Name != step {
			f.fail("step %d, %s, is not in the plan", i+1, step)
		}
	}
}

// verify verifies the cluster and the writes after a run.
func (f *faultyLab) verify(done bool) {
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*time.Minute)
	defer cancel()
	if f.down && !done {
		if advice := incident.AdviseIfDown(ctx, f.Env); len(advice) > 0 && !advice[0].Changes() {
			f.fail("the cluster does not serve, and the advice is %+v", advice)
		}
		return
	}
	lost, err := f.findLost(ctx)
	if err != nil {
		f.fail("the cluster does not serve: %v", err)
	}
	planned := done && slices.ContainsFunc(slices.Concat(f.plans...), func(s operation.Step) bool { return s.GivesUp != "" })
	onDisk := ""
	if len(lost) > 0 {
		onDisk = f.readDisks(ctx)
	}
	for _, w := range lost {
		if named := cmp.Or(w.givenUp, w.cluster == f.first && planned, w.cluster != f.first && f.agreed); !named {
			f.fail("%s was acknowledged by cluster %x and is not served. No plan or question has named it", w.key, w.cluster)
		}
		if w.givenUp = true; !strings.Contains(onDisk, w.key) {
			f.fail("%s was acknowledged by cluster %x and is on no disk", w.key, w.cluster)
		}
	}
	f.agreed = false
}
