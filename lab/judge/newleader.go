package judge

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// measureNewLeader returns the longest time from a fault, or from the start of a step, until another leader had taken over.
func (c *evaluation) measureNewLeader(_ lab.Quantity, p period) lab.Measurement {
	periods := []period{p}
	if p.name == "" {
		periods = slices.DeleteFunc(slices.Clone(c.periods), func(p period) bool { return p.kind != lab.PeriodFault })
	}
	var longest float64
	var isMissing bool
	for _, p := range periods {
		for _, round := range p.listRounds() {
			took, isElected := c.findNewLeader(round)
			longest = max(longest, took)
			isMissing = isMissing || !isElected && c.hasLostLeader(round.spans[0])
		}
	}
	elections := c.story.elections
	switch {
	case longest == 0 || p.kind == lab.PeriodBefore:
		return notMeasured("no new leader was elected")
	case isMissing:
		return lab.Measurement{AtLeast: longest, Doubt: "another time, the leader was lost and none was elected before the next fault"}
	case elections == nil || elections.AtMost == nil || *elections.AtMost > elections.AtLeast:
		return lab.Measurement{AtLeast: longest, Doubt: "an election may be missing from the record, which needs each member's log at level info"}
	}
	return exactly(longest)
}

// findNewLeader takes one round. A member that is stopped hands its leadership over, also when the quorum goes with it.
// So a leader that was gone before writes came back doesn't count.
func (c *evaluation) findNewLeader(round period) (took float64, isElected bool) {
	span := c.findElectionSpan(round)
	of := ""
	if c.outages.Longest.EtcdNoWrites != nil {
		of = lab.OfEtcd
	}
	var longest lab.Outage
	for _, o := range c.listOutagesIn(round, of) {
		if o.Duration > longest.Duration {
			longest = o
		}
	}
	leaders := c.story.roles.Leaders
	for i, leader := range leaders {
		isNew := i > 0 && leader.T > span.Start && leader.T <= span.End
		if isNew && c.findEndOfOffice(leaders[i:])+aftermath >= longest.End {
			return leader.T - span.Start, true
		}
	}
	return 0, false
}

// findElectionSpan returns the time in which an election counts for one round. As with outages, what follows a newer fault
// counts for that one.
func (c *evaluation) findElectionSpan(round period) lab.Span {
	span := round.spans[0]
	if round.kind != lab.PeriodFault {
		span.End = max(span.End, min(c.findSuccession(span), c.story.findNextChange(span.End)))
		return span
	}
	span.End = c.findWritable(span.End + aftermath)
	span.End = c.findSuccession(span)
	faults := c.story.faults
	if i := slices.IndexFunc(faults, func(f lab.FaultReport) bool { return f.Start > span.Start+aftermath }); i >= 0 {
		span.End = min(span.End, faults[i].Start)
	}
	return span
}

// findSuccession returns the end of a time, or the next election if a leader was lost in it and had no successor by then.
func (c *evaluation) findSuccession(span lab.Span) float64 {
	leaders := c.story.roles.Leaders
	next := slices.IndexFunc(leaders, func(l Leadership) bool { return l.T > span.End })
	if next < 1 {
		return span.End
	}
	if lost := c.findEndOfOffice(leaders[next-1:]); lost >= span.Start && lost <= span.End {
		return leaders[next].T
	}
	return span.End
}

// hasLostLeader tells whether the leader at the start of a time had stopped leading before its end.
func (c *evaluation) hasLostLeader(span lab.Span) bool {
	leaders := c.story.roles.Leaders
	for i, leader := range slices.Backward(leaders) {
		if leader.T <= span.Start {
			end := c.findEndOfOffice(leaders[i:])
			return end >= span.Start && end < span.End
		}
	}
	return false
}

// findEndOfOffice returns when the first of some leaders was last seen leading. After a restore, a later one may have the same term.
func (c *evaluation) findEndOfOffice(leaders []Leadership) float64 {
	leader := leaders[0]
	end := leader.T
	changes := c.story.roles.Members[leader.Member]
	for i, change := range changes {
		isLater := len(leaders) > 1 && change.T >= leaders[1].T
		if !change.Up || change.Role != "leader" || change.Term != leader.Term || isLater {
			continue
		}
		end = c.end()
		if i+1 < len(changes) {
			end = changes[i+1].T
		}
	}
	return end
}
