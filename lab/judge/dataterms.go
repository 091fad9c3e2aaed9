package judge

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// This file measures what became of the writes, and counts the violations of etcd's guarantees.

func measureCount(n int) meter {
	return func(lab.Quantity, period) lab.Measurement { return exactly(float64(n)) }
}

// measureAtFinalRead is measureCount for what only the final read shows.
func (c *evaluation) measureAtFinalRead(n int) meter {
	return func(lab.Quantity, period) lab.Measurement {
		if !c.losses.Looked {
			return notMeasured("could not look: there is no final read")
		}
		return exactly(float64(n))
	}
}

// allowForOverwritten drops the upper bound of a count of gone writes if a drill has put older data back without a record
// of its revision. Then only a probe shows what is gone, because the clients overwrite their keys.
func (c *evaluation) allowForOverwritten(count meter) meter {
	return func(q lab.Quantity, p period) lab.Measurement {
		m := count(q, p)
		isUnrecordedRestore := func(s lab.StepReport) bool { return s.Kind == "do" && s.Name == "restore-alone" }
		hasNoProbe := c.story.load() != nil && c.story.load().Probe == 0
		if hasNoProbe && slices.ContainsFunc(c.story.steps, isUnrecordedRestore) {
			m.AtMost, m.Doubt = nil, "the clients may have overwritten what restore-alone has dropped. Remove `probe: 0` from `load`"
		}
		return m
	}
}

func countViolations(n int, format string, args ...any) lab.Measurement {
	m := exactly(float64(n))
	m.Text = fmt.Sprintf(format, args...)
	return m
}

// undecided is a guarantee that was neither seen to hold nor to be violated.
func undecided(format string, args ...any) lab.Measurement {
	return lab.Measurement{Text: fmt.Sprintf(format, args...)}
}

func (c *evaluation) measureLinearizability(lab.Quantity, period) lab.Measurement {
	l := c.linear
	switch l.Answer {
	case "yes":
		return countViolations(0, "yes: %d operations on %d keys", l.Ops, l.Keys)
	case "no":
		m := countViolations(max(1, len(l.Bad)), "no: %s", lab.JoinFirst(l.Bad, 5))
		*m.AtMost += float64(len(l.Unknown))
		return m
	}
	if len(l.Unknown) == 0 {
		return undecided("unknown: the run has not ended, so the writes that were under way are not recorded")
	}
	return undecided("unknown: %d keys take more than the budget of %d steps: %s", len(l.Unknown), c.steps, lab.JoinFirst(l.Unknown, 5))
}

func (c *evaluation) measureRevisions(lab.Quantity, period) lab.Measurement {
	switch {
	case c.orders.Count > 0:
		return countViolations(c.orders.Count, "%d out of order, first: %s", c.orders.Count, c.orders.Findings[0].What)
	case c.setback.revisionBack != "":
		return countViolations(1, "%s", c.setback.revisionBack)
	}
	return countViolations(0, "always forwards")
}

func (c *evaluation) measureWatch(lab.Quantity, period) lab.Measurement {
	w := c.watched
	// A watcher can't continue when its member is down.
	idle := slices.DeleteFunc(slices.Clone(w.Behind), func(m string) bool { return !c.story.up[m] })
	switch {
	case w.Watchers == 0:
		return notMeasured("no watcher ran")
	case w.Count > 0:
		return countViolations(w.Count, "%d violations, first: %s", w.Count, w.Findings[0].What)
	case len(w.Behind) == w.Watchers:
		return undecided("no watcher reached the end of the history")
	case len(w.Behind) == 0:
		return countViolations(0, "%d watchers saw everything", w.Watchers)
	case len(idle) > 0:
		return undecided("%d watchers, %s did not reach the end although it was up", w.Watchers, strings.Join(idle, ", "))
	}
	return countViolations(0, "%d watchers, %s for as long as it was up", w.Watchers, strings.Join(w.Behind, ", "))
}
