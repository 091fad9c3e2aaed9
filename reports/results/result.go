// Package results makes one result of many runs. It groups them by drill and variant, finds what is missing, and computes
// their statistics. Package reports renders it.
//
// The result follows from the saved runs alone, so `etcdrill run` and `etcdrill report` agree.
package results

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Result is the content of summary.json.
type Result struct {
	SchemaVersion int `json:"schemaVersion"`
	// Title says what was run, if the names of the drills don't.
	Title string `json:"title,omitempty"`
	Tally
	// Ended is when the last run ended.
	Ended time.Time `json:"ended,omitzero"`
	// Duration is the time in which at least one run was under way.
	Duration float64 `json:"duration_s"`
	// Missing has a sentence for each part that should be there and isn't. With any, the result doesn't pass.
	Missing []string `json:"missing"`
	// Notes qualify the result without changing its verdict.
	Notes       []string `json:"notes"`
	Comparisons int      `json:"comparisons"`
	// Regression is nil unless a limit was set. Its verdict is part of the result's.
	Regression *Regression `json:"regression,omitempty"`
	// Drills has the worst verdicts first.
	Drills []*Drill `json:"drills"`

	isNoted map[string]bool
}

// Drill has all runs of the drills with one name.
type Drill struct {
	Name  string `json:"drill"`
	Title string `json:"title"`
	Tally
	Variants []*Variant `json:"variants"`
	Figures  []Figure   `json:"figures"`
}

// Input is what a result is computed from.
type Input struct {
	Title string
	Runs  []*Run
	// Baseline has the runs to compare with. They don't count for the verdict.
	Baseline []*Run
	// MaxRegression is the share by which the expected figures may be worse than in the baseline. It may be nil.
	MaxRegression *float64
	// Planned is set by the command that has just made the runs. If it is 0, the runs say what belongs with them.
	Planned int
	Missing []string
	Notes   []string
}

// New computes the result.
func New(in Input) *Result {
	r := &Result{SchemaVersion: 1, Title: in.Title, Drills: []*Drill{}, isNoted: map[string]bool{}}
	r.Missing = append([]string{}, in.Missing...)
	r.Notes = append([]string{}, in.Notes...)
	runs := slices.Clone(in.Runs)
	sortByStart(runs)
	r.Tally = countRuns(runs)
	r.measureTime(runs)

	if in.Planned == 0 {
		r.checkComplete(runs, in.Baseline)
	} else if in.Planned > len(runs) {
		r.NotRun = in.Planned - len(runs)
		r.Missing = append(r.Missing, fmt.Sprintf("The command stopped after %d of %s.", len(runs), lab.Counted(in.Planned, "run")))
	}
	if len(r.Missing) > 0 || len(runs) == 0 {
		r.Verdict = lab.Worst(r.Verdict, lab.Error)
	}

	r.addDrills(groupByDrill(runs), groupByDrill(in.Baseline))
	r.noteOverload()
	r.compare()
	if in.MaxRegression != nil {
		r.limitRegression(*in.MaxRegression)
	}
	return r
}

func (r *Result) addDrills(runs, baseline map[string][]*Run) {
	for _, name := range slices.Sorted(maps.Keys(runs)) {
		own := runs[name]
		d := &Drill{Name: name, Title: own[len(own)-1].report.Title, Tally: countRuns(own)}
		variants := groupByVariant(own)
		if len(baseline) == 0 {
			d.compareWithFirst(variants)
		} else {
			d.compareWithBaseline(variants, groupByVariant(baseline[name]))
		}
		d.labelVariants()
		d.summarize()
		r.noteWarnings(d)
		r.noteOrigins(d)
		r.Drills = append(r.Drills, d)
	}
	if len(baseline) > 0 {
		r.noteUnmatched(runs, baseline)
	}
	slices.SortStableFunc(r.Drills, func(a, b *Drill) int { return WorstFirst(a.Verdict, b.Verdict) })
}

// WorstFirst orders verdicts.
func WorstFirst(a, b lab.Verdict) int {
	order := []lab.Verdict{lab.Fail, lab.Error, lab.Inconclusive, lab.Pass, lab.Skipped}
	return cmp.Compare(slices.Index(order, a), slices.Index(order, b))
}

func groupByDrill(runs []*Run) map[string][]*Run {
	groups := map[string][]*Run{}
	for _, run := range runs {
		groups[run.report.Drill] = append(groups[run.report.Drill], run)
	}
	return groups
}

// measureTime needs the runs in order of start.
func (r *Result) measureTime(runs []*Run) {
	for _, run := range runs {
		end := run.Started.Add(time.Duration(run.Duration * float64(time.Second)))
		if end.After(r.Ended) {
			r.Duration += min(run.Duration, end.Sub(r.Ended).Seconds())
			r.Ended = end
		}
	}
}

// note adds a sentence once.
func (r *Result) note(format string, args ...any) {
	sentence := fmt.Sprintf(format, args...)
	if !r.isNoted[sentence] {
		r.isNoted[sentence] = true
		r.Notes = append(r.Notes, sentence)
	}
}

// ListVariants returns the variants of all drills, including those of the baseline.
func (r *Result) ListVariants() []*Variant {
	var all []*Variant
	for _, d := range r.Drills {
		all = append(all, d.Variants...)
	}
	return all
}

// ListJudged returns the variants that count for the verdict, the worst first.
func (r *Result) ListJudged() []*Variant {
	judged := slices.DeleteFunc(r.ListVariants(), func(v *Variant) bool { return v.IsBaseline })
	slices.SortStableFunc(judged, func(a, b *Variant) int { return WorstFirst(a.Verdict, b.Verdict) })
	return judged
}

// HasStatistics tells whether the figures say more than the report of a single run.
func (d *Drill) HasStatistics() bool {
	return slices.ContainsFunc(d.Figures, Figure.HasStatistics)
}

// HasStatistics tells whether there is more than one value.
func (f Figure) HasStatistics() bool { return len(f.Rows) > 1 || f.Rows[0].Count > 1 }

// Variant returns the variant with a Number.
func (d *Drill) Variant(number int) *Variant { return d.Variants[number-1] }
