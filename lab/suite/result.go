package suite

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// Result is how a program did in one case.
type Result struct {
	Fault    string      `json:"fault"`
	Title    string      `json:"title"`
	Verdict  lab.Verdict `json:"verdict"`
	Reason   string      `json:"reason,omitempty"` // unless it passed
	Cause    string      `json:"usual_cause,omitempty"`
	Seen     bool        `json:"cause_seen,omitempty"` // in the traffic of the program, and not only the usual one
	Accepted bool        `json:"accepted,omitempty"`   // it has failed, and counts as skipped
	Log      string      `json:"-"`                    // the last lines of the program, unless it passed
	Fix      string      `json:"fix,omitempty"`
	Duration float64     `json:"duration_s"`
	Report   string      `json:"report,omitempty"` // the run's directory
	// Unstarted says that the drill ended before its fault, so that other cases would end in the same way.
	Unstarted bool `json:"-"`
}

// Skip is the result of a case that can't be judged, and doesn't run.
func (p Program) Skip(c Case) Result {
	return Result{Fault: c.Name, Title: c.Title, Verdict: lab.Skipped, Reason: "needs " + p.Lacks(c)}
}

// Explain says what the report of a case means. Only a program that worked before the fault can fail because of it.
func (p Program) Explain(c Case, r *lab.Report) Result {
	out := Result{Fault: c.Name, Title: c.Title, Verdict: r.Verdict, Reason: r.Reason, Duration: r.Duration}
	var decisive lab.StepReport
	if i := slices.IndexFunc(r.Steps, func(s lab.StepReport) bool { return s.Verdict == r.Verdict }); i >= 0 && !r.Interrupted {
		decisive = r.Steps[i]
		out.Reason = decisive.Reason // without the line of a file that the user has not seen
	}

	ttl := 0.0
	for _, a := range r.Apps {
		ttl = max(ttl, a.LeaseTTL)
		if r.Verdict != lab.Pass && a.Log != "" {
			out.Log += a.Name + ":\n" + a.Log + "\n"
		}
	}

	wasDisturbed := len(r.Faults) > 0 || slices.ContainsFunc(r.Steps, func(s lab.StepReport) bool { return s.Name == "delete" })
	switch {
	case r.Interrupted, r.Verdict == lab.Skipped:
	case !wasDisturbed && r.Verdict != lab.Pass:
		out.Verdict = lab.Error
		out.Reason = "before any fault: " + out.Reason
		out.Unstarted = !slices.ContainsFunc(r.Steps, func(s lab.StepReport) bool { return s.Kind == "break" })
	case r.Verdict == lab.Fail:
		out.findCause(c, r, decisive)
	case c.refusal != "" && r.Faults[0].Heal == nil && r.Faults[0].Healed != nil:
		out.Verdict = lab.Skipped
		out.Reason = c.refusal
	case r.Verdict == lab.Pass && c.expires && ttl > p.TTL.Seconds():
		out.Verdict = lab.Inconclusive
		out.Reason = fmt.Sprintf("the program has a lease of %.0fs, which may have outlasted the fault: use --ttl %.0[1]fs", ttl)
	case r.Verdict == lab.Pass:
		out.Reason = ""
	}
	return out
}

// findCause takes the cause from the traffic of the program if that tells, and else the usual one.
func (out *Result) findCause(c Case, r *lab.Report, failed lab.StepReport) {
	out.Cause = c.Cause
	out.Fix = c.Fix
	if len(r.Faults) == 0 {
		return
	}

	last := map[string]float64{}
	for _, a := range r.Apps {
		for answer, at := range a.Last {
			last[answer] = max(last[answer], at)
		}
	}

	fault := r.Faults[len(r.Faults)-1].Start
	watched := last[lab.AnswerWatch]
	missesValue := watched > 0 && failed.Name == "probe" && strings.Contains(failed.Arguments, tokenPrefix)
	switch {
	case failed.Name == "leased-keys" && !strings.Contains(failed.Arguments, "deleted") && last[lab.AnswerLease] < fault:
		out.Cause = "no new lease was granted after the fault"
		out.Fix = fixLease
	case missesValue && last[lab.AnswerCompacted] > max(fault, watched-1):
		out.Cause = "etcd canceled its last watch, because the revision is compacted"
		out.Fix = fixCompacted
	case missesValue && c.resets && watched < r.Faults[0].Start:
		out.Cause = "no watch was opened after the reset"
		out.Fix = "Open the watch again whenever its stream ends, from the revision after the last event."
	default:
		return
	}
	out.Seen = true
}

// Accept lets a failure count as skipped.
func (out *Result) Accept() {
	if out.Verdict == lab.Fail {
		out.Accepted = true
		out.Verdict = lab.Skipped
		out.Reason = "accepted: " + out.Reason
	}
}

// Revise makes the report of a case say what its result says.
func (out *Result) Revise(r *lab.Report) {
	if r.Verdict == out.Verdict {
		return
	}
	r.Verdict = out.Verdict
	r.Reason = out.Reason
	for i, step := range r.Steps {
		if step.Verdict != lab.Pass && step.Verdict != "" {
			r.Steps[i].Verdict = out.Verdict
		}
	}
	for i, expected := range r.Expect {
		if expected.Verdict != lab.Pass {
			r.Expect[i].Verdict = out.Verdict
		}
	}
}
