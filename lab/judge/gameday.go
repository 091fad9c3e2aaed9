package judge

import (
	"cmp"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// readAlerts leaves out those that fired before the first fault.
func readAlerts(events []lab.Event) (alerts []lab.AlertReport) {
	lastFault := -1.0
	var faults []float64 // of each alert
	for _, e := range events {
		if e.Kind == lab.EventFault || isDisaster(e) {
			lastFault = e.T
		}
		if e.Kind != lab.EventAlert || lastFault < 0 {
			continue
		}
		open := slices.IndexFunc(alerts, func(a lab.AlertReport) bool { return a.Name == e.Name && a.Resolved == nil })
		switch {
		case e.Text == lab.AlertFiring && open < 0:
			alerts = append(alerts, lab.AlertReport{Name: e.Name, Fired: e.T - lastFault})
			faults = append(faults, lastFault)
		case e.Text == lab.AlertResolved && open >= 0:
			alerts[open].Resolved = new(e.T - faults[open])
		}
	}
	return alerts
}

// readGameDay adds what the clients saw to the acceptance of a repair.
func (c *evaluation) readGameDay(events []lab.Event) *lab.GameDayReport {
	judged := slices.IndexFunc(events, func(e lab.Event) bool { return e.Acceptance != nil })
	struck := slices.IndexFunc(events, isDisaster)
	if judged < 0 || struck < 0 {
		return nil
	}
	g := &lab.GameDayReport{Acceptance: *events[judged].Acceptance}
	g.Mistakes = append(append([]lab.Mistake{}, g.Mistakes...), c.findMistakes(g.Acceptance)...)

	g.DisasterAt = events[struck].T
	readMilestones(g, events[:judged])
	c.addObservations(g)
	if !g.HealthyAt.IsZero() {
		g.DataLoss = c.measureDataLoss(g.Acceptance)
	}
	if !g.HealthyAt.IsZero() && !isLeftInEffect(g) {
		healthy := c.findWritable(g.HealthyAt.Sub(c.story.started).Seconds())
		g.RecoverySeconds = new(healthy - g.DisasterAt)
		addMilestone(g, healthy, "the cluster was healthy")
	}
	slices.SortStableFunc(g.Timeline, func(a, b lab.Milestone) int { return cmp.Compare(a.Seconds, b.Seconds) })
	return g
}

// findMistakes is silent about a cluster that is broken anyway, because these would only be symptoms.
func (c *evaluation) findMistakes(a lab.Acceptance) (mistakes []lab.Mistake) {
	if a.HealthyAt.IsZero() {
		return nil
	}
	mistakes = c.findLateLoss(a)
	if back := c.setback.revisionBack; back != "" {
		mistakes = append(mistakes, lab.Mistake{
			Name:     lab.MistakeRevisionBack,
			What:     back + ", so watchers and caches that remember a later one miss changes",
			Fix:      adviseBump(a),
			Accepted: slices.Contains(a.Tolerated, lab.MistakeRevisionBack),
		})
	}
	if c.losses.Count > 0 {
		mistakes = append(mistakes, lab.Mistake{
			Name: lab.MistakeLostWrites,
			What: lab.Counted(c.losses.Count, "acknowledged write") + " went missing, and no restore explains that",
			Fix:  "Rebuild from the member with the longest log. force-new-cluster drops entries that it doesn't know to be committed.",
		})
	}
	return mistakes
}

// measureDataLoss goes by our clients' writes. If the data went back to before the first of them, only the time of the
// snapshot file can tell, because etcd stores no times.
func (c *evaluation) measureDataLoss(a lab.Acceptance) *lab.OutageLength {
	s := c.setback
	switch {
	case !c.losses.Looked || c.losses.Count > 0 || a.Keys == nil:
		return nil
	case c.undone == 0 && a.Keys.Missing+a.Keys.Older > 0:
		return nil
	case c.undone == 0:
		return &lab.OutageLength{AtMost: new(0.0)}
	}

	loss := &lab.OutageLength{AtLeast: max(seconds(s.lastUndone-s.firstUndone), time.Millisecond.Seconds())}
	ageOf := func(f lab.DatedSnapshot) float64 {
		return max(loss.AtLeast, seconds(s.lastUndone)+c.story.started.Sub(f.Time).Seconds())
	}
	switch {
	case s.lastKept > 0:
		loss.AtMost = new(max(loss.AtLeast, seconds(s.lastUndone-s.lastKept)))
	case len(a.Snapshots) > 0:
		// The time of a file is only a lower bound, because a copy is newer than its data.
		if slices.ContainsFunc(a.Snapshots, func(f lab.DatedSnapshot) bool { return !f.MayBeOlder }) {
			loss.AtMost = new(ageOf(a.Snapshots[0]))
		}
		loss.AtLeast = ageOf(a.Snapshots[len(a.Snapshots)-1])
	}
	return loss
}

const notRecovered = "the cluster was not proved to have recovered"

func (c *evaluation) measureAcceptedRTO() lab.Measurement {
	switch g := c.gameDay; {
	case g == nil || g.HealthyAt.IsZero():
		return notMeasured(notRecovered)
	case isLeftInEffect(g):
		handedBack := g.HealthyAt.Sub(c.story.started).Seconds()
		return lab.Measurement{AtLeast: max(0, handedBack-g.DisasterAt), IsEndless: true, Text: "the disaster was never repaired"}
	default:
		return exactly(*g.RecoverySeconds)
	}
}

func (c *evaluation) measureAcceptedRPO() lab.Measurement {
	switch g := c.gameDay; {
	case g == nil || g.HealthyAt.IsZero():
		return notMeasured(notRecovered)
	case g.DataLoss == nil:
		return lab.Measurement{Text: "the loss is not that of a period"}
	default:
		return lab.Measurement{AtLeast: g.DataLoss.AtLeast, AtMost: g.DataLoss.AtMost, Text: g.DescribeDataLoss()}
	}
}

func isDisaster(e lab.Event) bool {
	return e.Kind == lab.EventMilestone && e.Name == lab.MilestoneDisaster
}
