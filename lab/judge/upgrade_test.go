package judge

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

func TestAnOldExpectationGetsTheFigureOfAllRounds(t *testing.T) {
	newRound := func(seconds float64) lab.FaultReport {
		round := lab.FaultReport{Name: "crash"}
		round.NoWrites = &lab.OutageLength{AtLeast: seconds, AtMost: &seconds}
		return round
	}
	r := &lab.Report{
		Faults: []lab.FaultReport{newRound(3), newRound(1)},
		Expect: []lab.ExpectReport{{Text: "outage.crash < 5s"}, {Text: "outage.other < 5s"}},
	}
	Upgrade(r)

	if got := r.Expect[0].Measurement; got.AtLeast != 3 || got.Round != 0 || !got.IsExpected {
		t.Errorf("the longest outage is %+v", got)
	}
	if got := r.Expect[1].Measurement; got.Unknown == "" {
		t.Errorf("a fault without figures has %+v", got)
	}
}
