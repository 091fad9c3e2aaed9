package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// injectFault records how to heal a fault, injects it, and waits for its effect.
func (s *Session) injectFault(ctx context.Context, step *lab.Step, index string, j *lab.Journal) error {
	if open, err := s.findPending(step.As); err != nil {
		return err
	} else if open != nil {
		return lab.Errorf("the fault %q is already active. Heal it first (`%s`), or give this one another name with `as`",
			step.As, lab.Etcdrill("heal", step.As).InDrills("heal: "+step.As))
	}
	v, r, err := s.resolveSelectors(ctx, step.Args, index, j)
	if err != nil {
		return err
	}
	if err := s.checkForbidden(v, step.Name); err != nil {
		return err
	}
	if err := s.checkNextStarts(ctx, v); err != nil {
		return err
	}
	aimed, err := s.aimFault(v.(lab.Fault))
	if err != nil {
		return err
	}
	before := s.Parts.Look(ctx, s.Cluster)
	var first *lab.Selector
	if ts := drill.FindSelectors(v); len(ts) > 0 {
		first = ts[0]
	}
	s.noteFault(before, first)
	owner := step.As + "-" + index + s.OwnerSuffix
	args, err := json.Marshal(v)
	if err != nil {
		return err
	}
	cleanup := Cleanup{Name: step.As, Owner: owner, Fault: step.Name, Args: args, Before: before, OfApps: s.hitsApps(v)}
	if err := s.Cleanups.Add(cleanup); err != nil {
		return err
	}
	j = s.Journal.At(index, step.As)
	e := s.env(step, owner, j, r)
	e.StatusesBefore = before
	p := preparedFault{step: step, fault: aimed, first: first, env: e, cleanup: cleanup, journal: j}
	if step.When != nil {
		return s.arm(ctx, p)
	}
	return s.inject(ctx, p)
}

// noteFault keeps what later checks compare with. targets may be nil.
func (s *Session) noteFault(before []lab.Status, targets *lab.Selector) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.before = before
	s.lastFault = time.Now()
	if s.firstFault.IsZero() {
		s.firstFault = s.lastFault
	}
	s.lastTargets = nil
	if targets != nil {
		s.lastTargets = targets.Names
	}
}

// preparedFault is a fault whose undo is recorded, right before it is injected.
type preparedFault struct {
	step    *lab.Step
	fault   lab.Fault
	first   *lab.Selector // the first one of its arguments; nil: none
	env     *lab.Env
	cleanup Cleanup
	journal *lab.Journal
}

// findTargets returns the nodes that the report names for a fault.
func (p preparedFault) findTargets() *lab.Selector {
	lister, ok := p.fault.(lab.TargetLister)
	if !ok || p.first == nil {
		return p.first
	}
	return &lab.Selector{Text: p.first.Text, Names: lister.ListTargets(p.env)}
}

// inject injects a fault and waits for its effect.
func (s *Session) inject(ctx context.Context, p preparedFault) error {
	step, j := p.step, p.journal
	j.Add(lab.Event{Kind: lab.EventFault, Name: step.Name, Selector: p.findTargets(), Process: drill.FindValue(p.fault, "process")})
	start := time.Now()
	err := within(ctx, max(s.long(deadlineDo), step.Within), func(ctx context.Context) error { return p.fault.Inject(ctx, p.env) })
	var times faultTimes
	if err == nil {
		var effect lab.Effect
		effect, times, err = s.proveFault(ctx, p)
		if err == nil {
			j.Add(lab.Event{Kind: lab.EventActive, Name: step.Name, Text: effect.Evidence, Seconds: time.Since(start).Seconds()})
		}
	}
	if unchanged := (*lab.UnchangedError)(nil); errors.As(err, &unchanged) {
		j.Add(lab.Event{Kind: lab.EventHealed, Name: step.Name, Text: "nothing was changed"})
		return errors.Join(err, s.Cleanups.MarkDone(p.cleanup.Owner))
	}
	if err != nil {
		clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.healLimit())
		defer cancel()
		return errors.Join(err, s.healFault(clean, p.cleanup, 0, j))
	}
	s.trackFault(p)
	if step.For > 0 {
		return s.healOnTime(ctx, p, times)
	}
	metrics.FindRecorder(s.Held).Begin(ctx, metrics.NameActivePart(step.As))
	return nil
}

// waitForState verifies a fault until it is in the wanted state.
func (s *Session) waitForState(ctx context.Context, f lab.Fault, e *lab.Env, want lab.EffectState, limit time.Duration) (effect lab.Effect, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	verify := func(ctx context.Context) error {
		now, err := f.Verify(ctx, e)
		if err != nil {
			return err
		}
		if effect = now; now.State != want {
			return errors.New(now.Evidence)
		}
		return nil
	}
	var reason error
	half := time.Now().Add(limit / 2)
	err = lab.Until(ctx, "the fault", func(ctx context.Context) error {
		isLate := time.Now().After(half)
		err := verify(ctx)
		if isCutShort := isLate && ctx.Err() != nil; !isCutShort { // Such a try says only that the time is over.
			reason = err
		}
		return err
	})
	if err == nil {
		return effect, nil
	}
	what := "it had no effect"
	if want == lab.Healed {
		what = "its effect has not ended"
	}
	return effect, fmt.Errorf("%s within %s: %w", what, limit, cmp.Or(reason, errors.Unwrap(err)))
}

func (s *Session) findPending(name string) (*Cleanup, error) {
	open, err := s.Cleanups.Pending()
	if err != nil {
		return nil, err
	}
	for _, d := range open {
		if d.Name == name {
			return &d, nil
		}
	}
	return nil, nil
}

func (s *Session) runHeal(ctx context.Context, step *lab.Step, j *lab.Journal) error {
	if err := s.awaitArmed(ctx, step.Name); err != nil {
		return err
	}
	d, err := s.findPending(step.Name)
	if err != nil {
		return err
	}
	if d == nil {
		return fmt.Errorf("there is no active fault %q", step.Name)
	}
	limit := 2 * s.healLimit()
	if step.Within > 0 {
		limit = step.Within
	}
	return within(ctx, limit, func(ctx context.Context) error { return s.healFault(ctx, *d, step.Within, j) })
}

// healLimit allows for a supervisor that waits before it starts a member, and for the data that the member must load.
func (s *Session) healLimit() time.Duration {
	return s.Cluster.Timeout(deadlineHeal) + s.Cluster.StartDelay
}

// healFault heals one fault, waits until its effect has ended, and records that.
// Both may take limit, or the usual time if that is 0.
func (s *Session) healFault(ctx context.Context, c Cleanup, limit time.Duration, j *lab.Journal) error {
	if c.OfApps && s.Apps == nil {
		return s.Cleanups.MarkDone(c.Owner)
	}
	s.untrackFaults(ctx, func(f *activeFault) bool { return f.env.Owner == c.Owner })
	metrics.FindRecorder(s.Held).End(ctx, metrics.NameActivePart(c.Name))
	return s.undoFault(ctx, c, limit, j)
}

// undoFault is healFault for a fault that is no longer tracked or measured.
func (s *Session) undoFault(ctx context.Context, c Cleanup, limit time.Duration, j *lab.Journal) error {
	limit = cmp.Or(limit, s.healLimit())
	j = j.ForFault(c.Name)
	j.Add(lab.Event{Kind: lab.EventHeal, Name: c.Fault})
	start := time.Now()
	err := func() error {
		fault, e, err := s.reopenFault(c, j)
		if err != nil {
			return err
		}
		if err := within(ctx, limit, func(ctx context.Context) error { return fault.Heal(ctx, e) }); err != nil {
			return err
		}
		p, err := s.awaitHealed(ctx, c, fault, e, limit)
		if err != nil {
			return err
		}
		j.Add(lab.Event{Kind: lab.EventHealed, Name: c.Fault, Text: p.Evidence, Seconds: time.Since(start).Seconds()})
		metrics.FindRecorder(s.Held).End(ctx, c.Name)
		return s.Cleanups.MarkDone(c.Owner)
	}()
	if lab.SignOf(err) == lab.SignUnreadable {
		err = deathError{err}
	}
	if errors.As(err, new(deathError)) && s.abandoned != nil { // healing it again would not help
		err = errors.Join(err, s.Cleanups.MarkDone(c.Owner))
	}
	if err != nil {
		j.Add(lab.Event{Kind: lab.EventStuck, Name: c.Fault, Error: err.Error()})
		return fmt.Errorf("heal %s (%s): %w", c.Name, c.Fault, err)
	}
	return nil
}

// awaitHealed waits until the effect of a fault has ended.
func (s *Session) awaitHealed(ctx context.Context, c Cleanup, f lab.Fault, e *lab.Env, limit time.Duration) (effect lab.Effect, err error) {
	isHopeless := func(_ context.Context, now census) error { return now.blocksHealing(f) }
	err = s.awaitHealth(ctx, "heal "+c.Name, isHopeless, func(ctx context.Context) (err error) {
		effect, err = s.waitForState(ctx, f, e, lab.Healed, limit)
		return err
	})
	if errors.Is(err, errAbandoned) {
		return lab.Effect{Evidence: "undone, but not verified, because the run was interrupted"}, nil
	}
	return effect, err
}

// reopenFault reads a fault from the cleanup log.
func (s *Session) reopenFault(c Cleanup, j *lab.Journal) (lab.Fault, *lab.Env, error) {
	make, ok := s.Parts.Catalog.Break[c.Fault]
	if !ok {
		return nil, nil, fmt.Errorf("the cleanup log has an unknown fault %q: another version of etcdrill wrote it", c.Fault)
	}
	fault := make()
	if err := json.Unmarshal(c.Args, fault); err != nil {
		return nil, nil, fmt.Errorf("cleanup log: %w", err)
	}
	e := s.NewEnv(c.Owner)
	e.Journal, e.StatusesBefore = j, c.Before
	aimed, err := s.aimFault(fault)
	return aimed, e, err
}

// HealEnded heals the faults of one kind whose effect has ended without it, such as the crash of a
// member that an operation has started again.
func (s *Session) HealEnded(ctx context.Context, kind string) error {
	return s.healPending(ctx, func(c Cleanup) (bool, error) {
		if c.Fault != kind {
			return false, nil
		}
		fault, e, err := s.reopenFault(c, s.Journal)
		if err != nil {
			return false, err
		}
		is, err := fault.Verify(ctx, e)
		return err == nil && is.State == lab.Healed, nil
	})
}

// HealAll heals all active faults, the last one first. An error doesn't keep it from
// healing the others, and it may be called again.
func (s *Session) HealAll(ctx context.Context) error {
	s.disarm()
	s.untrackFaults(ctx, func(*activeFault) bool { return true }) // healing one may end another
	return s.healPending(ctx, func(Cleanup) (bool, error) { return true, nil })
}

func (s *Session) healPending(ctx context.Context, chosen func(Cleanup) (bool, error)) error {
	open, err := s.Cleanups.Pending()
	errs := []error{err}
	for _, c := range open {
		heal, err := chosen(c)
		if heal {
			err = s.healFault(ctx, c, 0, s.Journal)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// checkForbidden refuses a fault that the inventory forbids on a host.
func (s *Session) checkForbidden(args any, fault string) error {
	if s.Cluster.Forbids == nil {
		return nil
	}
	for _, t := range drill.FindSelectors(args) {
		for _, name := range t.Names {
			if s.Cluster.Forbids(name, fault) {
				return fmt.Errorf("the inventory forbids %s on the host of %s; nothing was changed", fault, name)
			}
			if isMemoryLimit(args) && s.Cluster.Forbids(name, "crash") {
				return fmt.Errorf("the inventory forbids crash on the host of %s, and a memory limit may kill its member; nothing was changed", name)
			}
		}
	}
	return nil
}
