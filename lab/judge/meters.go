package judge

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// meter measures a quantity in a period. It sets the bounds and what goes with them, and knows nothing of limits.
type meter func(q lab.Quantity, p period) lab.Measurement

// findMeter returns the function for each of lab.ListTerms.
func (c *evaluation) findMeter(term string) meter {
	return map[string]meter{
		"outage":           c.measureOutage("write", ""),
		"read-outage":      c.measureOutage("read", ""),
		"etcd-outage":      c.measureOutage("write", lab.OfEtcd),
		"etcd-read-outage": c.measureOutage("read", lab.OfEtcd),
		"total-outage":     c.measureTotalOutage,
		"new-leader":       c.measureNewLeader,
		"probe-outage":     c.measureProbeOutage,
		"overlap":          c.measureOverlap,
		"exits":            c.measureExits,
		"rto":              c.measureRTO,
		"rpo":              c.measureRPO,
		"latency":          c.measureLatency("write"),
		"read-latency":     c.measureLatency("read"),
		"watch-delay":      c.measureWatchDelay,
		"throughput":       c.measureThroughput,
		"failed":           c.measureFailures,
		"unanswered":       c.measureUnanswered("write"),
		"read-unanswered":  c.measureUnanswered("read"),
		"elections":        c.measureElections,
		"memory":           c.measureMemory,
		"acked":            measureCount(c.acked),
		"unknown":          measureCount(c.vague),
		"undone":           c.allowForOverwritten(measureCount(c.undone)),
		"lost":             c.allowForOverwritten(c.measureAtFinalRead(c.losses.Count)),
		"resurrected":      c.measureAtFinalRead(len(c.losses.Resurrected)),
		"linearizable":     c.measureLinearizability,
		"revisions":        c.measureRevisions,
		"watch":            c.measureWatch,
		"duration":         c.measureDuration,
	}[term]
}

func exactly(v float64) lab.Measurement { return lab.Measurement{AtLeast: v, AtMost: &v} }

func notMeasured(format string, args ...any) lab.Measurement {
	return lab.Measurement{Unknown: fmt.Sprintf(format, args...)}
}

// measure measures all rounds of a quantity together, once.
func (c *evaluation) measure(q lab.Quantity) lab.Measurement {
	if m, isKnown := c.measured[q]; isKnown {
		return m
	}
	p, _ := c.findPeriod(q.Period)
	m := c.measureIn(q, p)
	if c.measured == nil {
		c.measured = map[lab.Quantity]lab.Measurement{}
	}
	c.measured[q] = m
	return m
}

// measureIn takes a period without spans for one that never came.
func (c *evaluation) measureIn(q lab.Quantity, p period) (m lab.Measurement) {
	term := lab.FindTerm(q.Term)
	switch read := c.findMeter(q.Term); {
	case read == nil:
		m = notMeasured("unknown expectation")
	case term.Argument == lab.TakesPercentile && q.Quantile() == 0:
		m = notMeasured("%s: expected a percentile such as p99, or max", q.Name())
	case term.NeedsLoad() && !c.ran && !c.isJudgedByAcceptance(q.Term):
		m = notMeasured("there was no load")
	case c.isUnjudged(term):
		m = notMeasured("%s", c.unjudged)
	case len(p.spans) == 0:
		m = notMeasured("the drill never got to %s", q.Period)
	default:
		m = read(q, p)
	}
	m.Quantity, m.Unit = q, term.Unit
	m.Text = cmp.Or(m.Text, m.Unknown, m.Range())
	m.IsExpected = slices.Contains(c.listExpected(), q)
	return m
}

// listExpected returns the quantities that the drill file names.
func (c *evaluation) listExpected() []lab.Quantity {
	if d := c.story.run.Drill; d != nil && c.expected == nil {
		c.expected = []lab.Quantity{}
		for _, e := range drill.ListTerms(d) {
			c.expected = append(c.expected, drill.FindQuantity(d, e))
		}
	}
	return c.expected
}

// listMeasurements measures what reports show, where the record has it, and all that the drill names.
func (c *evaluation) listMeasurements() []lab.Measurement {
	asked := slices.Clone(c.listExpected())
	if d := c.story.run.Drill; d != nil {
		for _, e := range drill.ListTerms(d) {
			if e.Reference != "" {
				asked = append(asked, findReference(drill.FindQuantity(d, e), e))
			}
		}
	}

	all := []lab.Measurement{}
	wholeRun, _ := c.findPeriod("")
	for _, p := range append(slices.Clone(c.periods), wholeRun) {
		all = append(all, c.measurePeriod(p, asked)...)
	}
	for _, q := range asked { // These are about periods that never came.
		if !slices.ContainsFunc(all, func(m lab.Measurement) bool { return m.Quantity == q }) {
			all = append(all, c.measure(q))
		}
	}
	return all
}

// measurePeriod returns the measurements of all rounds together, and then those of each round.
func (c *evaluation) measurePeriod(p period, asked []lab.Quantity) (all []lab.Measurement) {
	for _, q := range c.listQuantities(p, asked) {
		if m := c.measure(q); m.Unknown == "" || slices.Contains(asked, q) {
			all = append(all, m)
		}
	}
	if len(p.spans) == 1 {
		return all
	}
	together := all
	for i, round := range p.listRounds() {
		for _, whole := range together {
			m := c.measureIn(whole.Quantity, round)
			m.Round = i + 1
			all = append(all, m)
		}
	}
	return all
}

// listQuantities returns what is measured in a period, in the order of the terms.
func (c *evaluation) listQuantities(p period, asked []lab.Quantity) (all []lab.Quantity) {
	isWholeRunAgain := p.kind == lab.PeriodBefore && len(c.periods) == 1
	for _, term := range lab.ListTerms() {
		if !term.IsOnDemand && !isWholeRunAgain && (p.name == "" || term.HasPeriods()) {
			all = append(all, c.listUsualQuantities(term, p.name)...)
		}
		for _, q := range asked {
			if q.Term == term.Name && q.Period == p.name && !slices.Contains(all, q) {
				all = append(all, q)
			}
		}
	}
	return all
}

func (c *evaluation) listUsualQuantities(term lab.Term, period string) (all []lab.Quantity) {
	switch term.Argument {
	case lab.TakesPercentile:
		percentiles := []string{"p50", "p99"}
		if period == "" {
			percentiles = []string{"p50", "p95", "p99", "max"}
		}
		for _, percentile := range percentiles {
			all = append(all, lab.Quantity{Term: term.Name, Percentile: percentile, Period: period})
		}
	case lab.TakesProbe:
		for _, probe := range c.story.probes {
			all = append(all, lab.Quantity{Term: term.Name, Of: probe.Name, Period: period})
		}
	default:
		all = append(all, lab.Quantity{Term: term.Name, Period: period})
	}
	return all
}

func (c *evaluation) measureDuration(lab.Quantity, period) lab.Measurement {
	if !c.story.ended {
		return lab.Measurement{AtLeast: c.story.duration}
	}
	return exactly(c.story.duration)
}
