package judge

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestStepsOnOneLineCountEachButRoundsOnlyOnce(t *testing.T) {
	report := &lab.Report{Steps: []lab.StepReport{
		{Index: "1", Line: 5}, {Index: "2", Line: 5},
		{Index: "3", Line: 6}, {Index: "3.1.1", Line: 7}, {Index: "3.2.1", Line: 7},
	}}
	if got := countPassed(report); got != "4 steps passed" {
		t.Errorf("got %q", got)
	}
}
