package results

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// SetBaseline adds the runs to compare with. If one directory is inside the other, its runs count only for the inner one.
func (in *Input) SetBaseline(baseline []*Run) error {
	if len(baseline) > len(in.Runs) {
		baseline = subtract(baseline, in.Runs)
	} else {
		in.Runs = subtract(in.Runs, baseline)
	}
	if len(in.Runs) == 0 {
		return errors.New("these are the same runs that it would be compared with")
	}

	drills := groupByDrill(baseline)
	if !slices.ContainsFunc(in.Runs, func(r *Run) bool { return drills[r.report.Drill] != nil }) {
		return errors.New("it only has runs of other drills: " + lab.JoinFirst(slices.Sorted(maps.Keys(drills)), 3))
	}
	in.Baseline = baseline
	return nil
}

func subtract(runs, others []*Run) []*Run {
	isOther := map[string]bool{}
	for _, run := range others {
		isOther[run.Identity()] = true
	}
	return slices.DeleteFunc(slices.Clone(runs), func(r *Run) bool { return isOther[r.Identity()] })
}

// compareWithBaseline adds variants, each after its counterpart in the baseline.
func (d *Drill) compareWithBaseline(variants, baseline []*Variant) {
	baseline = slices.DeleteFunc(baseline, func(v *Variant) bool { return len(v.ListMeasured()) == 0 })
	byValues := map[string][]*Variant{}
	for _, v := range baseline {
		v.IsBaseline = true
		byValues[v.sortValues()] = append(byValues[v.sortValues()], v)
	}

	for _, v := range variants {
		candidates := byValues[v.sortValues()]
		if len(baseline) == 1 {
			candidates = baseline
		}
		if match := findClosest(v.setup, candidates); match != nil {
			if match.Number == 0 {
				d.add(match)
			}
			v.ComparedWith = match.Number
		}
		d.add(v)
	}
}

// sortValues returns the values of --vary, regardless of the order in which they were typed.
func (v *Variant) sortValues() string {
	return strings.Join(slices.Sorted(strings.FieldsSeq(v.setup.variant)), " ")
}

// findClosest prefers the same driver, then the same flags, then the same drill text, and then the last candidate.
func findClosest(to setup, candidates []*Variant) *Variant {
	var closest *Variant
	best := 0
	for _, c := range candidates {
		score := 0
		if c.setup.driver == to.driver {
			score += 4
		}
		if c.setup.options == to.options {
			score += 2
		}
		if c.setup.text == to.text {
			score++
		}
		if score >= best {
			closest = c
			best = score
		}
	}
	return closest
}

// noteUnmatched names what is only on one side.
func (r *Result) noteUnmatched(runs, baseline map[string][]*Run) {
	var added, removed []string
	for _, v := range r.ListJudged() {
		if v.ComparedWith == 0 {
			added = append(added, v.Name())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(baseline)) {
		if runs[name] == nil {
			removed = append(removed, name)
		}
	}
	if len(added) > 0 {
		r.note("Not compared, because the baseline has no such runs: %s.", lab.JoinFirst(added, 10))
	}
	if len(removed) > 0 {
		r.note("Only in the baseline: %s.", lab.JoinFirst(removed, 10))
	}
}
