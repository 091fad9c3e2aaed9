package drill

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"time"

	"github.com/goccy/go-yaml/ast"

	"github.com/etcdrill/etcdrill/lab"
)

// stepName begins with a letter, because a number would continue the percentile in latency.p99.NAME.
var stepName = regexp.MustCompile(`^\pL[\pL\pN_.-]*$`)

// nameStep notes the name of a step that is no fault.
func (p *parse) nameStep(s *lab.Step, n ast.Node) {
	if !stepName.MatchString(s.As) {
		p.Bad(n, "as: %q: expected one word that begins with a letter, such as first-compaction", s.As)
	}
	if line := cmp.Or(p.names[s.As], p.stepNames[s.As]); line != 0 {
		p.Bad(n, "as: %q is already the name of the step on line %d", s.As, line)
	}
	p.stepNames[s.As] = s.Line
}

// checkPeriod refuses an expectation about a fault or a step that the drill doesn't have.
func (p *parse) checkPeriod(n ast.Node, e lab.Expect, name string) {
	isKnown := p.names[name] != 0 || p.stepNames[name] != 0 || name == string(lab.PeriodBefore)
	if name == "" || isKnown || p.unnamed {
		return
	}
	names := slices.Concat(slices.Sorted(maps.Keys(p.names)), slices.Sorted(maps.Keys(p.stepNames)))
	p.Bad(n, "%s: no step injects a fault named %q or has `as: %[2]s`%s", e.Text, name, SuggestWord(name, names))
}

// checkReference refuses a limit such as "2x before" that names no other period.
func (p *parse) checkReference(n ast.Node, e lab.Expect, d *lab.Drill) {
	if e.Reference == "" {
		return
	}
	p.checkPeriod(n, e, e.Reference)
	if FindQuantity(d, e).Period == e.Reference {
		p.Bad(n, "%s: compares %s with itself. Name another period on one side", e.Text, e.Reference)
	}
}

// checkObjective refuses rto and rpo where nothing would measure them.
func (p *parse) checkObjective(n ast.Node, e lab.Expect, d *lab.Drill) {
	if e.Term == "new-leader" && e.Arg == "" && len(p.names) == 0 {
		p.Bad(n, "%s: needs a `break` step, from which the time counts. Or name a step: new-leader.NAME", e.Text)
	}
	if e.Term != "rto" && e.Term != "rpo" {
		return
	}
	for s := range d.Each {
		if s.Name == "recovered" {
			return
		}
	}
	switch {
	case e.Term == "rto" && len(p.names) == 0:
		p.Bad(n, "%s: needs a `break` step, from which the time counts. Without a fault, use `outage`", e.Text)
	case d.Load != nil && d.Load.Probe == 0:
		p.Bad(n, "%s: nothing measures it. Remove `probe: 0` from `load`", e.Text)
	}
}

// findTimeBefore returns the warm-up that gives a limit such as "2x before" enough requests to compare with.
func findTimeBefore(d *lab.Drill) (warmup time.Duration) {
	const shortest, longest = 2 * time.Second, time.Minute
	for _, e := range ListTerms(d) {
		if e.Reference == string(lab.PeriodBefore) {
			needed := time.Duration(lab.CountNeededSamples(cmp.Or(e.Quantile(), 1)))
			warmup = max(warmup, shortest, min(2*needed*d.Load.Probe, longest))
		}
	}
	return warmup
}
