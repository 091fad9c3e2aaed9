package judge

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
)

// findPeakMemory returns an empty member if nothing was recorded.
func (c *evaluation) findPeakMemory(p period) (member string, peak metrics.Point) {
	g := c.graphMemory()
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
	if m := c.measure(lab.Quantity{Term: "memory"}); m.AtMost != nil {
		return int64(*m.AtMost)
	}
	return 0
}

func (c *evaluation) measureMemory(_ lab.Quantity, p period) lab.Measurement {
	member, peak := c.findPeakMemory(p)
	if member == "" && strings.HasPrefix(c.story.run.Environment["os"], "darwin") {
		return notMeasured("no member has reported its memory, which etcd doesn't do on macOS. With --driver docker it does")
	}
	if member == "" {
		return notMeasured("no member has reported its memory")
	}
	m := exactly(peak.Value)
	m.Text = lab.Bytes(peak.Value).Rounded() + " on " + member
	if unseen := c.listUnscraped(p); len(unseen) > 0 {
		m.AtMost = nil
		m.Text = "at least " + m.Text
		m.Doubt = fmt.Sprintf("scrapes of %s are missing", lab.JoinAll(unseen))
	}
	return m
}

// graphMemory reads the members' memory from the record once, because each period and round needs it.
func (c *evaluation) graphMemory() metrics.Graph {
	if c.memory == nil {
		c.memory = new(c.metrics.Graph(metrics.Metric{Name: metrics.Memory}))
	}
	return *c.memory
}

// listUnscraped names the members that may have used more memory in a period than the record shows.
func (c *evaluation) listUnscraped(p period) (names []string) {
	memory := c.graphMemory()
	for _, m := range c.story.members {
		points := memory.Points[m.Name]
		hasRun := m.Version != ""
		if hasRun && len(points) == 0 || slices.ContainsFunc(c.listScrapeGaps(m.Name, points), p.overlaps) {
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
		return lab.FindHalt(f.Kind).IsSilent && slices.Contains(f.Targets, member) && overlaps(c.findFaultSpan(f), when)
	})
}

func overlaps(a, b lab.Span) bool { return a.Start <= b.End && b.Start <= a.End }
