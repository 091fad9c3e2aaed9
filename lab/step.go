package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"time"
)

// Catalog has every action, fault and check that a step can name. Each function
// returns a new, empty one. The real catalog is that of lab/engine.
type Catalog struct {
	Do    map[string]func() Action
	Break map[string]func() Fault
	Check map[string]func() Check
}

// Actions, faults and checks are pointers to structs. Their exported fields are
// their arguments: the key is the yaml tag, or the field's name in lower case.
// The tags doc, default and `need:"yes"` document it, fill it and require it.
// Field types: string, bool, int, int64, float64, time.Duration, Bytes, Selector,
// []string and maps of strings. The engine resolves every Selector beforehand.
//
// abilities.go lists the methods that a step may have in addition.

// Action changes the cluster the way an operator would.
type Action interface {
	// Doc is for lists and help: an imperative of at most 60 characters, such as
	// "Kill a member", without a full stop.
	Doc() string
	// Do runs the tools an operator would run. It returns *ExitError when the
	// tool refused, *Failure when the effect is not what the tool claimed,
	// and any other error when we cannot tell.
	Do(ctx context.Context, e *Env) error
}

// Fault breaks something and can bring it back.
type Fault interface {
	Doc() string
	// Needs lists the abilities it must have; without them the drill is
	// skipped before anything starts.
	Needs() []Capability
	// Inject breaks. It may have had half an effect when it fails, unless the error
	// matches *UnchangedError.
	Inject(ctx context.Context, e *Env) error
	// Verify looks at the effect and changes nothing. It is called after Inject
	// until the fault is Active, and after Heal until it is Healed.
	Verify(ctx context.Context, e *Env) (Effect, error)
	// Heal undoes the fault. It may be called twice, for a fault that was injected
	// in part, and by another process than the one that injected it: the struct's
	// exported fields and Env are all it may use.
	Heal(ctx context.Context, e *Env) error
}

// UnchangedError says that a fault was refused before it changed anything, so that there is
// nothing to heal.
type UnchangedError struct{ Reason string }

func (e *UnchangedError) Error() string { return e.Reason }

// Unchangedf returns an *UnchangedError, and keeps the advice among its arguments.
func Unchangedf(format string, args ...any) error {
	m := Messagef(format, args...)
	return m.Wrap(&UnchangedError{Reason: m.text})
}

// Effect is what Fault.Verify found.
type Effect struct {
	State    EffectState
	Evidence string // what was seen, for journal and report
}

// EffectState is the state of a fault.
type EffectState int

const (
	Unclear EffectState = iota // between the two
	Active                     // the fault has its effect
	Healed                     // the effect has ended, and what it hit works again
)

func (s EffectState) String() string { return [...]string{"unclear", "active", "healed"}[s] }

// Check asks whether something holds.
type Check interface {
	Doc() string
	// Holds returns nil when it holds, *Failure when it does not, and any
	// other error when we could not tell. It looks once; the engine repeats it
	// for `within:` (until it holds) and `for:` (as long as it must hold).
	Holds(ctx context.Context, e *Env) error
}

// Failure is an explicit finding that something is not as promised. Only a
// Failure makes a drill fail.
type Failure struct {
	What string // what was looked at
	Want string
	Got  string
	Sign Sign // empty unless it shows wrong data
}

// Error reads "what: want …, got …".
func (f *Failure) Error() string {
	s := f.What
	if f.Want != "" {
		s += ": want " + f.Want
	}
	if f.Got != "" {
		if f.Want != "" {
			s += ","
		}
		s += " got " + f.Got
	}
	return s
}

// InconclusiveError says that a check has looked, and can't decide.
type InconclusiveError struct{ What string }

func (e *InconclusiveError) Error() string { return e.What }

// Failf is a Failure with nothing but a sentence.
func Failf(format string, args ...any) error {
	m := Messagef(format, args...)
	return m.Wrap(&Failure{What: m.text})
}

// Env is what an action, a fault or a check may use.
type Env struct {
	*Cluster
	// Observe asks every node of a cluster for its status, in the order of Nodes,
	// within about a second. It never fails: what it could not see it says.
	Observe func(ctx context.Context, c *Cluster) []Status
	// InventoryHost is a host outside of the lab, by its name in the inventory, for
	// what is kept there. The caller closes nothing. nil without an inventory.
	InventoryHost func(name string) (Host, error)
	// Rand is the drill's seeded source. Only the engine's goroutine uses it.
	Rand *rand.Rand
	// Journal records what is done and seen.
	Journal *Journal
	// Owner names the step or fault in rules, files and injections. It is the
	// same again when a fault is healed by another process.
	Owner string
	// StatusesBefore are those from right before the last fault.
	StatusesBefore []Status
	// LastFault is when that fault began. It is zero if there was none.
	LastFault time.Time
	// LastTargets are the members or applications that it was aimed at.
	LastTargets []string
	// FirstFault is when the first fault of the run began. It is zero if there was none.
	FirstFault time.Time
	// Load runs beside the drill; nil without one.
	Load Load
	// Held keeps what a step opened for later ones, such as a watch, by name. The
	// engine closes it at the end of the run. nil on a kept lab.
	Held *Held
	// Apps are the user's applications and probes. nil unless the run may run commands.
	Apps Apps
	// For is the step's `for:` and Within its `within:`, 0 = not given. A check gets Within only until it holds.
	For, Within time.Duration
	// Observation is filled by a check. It may be nil.
	Observation *Observation
	// OnResponse gets etcd's answers to a check, concurrently. It is nil unless they may be shown.
	OnResponse func(member, request, response string)
	// StopGuard may refuse the stop of a member. It is nil where the stops were checked beforehand, or are meant to do harm.
	StopGuard func(context.Context, *Node) error
	// AroundStop is called in place of the stop of a member, and calls it. It puts back the files that the stop deletes. It is nil
	// outside of operations on existing clusters.
	AroundStop func(ctx context.Context, m *Node, stop func() error) error
}

// CheckStops asks StopGuard about members that are about to be stopped.
func (e *Env) CheckStops(ctx context.Context, members ...*Node) error {
	if e.StopGuard == nil {
		return nil
	}
	return Each(members, func(_ int, m *Node) error { return e.StopGuard(ctx, m) })
}

// NoteRoutine is Note for a part of a step that goes as planned. On an existing cluster, only verbose output shows it.
func (e *Env) NoteRoutine(host, format string, args ...any) {
	e.Journal.Add(Event{Kind: EventNote, Host: host, Text: fmt.Sprintf(format, args...), Routine: true})
}

// Run runs a command on a host and journals it: argv, time, exit, output.
func (e *Env) Run(ctx context.Context, h Host, c Cmd) (Output, error) {
	start := time.Now()
	out, err := h.Run(ctx, c)
	ev := Event{Kind: EventCommand, Host: h.Name(), Argv: c.Argv, Env: c.Env, Seconds: time.Since(start).Seconds(),
		Output: clip(e.Withhold(string(out.Stdout))+string(out.Stderr), 4096)}
	var exit *ExitError
	switch {
	case errors.As(err, &exit):
		ev.Exit = exit.Code
		exit.Output.Stdout = []byte(e.Withhold(string(exit.Output.Stdout)))
	case err != nil:
		ev.Exit, ev.Error = -1, err.Error()
	}
	e.Journal.Add(ev)
	return out, err
}

// Note journals a sentence about a host; the host may be empty.
func (e *Env) Note(host, format string, args ...any) {
	m := Messagef(format, args...)
	e.Journal.Add(Event{Kind: EventNote, Host: host, Text: m.text, Message: &m})
}

// Look asks every node for its status; see Observe.
func (e *Env) Look(ctx context.Context) []Status { return e.Observe(ctx, e.Cluster) }

// Until calls try until it returns nil, waiting a few milliseconds between
// two tries, and returns its last error when ctx ends. The error says what was
// waited for.
func Until(ctx context.Context, what string, try func(ctx context.Context) error) error {
	wait := 5 * time.Millisecond
	defer reportWait(ctx, what, nil)
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		reportWait(ctx, what, err)
		if Sleep(ctx, wait) != nil {
			return fmt.Errorf("waiting for %s: %w", what, err)
		}
		wait = min(wait*3/2, 50*time.Millisecond)
	}
}

// Sleep lets time pass, or returns the error of ctx if that ends before. To wait for a condition, use Until.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Each calls do for all items at once, waits for all of them, and joins the
// errors in the order of items.
func Each[T any](items []T, do func(i int, item T) error) error {
	errs := make([]error, len(items))
	var all sync.WaitGroup
	for i, item := range items {
		all.Go(func() { errs[i] = do(i, item) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// FindCause returns why ctx was ended, if a cause was given. It is nil for a plain
// cancel, for a deadline, and as long as ctx has not ended.
func FindCause(ctx context.Context) error {
	if cause := context.Cause(ctx); cause != ctx.Err() {
		return cause
	}
	return nil
}

// Load is a workload that runs.
type Load interface {
	// Rate returns the acknowledged operations per second of the last second.
	Rate() float64
	// Acked returns how many writes were acknowledged so far.
	Acked() int
	// AwaitWrite returns when a write that is sent from now on has been acknowledged, when no more writes will be sent, or when ctx ends.
	AwaitWrite(ctx context.Context)
	// Stop ends the clients. It then writes one marker, reads the whole store
	// linearizably and lets the watchers catch up, as long as ctx allows, and
	// records all that in the history: what it could not do is missing there,
	// and the judge will say so.
	Stop(ctx context.Context) error
}

// Held is a set of named things to close in the end. Safe for concurrent use.
type Held struct {
	mu sync.Mutex
	m  map[string]io.Closer
}

// Put keeps c under name; what had that name before is closed.
func (h *Held) Put(name string, c io.Closer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.m == nil {
		h.m = map[string]io.Closer{}
	}
	if old := h.m[name]; old != nil {
		old.Close()
	}
	h.m[name] = c
}

// GetOrPut finds what was kept under name. If nothing was, it keeps what create returns.
func (h *Held) GetOrPut(name string, create func() io.Closer) io.Closer {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.m[name] == nil {
		if h.m == nil {
			h.m = map[string]io.Closer{}
		}
		h.m[name] = create()
	}
	return h.m[name]
}

// Get finds what was kept under name, nil when nothing was.
func (h *Held) Get(name string) io.Closer {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.m[name]
}

// Close closes everything.
func (h *Held) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range h.m {
		c.Close()
	}
	h.m = nil
}
