package results

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// Problem is a reason why a run did not pass.
type Problem struct {
	// Line is that of the drill file, or 0 if the problem has no place there.
	Line int    `json:"line,omitempty"`
	Text string `json:"text"`
}

// listProblems returns the steps and expectations that decided the verdict, and the steps with an error, or else the run's reason.
func listProblems(r *lab.Report, d *lab.Drill) []Problem {
	var problems []Problem
	for _, s := range r.Steps {
		if isHiddenError(r, s) {
			problems = append(problems, Problem{Line: s.Line, Text: "error in " + describeStep(s)})
		} else if s.Verdict == r.Verdict && !hasBadPart(r, s) {
			problems = append(problems, Problem{Line: s.Line, Text: describeStep(s)})
		}
	}
	for _, e := range r.Expect {
		// After an error nothing can be measured, which is only a symptom.
		if e.Verdict == r.Verdict && e.Verdict != lab.Error {
			text := e.Text + ": measured " + e.Measured
			if e.Overload != "" {
				text += " (this machine was overloaded: " + e.Overload + ")"
			}
			problems = append(problems, Problem{Line: findExpectation(d, e.Text), Text: text})
		}
	}
	if len(problems) == 0 || r.Interrupted && r.Verdict != lab.Fail {
		return []Problem{{Text: r.Reason}}
	}
	return problems
}

func describeStep(s lab.StepReport) string { return fmt.Sprintf("%s %s: %s", s.Kind, s.Name, s.Reason) }

// isHiddenError tells whether a step had an error that the run's verdict doesn't show. A drill that was cut short by it
// would read as a finding about etcd.
func isHiddenError(r *lab.Report, s lab.StepReport) bool {
	return s.Verdict == lab.Error && r.Verdict != lab.Error && !hasBadPart(r, s)
}

// addStepErrors returns the run's reason, with the errors that it leaves out.
func addStepErrors(r *lab.Report) string {
	reason := r.Reason
	for _, s := range r.Steps {
		if isHiddenError(r, s) && !strings.Contains(reason, s.Reason) {
			reason += "; error in " + describeStep(s)
		}
	}
	return reason
}

// hasBadPart tells whether a step such as repeat only passes on the verdict of a step inside it.
func hasBadPart(r *lab.Report, outer lab.StepReport) bool {
	return slices.ContainsFunc(r.Steps, func(s lab.StepReport) bool {
		return s.Verdict == outer.Verdict && strings.HasPrefix(s.Index, outer.Index+".")
	})
}

// findExpectation returns the line of an expectation. Those that every load implies get the line of `load`.
func findExpectation(d *lab.Drill, text string) int {
	hasText := func(e lab.Expect) bool { return e.Text == text }
	for s := range d.Each {
		if s.Question != nil && slices.ContainsFunc(s.Question.Expect, hasText) {
			return s.Line
		}
	}

	index := slices.IndexFunc(d.Expect, hasText)
	key := "expect"
	if index < 0 {
		key = "load"
	}
	file := drill.NewReader(d.File, []byte(d.Source))
	for _, entry := range drill.EntriesOf(file.Root("drill")) {
		if drill.KeyOf(entry) != key {
			continue
		}
		items, _ := file.Items(entry.Value, "")
		if index >= 0 && index < len(items) {
			return items[index].GetToken().Position.Line
		}
		return entry.Key.GetToken().Position.Line
	}
	return 0
}
