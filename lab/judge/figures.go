package judge

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// tally sums up some requests.
type tally struct {
	writes, reads   *LatencyMeter
	probes, clients lab.RequestCount
	abandoned       int         // Clients gave up on these at their default timeout, so they don't count as failed.
	probeCalls      []probeCall // These are those of the write probe.
	// clientTime is the time for which the clients' requests stand, and failedTime that of the failed ones.
	clientTime, failedTime time.Duration
}

func newTally(d *lab.Drill) *tally {
	return &tally{writes: NewLatencyMeter(d), reads: NewLatencyMeter(d), clients: lab.RequestCount{OfClients: true}}
}

func (t *tally) add(r Request) {
	if r.Write {
		t.writes.Add(r)
	} else {
		t.reads.Add(r)
	}
	count, turn := &t.probes, time.Duration(0)
	if r.Client > 0 {
		count, turn = &t.clients, t.writes.findTurn(time.Duration(r.Return-r.Call), r.Outcome)
	}
	if r.Client == lab.ClientWriteProbe {
		t.probeCalls = append(t.probeCalls, probeCall{at: seconds(r.Call), hasFailed: r.Outcome != lab.OK})
	}
	count.Sent++
	t.clientTime += turn
	switch {
	case t.writes.isAbandoned(r):
		t.abandoned++
	case r.Outcome != lab.OK:
		count.Failed++
		t.failedTime += turn
	}
}

// boundClientFailures returns the share of failures that a new request of a client would have met. A client sends nothing
// while it waits, and more while it is refused, so that lies between the share of their requests and that of their time.
func (t *tally) boundClientFailures() (low, high float64) {
	byCount := t.clients.FailedShare()
	if t.probes.Sent == 0 || t.clientTime == 0 { // Then the clients' own requests are all that there is to count.
		return byCount, byCount
	}
	byTime := float64(t.failedTime) / float64(t.clientTime)
	return min(byCount, byTime), max(byCount, byTime)
}

func (t *tally) meter(kind string) *LatencyMeter {
	if kind == "write" {
		return t.writes
	}
	return t.reads
}

// countRequests prefers the probes. But only the clients have the drill's size of values, so they count if they fared much worse.
func (t *tally) countRequests() lab.RequestCount {
	ofClients, _ := t.boundClientFailures()
	areClientsWorse := ofClients > 2*t.probes.FailedShare()
	areTelling := t.clients.Sent >= lab.FewestSamples || t.probes.Failed == 0
	if t.probes.Sent == 0 || areClientsWorse && areTelling {
		return t.clients
	}
	return t.probes
}

// tallyAll sums up the requests of a period. It keeps the last result, because the terms of one period are measured in a row.
func (c *evaluation) tallyAll(p period) *tally {
	if c.lastTally == nil || !c.tallied.equals(p) {
		c.tallied, c.lastTally = p, newTally(c.story.run.Drill)
		for _, r := range c.history.sentIn(p) {
			c.lastTally.add(r)
		}
	}
	return c.lastTally
}

// tallyMembers sums up the requests of a period through each member.
func (c *evaluation) tallyMembers(p period) map[string]*tally {
	byMember := map[string]*tally{}
	for _, r := range c.history.sentIn(p) {
		if byMember[r.Member] == nil {
			byMember[r.Member] = newTally(c.story.run.Drill)
		}
		byMember[r.Member].add(r)
	}
	delete(byMember, "")
	return byMember
}

// reportPeriods returns nothing if the time before is the whole run.
func (c *evaluation) reportPeriods() (all []lab.Period) {
	if !c.ran || !slices.ContainsFunc(c.periods, func(p period) bool { return p.kind != lab.PeriodBefore }) {
		return nil
	}
	for _, p := range c.periods {
		reported := lab.Period{Name: p.name, Kind: p.kind, Figures: c.measureFigures(p), Errors: c.history.countErrors(p)}
		if len(p.spans) > 1 {
			for _, round := range p.listRounds() {
				reported.Rounds = append(reported.Rounds, c.measureFigures(round))
			}
		}
		all = append(all, reported)
	}
	return all
}

func (c *evaluation) measureFigures(p period) lab.Figures {
	all := c.tallyAll(p)
	var worse []lab.WorseMember
	if !c.story.isBalanced() { // Otherwise no client belongs to a member.
		worse = findWorseMembers(c.tallyMembers(p))
	}
	return lab.Figures{
		Start:     p.extent().Start,
		End:       p.extent().End,
		Writes:    all.writes.Summary(),
		Reads:     all.reads.Summary(),
		Requests:  all.countRequests(),
		NoWrites:  c.findLongestOutage(p, "write", ""),
		NoReads:   c.findLongestOutage(p, "read", ""),
		Elections: c.countElectionsIn(p),
		Worse:     worse,
		Overload:  c.metrics.FindOverload(p.spans...),
	}
}

// yardstick is one way in which the clients of a member can fare much worse: factor times the best member's value, plus margin.
type yardstick struct {
	factor, margin float64
	measure        func(*tally) estimate
	describe       func(worse, best *tally) string
}

// estimate is the range in which a figure lies.
type estimate struct {
	low, high float64
	samples   int
}

// listYardsticks has the gravest first. A member that answers everything, but only once its fault is healed, must be named
// as slow before it can become the standard for failures.
func listYardsticks() []yardstick {
	return []yardstick{
		newFailureYardstick(0.5),
		newLatencyYardstick("write", 0.5, 0.5),
		newFailureYardstick(0.1),
		newLatencyYardstick("write", 0.5, 0.02),
		newLatencyYardstick("read", 0.5, 0.02),
		newLatencyYardstick("write", 0.99, 0.2),
		newLatencyYardstick("read", 0.99, 0.2),
	}
}

func newFailureYardstick(margin float64) yardstick {
	countAlike := func(t *tally) lab.RequestCount { return cmp.Or(t.probes, t.clients) }
	return yardstick{
		factor: 1.5, margin: margin,
		measure: func(t *tally) estimate {
			count := countAlike(t)
			return estimate{low: count.FailedShare(), high: count.FailedShare(), samples: count.Sent}
		},
		describe: func(worse, best *tally) string {
			return fmt.Sprintf("%s failed, against %s", describeCount(countAlike(worse)), lab.FormatShare(countAlike(best).FailedShare()))
		},
	}
}

// newLatencyYardstick looks at the neighborhood of a quantile, because one request can make it jump if only some are slow.
func newLatencyYardstick(kind string, q, margin float64) yardstick {
	spread := min(0.1, 1-q)
	format := func(t *tally) string { return lab.FormatSeconds(t.meter(kind).quantile(q), "") }
	return yardstick{
		factor: 2, margin: margin,
		measure: func(t *tally) estimate {
			m := t.meter(kind)
			return estimate{low: m.quantile(q - spread), high: m.quantile(min(1, q+spread)), samples: m.count()}
		},
		describe: func(worse, best *tally) string {
			return fmt.Sprintf("%s p%.0f was %s, against %s", kind, 100*q, format(worse), format(best))
		},
	}
}

// findWorseMembers names each member once, by the first yardstick that shows it.
func findWorseMembers(byMember map[string]*tally) (worse []lab.WorseMember) {
	names := slices.Sorted(maps.Keys(byMember))
	for _, y := range listYardsticks() {
		estimates := map[string]estimate{}
		lowest, best := math.Inf(1), ""
		for _, name := range names {
			e := y.measure(byMember[name])
			isNamed := slices.ContainsFunc(worse, func(w lab.WorseMember) bool { return w.Name == name })
			if e.samples < lab.FewestSamples || isNamed { // The few answers of a failing member are no standard for the others.
				continue
			}
			estimates[name] = e
			if e.high < lowest {
				lowest, best = e.high, name
			}
		}
		for _, name := range names {
			if estimates[name].low >= lowest*y.factor+y.margin {
				worse = append(worse, lab.WorseMember{Name: name, Evidence: y.describe(byMember[name], byMember[best]) + " on " + best})
			}
		}
	}
	return worse
}

func describeCount(c lab.RequestCount) string {
	noun := "request"
	if c.OfClients {
		noun = "client request"
	}
	return lab.FormatCount(c.Failed) + " of " + lab.Counted(c.Sent, noun)
}
