package engine

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	// checkInterval is the shortest time from one call of a check to the next during `for`.
	checkInterval = 20 * time.Millisecond
	// deadlineReselect limits the wait for selectors between two requests, which would otherwise hide an outage or look like one.
	deadlineReselect = 100 * time.Millisecond
	// longestUnseen is how far from the end of `for` its last call may begin.
	longestUnseen = 250 * time.Millisecond
)

// checkRun is one step that calls a check, as often as its `within` and `for` require.
type checkRun struct {
	session *Session
	step    lab.Step
	index   string
	journal *lab.Journal
	seen    lab.Observation // It is from the last call.
	called  time.Time       // That call began then, after its selectors were resolved.
	remark  string

	responses responseLog
}

func (s *Session) runCheck(ctx context.Context, step *lab.Step, index string, j *lab.Journal) error {
	c := &checkRun{session: s, step: *step, index: index, journal: j}
	defer c.responses.journal(j)
	err := s.recallLastFault()
	switch {
	case err != nil:
	case step.Within > 0:
		err = c.await(ctx)
	case step.For <= 0:
		err = c.call(ctx)
	}
	if err == nil && step.For > 0 {
		c.step.Within = 0
		err = c.sustain(ctx)
	}
	if err == nil && c.remark != "" {
		j.Add(lab.Event{Kind: lab.EventNote, Name: lab.NoteRemark, Text: c.remark})
	}
	return err
}

// recallLastFault reads the statuses from before the last fault on a kept lab, where an earlier command has injected it.
func (s *Session) recallLastFault() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.Held != nil || s.Cleanups == nil || s.before != nil {
		return nil
	}
	var err error
	s.before, err = s.Cleanups.readLastStatuses()
	return err
}

// resolve resolves the selectors again. Between two served requests, it keeps the last members if that takes long.
func (c *checkRun) resolve(ctx context.Context) error {
	isUrgent := c.seen.Served && c.step.Within == 0
	if isUrgent {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.session.long(deadlineReselect))
		defer cancel()
	}
	resolved, _, err := c.session.resolveSelectors(ctx, c.step.Args, c.index, c.journal)
	if err == nil {
		c.step.Args = resolved
	}
	if isUrgent {
		return nil
	}
	return err
}

// call calls the check once.
func (c *checkRun) call(ctx context.Context) error {
	if err := c.resolve(ctx); err != nil {
		return err
	}
	c.seen = lab.Observation{}
	c.called = time.Now()
	e := c.session.env(&c.step, c.step.Name+"-"+c.index, c.journal, c.session.newRand(c.index))
	e.Observation = &c.seen
	c.collectResponses(e)
	if _, own := c.step.Args.(lab.SelfLimiter); !own {
		var cancel, stop func()
		ctx, cancel = c.session.Cluster.WithTimeout(ctx, deadlineCheck)
		defer cancel()
		ctx, stop = e.ShowProgress(ctx, "", "check "+c.step.Name)
		defer stop()
	}
	err := c.step.Args.(lab.Check).Holds(ctx, e)
	if err == nil && c.seen.Remark != "" {
		c.remark = c.seen.Remark
	}
	return err
}

// await calls the check until it holds. A success after the end of `within` is too late.
func (c *checkRun) await(ctx context.Context) error {
	begin := time.Now()
	bound, cancel := context.WithTimeout(ctx, c.step.Within)
	defer cancel()
	bound, stop := c.session.NewEnv(c.index).ShowProgress(bound, "", "check "+c.step.Name)
	defer stop()

	var reason error // It is from the last call that our own deadline did not cut short.
	err := lab.Until(bound, c.step.Name, func(ctx context.Context) error {
		err := c.call(ctx)
		if ctx.Err() == nil || reason == nil {
			reason = err
		}
		return err
	})
	took := time.Since(begin)
	switch {
	case err != nil && ctx.Err() != nil:
		return ctx.Err()
	case err != nil && c.mayLookLonger():
		return c.lookLonger(ctx, begin, reason)
	case err != nil:
		return fmt.Errorf("within %s: %w", c.step.Within, reason)
	case took > c.step.Within && !c.seen.InTime:
		return lab.Failf("within %s: it was first seen to hold after %s, which is too late", c.step.Within, took.Round(time.Millisecond))
	}
	return nil
}

func (c *checkRun) mayLookLonger() bool {
	return c.session.overtime > 0 && !c.session.NewEnv(c.index).LastFault.IsZero()
}

// lookLonger finds out whether a check that has failed holds later. It returns the failure either way.
func (c *checkRun) lookLonger(ctx context.Context, begin time.Time, reason error) error {
	overtime := c.session.long(c.session.overtime)
	bound, cancel := context.WithTimeout(ctx, overtime)
	defer cancel()
	err := lab.Until(bound, c.step.Name, func(ctx context.Context) error {
		err := c.call(ctx)
		if lab.VerdictOf(err) == lab.Fail && ctx.Err() == nil {
			reason = err
		}
		return err
	})
	took := time.Since(begin)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil:
		return fmt.Errorf("not within %s, nor in %s more: %w", c.step.Within, overtime, reason)
	}
	c.journal.Add(lab.Event{Kind: lab.EventLate, Seconds: (took - c.step.Within).Seconds()})
	return fmt.Errorf("within %s: %w. It held only after %s", c.step.Within, reason, took.Round(time.Second/10))
}

// sustain calls the check until `for` is over. Each call must hold, and none may have waited out an outage.
func (c *checkRun) sustain(ctx context.Context) error {
	begin := time.Now()
	failAt := func(start time.Time, err error) error {
		return fmt.Errorf("%s into the %s for which it must hold: %w", start.Sub(begin).Round(time.Millisecond), c.step.For, err)
	}
	waits := waitLog{spec: &c.session.Cluster.Spec, term: c.seen.Term}
	if leader, found := lab.FindLeader(c.session.lastStatuses()); found && waits.term == 0 {
		waits.term = leader.Term
	}

	var first lives
	var firstSeen *lab.Observation
	for isOver := false; !isOver; isOver = time.Since(begin) >= c.step.For {
		start := time.Now()
		if err := c.call(ctx); err != nil {
			return failAt(start, err)
		}
		waits.add(c.called, c.seen)
		firstSeen = cmp.Or(firstSeen, new(c.seen))
		if first == nil {
			var err error
			if first, err = c.readLives(ctx); err != nil {
				return err
			}
		}
		if err := lab.Sleep(ctx, min(checkInterval-time.Since(start), c.step.For)); err != nil {
			return err
		}
	}

	if err := c.confirmEnd(ctx, begin.Add(c.step.For)); err != nil {
		return failAt(c.called, err)
	}
	if err := c.verifySameLives(ctx, first); err != nil {
		return err
	}
	if err := c.verifyHistory(ctx, *firstSeen); err != nil {
		return err
	}

	// One long wait may have filled the time. Only further requests tell an outage from a cluster that is always slow.
	for waits.needsBaseline() && c.call(ctx) == nil && c.seen.Served {
		waits.baseline = append(waits.baseline, time.Since(c.called))
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if outage, found := waits.findOutage(); found {
		return failAt(outage.start, lab.Failf("there was no answer for %s", outage.length.Round(time.Millisecond)))
	}
	if doubt, found := waits.findDoubt(); found {
		const text = "a request waited %s during an election. Other requests were slow too, so that may or may not have been an outage"
		return failAt(doubt.start, &lab.InconclusiveError{What: fmt.Sprintf(text, doubt.length.Round(time.Millisecond))})
	}
	return nil
}

// verifyHistory looks at what happened between the calls, if etcd has recorded that.
func (c *checkRun) verifyHistory(ctx context.Context, first lab.Observation) error {
	check, hasHistory := c.step.Args.(lab.HistoryCheck)
	if !hasHistory {
		return nil
	}
	ctx, cancel := c.session.Cluster.WithTimeout(ctx, deadlineCheck)
	defer cancel()
	e := c.session.env(&c.step, c.step.Name+"-"+c.index, c.journal, c.session.newRand(c.index))
	if err := check.HeldBetween(ctx, e, first, c.seen); err != nil {
		return fmt.Errorf("during the %s for which it must hold: %w", c.step.For, err)
	}
	return nil
}

// confirmEnd calls the check once more if its last call began long before the end of `for`. That call may have looked only at first,
// and then waited for a silent member. A request that was served, or that stayed unanswered, covers all of its time.
func (c *checkRun) confirmEnd(ctx context.Context, end time.Time) error {
	margin := c.session.long(longestUnseen)
	if c.seen.Served || c.seen.InTime || end.Sub(c.called) <= margin {
		return nil
	}
	err := c.call(ctx)
	if lab.VerdictOf(err) == lab.Fail && c.called.Sub(end) > margin {
		return &lab.InconclusiveError{What: "it stopped holding during a try that outlasted that time: " + err.Error()}
	}
	return err
}
