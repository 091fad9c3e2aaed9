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

func (c *evaluation) reportPeakMemory() int64 {
	wholeRun, _ := c.findPeriod("")
	if len(c.listUnscraped(wholeRun)) > 0 {
		return 0
	}
	_, peak := c.findPeakMemory(wholeRun)
	return int64(peak.Value)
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
	memory := c.metrics.Graph(metrics.Metric{Name: metrics.Memory})
	for _, m := range c.story.members {
		points := memory.Points[m.Name]
		hasRun := m.Version != ""
		isInPeriod := func(gap lab.Span) bool {
			return slices.ContainsFunc(p.spans, func(span lab.Span) bool { return overlaps(span, gap) })
		}
		if hasRun && len(points) == 0 || slices.ContainsFunc(c.listScrapeGaps(m.Name, points), isInPeriod) {
			names = append(names, m.Name)
		}
	}
	return names
}

// listScrapeGaps returns the times in which scrapes of a member timed out, or kept failing although it answered other requests.
func (c *evaluation) listScrapeGaps(member string, points []metrics.Point) (gaps []lab.Span) {
	for _, s := range c.metrics {
		gap := lab.Span{Start: s.T - s.Seconds, End: s.T}
		if s.Member == member && s.TimedOut && !c.wasHalted(member, gap) {
			gaps = append(gaps, gap)
		}
	}
	const longestGap = 5.0
	for i, point := range points {
		gap := lab.Span{Start: point.To, End: c.metrics[len(c.metrics)-1].T}
		if i+1 < len(points) {
			gap.End = points[i+1].From
		}
		wentDown := func(state RoleChange) bool { return !state.Up && state.T >= point.From && state.T <= gap.End }
		if gap.End-gap.Start > longestGap && !slices.ContainsFunc(c.story.roles.Members[member], wentDown) {
			gaps = append(gaps, gap)
		}
	}
	return gaps
}

// wasHalted tells whether a fault kept a member from running, in a way that makes requests time out.
func (c *evaluation) wasHalted(member string, when lab.Span) bool {
	return slices.ContainsFunc(c.story.faults, func(f lab.FaultReport) bool {
		halts := f.Kind == "pause" || f.Kind == "power-off"
		return halts && slices.Contains(f.Targets, member) && overlaps(c.findFaultSpan(f), when)
	})
}

func overlaps(a, b lab.Span) bool { return a.Start <= b.End && b.Start <= a.End }
