package judge

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// RaisedLimits is the key in a report's Environment that says which limits of the drill file --slow has raised.
const RaisedLimits = "limits"

// noteRaisedLimits keeps a pass under --slow from being taken for proof of the limits that the drill file has.
func noteRaisedLimits(rep *lab.Report, d *lab.Drill) {
	if d == nil || d.Cluster.Slower <= 1 || d.Cluster.IsGameDay() { // a game day keeps its objectives
		return
	}
	var raised []string
	for _, e := range d.Expect {
		switch unit := lab.FindTerm(e.Term).Unit; {
		case e.Value == 0:
		case unit == lab.UnitSeconds:
			written := time.Duration(e.Value*float64(time.Second)) / time.Duration(d.Cluster.Slower)
			raised = append(raised, fmt.Sprintf("%s instead of %s", e.Text, written.Round(time.Microsecond)))
		case unit == lab.UnitPerSecond:
			raised = append(raised, fmt.Sprintf("%s instead of %.6g/s", e.Text, e.Value*float64(d.Cluster.Slower)))
		}
	}

	text := DescribeSlowing(d.Cluster.Slower)
	if len(raised) > 0 {
		text += ": " + strings.Join(raised, ", ")
	}
	rep.Environment = maps.Clone(rep.Environment) // it is the record's
	rep.Environment[RaisedLimits] = text
	if rep.Verdict == lab.Pass {
		rep.Reason += ". " + text
	}
}

// DescribeSlowing says what --slow has done.
func DescribeSlowing(factor int) string {
	return fmt.Sprintf("--slow %d made all time limits and a lab's elections %[1]d times as long", factor)
}

// ExplainOrigin says where a failed expectation comes from that the drill file doesn't have, and how to allow what was measured.
// It is empty for any other.
func ExplainOrigin(e lab.ExpectReport) string {
	if !e.Standard || e.Verdict != lab.Fail {
		return ""
	}
	term := e.Measurement.Term
	switch {
	case term == "undone":
		return e.Text + " is the default in a drill that restores. " +
			"To allow the loss of the writes after the snapshot, add `undone >= 0` or a limit to `expect:`"
	case !lab.FindTerm(term).IsGuarantee:
		return fmt.Sprintf("%s is the default in every drill with a load. To allow more, add a limit such as `%s <= %s` to `expect:`",
			e.Text, term, e.Measurement.Range())
	case term == "watch":
		return "watch is checked in every drill with watchers. To run without them, set `watch: false` in `load:`"
	}
	return term + " is a guarantee of etcd, which every drill with a load checks. Only a drill without `load:` does not"
}
