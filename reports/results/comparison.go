package results

import (
	"math"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports/stats"
)

// Comparison is one figure of one variant.
type Comparison struct {
	Drill *Drill
	Metric
	*Row
}

// Finding is the answer of a comparison.
type Finding string

// NoFinding doesn't mean that the variants are equal.
const (
	Worse     Finding = "worse"
	Better    Finding = "better"
	NoFinding Finding = ""
)

// Finding says how the variant differs from its reference.
func (c Comparison) Finding() Finding {
	switch {
	case c.Difference == nil:
		return NoFinding
	case c.HasDamageOnOneSide() && c.Worst.Low > 0:
		return Worse
	case c.HasDamageOnOneSide():
		return Better
	case c.Difference.Direction == stats.NotShown:
		return NoFinding
	case c.Difference.Direction == c.worseDirection():
		return Worse
	}
	return Better
}

// HasDamageOnOneSide tells whether data was damaged either in the variant or in its reference. One such run is a finding.
func (c Comparison) HasDamageOnOneSide() bool {
	if !c.IsAboutData() || c.reference == nil {
		return false
	}
	return c.Worst.Low > 0 && c.reference.Worst.Low == 0 || c.Worst.High == 0 && c.reference.Worst.Low > 0
}

// isSameAs tells whether two figures have the same values in each run, as the outage of the only fault and of the whole run do.
func (c Comparison) isSameAs(other Comparison) bool {
	isSamePair := c.Drill == other.Drill && c.Variant == other.Variant && c.Unit == other.Unit && c.IsAboutData() == other.IsAboutData()
	return isSamePair && c.sample.Equal(other.sample) && c.reference.sample.Equal(other.reference.sample)
}

// listRows returns each figure of each variant.
func (d *Drill) listRows() (all []Comparison) {
	for _, f := range d.Figures {
		for _, row := range f.Rows {
			all = append(all, Comparison{Drill: d, Metric: f.Metric, Row: row})
		}
	}
	return all
}

// ListCompared returns the figures that have a reference.
func (r *Result) ListCompared() (all []Comparison) {
	for _, d := range r.Drills {
		all = append(all, slices.DeleteFunc(d.listRows(), func(c Comparison) bool { return c.reference == nil })...)
	}
	return all
}

// ListFindings returns each real difference once: damage to data first, then the figures that the drills expect.
func (r *Result) ListFindings() []Comparison {
	var damage, expected, others []Comparison
	for _, c := range r.ListCompared() {
		switch {
		case c.Finding() == NoFinding:
		case c.IsAboutData():
			damage = append(damage, c)
		case c.IsExpected:
			expected = append(expected, c)
		case !slices.ContainsFunc(expected, c.isSameAs) && !slices.ContainsFunc(others, c.isSameAs):
			others = append(others, c)
		}
	}
	return slices.Concat(damage, expected, others)
}

// compare tests the expected figures apart from the others, so that those can't drown what the drill has asked for.
func (r *Result) compare() {
	var expected, others []Comparison
	for _, c := range r.ListCompared() {
		if c.IsExpected {
			expected = append(expected, c)
		} else {
			others = append(others, c)
		}
	}
	r.Comparisons = len(expected) + len(others)
	r.compareTogether(expected)
	r.compareTogether(others)
}

// compareTogether allows for each test adding to the chance of a false alarm.
func (r *Result) compareTogether(all []Comparison) {
	tests := countTests(all)
	for _, c := range all {
		d := stats.Compare(c.reference.sample, c.sample, tests)
		if c.Unit == lab.UnitCount && d.Detectable != nil {
			d.Detectable = new(max(1, math.Ceil(*d.Detectable)))
		}
		if d.Pooled {
			r.note("With so few runs, the rounds of a repeat were compared as if each were a run. " +
				"A busy minute can then show as a difference, so confirm it with --times.")
		}
		c.Difference = &d
	}
}

// countTests leaves out the comparisons that can't raise an alarm of their own: those that repeat another, and those in which
// no value differs from any other. Neither depends on the variant that a run belongs to, so the chance of a false alarm holds.
func countTests(all []Comparison) int {
	tests := 0
	byDrill := map[*Drill][]Comparison{}
	for _, c := range all {
		if stats.HasScatter(c.reference.sample, c.sample) && !slices.ContainsFunc(byDrill[c.Drill], c.isSameAs) {
			byDrill[c.Drill] = append(byDrill[c.Drill], c)
			tests++
		}
	}
	return max(1, tests)
}
