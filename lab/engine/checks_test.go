package engine_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// timedCheck always holds. One of its calls is slow.
type timedCheck struct {
	usual, slow      time.Duration
	slowCall         int
	elects, isInTime bool
	calls            *int
}

func (*timedCheck) Doc() string { return "takes its time" }

func (c *timedCheck) Holds(_ context.Context, e *lab.Env) error {
	time.Sleep(c.usual)
	if *c.calls == c.slowCall {
		time.Sleep(c.slow)
	}
	e.Observation.MarkServed(2)
	if c.elects && *c.calls >= c.slowCall {
		e.Observation.MarkServed(3)
	}
	e.Observation.InTime = c.isInTime
	*c.calls++
	return nil
}

func runSingleStep(t *testing.T, step lab.Step) error {
	s := newWorld(t).session(3, nil)
	s.Cluster.Spec.Election = 300 * time.Millisecond
	return s.RunStep(t.Context(), &step, "1")
}

func TestTimeLimitsHold(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		within, holdFor time.Duration
		check           timedCheck
		says            string
	}{
		"in time":             {within: 100 * ms, check: timedCheck{slow: 99 * ms}},
		"too late":            {within: 100 * ms, check: timedCheck{slow: 101 * ms}, says: "too late"},
		"only confirmed late": {within: 100 * ms, check: timedCheck{slow: 101 * ms, isInTime: true}},
		"a short stall":       {holdFor: 3000 * ms, check: timedCheck{slow: 300 * ms, slowCall: 5}},
		"an election":         {holdFor: 3000 * ms, check: timedCheck{slow: 300 * ms, slowCall: 5, elects: true}, says: "no answer for 300ms"},
		"a handover":          {holdFor: 3000 * ms, check: timedCheck{slow: 100 * ms, slowCall: 5, elects: true}},
		"a long stall":        {holdFor: 3000 * ms, check: timedCheck{slow: 800 * ms, slowCall: 5}, says: "no answer for 800ms"},
		"nothing but a stall": {holdFor: 500 * ms, check: timedCheck{slow: 900 * ms}, says: "no answer for 900ms"},
		"always slow":         {holdFor: 500 * ms, check: timedCheck{usual: 900 * ms}},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.check.calls = new(int)
			err := runSingleStep(t, lab.Step{Kind: "check", Args: &c.check, Within: c.within, For: c.holdFor})
			if err == nil && c.says == "" {
				return
			}
			if c.says == "" || lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: got %v, want %q", name, err, c.says)
			}
		})
	}
}

// glancingCheck looks at once, and then waits, as for the status of a silent member.
type glancingCheck struct {
	holdsUntil time.Time
	waits      time.Duration
}

func (*glancingCheck) Doc() string { return "looks, and then waits" }

func (c *glancingCheck) Holds(context.Context, *lab.Env) error {
	defer time.Sleep(c.waits)
	if time.Now().After(c.holdsUntil) {
		return lab.Failf("no longer")
	}
	return nil
}

func TestForNeedsALookAtItsEnd(t *testing.T) {
	for name, c := range map[string]struct {
		holds, waits time.Duration
		want         lab.Verdict
	}{
		"it holds throughout":            {holds: time.Hour, waits: time.Second, want: lab.Pass},
		"it ends during the only try":    {holds: time.Second / 2, waits: time.Second, want: lab.Fail},
		"that try outlasts `for` by far": {holds: time.Second / 2, waits: 5 * time.Second, want: lab.Inconclusive},
	} {
		synctest.Test(t, func(t *testing.T) {
			check := &glancingCheck{holdsUntil: time.Now().Add(c.holds), waits: c.waits}
			if err := runSingleStep(t, lab.Step{Kind: "check", Args: check, For: time.Second}); lab.VerdictOf(err) != c.want {
				t.Errorf("%s: got %v, want %s", name, err, c.want)
			}
		})
	}
}

func TestOvertimeTellsALateCheckFromOneThatNeverHolds(t *testing.T) {
	for name, c := range map[string]struct {
		holdsAfter time.Duration
		says       string
	}{
		"late":  {holdsAfter: 3 * time.Second, says: "It held only after"},
		"never": {holdsAfter: time.Hour, says: "nor in 5s more"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			later := &laterCheck{from: time.Now().Add(c.holdsAfter)}
			d := w.drill("- break: hurt\n")
			d.Steps = append(d.Steps, lab.Step{Kind: "check", Name: "later", Args: later, Within: time.Second})
			r, err := engine.Run(t.Context(), d, w, engine.Options{Parts: w.parts(), Out: w.out, ID: "r1", Overtime: 5 * time.Second})
			if err != nil || r.Verdict != lab.Fail || !strings.Contains(r.Reason, c.says) {
				t.Fatalf("%s: got %+v, %v", name, r, err)
			}
			isLate := slices.ContainsFunc(w.events(), func(e lab.Event) bool { return e.Kind == lab.EventLate && e.Seconds > 0 })
			if isLate != (name == "late") {
				t.Errorf("%s: %+v", name, w.events())
			}
		})
	}
}

// laterCheck holds from some moment on.
type laterCheck struct{ from time.Time }

func (*laterCheck) Doc() string { return "holds later" }

func (c *laterCheck) Holds(context.Context, *lab.Env) error {
	if time.Now().Before(c.from) {
		return lab.Failf("not yet")
	}
	return nil
}
