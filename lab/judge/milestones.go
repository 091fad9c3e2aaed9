package judge

import (
	"cmp"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// addMilestone takes a time since the run began.
func addMilestone(g *lab.GameDayReport, at float64, what string) {
	g.Timeline = append(g.Timeline, lab.Milestone{Seconds: at - g.DisasterAt, What: what})
}

// readMilestones reads what etcdrill and whoever repaired did before the acceptance.
func readMilestones(g *lab.GameDayReport, events []lab.Event) {
	for _, e := range events {
		isRepairing := g.Repair != nil && g.Repair.Ending == ""
		switch {
		case e.Kind == lab.EventMilestone:
			readMilestone(g, e)
		case e.Kind == lab.EventCommand && e.Host == "local" && isRepairing:
			g.Repair.Runbook = e.Argv
			g.Repair.Exit = &e.Exit
		case e.Kind == lab.EventHealed && e.Name == "disaster":
			addMilestone(g, e.T, "etcdrill ended the disaster")
		}
	}
}

func readMilestone(g *lab.GameDayReport, e lab.Event) {
	at := e.T - e.Seconds
	switch e.Name {
	case lab.MilestoneHeld:
		g.HeldSeconds = e.Seconds
		return
	case lab.MilestoneAdvice:
		g.Advice = e.Text
		return
	case lab.MilestoneSolution:
		g.Solution = e.Text
		return
	case lab.MilestoneHint:
		g.Hints++
	case lab.MilestoneNoticed:
		g.NoticedSeconds = cmp.Or(g.NoticedSeconds, new(at-g.DisasterAt))
	case lab.MilestoneHandover:
		g.Repair = cmp.Or(g.Repair, &lab.Repair{Began: at - g.DisasterAt}) // a drill may have several runbooks
		g.Repair.Ending = ""
	case lab.MilestoneFinished:
		if g.Repair != nil {
			g.Repair.Ended = at - g.DisasterAt
			g.Repair.Ending = e.Text
		}
	}
	addMilestone(g, at, e.Text)
}

// addObservations adds what monitoring and the clients saw to the timeline.
func (c *evaluation) addObservations(g *lab.GameDayReport) {
	for _, a := range c.alerts {
		addMilestone(g, g.DisasterAt+a.Fired, "alert "+a.Name+" fired")
		if a.Resolved != nil {
			addMilestone(g, g.DisasterAt+*a.Resolved, "alert "+a.Name+" resolved")
		}
	}

	outages := slices.DeleteFunc(slices.Clone(c.outages.List), func(o lab.Outage) bool {
		return o.Kind != "write" || o.Of == lab.OfEtcd || o.End <= g.DisasterAt
	})
	if len(outages) == 0 {
		return
	}
	addMilestone(g, max(outages[0].Start, g.DisasterAt), "writes stopped")
	if last := outages[len(outages)-1]; !last.Open {
		addMilestone(g, last.End, "writes were back")
	}
}

// findWritable moves a time to the end of the write outage that it falls into. The proof of health begins when the members
// have a leader, and clients get their first answer a little later.
func (c *evaluation) findWritable(at float64) float64 {
	for _, o := range c.outages.List {
		contains := o.Start < at && at < o.End
		if contains && o.Kind == "write" && !o.Open {
			at = o.End
		}
	}
	return at
}

// isLeftInEffect tells that the cluster is only healthy because etcdrill has ended the disaster, or that Kubernetes is still down.
func isLeftInEffect(g *lab.GameDayReport) bool {
	return slices.ContainsFunc(g.Mistakes, func(m lab.Mistake) bool {
		return m.Name == lab.MistakeSlowLeader || m.Name == lab.MistakeAPIDown && !m.Accepted
	})
}
