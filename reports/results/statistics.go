package results

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/stats"
)

// Figure has the statistics of one metric, with a row for each variant that ran.
type Figure struct {
	Metric
	Rows []*Row `json:"variants"`
}

// Row has the statistics of one variant.
type Row struct {
	// Variant is the Number of that variant.
	Variant int `json:"variant"`
	stats.Summary
	// Difference is nil if the variant is compared with none.
	Difference *stats.Difference `json:"difference,omitempty"`
	// Regression says whether an expected figure keeps within Result.Regression. It is empty without such a limit.
	Regression lab.Verdict `json:"regression,omitempty"`

	sample    stats.Sample
	noticed   stats.Sample // See Run.noticed.
	reference *Row
}

// Reference returns the row that Difference is about.
func (r *Row) Reference() *Row { return r.reference }

// Highest returns the highest value, which is not the worst one of each metric.
func (r *Row) Highest() stats.Range { return stats.Highest(slices.Concat(r.sample...)) }

// ListRepeated returns the main figures that one run has measured in several rounds, each with one row.
func ListRepeated(report *lab.Report) []Figure {
	run := NewRun("", report)
	groups := groupByQuantity(run.measurements)
	var figures []Figure
	for _, m := range listMetrics([]*Run{run}, nil) {
		var values []stats.Range
		for _, round := range groups[m.quantity].rounds {
			values = append(values, rangeOf(round))
		}
		isMain := slices.Contains([]string{"outage", "read-outage", "etcd-outage", "failed"}, m.term.Name) || m.quantity.Percentile == "p99"
		if len(values) < 2 || !isMain {
			continue
		}
		if row := newRow(m, stats.Sample{values}); row.Worst != unknown() {
			figures = append(figures, Figure{Metric: m, Rows: []*Row{row}})
		}
	}
	return figures
}

func newRow(m Metric, sample stats.Sample) *Row {
	row := &Row{Summary: stats.Summarize(sample), sample: sample}
	row.Worst = m.FindWorst(slices.Concat(sample...))
	return row
}

// summarize sets the figures of the drill and of its runs.
func (d *Drill) summarize() {
	d.Figures = []Figure{}
	for _, metric := range d.measure() {
		figure := Figure{Metric: metric}
		rows := map[int]*Row{}
		for _, v := range d.Variants {
			var sample, noticed stats.Sample
			for _, run := range v.ListMeasured() {
				sample = append(sample, run.Figures[metric.Name])
				noticed = append(noticed, run.noticed[metric.Name])
			}
			if len(sample) == 0 {
				continue
			}
			row := newRow(metric, sample)
			row.Variant = v.Number
			row.noticed = noticed
			row.reference = rows[v.ComparedWith]
			rows[v.Number] = row
			figure.Rows = append(figure.Rows, row)
		}
		d.Figures = append(d.Figures, figure)
	}
}

// measure returns the metrics that any run has measured, and gives each run values for all of them.
func (d *Drill) measure() []Metric {
	var runs []*Run
	isBaseline := map[*Run]bool{}
	for _, v := range d.Variants {
		for _, run := range v.ListMeasured() {
			runs = append(runs, run)
			isBaseline[run] = v.IsBaseline
		}
	}
	// The run that came furthest decides the order of the metrics.
	slices.SortStableFunc(runs, func(a, b *Run) int { return len(b.report.Steps) - len(a.report.Steps) })

	for _, run := range runs {
		run.series = groupByQuantity(run.measurements)
		run.endedEarly = run.Verdict != lab.Pass && countDrillSteps(run.report) < countDrillSteps(runs[0].report)
		run.Figures = map[string][]stats.Range{}
		run.noticed = map[string][]stats.Range{}
	}
	metrics := listMetrics(runs, isBaseline)
	for _, m := range metrics {
		setFigures(m, runs)
	}
	return metrics
}

// countDrillSteps counts the steps of the drill file that a run has begun.
func countDrillSteps(r *lab.Report) int {
	count := 0
	for _, s := range r.Steps {
		if s.Line > 0 && s.Verdict != "" {
			count++
		}
	}
	return count
}

// SplitFigures returns the figures with statistics that a summary leads with, and the others. It leads with those that the
// drill expects, and with damage to data. If the drill expects no other figure, outages and write latency stand in.
func (d *Drill) SplitFigures() (main, others []Figure) {
	hasOwn := slices.ContainsFunc(d.Figures, func(f Figure) bool { return f.IsExpected && !f.IsAboutData() })
	for _, f := range d.Figures {
		standsIn := f.term.Name == "outage" || f.term.Name == "latency" && f.quantity.Period == ""
		switch {
		case !f.HasStatistics():
		case f.IsExpected || f.IsAboutData() || standsIn && !hasOwn:
			main = append(main, f)
		default:
			others = append(others, f)
		}
	}
	if len(main) == 0 {
		return others, nil
	}
	return main, others
}
