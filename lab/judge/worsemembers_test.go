package judge

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func TestACutOffMemberThatAnswersAfterTheHealFaredWorse(t *testing.T) {
	d := &lab.Drill{Load: &lab.LoadSpec{Probe: 10 * time.Millisecond}}
	cutOff, survivor := newTally(d), newTally(d)
	for i := range int64(100) {
		probe := Request{Client: lab.ClientWriteProbe, Write: true, Outcome: lab.OK, Call: i * int64(50*time.Millisecond)}
		probe.Return = int64(5 * time.Second)
		cutOff.add(probe)

		probe.Return = probe.Call + int64(200*time.Millisecond)
		if i < 20 { // These are lost in the election.
			probe.Outcome = lab.Refused
		}
		survivor.add(probe)
	}
	worse := findWorseMembers(map[string]*tally{"m1": cutOff, "m2": survivor})
	if len(worse) != 1 || worse[0].Name != "m1" {
		t.Errorf("want only m1, got %+v", worse)
	}
}
