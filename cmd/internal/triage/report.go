package triage

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// JudgeRun judges the run of a drill. A drill with the tag "damage" must fail for its own reason,
// and any other one must pass.
func JudgeRun(r *lab.Report) Outcome {
	if slices.Contains(r.Tags, "damage") {
		return JudgeDamage(r)
	}
	if r.Verdict == lab.Pass && len(r.Left) == 0 {
		return Outcome{}
	}
	return explain(r, judgeRest(r, damage{}))
}

// JudgeDamage judges a run that must fail for the reason that is on record for its drill.
func JudgeDamage(r *lab.Report) Outcome {
	d, ok := listDamage()[r.Drill]
	if !ok {
		return Outcome{Wrong, r.Drill + " has no entry in cmd/internal/triage/damage.go that says why it must fail"}
	}
	rest := judgeRest(r, d)
	shown := slices.ContainsFunc(r.Steps, d.isStep) || slices.ContainsFunc(r.Expect, d.isExpectation)
	switch {
	case rest.Kind == Good && shown && r.Verdict == lab.Fail:
		return Outcome{}
	case rest.Kind == Good && r.Verdict == lab.Pass && d.race:
		return Outcome{Unlucky, r.Drill + " passed"}
	case rest.Kind == Good && r.Verdict == lab.Pass:
		return Outcome{Wrong, r.Drill + " passed, but it must fail"}
	}
	return explain(r, rest)
}

// explain falls back on the reason of the run if no step and no expectation says what went wrong,
// for example when the lab didn't come up.
func explain(r *lab.Report, found Outcome) Outcome {
	if found.Kind != Good {
		return found
	}
	if r.TooSlow != "" {
		return Outcome{Late, r.TooSlow}
	}
	return JudgeMessage(r.Reason)
}

// judgeRest judges everything in a report except the damage that the drill is meant to show.
func judgeRest(r *lab.Report, d damage) (worst Outcome) {
	for _, s := range r.Steps {
		if !didFail(s.Verdict) || d.isStep(s) || hasFailedPart(r, s) {
			continue
		}
		kind := judgeStep(s, r.TooSlow != "")
		if kind == Wrong && d.race && s.Verdict == lab.Fail && slices.Contains(d.setup, s.Index) {
			kind = Unlucky
		}
		worst = Worse(worst, Outcome{kind, fmt.Sprintf("step %s, %s %s: %s", s.Index, s.Kind, s.Name, s.Reason)})
	}
	for _, e := range r.Expect {
		// Error means that it was not measured. The cause is in a step, or in the reason of the run.
		if !didFail(e.Verdict) || e.Verdict == lab.Error || d.isExpectation(e) || slices.Contains(d.also, e.Measurement.Term) {
			continue
		}
		if e.Verdict == lab.Inconclusive && (d.step != "" || d.terms != nil) {
			continue // a cluster that is left broken can't be measured to the end
		}
		// Inconclusive: a watcher, an outage or the search for an order had not ended in time.
		kind := Wrong
		if e.Verdict == lab.Inconclusive || lab.FindTerm(e.Measurement.Term).Topic == lab.AboutSpeed {
			kind = Late
		}
		worst = Worse(worst, Outcome{kind, fmt.Sprintf("%s: measured %s", e.Text, e.Measured)})
	}
	if len(r.Left) > 0 {
		worst = Worse(worst, JudgeMessage("left behind: "+strings.Join(r.Left, ", ")))
	}
	return worst
}

func judgeStep(s lab.StepReport, slowMachine bool) Kind {
	failedCheck := func(names ...string) bool {
		return s.Kind == "check" && s.Verdict == lab.Fail && slices.Contains(names, s.Name)
	}
	switch {
	case ShowsHarm(s.Reason), failedCheck("value", "api-value", "revision"): // however long the check has waited
		return Wrong
	case failedCheck("leader", "term", "lag", "lease", "api-lease"): // heartbeats and renewals have deadlines
		return Late
	case slowMachine && !failedCheck("watch"):
		return Late
	}
	return JudgeMessage(s.Reason).Kind
}

func didFail(v lab.Verdict) bool { return v != lab.Pass && v != lab.Skipped }

// hasFailedPart tells whether a step such as repeat only passes on the failure of a step inside it.
func hasFailedPart(r *lab.Report, outer lab.StepReport) bool {
	return slices.ContainsFunc(r.Steps, func(s lab.StepReport) bool {
		return didFail(s.Verdict) && strings.HasPrefix(s.Index, outer.Index+".")
	})
}
