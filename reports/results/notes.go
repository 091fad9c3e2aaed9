package results

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// noteWarnings repeats what qualifies the verdicts of single runs.
func (r *Result) noteWarnings(d *Drill) {
	for _, v := range d.Variants {
		var warnings []string
		for _, run := range v.Runs {
			if len(run.report.Warnings) > 0 {
				warnings = append(warnings, run.report.Warnings[0])
			}
			if file := run.report.Environment[lab.UntestedHosts]; file != "" {
				r.note("The hosts in %s were not tested by the runs in %s labs.", file, v.Driver)
			}
			if run.report.Environment[judge.RaisedLimits] != "" {
				r.note("Some runs had their time limits raised. Their reports say which.")
			}
		}
		if len(warnings) > 0 {
			r.note("%s had a warning in %s: %s.", v.Name(), lab.Counted(len(warnings), "run"), warnings[0])
		}
	}
}

// noteOverload says in which runs the figures may be those of a busy machine.
func (r *Result) noteOverload() {
	var variants []string
	example := ""
	for _, v := range r.ListVariants() {
		count := 0
		for _, run := range v.Runs {
			if evidence := findOverload(run.report); evidence != "" {
				example = cmp.Or(example, evidence)
				count++
			}
		}
		if count > 0 {
			variants = append(variants, fmt.Sprintf("%d of %s of %s", count, lab.Counted(len(v.Runs), "run"), v.Name()))
		}
	}
	if len(variants) > 0 {
		r.note("The machine was overloaded in %s. In the first of them, %s. Such figures may say more about the machine than about etcd.",
			lab.JoinFirst(variants, 5), example)
	}
}

func findOverload(r *lab.Report) (evidence string) {
	for _, p := range r.Periods {
		if p.Kind != lab.PeriodBefore {
			evidence = cmp.Or(evidence, p.Overload)
		}
	}
	for _, e := range r.Expect {
		evidence = cmp.Or(evidence, e.Overload)
	}
	return evidence
}

// noteOrigins says what else, besides their labels, may explain a difference between variants.
func (r *Result) noteOrigins(d *Drill) {
	for _, v := range d.Variants {
		if v.ComparedWith == 0 {
			continue
		}
		reference := d.Variant(v.ComparedWith)
		subject := "The baseline"
		if !reference.IsBaseline {
			subject = "The first variant of " + d.Name
		}

		if changes := listChanges(reference, v, KeyHost, KeyCPU, "cpus", "os", "kernel"); changes != "" {
			r.note("%s came from another machine: %s.", subject, changes)
		} else if reference.IsBaseline && (reference.describe(KeyHost) == "" || v.describe(KeyHost) == "") {
			r.note("The baseline may have come from another machine: some runs don't name theirs.")
		}
		if changes := listChanges(reference, v, "etcdrill"); changes != "" {
			r.note("%s was measured by %s.", subject, changes)
		}

		isTextKnown := reference.setup.text != "" && v.setup.text != ""
		switch {
		case isTextKnown && reference.setup.text != v.setup.text:
			r.note("%s came from another drill text: the file of %s has changed.", subject, d.Name)
		case !isTextKnown && reference.IsBaseline:
			r.note("The baseline may have come from another drill text: some runs have no %s.", fileEvents)
		}
	}
}

// listChanges compares the keys of the environment that both variants have recorded.
func listChanges(reference, v *Variant, keys ...string) string {
	var changes []string
	for _, key := range keys {
		before := reference.describe(key)
		after := v.describe(key)
		if before != "" && after != "" && before != after {
			changes = append(changes, fmt.Sprintf("%s %s instead of %s", key, before, after))
		}
	}
	return strings.Join(changes, "; ")
}

// describe lists the values that the runs have for a key of their environment.
func (v *Variant) describe(key string) string {
	values := map[string]bool{}
	for _, run := range v.Runs {
		values[run.report.Environment[key]] = true
	}
	delete(values, "")
	return lab.JoinFirst(slices.Sorted(maps.Keys(values)), 5)
}
