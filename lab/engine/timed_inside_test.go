package engine

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func TestAnOverrunIsReportedWithItsCause(t *testing.T) {
	start := time.Now()
	step := &lab.Step{As: "stall", For: 2 * time.Second}
	for name, c := range map[string]struct {
		proved, heal time.Duration
		want         string
	}{
		"on time": {proved: time.Second, heal: 2050 * time.Millisecond},
		"late proof": {proved: 3 * time.Second, heal: 3 * time.Second,
			want: "fault stall lasted 3s instead of 2s, because its effect could not be proved sooner"},
		"late heal": {proved: time.Second, heal: 3 * time.Second,
			want: "fault stall lasted 3s instead of 2s, because etcdrill was held up on this machine"},
	} {
		times := faultTimes{inForce: start, proved: start.Add(c.proved)}
		if got := describeOverrun(step, times, start.Add(c.heal)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
