package judge

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/metrics"
)

// measurePeriod decides an expectation about latency, failed requests, elections or memory.
func (c *evaluation) measurePeriod(e lab.Expect) (string, lab.Verdict) {
	p, found := c.findPeriod(e.Period())
	switch {
	case !found:
		return fmt.Sprintf("the drill never got to %s", e.Period()), lab.Error
	case e.Term == "elections":
		return measureElections(e, c.countElectionsIn(p))
	case e.Term == "memory":
		return c.weighMemory(e, p)
	case !c.ran:
		return "there was no load", lab.Error
	}

	all, _ := c.tallyPeriod(p)
	if e.Term == "failed" {
		return c.voidIfSlow(weighFailures(e, all.countRequests()))
	}
	kind := findRequestKind(e)
	text, verdict := all.meter(kind).weigh(e, kind)
	if p.name != "" && all.meter(kind).count() == 0 {
		verdict = lab.Inconclusive // The load did run, so these are too few samples.
	}
	return c.voidIfSlow(text, verdict)
}

// findRequestKind returns "write" or "read" for a term about outages or latency.
func findRequestKind(e lab.Expect) string {
	if strings.HasPrefix(e.Term, "read-") {
		return "read"
	}
	return "write"
}

// isUpperLimit tells whether an expectation fails by too much of something.
func isUpperLimit(e lab.Expect) bool {
	return e.Op == "<" || e.Op == "<=" || e.Op == "==" && e.Value == 0
}

// countNeeded returns how many samples it takes until one of them is no more than a share of all.
func countNeeded(share float64) int {
	if share <= 0 {
		return fewestSamples
	}
	const roundingError = 1e-6
	return max(fewestSamples, int(math.Ceil(min(1/share, math.MaxInt32)-roundingError)))
}

func adviseMoreSamples(needed int) string {
	return fmt.Sprintf("; it takes %s to tell. Measure for longer, or lower `probe` in `load`", lab.FormatCount(needed))
}

// weighFailures lets too few requests fail an expectation only if the missing ones could not have saved it.
func weighFailures(e lab.Expect, count lab.RequestCount) (string, lab.Verdict) {
	text := fmt.Sprintf("%.3g%% (%s)", 100*count.FailedShare(), describeCount(count))
	needed := countNeeded(e.Value)
	isHopeless := isUpperLimit(e) && !e.Met(float64(count.Failed)/float64(needed))
	if count.Sent < needed && !isHopeless {
		return text + adviseMoreSamples(needed), lab.Inconclusive
	}
	return text, compare(e, count.FailedShare())
}

// findPeakMemory returns an empty member if nothing was recorded.
func (c *evaluation) findPeakMemory(p period) (member string, peak metrics.Point) {
	g := c.metrics.Graph(metrics.Metric{Name: metrics.Memory})
	for _, name := range g.Members() {
		for _, span := range p.spans {
			if point, _ := g.FindPeak(name, span.Start, span.End); point.Value > peak.Value {
				member, peak = name, point
			}
		}
	}
	return member, peak
}

func (c *evaluation) weighMemory(e lab.Expect, p period) (string, lab.Verdict) {
	member, peak := c.findPeakMemory(p)
	if member == "" {
		return "no member has reported its memory", lab.Error
	}
	text := lab.Bytes(peak.Value).Rounded() + " on " + member
	if unseen := c.listUnscraped(p); len(unseen) > 0 && e.Met(peak.Value) != e.Met(math.Inf(1)) {
		return fmt.Sprintf("%s, but scrapes of %s are missing", text, lab.JoinAll(unseen)), lab.Inconclusive
	}
	return text, compare(e, peak.Value)
}

// listUnscraped names the members that may have used more memory in a period than the record shows.
func (c *evaluation) listUnscraped(p period) (names []string) {
	wasScraped, hasGap := map[string]bool{}, map[string]bool{}
	for _, s := range c.metrics {
		if s.Gauges[metrics.Memory] > 0 {
			wasScraped[s.Member] = true
		}
		gap := lab.Span{Start: s.T - s.Seconds, End: s.T}
		isInPeriod := func(span lab.Span) bool { return overlaps(span, gap) }
		if s.TimedOut && slices.ContainsFunc(p.spans, isInPeriod) && !c.wasHalted(s.Member, gap) {
			hasGap[s.Member] = true
		}
	}
	for _, m := range c.story.members {
		hasRun := m.Version != ""
		if hasGap[m.Name] || hasRun && !wasScraped[m.Name] {
			names = append(names, m.Name)
		}
	}
	return names
}

// wasHalted tells whether a fault kept a member from running, in a way that makes requests time out.
func (c *evaluation) wasHalted(member string, when lab.Span) bool {
	return slices.ContainsFunc(c.story.faults, func(f lab.FaultReport) bool {
		halts := f.Kind == "pause" || f.Kind == "power-off"
		return halts && slices.Contains(f.Targets, member) && overlaps(c.findFaultSpan(f), when)
	})
}

func overlaps(a, b lab.Span) bool { return a.Start <= b.End && b.Start <= a.End }
