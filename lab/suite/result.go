package suite

import (
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// Result is how a program did in one case.
type Result struct {
	Fault    string      `json:"fault"`
	Title    string      `json:"title"`
	Verdict  lab.Verdict `json:"verdict"`
	Reason   string      `json:"reason,omitempty"` // unless it passed
	Cause    string      `json:"usual_cause,omitempty"`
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
	if i := slices.IndexFunc(r.Steps, func(s lab.StepReport) bool { return s.Verdict == r.Verdict }); i >= 0 && !r.Interrupted {
		out.Reason = r.Steps[i].Reason // without the line of a file that the user has not seen
	}
	ttl := 0.0
	for _, a := range r.Apps {
		ttl = max(ttl, a.LeaseTTL)
	}
	switch {
	case r.Interrupted, r.Verdict == lab.Skipped:
	case len(r.Faults) == 0 && r.Verdict != lab.Pass:
		out.Verdict, out.Reason, out.Unstarted = lab.Error, "before any fault: "+out.Reason, !slices.ContainsFunc(r.Steps, func(s lab.StepReport) bool { return s.Kind == "break" })
	case r.Verdict == lab.Fail:
		out.Cause, out.Fix = c.Cause, c.Fix
	case c.refusal != "" && r.Faults[0].Heal == nil && r.Faults[0].Healed != nil:
		out.Verdict, out.Reason = lab.Skipped, c.refusal
	case r.Verdict == lab.Pass && c.expires && ttl > p.TTL.Seconds():
		out.Verdict, out.Reason = lab.Inconclusive, fmt.Sprintf("the program has a lease of %.0fs, which may have outlasted the fault: use --ttl %.0[1]fs", ttl)
	case r.Verdict == lab.Pass:
		out.Reason = ""
	}
	return out
}
