package engine_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// The world is a driver and a cluster in memory, for testing the engine: what
// is broken in it is a set of words, and everything that happens is told.
type world struct {
	t      *testing.T
	dir    string
	out    string // It gets the record of the run.
	mu     sync.Mutex
	broken map[string]bool
	told   []string
	caps   lab.Capabilities
	upErr  error
	kept   bool
	labs   map[string]bool
	stays  []string // what Down does not get rid of

	forbids func(member, fault string) bool
	halts   []func(context.Context) error
}

func newWorld(t *testing.T) *world {
	return &world{t: t, dir: t.TempDir(), out: filepath.Join(t.TempDir(), "runs"), broken: map[string]bool{}, labs: map[string]bool{},
		caps: lab.Capabilities{lab.CapSignal: "", lab.CapMembers: "", lab.CapChange: ""}}
}

func (w *world) tell(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.told = append(w.told, fmt.Sprintf(format, args...))
}

func (w *world) set(name string, broken bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.broken[name] = broken
}

func (w *world) is(name string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.broken[name]
}

func (w *world) Name() string                                  { return "world" }
func (w *world) Capabilities(context.Context) lab.Capabilities { return w.caps }
func (w *world) Up(_ context.Context, id string, s lab.Spec) (*lab.Cluster, error) {
	if w.upErr != nil {
		return nil, w.upErr
	}
	w.tell("up %d", s.Members)
	w.labs[id] = true
	c := &lab.Cluster{ID: id, Driver: "world", Spec: s, Dir: w.dir, Forbids: w.forbids, Halts: w.halts, Capabilities: w.caps}
	for i := range s.Members + s.Spares {
		name := fmt.Sprintf("m%d", i+1)
		h := &ruletest.Host{Files: map[string]string{"etcd.yaml": "name: " + name}}
		c.Nodes = append(c.Nodes, &lab.Node{Name: name, Host: h, Etcd: lab.Etcd{Service: proc{w}, Config: "etcd.yaml"}})
	}
	return c, nil
}
func (w *world) Open(context.Context, string) (*lab.Cluster, error) { return nil, fs.ErrNotExist }
func (w *world) Keep(context.Context, string) error                 { w.kept = true; return nil }
func (w *world) Down(_ context.Context, id string) error {
	w.tell("down")
	if len(w.stays) == 0 {
		delete(w.labs, id)
	}
	return nil
}
func (w *world) ListLabs(context.Context) ([]lab.FoundLab, error) {
	var out []lab.FoundLab
	for id := range w.labs {
		out = append(out, lab.FoundLab{ID: id, What: w.stays})
	}
	return out, nil
}

type proc struct{ w *world }

func (proc) Start(context.Context) error                     { return nil }
func (proc) Stop(context.Context) error                      { return nil }
func (proc) Signal(context.Context, string) error            { return nil }
func (proc) State(context.Context) (lab.ServiceState, error) { return lab.ServiceState{}, nil }
func (p proc) Log(context.Context, int) ([]byte, error) { // all that has happened
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return []byte(strings.Join(p.w.told, "\n") + "\n"), nil
}

// The actions, faults and checks of the world.

type act struct {
	w     *world
	Say   string        `need:"yes" doc:"what to say"`
	Fail  string        `doc:"how it goes wrong: exit, find, error, panic"`
	Takes time.Duration `doc:"how long it takes"`
}

// work is an action with limits of its own.
type work act

func (*work) Doc() string                                { return "works" }
func (*work) LimitsSteps()                               {}
func (k *work) Do(ctx context.Context, e *lab.Env) error { return (*act)(k).Do(ctx, e) }

func (*act) Doc() string { return "says something" }
func (a *act) Do(ctx context.Context, e *lab.Env) error {
	a.w.tell("say %s", a.Say)
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(a.Takes):
	}
	switch a.Fail {
	case "exit":
		refusal := &lab.ExitError{Code: 1, Output: lab.Output{Stderr: []byte("no luck\n")}}
		_, err := e.Run(ctx, &ruletest.Host{Broken: refusal}, lab.Cmd{Argv: []string{"false"}})
		return err
	case "find":
		return lab.Failf("found it wanting")
	case "error":
		return errors.New("could not look")
	case "panic":
		panic("at the disco")
	}
	return nil
}

type fault struct {
	w      *world
	Member lab.Selector  `default:"leader" doc:"members"`
	Fail   string        `doc:"inject, dull (does nothing), or sticky (cannot be healed)"`
	Proof  time.Duration `doc:"how long it takes to prove the effect"`
	Late   bool          `doc:"it is in force only once it is proved"`
}

// renamed is a fault of names.
type renamed struct{ fault }

func (*renamed) Needs() []lab.Capability { return []lab.Capability{lab.CapDNS} }

func (f *fault) StartsLate() bool { return f.Late }

func (*fault) Doc() string             { return "breaks" }
func (*fault) Needs() []lab.Capability { return []lab.Capability{lab.CapSignal} }
func (f *fault) Inject(_ context.Context, e *lab.Env) error {
	open, err := engine.OpenCleanupLog(f.w.dir).Pending()
	if err != nil || len(open) == 0 || open[0].Owner != e.Owner {
		f.w.t.Errorf("inject before the cleanup was recorded: log %v, %v", open, err)
	}
	if f.Fail == "refuse" {
		return &lab.UnchangedError{Reason: "nothing to break"}
	}
	f.w.tell("inject %s", f.Member.Names[0])
	if f.Fail != "dull" {
		f.w.set(f.Member.Names[0], true)
	}
	if f.Fail == "inject" {
		return errors.New("half way")
	}
	return nil
}
func (f *fault) Verify(ctx context.Context, _ *lab.Env) (lab.Effect, error) {
	if f.Proof > 0 && f.w.is(f.Member.Names[0]) {
		if err := lab.Sleep(ctx, f.Proof); err != nil {
			return lab.Effect{}, err
		}
	}
	if f.w.is(f.Member.Names[0]) {
		return lab.Effect{State: lab.Active, Evidence: "broken"}, nil
	}
	return lab.Effect{State: lab.Healed, Evidence: "whole"}, nil
}
func (f *fault) Heal(context.Context, *lab.Env) error {
	f.w.tell("heal %s", f.Member.Names[0])
	if f.Fail != "sticky" {
		f.w.set(f.Member.Names[0], false)
	}
	return nil
}

type check struct {
	w      *world
	Member lab.Selector `doc:"members"`
	After  int          `doc:"holds from this look on"`
	Until  int          `doc:"holds up to this look"`
	Fail   string
	looks  *int
}

func (*check) Doc() string { return "looks" }
func (c *check) Holds(ctx context.Context, _ *lab.Env) error {
	*c.looks++
	switch {
	case c.Fail == "error":
		return errors.New("could not look")
	case c.Fail == "hang":
		<-ctx.Done()
		return ctx.Err()
	case *c.looks < c.After || c.Until > 0 && *c.looks > c.Until:
		return &lab.Failure{What: "looks", Want: "enough", Got: fmt.Sprint(*c.looks)}
	}
	return nil
}

// mend repairs a member, as people would.
type mend struct {
	w      *world
	Member lab.Selector `need:"yes" doc:"members"`
}

func (*mend) Doc() string { return "mends" }
func (m *mend) Do(context.Context, *lab.Env) error {
	m.w.tell("mend %s", m.Member.Names[0])
	m.w.set(m.Member.Names[0], false)
	return nil
}

// whole is the check whether a member works.
type whole struct {
	w      *world
	Member lab.Selector `need:"yes" doc:"members"`
}

func (*whole) Doc() string { return "is whole" }
func (c *whole) Holds(context.Context, *lab.Env) error {
	if c.w.is(c.Member.Names[0]) {
		return &lab.Failure{What: "member", Want: "whole", Got: "broken"}
	}
	return nil
}

func (w *world) catalog() lab.Catalog {
	looks := new(int)
	return lab.Catalog{
		Do:    map[string]func() lab.Action{"say": func() lab.Action { return &act{w: w} }, "work": func() lab.Action { return &work{w: w} }, "mend": func() lab.Action { return &mend{w: w} }},
		Break: map[string]func() lab.Fault{"hurt": func() lab.Fault { return &fault{w: w} }, "rename": func() lab.Fault { return &renamed{fault{w: w}} }},
		Check: map[string]func() lab.Check{"look": func() lab.Check { return &check{w: w, looks: looks} }, "whole": func() lab.Check { return &whole{w: w} }},
	}
}

func (w *world) parts() *engine.Parts {
	return &engine.Parts{
		Catalog: w.catalog(),
		Look: func(_ context.Context, c *lab.Cluster) []lab.Status {
			var out []lab.Status
			for i, m := range c.Nodes {
				s := lab.Status{Name: m.Name, Up: !w.is(m.Name), Role: "follower", Term: 2}
				if i == 0 {
					s.Role = "leader"
				}
				out = append(out, s)
			}
			return out
		},
		Watch: func(ctx context.Context, _ *lab.Cluster, _ *lab.Journal) { <-ctx.Done() },
		Save:  func(context.Context, *lab.Env, string) error { w.tell("save"); return nil },
		Restore: func(context.Context, *lab.Env, string) error {
			w.tell("restore")
			w.mu.Lock()
			defer w.mu.Unlock()
			clear(w.broken)
			return nil
		},
		Final: func(_ context.Context, _ *lab.Cluster, end lab.End) error {
			w.tell("final %d", end.Voters)
			return nil
		},
		Judge: func(_ context.Context, dir string) (*lab.Report, error) {
			events, err := lab.ReadEvents(filepath.Join(dir, "events.ndjson"))
			if err != nil {
				return nil, err
			}
			last := events[len(events)-1]
			r := &lab.Report{Verdict: last.Verdict, Reason: last.Error, Interrupted: last.Text == "interrupted"}
			for _, e := range events {
				if e.Kind == lab.EventLeft {
					r.Left = append(r.Left, e.Text)
				}
			}
			return r, nil
		},
	}
}

func (w *world) drill(steps string) *lab.Drill {
	w.t.Helper()
	d, err := drill.Parse("drill.yaml", []byte("apiVersion: etcdrill/v1\nkind: Drill\nname: d\ntitle: D\nsteps:\n"+steps), w.catalog(), nil)
	if err != nil {
		w.t.Fatal(err)
	}
	return d
}

func (w *world) run(ctx context.Context, steps string, o engine.Options) *lab.Report {
	w.t.Helper()
	o.Parts = cmp.Or(o.Parts, w.parts())
	o.Out, o.ID = w.out, "r1"
	r, err := engine.Run(ctx, w.drill(steps), w, o)
	if err != nil {
		w.t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(w.out, "latest", "history.jsonl")); err != nil {
		w.t.Errorf("latest does not lead to the run: %v", err)
	}
	return r
}

// events reads the record of the run.
func (w *world) events() []lab.Event {
	w.t.Helper()
	events, err := lab.ReadEvents(filepath.Join(w.out, "r1", "events.ndjson"))
	if err != nil {
		w.t.Fatal(err)
	}
	return events
}

// session is for single steps. tell may be nil.
func (w *world) session(members int, tell func(lab.Event)) *engine.Session {
	s := &engine.Session{Parts: w.parts(), Journal: lab.NewJournal(nil, time.Now(), tell), Cleanups: engine.OpenCleanupLog(w.dir)}
	s.Cluster, _ = w.Up(w.t.Context(), "x", lab.Spec{Members: members})
	return s
}
