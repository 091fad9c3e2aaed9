package results

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// Variant has the runs of a drill that differ only by chance: they share its text, the driver, and the flags.
type Variant struct {
	// Number counts from 1 within the drill.
	Number int `json:"number"`
	// Label tells the variant from the drill's other ones. It may be empty.
	Label      string `json:"label"`
	Driver     string `json:"driver"`
	IsBaseline bool   `json:"baseline,omitempty"`
	// ComparedWith is the Number of an earlier variant, or 0.
	ComparedWith int `json:"compared_with,omitempty"`
	Tally
	// IsFlaky says that some runs passed and some failed.
	IsFlaky bool `json:"flaky"`
	// Runs are in order of start.
	Runs []*Run `json:"runs"`

	setup setup
}

// Name returns the drill's name and the label.
func (v *Variant) Name() string { return strings.TrimSpace(v.Runs[0].report.Drill + " " + v.Label) }

// ListMeasured returns the runs that count for statistics. Failed ones do.
func (v *Variant) ListMeasured() []*Run {
	return slices.DeleteFunc(slices.Clone(v.Runs), func(r *Run) bool {
		didNothing := r.Verdict == lab.Skipped && len(r.report.Steps) == 0
		return didNothing || r.wasCancelled()
	})
}

// ListBad returns the runs that neither passed nor were skipped. Those that lost writes come first, then the worst verdicts.
func (v *Variant) ListBad() []*Run {
	countLost := func(r *Run) int { return *cmp.Or(r.LostWrites, new(0)) }
	bad := slices.DeleteFunc(slices.Clone(v.Runs), func(r *Run) bool { return !r.IsBad() })
	slices.SortStableFunc(bad, func(a, b *Run) int {
		return cmp.Or(countLost(b)-countLost(a), WorstFirst(a.Verdict, b.Verdict))
	})
	return bad
}

// groupByVariant returns the variants in the order of --vary, or else in that of their first runs.
func groupByVariant(runs []*Run) []*Variant {
	var variants []*Variant
	bySetup := map[setup]*Variant{}
	for _, run := range runs {
		v := bySetup[run.setup]
		if v == nil {
			v = &Variant{Driver: run.setup.driver, setup: run.setup}
			bySetup[run.setup] = v
			variants = append(variants, v)
		}
		v.Runs = append(v.Runs, run)
	}
	for _, v := range variants {
		v.Tally = countRuns(v.Runs)
		v.IsFlaky = v.Passed > 0 && v.Failed > 0
	}

	position := func(v *Variant) int {
		number, _ := strconv.Atoi(v.Runs[0].report.Environment[KeyVariantNumber]) // Without --vary there is none.
		return number
	}
	slices.SortStableFunc(variants, func(a, b *Variant) int { return position(a) - position(b) })
	return variants
}

func (d *Drill) add(v *Variant) {
	d.Variants = append(d.Variants, v)
	v.Number = len(d.Variants)
}

// compareWithFirst adds variants, and compares them with the first one that ran.
func (d *Drill) compareWithFirst(variants []*Variant) {
	first := 0
	for _, v := range variants {
		d.add(v)
		v.ComparedWith = first
		if first == 0 && len(v.ListMeasured()) > 0 {
			first = v.Number
		}
	}
}

// labelVariants names each variant by its values of --vary, and by whatever else differs among them.
func (d *Drill) labelVariants() {
	var driversDiffer, optionsDiffer bool
	texts := map[string]int{}
	for _, v := range d.Variants {
		driversDiffer = driversDiffer || v.setup.driver != d.Variants[0].setup.driver
		optionsDiffer = optionsDiffer || v.setup.options != d.Variants[0].setup.options
		if texts[v.setup.text] == 0 && !v.IsBaseline { // A note says if the baseline has another text.
			texts[v.setup.text] = len(texts) + 1
		}
	}

	for _, v := range d.Variants {
		var parts []string
		addIf := func(isNeeded bool, part string) {
			if isNeeded && part != "" {
				parts = append(parts, part)
			}
		}
		driver := "driver=" + v.Driver
		addIf(v.IsBaseline, "baseline")
		addIf(true, v.setup.variant)
		addIf(driversDiffer && !strings.Contains(v.setup.variant, driver), driver)
		addIf(optionsDiffer, v.setup.options)
		addIf(len(texts) > 1 && !v.IsBaseline, fmt.Sprintf("(text %d)", texts[v.setup.text]))
		v.Label = strings.Join(parts, " ")
	}
}
