package operation_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

// tracedRun is an operation of two steps on one adopted member. It is also that member's service, and the shared journal.
type tracedRun struct {
	voters      int // in its survey
	lab.Service `json:"-"`
	t           *testing.T
	e           *lab.Env
	calls       *ruletest.Calls
	steps       []operation.Step
	options     operation.Options
	status      lab.Status
	server      found.Server
	unread      error
	notes       []string
}

func newTracedRun(t *testing.T, calls *ruletest.Calls) *tracedRun {
	r := &tracedRun{t: t, e: env(t), calls: calls, status: lab.Status{Up: true, Leader: "1", Cluster: "c", Version: "3.6.1"}}
	r.server.PID = survey.ContainedPID
	r.server.Supervision.Immutable = true
	r.e.Spec.Adopt = &lab.Adopt{Name: "a", Confirmed: "a"}
	r.e.Shared = r
	r.e.Nodes = []*lab.Node{{Name: "m1", Etcd: lab.Etcd{Service: r, Started: map[string]string{}}}}
	r.e.Observe = func(context.Context, *lab.Cluster) []lab.Status { return []lab.Status{r.status} }
	r.e.Journal = lab.NewJournal(nil, time.Now(), func(e lab.Event) {
		if e.Kind == lab.EventNote {
			r.notes = append(r.notes, e.Text)
		}
	})
	r.steps = []operation.Step{
		{Name: "a", Do: r.trace("do a"), Undo: r.trace("undo a"), Stops: r.e.Nodes},
		{Name: "b", Before: r.trace("before b"), Do: r.trace("do b"), Verify: r.trace("verify b"), Outcome: r.trace("outcome")},
	}
	return r
}

func (r *tracedRun) trace(call string) func(context.Context, *lab.Env) error {
	return func(context.Context, *lab.Env) error { return r.calls.Add("%s", call) }
}

func (r *tracedRun) Decide(_ context.Context, _ *lab.Env, reader *survey.Reader) error {
	addVoters(reader, r.voters)
	return r.calls.Add("decide")
}
func (r *tracedRun) Refusal() error                           { return r.calls.Add("refusal") }
func (r *tracedRun) Steps(*lab.Env) ([]operation.Step, error) { return r.steps, r.calls.Add("steps") }
func (r *tracedRun) Lock(context.Context) (func(), error)     { return func() {}, r.calls.Add("lock") }
func (r *tracedRun) Save(context.Context, string) error       { return r.calls.Add("share") }
func (r *tracedRun) CheckHold(context.Context) error          { return r.calls.Add("check hold") }
func (r *tracedRun) Server() *found.Server                    { return &r.server }

func (r *tracedRun) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{Running: r.server.Runs()}, r.unread
}

func (r *tracedRun) create() operation.Operation { return r }

func (r *tracedRun) table() operation.Table {
	return operation.Table{{Name: "other", New: func() operation.Operation { return &fixed{} }}, {Name: "op", New: r.create}}
}

func (r *tracedRun) describe(err error) string {
	all, unread := operation.List(r.e.Cluster)
	return fmt.Sprintf("%s; journal %s", ruletest.Show(errors.Join(err, unread)), all)
}

func (r *tracedRun) run() string {
	return r.describe(operation.Run(r.t.Context(), r.e, "op", r, r.options))
}
func (r *tracedRun) resume() string {
	return r.describe(operation.Resume(r.t.Context(), r.e, r.table(), r.options))
}
func (r *tracedRun) rollBack() string {
	return r.describe(operation.Rollback(r.t.Context(), r.e, r.table(), r.options))
}

// kill runs the operation up to a record of its journal. The third says that the first step is done.
func (r *tracedRun) kill(records int) *tracedRun {
	calls := r.calls
	r.calls = nil
	if err := operation.Run(r.t.Context(), r.e, "op", r, operation.Options{Written: operation.Cut(records)}); !operation.WasCut(err) {
		r.t.Fatal(err)
	}
	r.calls = calls
	return r
}

func (r *tracedRun) losing(writes string, unknown error) *tracedRun {
	r.steps[0].UndoGivesUp = func(context.Context, *lab.Env) (string, error) { return writes, unknown }
	return r
}

// confirm ends the operation through the gate. meanwhile is what happens while the steps are checked.
func (r *tracedRun) confirm(direction operation.Direction, meanwhile func()) string {
	ending := &operation.Ending{Direction: direction, Table: r.table()}
	ending.Wrap = func(ctx context.Context, what string, call func(context.Context) error) error {
		if what == "check the next starts" {
			meanwhile()
		}
		return call(ctx)
	}
	offer, err := gate.Preview(r.t.Context(), r.e, ending)
	g := gate.Gate{
		Ask:  func([]gate.Offer) (int, error) { return 0, err },
		Open: func(context.Context, gate.Access) (*lab.Env, error) { return r.e, nil },
	}
	return ruletest.Show(offer.Plan, r.describe(g.Pass(r.t.Context(), offer)))
}

func openJournalRules(t *testing.T) *ruletest.Book {
	rules := ruletest.Open(t)
	rules.Mask(`-\d{8}-[\d.]{10}`, "")
	return rules
}

func TestOtherMachinesLearnOfAllButScratchWork(t *testing.T) {
	for _, c := range []struct {
		a, b   bool
		shares int
	}{{shares: 3}, {a: true, shares: 2}, {b: true, shares: 2}, {a: true, b: true, shares: 0}} {
		r := newTracedRun(t, &ruletest.Calls{})
		r.steps[0].IsScratch = c.a
		r.steps[1].IsScratch = c.b
		if said := r.run(); !strings.Contains(said, ": done]") || strings.Count(r.calls.String(), "share") != c.shares {
			t.Errorf("%+v: %s, %s", c, said, r.calls)
		}
	}
}

func TestEachFailureEndsAnOperationAndIsJournaled(t *testing.T) {
	rules := openJournalRules(t)
	rules.Sweep("checks and the backup precede the steps", func(calls *ruletest.Calls) any {
		r := newTracedRun(t, calls)
		r.options = operation.Options{Backup: r.trace("backup"), ListsBackup: true}
		return r.run()
	}, "decide; refusal; steps; check hold; backup; share; do a", "verify b; share; outcome", "op: done")
	rules.Sweep("a resume checks the next step first", func(calls *ruletest.Calls) any {
		return newTracedRun(t, calls).kill(3).resume()
	}, "before b; share; before b; do b", "!do a")
	rules.Sweep("a rollback undoes what was begun", func(calls *ruletest.Calls) any {
		return newTracedRun(t, calls).kill(2).rollBack()
	}, "undo a", "op: rolled back]")
	rules.Sweep("a dry run does nothing", func(calls *ruletest.Calls) any {
		r := newTracedRun(t, calls)
		r.steps[1].Stops = r.e.Nodes
		plan, err := operation.DryRun(t.Context(), r.e, "op", r)
		return ruletest.Show(strings.Fields(plan.Text), err)
	}, "calls: decide; steps; refusal; check hold.")
	rules.Sweep("each part of a sequence has a journal", func(calls *ruletest.Calls) any {
		r := newTracedRun(t, calls)
		r.e.Shared = nil
		r.steps = r.steps[:1]
		parts := []operation.Part{{Name: "op", Operation: r}, {Name: "op", Operation: r}}
		both := sequence{fixed: fixed{slices.Repeat(r.steps, 2)}, parts: parts}
		return r.describe(operation.Run(t.Context(), r.e, "both", both, r.options))
	}, "steps; do a; decide", "[op: done op: done]")
	rules.Sweep("an extended step does its own work first", func(calls *ruletest.Calls) any {
		r := newTracedRun(t, calls)
		err := operation.Extend(r.steps, "a", r.steps[1])
		return errors.Join(err, operation.Chain(r.steps[0].Do, r.steps[0].Verify)(t.Context(), r.e))
	}, "ok\ncalls: do a; do b; verify b.")
	rules.Check("only a step that exists can be extended", operation.Extend(nil, "c", operation.Step{}), "no step")
}

func TestARollbackLosesWritesOnlyWithConsent(t *testing.T) {
	rules := openJournalRules(t)
	killed := func() *tracedRun { return newTracedRun(t, nil).kill(3) }
	nothing := func() {}
	rules.Check("no loss needs no consent", killed().losing("", nil).rollBack(), "op: rolled back")
	rules.Check("a loss is refused", killed().losing("5 writes", nil).rollBack(), "fail: the rollback would give up 5", "1 step done")
	rules.Check("a confirmed loss", killed().losing("5 writes", nil).confirm(operation.Backward, nothing), "gives up 5", "op: rolled back")
	rules.Check("an unknown loss", killed().losing("", io.EOF).confirm(operation.Backward, nothing), "unknown number", "nothing was rolled")
	rules.Check("a resume loses nothing", killed().losing("5 writes", nil).confirm(operation.Forward, nothing), "!Loss", "op: done")

	r := newTracedRun(t, nil).kill(1).losing("5 writes", nil)
	rules.Check("a step that was not begun loses nothing", r.confirm(operation.Backward, nothing), "!Loss", "op: rolled back")
	r = killed().losing("", nil)
	rules.Check("consent doesn't cover a later loss", r.confirm(operation.Backward, func() { r.losing("1 write", nil) }), "would give up")
	r = newTracedRun(t, nil).losing("5 writes", nil)
	r.options.ConfirmLoss = func(string) error { return nil }
	r.steps[1].Do = func(context.Context, *lab.Env) error { return io.EOF }
	rules.Check("an error never costs writes", r.run(), "It was not rolled back", `in step "b"`)
	r.steps[0].NoReturn = "it serves"
	rules.Check("nothing goes back past the point of no return", r.rollBack(), "fail: op can't be rolled back past step 1")
	rules.Check("the cause keeps its verdict there", r.resume(), "error: step 2 of 2")
	r = newTracedRun(t, nil).kill(2)
	r.steps[0].NoReturn = "it serves"
	rules.Check("that point is the end of its step", r.rollBack()+fmt.Sprint(r.notes), "op: rolled back", "roll back op")
}

func TestNoStopDestroysVolatileData(t *testing.T) {
	rules := openJournalRules(t)
	volatile := func(r *tracedRun) *tracedRun {
		r.server.Volatile.Why = "its files were deleted"
		return r
	}
	rules.Check("in a new operation", volatile(newTracedRun(t, nil)).run(), "nothing was changed", "journal []")
	rules.Check("in a resume", volatile(newTracedRun(t, nil).kill(1)).resume(), "files were deleted", "0 steps done")
	rules.Check("a rollback needs no such stop", volatile(newTracedRun(t, nil).kill(1)).rollBack(), "op: rolled back")

	r := volatile(newTracedRun(t, nil).kill(3))
	r.steps[0].Undo = func(ctx context.Context, e *lab.Env) error { return e.CheckStops(ctx, e.Nodes...) }
	rules.Check("in an undo", r.rollBack(), "files were deleted", "rolling back")
	r.server.PID = 0
	r.unread = io.EOF
	rules.Check("a process that can't be seen may run", r.resume(), "process of m1: EOF", "rolling back")
	r.unread = nil
	rules.Check("a stopped member has nothing to lose", r.resume(), "op: rolled back")
}

func TestARollbackNamesWhatIsNotAsBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rules := openJournalRules(t)
		same := func(*tracedRun) {}
		removed := func(r *tracedRun) { r.status.Absent = true }
		leaderless := func(r *tracedRun) { r.status.Leader = "" }
		stopped := func(r *tracedRun) { r.status.Up, r.server.PID = false, 0 }
		silent := func(r *tracedRun) { r.status.Up, r.unread = false, io.EOF }
		compare := func(before, after func(*tracedRun)) string {
			r := newTracedRun(t, nil)
			before(r)
			after(r.kill(3))
			start := time.Now()
			return fmt.Sprint(r.rollBack(), " waited ", time.Since(start), " ", r.notes[len(r.notes)-1])
		}
		rules.Check("removed", compare(same, removed), "is no longer a member", "not everything is as before")
		rules.Check("stopped", compare(same, stopped), "was running, and is stopped")
		rules.Check("silent", compare(same, silent), "can't be checked")
		rules.Check("leaderless", compare(same, leaderless), "had a leader, and has none")
		rules.Check("restored", compare(same, func(r *tracedRun) { r.status.Cluster = "d" }), "is in cluster d")
		rules.Check("upgraded", compare(same, func(r *tracedRun) { r.status.Version = "3.7.0" }), "runs 3.7.0")
		rules.Check("not recorded", compare(same, func(r *tracedRun) { r.e.Nodes[0].Etcd.Service = nil }), "were not compared")
		for _, state := range []func(*tracedRun){same, removed, leaderless, stopped, silent} {
			rules.Check("a member that is as it was", compare(state, same), "op: rolled back]")
		}
	})
}

func TestOnlyAKnownJournalIsContinued(t *testing.T) {
	rules := openJournalRules(t)
	r := newTracedRun(t, nil)
	rules.Check("without a journal", r.resume(), "fail: lab test has no unfinished")
	rules.Check("nothing to close", errors.Join(operation.Abandon(r.e.Cluster, ""), operation.Supersede(r.e.Cluster, "x")), "ok")
	rules.Check("an idle cluster is not busy", operation.RefuseBusy(t.Context(), r.e.Cluster), "ok")
	r.options.Written = func(int) error { return operation.RefuseBusy(t.Context(), r.e.Cluster) }
	rules.Check("a locked one is", r.run(), "another process")
	rules.Check("and one with an open journal", operation.RefuseBusy(t.Context(), r.e.Cluster), "unfinished operation")
	rules.Check("superseded", r.describe(operation.Supersede(r.e.Cluster, "x")), "then superseded by x")
	rules.Check("ended elsewhere", r.describe(operation.MarkEndedElsewhere(r.kill(3).e.Cluster)), "on another machine")
	rules.Check("abandoned", r.describe(operation.Abandon(r.kill(3).e.Cluster, "")), "rolled back]")

	r = newTracedRun(t, nil).kill(5)
	rules.Check("an unknown operation", operation.Resume(t.Context(), r.e, nil, r.options), "has no operation")
	r.steps[1].Name = "c"
	rules.Check("another step", r.resume(), `step 2 is not "b"`)
	r.steps = r.steps[:1]
	rules.Check("fewer steps", r.resume(), `step 2 is not "b"`)
	r.steps[0].Name = ""
	rules.Check("a step without a name", r.resume(), `named ""`)

	rules.Mask(`error: .*damaged.ndjson.*`, "error: damaged.ndjson")
	write := func(text string) {
		if err := os.WriteFile(filepath.Join(operation.JournalDir(r.e.Cluster), "damaged.ndjson"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(`{"mark":"plan","name":"op","at":"2999-01-01T00:00:00Z","plan":7}` + "\n")
	rules.Check("a plan that can't be read", r.resume(), "its plan: json")
	write("x\nx\n")
	rules.Check("a damaged journal is not resumed", operation.Resume(t.Context(), r.e, r.table(), r.options), "damaged.ndjson")
	rules.Check("and lets nothing else begin", operation.RefuseUnfinished(r.e.Cluster), "damaged.ndjson")
}

// wholeChange performs an operation as its only part.
type wholeChange struct{ part *tracedRun }

func (wholeChange) Plan(context.Context, *lab.Env) (gate.Plan, error) { return gate.Plan{}, nil }

func (c wholeChange) Apply(ctx context.Context, permit gate.Permit) error {
	return operation.RunPart(ctx, permit, "op", c.part, c.part.options)
}

func TestAPartGivesUpOnlyWhatWasCompared(t *testing.T) {
	rules := openJournalRules(t)
	r := newTracedRun(t, nil)
	pass := func() error { return gate.PassUnasked(t.Context(), r.e, wholeChange{r}) }
	rules.Check("without a loss", pass(), "ok")
	r.steps[0].GivesUp = "5 writes"
	rules.Check("with a loss", pass(), "fail: op was not begun: op would give up 5 writes")
	r.options.Planned = func(string, []operation.Step) error { return nil }
	rules.Check("with a comparison", pass(), "ok")
	r.voters = 5
	r.steps[0].Acts = []lab.Act{lab.NewAct(lab.VerbStop, "v1", "v2", "v3")}
	r.steps[1].Acts = []lab.Act{lab.NewAct(lab.VerbStart, "v1", "v2", "v3")}
	rules.Check("without a quorum", pass(), "step 1 (a) would lose quorum: 2 of 5 voting members up, NO QUORUM")

	change := operation.Change{Name: "op", New: r.create, BreakQuorum: true, Backup: r.trace("backup")}
	rules.Check("the plan has the loss", ruletest.Show(change.Plan(t.Context(), r.e)), "Writes:[5 writes]", "gives up 5", "tolerates 2")
	rules.Check("a backup is listed only on request", change.ListSteps(), "[a b]")
}
