package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/results"
	"github.com/etcdrill/etcdrill/reports/stats"
)

// maxRoundDots limits the dots for the rounds of a repeat in one row. Beyond it, each run has a dot for its worst round.
const maxRoundDots = 300

// dotPlot draws one figure, with a row for each variant. Horizontal positions are percentages.
type dotPlot struct {
	Ticks []dotPlotTick
	Rows  []dotPlotRow

	metric results.Metric
	end    float64 // The axis runs from 0 to this value.
}

type dotPlotTick struct {
	X     float64
	Label string
}

type dotPlotRow struct {
	Label       string
	Cells       []string
	IsDifferent bool
	Median      *dotPlotSpan
	Interval    *dotPlotSpan
	Dots        []runDot
}

type dotPlotSpan struct {
	From float64
	To   float64
}

type runDot struct {
	dotPlotSpan
	Y       int
	Link    string
	Tooltip string
	IsBad   bool
	IsRange bool
}

func plotFigure(d *results.Drill, f results.Figure) dotPlot {
	p := dotPlot{metric: f.Metric}
	p.setAxis(f.Rows)
	for _, row := range f.Rows {
		v := d.Variant(row.Variant)
		drawn := dotPlotRow{
			Label:       labelVariant(v),
			Cells:       formatRow(f.Metric, row),
			IsDifferent: showsDifference(f.Metric, row),
			Dots:        p.placeRuns(v.ListMeasured(), row.Count > maxRoundDots),
		}
		if !f.IsAboutData() {
			drawn.Median = new(p.place(row.Median))
		}
		if row.Interval != nil && !f.IsAboutData() {
			drawn.Interval = new(p.place(*row.Interval))
		}
		p.Rows = append(p.Rows, drawn)
	}
	return p
}

// setAxis chooses up to five round steps that reach the highest value.
func (p *dotPlot) setAxis(rows []*results.Row) {
	highest := 0.0
	for _, row := range rows {
		value := row.Highest()
		highest = max(highest, value.Low)
		if !value.IsOpen() {
			highest = max(highest, value.High)
		}
	}
	highest = cmp.Or(highest, 1)

	unit := 1.0
	for p.metric.Unit == lab.UnitBytes && unit*1024 <= highest {
		unit *= 1024
	}
	step := unit * math.Pow(10, math.Floor(math.Log10(highest/unit/5)))
	for _, factor := range []float64{1, 2, 5, 10} {
		if 5*step*factor >= highest {
			step *= factor
			break
		}
	}
	if p.metric.Unit == lab.UnitCount {
		step = max(step, 1)
	}

	steps := math.Ceil(highest / step)
	p.end = steps * step
	for i := range int(steps) + 1 {
		at := float64(i) * step
		p.Ticks = append(p.Ticks, dotPlotTick{X: p.scale(at), Label: formatValue(p.metric.Unit, at)})
	}
}

func (p *dotPlot) scale(v float64) float64 { return math.Round(1000*min(v/p.end, 1)) / 10 }

func (p *dotPlot) place(r stats.Range) dotPlotSpan {
	return dotPlotSpan{From: p.scale(r.Low), To: p.scale(r.High)}
}

// placeRuns spreads neighbours over several heights, and draws the runs that did not pass last, so that nothing hides them.
func (p *dotPlot) placeRuns(runs []*results.Run, onlyWorst bool) []runDot {
	var dots []runDot
	for _, run := range runs {
		values := run.Figures[p.metric.Name]
		if onlyWorst {
			values = []stats.Range{p.metric.FindWorst(values)}
		}
		for _, v := range values {
			dots = append(dots, runDot{
				dotPlotSpan: p.place(v),
				Link:        linkRun(run),
				Tooltip:     fmt.Sprintf("%s, %s, seed %d", formatRange(p.metric.Unit, v), run.Verdict, run.Seed),
				IsBad:       run.IsBad(),
				IsRange:     v.Low != v.High,
			})
		}
	}
	slices.SortStableFunc(dots, func(a, b runDot) int { return cmp.Compare(a.From, b.From) })

	heights := []int{22, 8, 29, 15, 36}
	var good, bad []runDot
	for i, d := range dots {
		d.Y = heights[i%len(heights)]
		if d.IsBad {
			bad = append(bad, d)
		} else {
			good = append(good, d)
		}
	}
	return append(good, bad...)
}
