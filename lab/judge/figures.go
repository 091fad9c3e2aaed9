package judge

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// fewestSamples is how many requests any percentile or share needs.
const fewestSamples = 10

// tally sums up some requests.
type tally struct {
	writes, reads   *LatencyMeter
	probes, clients lab.RequestCount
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
	count := &t.probes
	if r.Client > 0 {
		count = &t.clients
	}
	count.Sent++
	if r.Outcome != lab.OK {
		count.Failed++
	}
}

func (t *tally) meter(kind string) *LatencyMeter {
	if kind == "write" {
		return t.writes
	}
	return t.reads
}

// countRequests prefers the probes, because a client sends nothing while it waits, and leaves a member that fails.
// But only the clients have the drill's timeout and size of values, so they count if they fared worse.
func (t *tally) countRequests() lab.RequestCount {
	areClientsWorse := t.clients.FailedShare() > t.probes.FailedShare()
	areTelling := t.clients.Sent >= fewestSamples || t.probes.Failed == 0
	if t.probes.Sent == 0 || areClientsWorse && areTelling {
		return t.clients
	}
	return t.probes
}

// tallyPeriod sums up the requests of a period, and those through each member.
func (c *evaluation) tallyPeriod(p period) (all *tally, byMember map[string]*tally) {
	d := c.story.run.Drill
	all, byMember = newTally(d), map[string]*tally{}
	for _, r := range c.history.sentIn(p) {
		all.add(r)
		if byMember[r.Member] == nil {
			byMember[r.Member] = newTally(d)
		}
		byMember[r.Member].add(r)
	}
	delete(byMember, "")
	return all, byMember
}

// reportPeriods returns nothing if the time before is the whole run.
func (c *evaluation) reportPeriods() (all []lab.Period) {
	if !c.ran || !slices.ContainsFunc(c.periods, func(p period) bool { return p.kind != lab.PeriodBefore }) {
		return nil
	}
	for _, p := range c.periods {
		reported := lab.Period{Name: p.name, Kind: p.kind, Figures: c.measureFigures(p)}
		if len(p.spans) > 1 {
			for span := range slices.Chunk(p.spans, 1) {
				reported.Rounds = append(reported.Rounds, c.measureFigures(period{name: p.name, kind: p.kind, spans: span}))
			}
		}
		all = append(all, reported)
	}
	return all
}

func (c *evaluation) measureFigures(p period) lab.Figures {
	all, byMember := c.tallyPeriod(p)
	return lab.Figures{
		Start:     p.extent().Start,
		End:       p.extent().End,
		Writes:    all.writes.Summary(),
		Reads:     all.reads.Summary(),
		Requests:  all.countRequests(),
		NoWrites:  c.findLongestOutage(p, "write"),
		NoReads:   c.findLongestOutage(p, "read"),
		Elections: c.countElectionsIn(p),
		Worse:     findWorseMembers(byMember),
		Overload:  c.metrics.FindOverload(p.spans...),
	}
}

// yardstick is one way in which the clients of a member can fare much worse: factor times the best member's value, plus margin.
type yardstick struct {
	factor, margin float64
	measure        func(*tally) (value float64, samples int)
	describe       func(t *tally, value, best float64) string
}

func listYardsticks() []yardstick {
	failures := yardstick{
		factor: 1.5, margin: 0.1,
		measure: func(t *tally) (float64, int) { return t.countRequests().FailedShare(), t.countRequests().Sent },
		describe: func(t *tally, _, best float64) string {
			return fmt.Sprintf("%s failed, against %s", describeCount(t.countRequests()), FormatShare(best))
		},
	}
	latency := func(kind string, q, margin float64) yardstick {
		return yardstick{
			factor: 2, margin: margin,
			measure: func(t *tally) (float64, int) { return t.meter(kind).quantile(q), t.meter(kind).count() },
			describe: func(_ *tally, value, best float64) string {
				return fmt.Sprintf("%s p%.0f was %s, against %s", kind, 100*q, lab.FormatSeconds(value, ""), lab.FormatSeconds(best, ""))
			},
		}
	}
	return []yardstick{failures, latency("write", 0.5, 0.02), latency("read", 0.5, 0.02), latency("write", 0.99, 0.2), latency("read", 0.99, 0.2)}
}

// findWorseMembers names each member once, by the first yardstick that shows it.
func findWorseMembers(byMember map[string]*tally) (worse []lab.WorseMember) {
	names := slices.Sorted(maps.Keys(byMember))
	for _, y := range listYardsticks() {
		values := map[string]float64{}
		best, bestName := math.Inf(1), ""
		for _, name := range names {
			value, samples := y.measure(byMember[name])
			isNamed := slices.ContainsFunc(worse, func(w lab.WorseMember) bool { return w.Name == name })
			if samples < fewestSamples || isNamed { // The few answers of a failing member are no standard for the others.
				continue
			}
			values[name] = value
			if value < best {
				best, bestName = value, name
			}
		}
		for _, name := range names {
			if values[name] >= best*y.factor+y.margin {
				worse = append(worse, lab.WorseMember{Name: name, Evidence: y.describe(byMember[name], values[name], best) + " on " + bestName})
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
