package judge

import (
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// checkExpectation decides one expectation by its measurement, and words the result.
func (c *evaluation) checkExpectation(e lab.Expect) lab.ExpectReport {
	m := c.measure(drill.FindQuantity(c.story.run.Drill, e))
	rep := lab.ExpectReport{Text: e.Text, Standard: e.Standard, Measurement: m, Op: e.Op, Limit: e.Value}
	if reason := c.findExemption(e); reason != "" {
		rep.Measured, rep.Verdict = reason, lab.Skipped
		return rep
	}

	var reference lab.Measurement
	if e.Reference != "" {
		reference = c.measure(findReference(m.Quantity, e))
		rep.Limit, rep.RelativeLimit = e.Factor*reference.AtLeast, fmt.Sprintf("%gx %s", e.Factor, e.Reference)
		if m.IsNone() && reference.IsNone() {
			m.Doubt, reference.Doubt = "", "neither period has any, so only <= and >= can tell"
		}
	}
	rep.Verdict = e.Judge(m, reference)
	rep.Measured = describeMeasurement(m, rep.Verdict)
	if e.Reference != "" && m.Unknown == "" {
		rep.Measured += fmt.Sprintf("; %s: %s", e.Reference, describeMeasurement(reference, rep.Verdict))
	}
	if m.Unknown == "" && c.isSpoiltByMachine(m) {
		rep.Measured, rep.Verdict = m.Text+", on a machine too slow to tell", lab.Error
	}
	return rep
}

// findReference returns the quantity that a limit such as "2x before" compares q with.
func findReference(q lab.Quantity, e lab.Expect) lab.Quantity {
	q.Period = e.Reference
	return q
}

func describeMeasurement(m lab.Measurement, v lab.Verdict) string {
	if v == lab.Inconclusive && m.Doubt != "" {
		return m.Text + "; " + m.Doubt
	}
	return m.Text
}

// findExemption says why an expectation doesn't apply to this run. It is empty if it does.
func (c *evaluation) findExemption(e lab.Expect) string {
	s := c.story
	acceptsOldRevisions := c.gameDay != nil && slices.Contains(c.gameDay.Tolerated, lab.MistakeRevisionBack)
	hasNoWatchers := c.watched.Watchers == 0 && s.load() != nil && !s.load().Watch
	switch {
	case s.ended && s.verdict == lab.Skipped:
		return "not run"
	case !c.ran:
	case e.Term == "watch" && e.Standard && hasNoWatchers:
		return "no watchers were configured"
	case e.Term == "revisions" && acceptsOldRevisions && c.orders.Count == 0 && c.setback.revisionBack != "":
		return "accepted: " + c.setback.revisionBack
	}
	return ""
}

// isSpoiltByMachine tells whether a figure of the load's speed says nothing, because the machine has missed the drill's min-rate.
func (c *evaluation) isSpoiltByMachine(m lab.Measurement) bool {
	term := lab.FindTerm(m.Term)
	return c.isTooSlow() && term.NeedsLoad() && term.Topic == lab.AboutSpeed && term.Unit != lab.UnitCount
}

// measureTerm measures a term that nothing is expected of.
func (c *evaluation) measureTerm(text string) string {
	e, err := drill.ParseTerm(text)
	if err != nil {
		return "not known: " + err.Error()
	}
	checked := c.checkExpectation(e)
	if checked.Verdict == lab.Error || checked.Verdict == lab.Skipped {
		return "not known: " + checked.Measured
	}
	return checked.Measurement.Text
}
