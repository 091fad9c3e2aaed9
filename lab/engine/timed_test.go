package engine_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

func TestATimedFaultIsProvedOrAnErrorAndSaysIfItWasLate(t *testing.T) {
	const lateProof = "instead of 10ms, because its effect could not be proved sooner"
	for name, c := range map[string]struct {
		arguments string
		verdict   lab.Verdict
		isLate    bool
	}{
		"the proof outlasts the fault":  {arguments: "proof: 200ms", verdict: lab.Pass, isLate: true},
		"in force only with its effect": {arguments: "proof: 200ms, late: true", verdict: lab.Pass},
		"no effect":                     {arguments: "fail: dull, within: 100ms", verdict: lab.Error},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			report := w.run(t.Context(), "- {break: hurt, member: m2, for: 10ms, "+c.arguments+"}\n", engine.Options{})
			isLate := slices.ContainsFunc(w.events(), func(e lab.Event) bool {
				return e.Kind == lab.EventWarning && strings.Contains(e.Text, lateProof)
			})
			if report.Verdict != c.verdict || isLate != c.isLate || w.is("m2") {
				t.Errorf("verdict %s, warned of a late proof: %v, still broken: %v", report.Verdict, isLate, w.is("m2"))
			}
		})
	}
}
