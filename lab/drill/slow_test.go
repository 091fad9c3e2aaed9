package drill

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func TestSlow(t *testing.T) {
	drill := func() *lab.Drill {
		d := &lab.Drill{
			Cluster: lab.Spec{Heartbeat: 100 * time.Millisecond, Election: 10 * time.Second},
			Load:    &lab.LoadSpec{Rate: 200, MinRate: 10, Timeout: time.Second, Backoff: 10 * time.Millisecond, Probe: 10 * time.Millisecond, Warmup: time.Second},
			Steps:   []lab.Step{{Kind: "repeat", Times: 2, Steps: []lab.Step{{Kind: "check", Within: 5 * time.Second, For: time.Second}}}, {Kind: "do"}},
		}
		for _, text := range []string{"outage.first < 5s", "latency.p99 <= 100ms", "lost == 0", "throughput > 50/s", "latency.max < 2x before"} {
			e, err := ParseExpect(text)
			if err != nil {
				t.Fatal(err)
			}
			d.Expect = append(d.Expect, e)
		}
		return d
	}
	for _, n := range []int{-1, 0, Slowest + 1} {
		if SlowDown(drill(), n) == nil {
			t.Errorf("%d times is taken", n)
		}
	}
	same := drill()
	if err := SlowDown(same, 1); err != nil || same.Cluster.Slower != 0 || same.Load.Rate != 200 {
		t.Errorf("as it is: %v, %+v", err, same)
	}
	d := drill()
	if err := SlowDown(d, 10); err != nil {
		t.Fatal(err)
	}
	if d.Cluster.Heartbeat != 500*time.Millisecond || d.Cluster.Election != 50*time.Second { // as long as etcd takes
		t.Errorf("ticks %s, %s", d.Cluster.Heartbeat, d.Cluster.Election)
	}
	if l := d.Load; l.Rate != 20 || l.MinRate != 1 || l.Timeout != 10*time.Second || l.Backoff != 100*time.Millisecond || l.Probe != 100*time.Millisecond || l.Warmup != 10*time.Second {
		t.Errorf("load %+v", l)
	}
	if s := d.Steps[0]; s.Times != 2 || s.Steps[0].Within != 50*time.Second || s.Steps[0].For != 5*time.Second || d.Steps[1].Within != 0 {
		t.Errorf("steps %+v", d.Steps)
	}
	for i, want := range []string{"outage.first < 50s", "latency.p99 <= 1s", "lost == 0", "throughput > 5/s", "latency.max < 2x before"} {
		e, err := ParseExpect(want)
		if got := d.Expect[i]; err != nil || got != e {
			t.Errorf("expectation %+v, want %+v, %v", got, e, err)
		}
	}
}
