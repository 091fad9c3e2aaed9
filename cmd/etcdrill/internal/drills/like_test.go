package drills

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func TestLargeDataLeavesTheLimitsForClientsAlone(t *testing.T) {
	d := &lab.Drill{Steps: []lab.Step{
		{Kind: "check", Name: "members", Within: time.Second},
		{Kind: "check", Name: "writes", Within: time.Second},
		{Kind: "check", Name: "members"},
	}}
	origin := &lab.Origin{DataSize: 100 << 20}
	allowForData(d, origin)
	for i, want := range []time.Duration{21 * time.Second, time.Second, 0} {
		if got := d.Steps[i].Within; got != want {
			t.Errorf("step %d: want %s, got %s", i+1, want, got)
		}
	}
	if len(origin.Facts) != 1 {
		t.Errorf("want one line for the report, got %q", origin.Facts)
	}
}
