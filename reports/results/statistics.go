package results

import (
	"math"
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

	sample    stats.Sample
	reference *Row
}

// Reference returns the row that Difference is about.
func (r *Row) Reference() *Row { return r.reference }

// ListRepeated returns the figures that one run has measured several times, each with one row.
func ListRepeated(report *lab.Report) []Figure {
	run := &Run{report: report}
	d := Drill{Variants: []*Variant{{Number: 1, Runs: []*Run{run}}}}
	d.summarize()
	return slices.DeleteFunc(d.Figures, func(f Figure) bool { return f.Rows[0].Count < 2 })
}

// summarize sets the figures of the drill and of its runs.
func (d *Drill) summarize() {
	d.Figures = []Figure{}
	for _, metric := range d.measure() {
		figure := Figure{Metric: metric}
		rows := map[int]*Row{}
		for _, v := range d.Variants {
			var sample stats.Sample
			for _, run := range v.ListMeasured() {
				sample = append(sample, run.Figures[metric.Name])
			}
			if len(sample) == 0 {
				continue
			}
			row := &Row{Variant: v.Number, Summary: stats.Summarize(sample), sample: sample, reference: rows[v.ComparedWith]}
			rows[v.Number] = row
			figure.Rows = append(figure.Rows, row)
		}
		d.Figures = append(d.Figures, figure)
	}
}

// measure returns the metrics that any run has measured, and gives each run values for all of them.
func (d *Drill) measure() []Metric {
	var runs []*Run
	for _, v := range d.Variants {
		runs = append(runs, v.ListMeasured()...)
	}
	// The run that came furthest decides the order of the metrics.
	slices.SortStableFunc(runs, func(a, b *Run) int { return len(b.report.Steps) - len(a.report.Steps) })

	var metrics []Metric
	isListed := map[string]bool{}
	for _, run := range runs {
		for _, m := range listMeasurements(run.report) {
			if m.value != unknown() && !isListed[m.Name] {
				isListed[m.Name] = true
				metrics = append(metrics, m.Metric)
			}
		}
	}
	for _, run := range runs {
		endedEarly := run.Verdict != lab.Pass && countDrillSteps(run.report) < countDrillSteps(runs[0].report)
		run.setFigures(metrics, endedEarly)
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

func (r *Run) setFigures(metrics []Metric, endedEarly bool) {
	values := map[string][]stats.Range{}
	for _, m := range listMeasurements(r.report) {
		if m.grows && endedEarly { // Otherwise, failing early would look like an improvement.
			m.value = stats.AtLeast(m.value.Low)
		}
		values[m.Name] = append(values[m.Name], m.value)
	}

	r.Figures = map[string][]stats.Range{}
	for _, m := range metrics {
		r.Figures[m.Name] = values[m.Name]
		if len(values[m.Name]) == 0 {
			r.Figures[m.Name] = []stats.Range{unknown()}
		}
	}
}

// eachCompared yields the rows that have a reference.
func (r *Result) eachCompared(yield func(Metric, *Row) bool) {
	for _, d := range r.Drills {
		for _, f := range d.Figures {
			for _, row := range f.Rows {
				if row.reference != nil && !yield(f.Metric, row) {
					return
				}
			}
		}
	}
}

// compare makes all comparisons together, because each one adds to the chance of a false alarm.
func (r *Result) compare() {
	for range r.eachCompared {
		r.Comparisons++
	}

	anyPooled := false
	for metric, row := range r.eachCompared {
		d := stats.Compare(row.reference.sample, row.sample, r.Comparisons)
		if metric.Unit == Count && d.Detectable != nil {
			d.Detectable = new(max(1, math.Ceil(*d.Detectable)))
		}
		anyPooled = anyPooled || d.Pooled
		row.Difference = &d
	}
	if anyPooled {
		r.note("With so few runs, the rounds of a repeat were compared as if each were a run. " +
			"A busy minute can then show as a difference, so confirm it with --times.")
	}
}
