package judge

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// checkExpectation decides one expectation about the whole run.
//
// What was not measured is an error: an expectation about outages without probes,
// about losses without a final read, about a fault that was never injected.
// What was measured only in part is unknown, unless that part decides: an
// outage that had not ended is too long already, or may be.
func (c *evaluation) checkExpectation(e lab.Expect) lab.ExpectReport {
	rep := lab.ExpectReport{Text: e.Text, Standard: e.Standard}
	rep.Measured, rep.Verdict = c.measure(e)
	return rep
}

func (c *evaluation) measure(e lab.Expect) (string, lab.Verdict) {
	s := c.story
	if s.ended && s.verdict == lab.Skipped {
		return "not run", lab.Skipped
	}
	if text, verdict, ok := c.measureApps(e); ok {
		return text, verdict
	}
	number := func(n int) (string, lab.Verdict) { return fmt.Sprint(n), compare(e, float64(n)) }
	switch e.Term {
	case "rto", "rpo":
		return c.measureObjective(e)
	case "latency", "read-latency", "failed", "elections", "memory":
		return c.measurePeriod(e)
	case "outage", "read-outage", "lost", "undone", "resurrected", "unknown", "acked", "linearizable", "revisions", "watch":
		if !c.ran {
			return "there was no load", lab.Error
		}
	}
	switch e.Term {
	case "outage":
		return c.measureOutage(e, "write", e.Arg)
	case "read-outage":
		return c.measureOutage(e, "read", e.Arg)
	case "lost", "resurrected":
		if !c.losses.Looked {
			return "could not look: there is no final read", lab.Error
		}
		if e.Term == "lost" {
			return number(c.losses.Count)
		}
		return number(len(c.losses.Resurrected))
	case "undone":
		return number(c.undone)
	case "unknown":
		return number(c.vague)
	case "acked":
		return number(c.acked)
	case "linearizable":
		l := c.linear
		over := fmt.Sprintf("%d keys take more than the budget of %d steps: %s", len(l.Unknown), c.steps, lab.JoinFirst(l.Unknown, 5))
		switch l.Answer {
		case "yes":
			return fmt.Sprintf("yes: %d operations on %d keys", l.Ops, l.Keys), lab.Pass
		case "no":
			return "no: " + lab.JoinFirst(l.Bad, 5), lab.Fail
		}
		return "unknown: " + over, lab.Inconclusive
	case "revisions":
		if c.orders.Count > 0 {
			return fmt.Sprintf("%d out of order, first: %s", c.orders.Count, c.orders.Findings[0].What), lab.Fail
		}
		if c.setback.revisionBack != "" {
			return c.weighRevisionBack()
		}
		return "always forwards", lab.Pass
	case "watch":
		return c.measureWatch(e)
	}
	return "unknown expectation", lab.Error
}

// measureTerm measures a term that nothing is expected of.
func (c *evaluation) measureTerm(text string) string {
	e, err := drill.ParseTerm(text)
	if err != nil {
		return "not known: " + err.Error()
	}
	measured, verdict := c.measure(e)
	if verdict == lab.Error || verdict == lab.Skipped {
		return "not known: " + measured
	}
	return measured
}

func (c *evaluation) measureWatch(e lab.Expect) (string, lab.Verdict) {
	w := c.watched
	switch {
	case w.Watchers == 0 && e.Standard && c.story.load() != nil && !c.story.load().Watch:
		return "no watchers were configured", lab.Skipped
	case w.Watchers == 0:
		return "no watcher ran", lab.Error
	case w.Count > 0:
		return fmt.Sprintf("%d violations, first: %s", w.Count, w.Findings[0].What), lab.Fail
	case len(w.Behind) == w.Watchers:
		return "no watcher reached the end of the history", lab.Inconclusive
	}
	text := fmt.Sprintf("%d watchers", w.Watchers)
	if len(w.Behind) == 0 {
		return text + " saw everything", lab.Pass
	}
	// A watcher can't continue when its member is down.
	idle := slices.DeleteFunc(slices.Clone(w.Behind), func(m string) bool { return !c.story.up[m] })
	if len(idle) > 0 {
		return fmt.Sprintf("%s, %s did not reach the end although it was up", text, strings.Join(idle, ", ")), lab.Inconclusive
	}
	return fmt.Sprintf("%s, %s for as long as it was up", text, strings.Join(w.Behind, ", ")), lab.Pass
}

// measureOutage weighs the longest outage of a kind that counts for a fault or a step, of all when
// name is empty.
func (c *evaluation) measureOutage(e lab.Expect, kind, name string) (string, lab.Verdict) {
	l := *c.outages.Longest.Of(kind, "")
	if l == nil {
		return "not measured: the load had no probe", lab.Error
	}
	if p, found := c.findPeriod(name); name != "" && found && p.kind != lab.PeriodFault {
		l = c.findLongestOutage(p, kind)
	} else if name != "" {
		if !slices.ContainsFunc(c.story.faults, func(f lab.FaultReport) bool { return f.Name == name }) {
			return fmt.Sprintf("fault %s was never injected", name), lab.Error
		}
		if l = lab.FindLongest(c.story.faults, name, kind, ""); l == nil {
			return fmt.Sprintf("not measured: there was no load during fault %s", name), lab.Error
		}
	}
	text, verdict := l.String(), compareLength(e, l)
	if l.AtMost == nil && l.AtLeast > 0 {
		text += ", still ongoing when the load ended"
	}
	if name == "" && c.full != nil && verdict == lab.Pass {
		text, verdict = text+", until the load ended before the drill", lab.Inconclusive
	}
	return c.voidIfSlow(text, verdict)
}

// compareLength compares an outage whose length may be known only in part.
func compareLength(e lab.Expect, l *lab.OutageLength) lab.Verdict {
	atMost := math.Inf(1)
	if l.AtMost != nil {
		atMost = *l.AtMost
		if l.AtLeast == 0 && e.Value == 0 {
			return compare(e, 0) // no outage is one that no probe can see
		}
	}
	switch e.Op {
	case "==", "!=":
		if l.AtLeast < atMost && e.Value >= l.AtLeast && e.Value <= atMost {
			return lab.Inconclusive
		}
	default:
		if e.Met(l.AtLeast) != e.Met(atMost) {
			return lab.Inconclusive
		}
	}
	return compare(e, l.AtLeast)
}

// voidIfSlow takes a verdict about time back when the machine was too slow to tell.
func (c *evaluation) voidIfSlow(measured string, v lab.Verdict) (string, lab.Verdict) {
	if c.isTooSlow() {
		return measured + ", on a machine too slow to tell", lab.Error
	}
	return measured, v
}

func compare(e lab.Expect, v float64) lab.Verdict {
	if e.Met(v) {
		return lab.Pass
	}
	return lab.Fail
}
