package reports

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
)

// memberColors is how many colors page.css has for the lines of members.
const memberColors = 9

// plotMetrics draws the metrics that have moved or that the drill asks about, and names the others.
func (t *timeline) plotMetrics(s *saved, show room) {
	all := metrics.ListStandard()
	limits := map[string][]limit{}
	if ofMemory := s.listLimits("memory"); len(ofMemory) > 0 {
		limits[metrics.Memory] = ofMemory
	}
	for q, isFailed := range s.queries {
		name := q.String()
		if !slices.ContainsFunc(all, func(m metrics.Metric) bool { return m.Name == name }) {
			all = append(all, metrics.Metric{Name: name, Title: name})
		}
		var own []limit
		for _, value := range q.Limits {
			l := limit{Text: "limit " + metrics.Format(name, value), IsFailed: isFailed, value: value, period: q.During}
			own = append(own, s.spreadLimit(l)...)
		}
		limits[name] = append(limits[name], own...)
	}

	for _, m := range all {
		g := s.metrics.Graph(m)
		own, isAsked := limits[m.Name]
		switch {
		case len(g.Points) == 0:
		case isAsked || g.HasMoved():
			t.Metrics = append(t.Metrics, t.plotMetric(g, own, show))
		default:
			t.Steady = append(t.Steady, m.Title+" "+g.Format(g.Highest))
		}
	}
}

// queries yields what each check of a metric asks for, and whether it has failed.
func (s *saved) queries(yield func(metrics.Query, bool) bool) {
	d := s.drill()
	if d == nil {
		return
	}
	for step := range d.Each {
		check, ok := step.Args.(metrics.Querier)
		hasFailed := func(r lab.StepReport) bool { return r.Line == step.Line && r.Verdict == lab.Fail }
		if ok && !yield(check.Query(d.Cluster), slices.ContainsFunc(s.Report.Steps, hasFailed)) {
			return
		}
	}
}

func (t *timeline) plotMetric(g metrics.Graph, limits []limit, show room) *plot {
	top := g.Highest
	for _, points := range g.Points {
		for _, p := range points {
			top = max(top, p.P99)
		}
	}
	note := g.Name
	switch g.Kind {
	case metrics.Mean:
		note = "mean, and p99 dotted; " + note
	case metrics.Rate:
		note = "rate of " + note
		limits = nil // They are about the counter itself.
	}
	unit, _ := metrics.FindUnit(g.Name)
	scale := newLinearScale(top, limits, unit == "B")
	p := t.plotMembers(g, scale, show)
	p.Note = oneLine(note)
	p.Desc = oneLine(fmt.Sprintf("%s of each member, from %s to %s.", g.Title, g.Format(g.Lowest), g.Format(g.Highest)))
	p.Axis = scale.listTicks(g.Format)
	p.Limits = placeLimits(limits, scale.y)
	return p
}

// plotFailures draws the share of failed requests through each member, if that is of interest.
func (t *timeline) plotFailures(s *saved, show room) {
	limits := s.listLimits("failed")
	if len(limits) == 0 && (len(t.Strips) == 0 || !newFigureTable(s.Report).IsTelling) {
		return
	}
	g := graphFailures(s, t.series)
	scale := newLinearScale(max(g.Highest, 0.02), limits, false)
	scale.top = min(scale.top, 1)
	t.FailedShares = t.plotMembers(g, scale, show)
	t.FailedShares.Note = "by the member that they were sent to"
	t.FailedShares.Desc = "The share of failed requests through each member over time."
	t.FailedShares.Axis = scale.listTicks(lab.FormatShare)
	t.FailedShares.Limits = placeLimits(limits, scale.y)
}

func graphFailures(s *saved, buckets series) metrics.Graph {
	counts := map[string][]lab.RequestCount{}
	for r := range s.measuring {
		i := int(math.Floor((float64(r.Call)/1e9 - buckets.From) / buckets.Width))
		if i < 0 || i >= len(buckets.Buckets) {
			continue
		}
		if counts[r.Member] == nil {
			counts[r.Member] = make([]lab.RequestCount, len(buckets.Buckets))
		}
		counts[r.Member][i].Sent++
		if r.Outcome != lab.OK {
			counts[r.Member][i].Failed++
		}
	}
	g := metrics.Graph{Title: "Failed requests", Kind: metrics.Rate, Points: map[string][]metrics.Point{}}
	for _, member := range slices.Sorted(maps.Keys(counts)) {
		for i, count := range counts[member] {
			from := buckets.From + float64(i)*buckets.Width
			if count.Sent > 0 {
				g.Highest = max(g.Highest, count.FailedShare())
				g.Points[member] = append(g.Points[member], metrics.Point{From: from, To: from + buckets.Width, Value: count.FailedShare()})
			}
		}
	}
	return g
}

// plotMembers draws a line for each member, which has the same color in all plots.
func (t *timeline) plotMembers(g metrics.Graph, scale linearScale, show room) *plot {
	p := &plot{Title: oneLine(g.Title), Class: "low"}
	for i, member := range g.Members() {
		color := slices.IndexFunc(t.Lanes, func(l lane) bool { return l.Name == member })
		if color < 0 {
			color = i
		}
		class := fmt.Sprintf("line c%d", color%memberColors)
		points := thinPoints(g.Points[member], show.rows)
		value := t.tracePoints(points, g.Kind, func(p metrics.Point) int { return scale.y(p.Value) })
		p.Paths = append(p.Paths, stroke{Class: class, Name: oneLine(member), D: value})
		if g.Kind == metrics.Mean {
			p99 := t.tracePoints(points, g.Kind, func(p metrics.Point) int { return scale.y(p.P99) })
			p.Paths = append(p.Paths, stroke{Class: class + " p99", D: p99})
		}
	}
	return p
}

// thinPoints joins neighbors until at most so many are left, and keeps their peaks.
func thinPoints(points []metrics.Point, most int) (thinned []metrics.Point) {
	for group := range slices.Chunk(points, len(points)/max(1, most)+1) {
		joined := group[0]
		for _, p := range group {
			joined.To = p.To
			joined.Value = max(joined.Value, p.Value)
			joined.P99 = max(joined.P99, p.P99)
		}
		thinned = append(thinned, joined)
	}
	return thinned
}

// tracePoints returns a path that has a gap where there are no values. A gauge is known only at the end of each interval.
func (t *timeline) tracePoints(points []metrics.Point, kind metrics.Kind, y func(metrics.Point) int) string {
	const shortestGap = 0.2
	var d strings.Builder
	for i, p := range points {
		pen := "L"
		if i == 0 || p.IsLate || p.From-points[i-1].To > shortestGap {
			pen = "M"
		}
		if kind == metrics.Gauge {
			p.From = p.To
		}
		fmt.Fprintf(&d, "%s%d %dH%d", pen, t.x(p.From), y(p), t.x(p.To))
	}
	return d.String()
}

// linearScale is a vertical axis from 0 to top.
type linearScale struct{ top float64 }

// newLinearScale ends at a round number above the values and the limits.
func newLinearScale(highest float64, limits []limit, isBinary bool) linearScale {
	for _, l := range limits {
		highest = max(highest, l.value)
	}
	if highest <= 0 {
		return linearScale{top: 1}
	}
	step := 2 * math.Pow(10, math.Floor(math.Log10(highest/2)))
	if isBinary {
		step = math.Pow(2, math.Floor(math.Log2(highest/2)))
	}
	return linearScale{top: math.Floor(highest/step+1) * step}
}

// y leaves room for the width of a line at both ends.
func (s linearScale) y(value float64) int {
	return min(988, max(12, int(math.Round(1000-1000*value/s.top))))
}

func (s linearScale) listTicks(format func(float64) string) []axisTick {
	return []axisTick{{Y: percent(0), Text: format(s.top)}, {Y: percent(0.5), Text: format(s.top / 2)}, {Y: percent(1), Text: "0"}}
}
