package results

import (
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// Tally counts runs by how they ended.
type Tally struct {
	Verdict      lab.Verdict `json:"verdict"`
	Passed       int         `json:"passed"`
	Failed       int         `json:"failed"`
	Errors       int         `json:"errors"`
	Inconclusive int         `json:"inconclusive"`
	Skipped      int         `json:"skipped"`
	Interrupted  int         `json:"interrupted"`
	NotRun       int         `json:"not_run,omitempty"`
	// LostWrites adds up the runs that could count them. It is nil if none could.
	LostWrites *int `json:"lost_writes"`
	// Uncounted is the number of runs that had clients and could not count their lost writes.
	Uncounted int `json:"runs_with_unknown_loss,omitempty"`
	Left      int `json:"left_behind"`
}

func countRuns(runs []*Run) Tally {
	var t Tally
	lost := 0
	for _, run := range runs {
		t.Verdict = lab.Worst(t.Verdict, run.Verdict)
		t.Left += len(run.report.Left)
		if run.LostWrites != nil {
			lost += *run.LostWrites
			t.LostWrites = &lost
		} else if run.report.Ops > 0 {
			t.Uncounted++
		}

		switch {
		case run.wasCancelled():
			t.Interrupted++
		case run.Verdict == lab.Pass:
			t.Passed++
		case run.Verdict == lab.Fail:
			t.Failed++
		case run.Verdict == lab.Inconclusive:
			t.Inconclusive++
		case run.Verdict == lab.Skipped:
			t.Skipped++
		default:
			t.Errors++
		}
	}
	return t
}

// HasLoss tells whether any run has lost an acknowledged write.
func (t Tally) HasLoss() bool { return t.LostWrites != nil && *t.LostWrites > 0 }

// DescribeRuns returns text such as "1 failed, 9 passed".
func (t Tally) DescribeRuns() string {
	var parts []string
	add := func(count int, outcome string) {
		if count > 0 {
			parts = append(parts, lab.FormatCount(count)+" "+outcome)
		}
	}
	add(t.Failed, "failed")
	if t.Errors > 0 {
		parts = append(parts, lab.Counted(t.Errors, "error"))
	}
	add(t.Inconclusive, "inconclusive")
	add(t.Passed, "passed")
	add(t.Skipped, "skipped")
	add(t.Interrupted, "interrupted")
	add(t.NotRun, "not run")
	if len(parts) == 0 {
		return "nothing ran"
	}
	return strings.Join(parts, ", ")
}

// DescribeLoss returns the number of lost writes for a table.
func (t Tally) DescribeLoss() string {
	switch {
	case t.Uncounted > 0 && !t.HasLoss():
		return "unknown"
	case t.LostWrites == nil:
		return "-"
	}
	return lab.FormatCount(*t.LostWrites)
}
