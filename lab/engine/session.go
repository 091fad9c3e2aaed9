package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// Session runs single steps on a lab: for Run, and for the command line on a kept
// lab. The cleanup log alone says what to heal, so a killed run is cleaned up in
// the way that every run ends.
type Session struct {
	Cluster  *lab.Cluster
	Parts    *Parts
	Journal  *lab.Journal
	Cleanups *CleanupLog
	Seed     uint64
	Held     *lab.Held // nil on a kept lab
	Load     lab.Load  // nil without one
	Apps     lab.Apps  // nil: no commands may run
	Ask      Ask       // nil: questions have no answer
	HandOver HandOver  // nil: exercises are solved without people
	// OwnerSuffix is added to the names of owners, so that a fault can be injected
	// again under the same name.
	OwnerSuffix string

	abandoned context.Context // ends when nobody needs the lab to be healthy any more; may be nil

	showsResponses bool          // see run.recordLogs
	overtime       time.Duration // see Options.Overtime

	mu          sync.Mutex
	before      []lab.Status
	lastFault   time.Time
	firstFault  time.Time
	lastTargets []string
	armed       []*armedFault
	active      []*activeFault
	claimed     []string          // keys that the drill writes into an adopted cluster
	answers     map[string]string // to questions, by their steps
}

// The deadlines of steps that name none.
const (
	deadlineDo      = 30 * time.Second // an action
	deadlineResolve = 10 * time.Second // until a node matches the selector
	deadlineActive  = 10 * time.Second // until a fault has its effect; a lab.SlowProver gets more
	deadlineHeal    = 30 * time.Second // to heal a fault, and again until its effect has ended
	deadlineCheck   = 15 * time.Second // one call of a check
)

// long is how long something may take on the hosts of the lab.
func (s *Session) long(t time.Duration) time.Duration { return s.Cluster.Spec.Long(t) }

// RunStep runs one step. index is its number, such as "4" or "4.2". The error is a
// *lab.Failure if something is not as it should be; any other error means that the
// step could not be done, or could not tell.
func (s *Session) RunStep(ctx context.Context, step *lab.Step, index string) (err error) {
	if err := s.Cluster.Spec.Target().CheckStep(step); err != nil {
		return err
	}
	defer s.beginPeriod(ctx, step)()
	j := s.Journal.At(index, "")
	j.Add(lab.Event{Kind: lab.EventStep, Line: step.Line, StepKind: step.Kind, Name: step.Name, As: step.As, Text: step.Why})
	start := time.Now()
	mayEndFaults := step.Kind != "check"
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic in %s %s: %v\n%s", step.Kind, step.Name, p, debug.Stack())
		}
		if cause := lab.FindCause(ctx); err != nil && cause != nil {
			err = cause // the lab is gone, which says more than "context canceled"
		}
		err = s.blameDeath(ctx, err, start)
		e := lab.Event{Kind: lab.EventDone, Verdict: lab.VerdictOf(err), Sign: lab.SignOf(err), Seconds: time.Since(start).Seconds()}
		if err != nil {
			e.Error = err.Error()
		}
		if e.Verdict != lab.Pass && ctx.Err() == nil {
			e.Statuses = s.Parts.Look(ctx, s.Cluster) // the last ones that were recorded may be a second old
		}
		j.Add(e)
		if mayEndFaults && ctx.Err() == nil {
			s.recordEarlyEnds(ctx, start)
		}
	}()
	step, err = readOwnKey(step, s.explainKeys(ctx, step, j))
	if err != nil {
		return err
	}
	switch step.Kind {
	case "do":
		return s.runAction(ctx, step, index, j)
	case "break":
		return s.injectFault(ctx, step, index, j)
	case "check":
		err := s.runCheck(ctx, step, index, j)
		if step.Otherwise != "" && lab.VerdictOf(err) == lab.Fail {
			return fmt.Errorf("%s: %w", step.Otherwise, err)
		}
		return err
	case "heal":
		return s.runHeal(ctx, step, j)
	case "ask":
		return s.ask(ctx, *step.Question, index, j)
	case "exercise":
		return s.runExercise(ctx, step, index, j)
	case "repeat":
		return s.repeat(ctx, step, index, j)
	case "parallel":
		return lab.Each(step.Steps, func(i int, _ lab.Step) error {
			if err := s.RunStep(ctx, &step.Steps[i], fmt.Sprintf("%s.%d", index, i+1)); err != nil {
				return wrapStep(&step.Steps[i], "", err)
			}
			return nil
		})
	}
	return fmt.Errorf("step on line %d: unknown kind %q", step.Line, step.Kind)
}

// repeat reports its progress itself, because the terminal doesn't show inner steps that pass.
func (s *Session) repeat(ctx context.Context, step *lab.Step, index string, j *lab.Journal) error {
	reported := time.Now()
	for n := range step.Times {
		round := fmt.Sprintf("round %d of %d", n+1, step.Times)
		for i := range step.Steps {
			if time.Since(reported) >= lab.ProgressInterval {
				j.Add(lab.Event{Kind: lab.EventProgress, Text: "repeat: " + round})
				reported = time.Now()
			}
			if err := s.RunStep(ctx, &step.Steps[i], fmt.Sprintf("%s.%d.%d", index, n+1, i+1)); err != nil {
				return wrapStep(&step.Steps[i], round, err)
			}
		}
	}
	return nil
}

// Ask asks people what will happen, and waits for their answer: one of the choices, if the
// question has any. An empty answer is none. It returns when ctx ends. A question that can't be
// asked is an error, and the drill continues without an answer.
type Ask func(ctx context.Context, q lab.Question) (answer string, err error)

// ask asks a question. The load continues until there is an answer.
func (s *Session) ask(ctx context.Context, q lab.Question, index string, j *lab.Journal) error {
	j.Add(lab.Event{Kind: lab.EventAsk, Question: &q})
	e := lab.Event{Kind: lab.EventAnswer}
	if s.Ask != nil {
		answer, err := s.Ask(ctx, q)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if e.Text = answer; err != nil {
			e.Text, e.Error = "", err.Error()
		}
	}
	if s.answers == nil {
		s.answers = map[string]string{}
	}
	s.answers[index] = e.Text
	j.Add(e)
	return nil
}

// wrapStep says which inner step an error comes from, keeping a Failure one.
func wrapStep(step *lab.Step, where string, err error) error {
	if where != "" {
		where += ", "
	}
	return fmt.Errorf("%sline %d: %w", where, step.Line, err)
}

// lastStatuses are those from right before the last fault.
func (s *Session) lastStatuses() []lab.Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.before
}

// NewEnv returns what an operation may use on the lab, or anything else that is no step.
func (s *Session) NewEnv(owner string) *lab.Env {
	e := s.Parts.NewEnv(s.Cluster)
	e.Owner, e.Journal, e.Rand, e.Load, e.Held, e.StatusesBefore = owner, s.Journal, s.newRand(owner), s.Load, s.Held, s.lastStatuses()
	e.Apps = s.Apps
	s.mu.Lock()
	defer s.mu.Unlock()
	e.LastFault = s.lastFault
	e.LastTargets = s.lastTargets
	e.FirstFault = s.firstFault
	return e
}

// env returns what a step may use. r is what chose its members.
func (s *Session) env(step *lab.Step, owner string, j *lab.Journal, r *rand.Rand) *lab.Env {
	e := s.NewEnv(owner)
	e.Journal, e.Rand, e.For, e.Within = j, r, step.For, step.Within
	return e
}

// newRand gives each step a source of its own: then the seed decides, in whichever
// order parallel steps run.
func (s *Session) newRand(index string) *rand.Rand {
	f := fnv.New64a()
	f.Write([]byte(index))
	return rand.New(rand.NewPCG(s.Seed, f.Sum64()))
}

// resolveSelectors copies the arguments of a step and resolves their selectors. It may
// get its own result again: then the journal says only what has changed.
func (s *Session) resolveSelectors(ctx context.Context, args any, index string, j *lab.Journal) (any, *rand.Rand, error) {
	r := s.newRand(index)
	v := drill.Copy(args)
	ctx, cancel := context.WithTimeout(ctx, s.long(deadlineResolve))
	defer cancel()
	for _, t := range drill.FindSelectors(v) {
		var names []string
		err := lab.Until(ctx, t.Text, func(ctx context.Context) error {
			var err error
			if s.Apps != nil {
				if names, err = s.Apps.Select(ctx, t.Text); names != nil || err != nil {
					return err
				}
			}
			names, err = s.Cluster.Spec.ResolveSelector(t.Text, s.findStatuses(ctx, t.Text), r)
			return err
		})
		if err != nil {
			return nil, nil, err
		}
		if ctx.Err() != nil && t.Names != nil {
			continue // The look was cut short, so members that are merely slow would count as down.
		}
		if !slices.Equal(names, t.Names) {
			t.Names = names
			j.Add(lab.Event{Kind: lab.EventResolved, Selector: t})
		}
	}
	return v, r, nil
}

// findStatuses asks the cluster, unless the selector has nothing but names.
func (s *Session) findStatuses(ctx context.Context, selector string) []lab.Status {
	var named []lab.Status
	for w := range strings.SplitSeq(selector, ",") {
		if _, err := s.Cluster.Node(strings.TrimSpace(w)); err != nil {
			return s.Parts.Look(ctx, s.Cluster)
		}
		named = append(named, lab.Status{Name: strings.TrimSpace(w)})
	}
	return named
}

func (s *Session) runAction(ctx context.Context, step *lab.Step, index string, j *lab.Journal) error {
	v, r, err := s.resolveSelectors(ctx, step.Args, index, j)
	if err != nil {
		return err
	}
	if err := s.checkNextStarts(ctx, v); err != nil {
		return err
	}
	e := s.env(step, step.Name+"-"+index, j, r)
	start := time.Now()
	bound, cancel := s.limitAction(ctx, step, v)
	defer cancel()
	if _, local := v.(lab.LocalStep); !local { // the terminal may be a person's
		var stop func()
		bound, stop = e.ShowProgress(bound, "", step.Name)
		defer stop()
	}
	if step.Refused != "" {
		return expectRefusal(bound, e, step, v)
	}
	err = v.(lab.Action).Do(bound, e)
	if took := time.Since(start); err == nil && step.Within > 0 && took > step.Within && !toleratesFailure(v) {
		return fmt.Errorf("%s: not done within %s: it took %s", step.Name, step.Within, took.Round(time.Millisecond))
	}
	if err != nil && bound.Err() != nil && ctx.Err() == nil {
		end, _ := bound.Deadline()
		return fmt.Errorf("%s: not done within %s: %w", step.Name, cmp.Or(step.Within, end.Sub(start).Round(time.Second)), err)
	}
	if errors.As(err, new(*backup.MissingError)) && readsInput(v) {
		return errors.New(err.Error()) // A missing input says nothing about the cluster, so it is no Failure.
	}
	return err
}

// toleratesFailure tells whether an action passes even if it is cut short.
func toleratesFailure(action any) bool {
	a, ok := action.(lab.FailureTolerator)
	return ok && a.ToleratesFailure()
}

// readsInput tells whether an action only uses a snapshot or backup, and is no test of it.
func readsInput(action any) bool {
	a, ok := action.(lab.InputReader)
	return ok && a.ReadsInput()
}

func within(ctx context.Context, limit time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return f(ctx)
}

// limitAction limits an action to its `within`, or else to a time that grows with the data.
func (s *Session) limitAction(ctx context.Context, step *lab.Step, action any) (context.Context, context.CancelFunc) {
	if step.Within > 0 {
		return context.WithTimeout(ctx, step.Within)
	}
	if _, own := action.(lab.SelfLimiter); own {
		return context.WithCancel(ctx)
	}
	return s.Cluster.WithTimeout(ctx, deadlineDo+step.For/s.long(1)) // `for` is stretched for slow hosts already
}

// awaitHealth runs a wait for members, and says what it waits for. It ends early if that is hopeless, or if the lab is abandoned.
func (s *Session) awaitHealth(ctx context.Context, what string, isHopeless hopelessness, wait func(context.Context) error) error {
	const grace = 1500 * time.Millisecond // enough for a healthy lab, whose report is then complete
	ctx, stop := s.NewEnv(what).ShowProgress(ctx, "", what)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	if s.abandoned != nil {
		defer context.AfterFunc(s.abandoned, func() {
			if lab.Sleep(ctx, s.long(grace)) == nil {
				cancel(errAbandoned)
			}
		})()
	}
	return unlessHopeless(ctx, s.Cluster, isHopeless, wait)
}

var errAbandoned = errors.New("the run was interrupted, and did not wait for that")
