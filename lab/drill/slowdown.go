package drill

import (
	"fmt"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// Slowest is the highest factor of [SlowDown].
const Slowest = 20

// etcd takes election timeouts up to 50 s.
const longestElection = 50 * time.Second

// SlowDown makes a drill one for machines that are n times as slow as those it was
// written for, emulated ones for example: ticks, deadlines, probes and what is
// promised about times are n times as long, and the load is as much thinner.
// What happens, and in which order, is the same. n is 1 to Slowest.
func SlowDown(d *lab.Drill, n int) error {
	if n < 1 || n > Slowest {
		return fmt.Errorf("slow: %d: expected 1 to %d", n, Slowest)
	}
	if n == 1 {
		return nil
	}
	d.Cluster.Slower = n
	times := time.Duration(n)
	ticks := min(times, longestElection/d.Cluster.Election)
	d.Cluster.Heartbeat *= ticks
	d.Cluster.Election *= ticks
	if l := d.Load; l != nil {
		l.Rate /= lab.Rate(n)
		l.MinRate /= lab.Rate(n)
		for _, t := range []*time.Duration{&l.Timeout, &l.Backoff, &l.Probe, &l.Warmup} {
			*t *= times
		}
	}
	for name, p := range d.Probes {
		p.Every, p.Timeout = p.Every*times, p.Timeout*times
		d.Probes[name] = p
	}
	for s := range d.Each {
		s.Within *= times
		s.For *= times
		if s.Question != nil {
			stretchExpectations(s.Question.Expect, n)
		}
	}
	stretchExpectations(d.Expect, n)
	return nil
}

// stretchExpectations makes the times in expectations n times as long.
func stretchExpectations(all []lab.Expect, n int) {
	for i, e := range all {
		if lab.ExpectTerms[e.Term].Unit != "s" {
			continue
		}
		e.Value *= float64(n)
		term := e.Term
		if e.Arg != "" {
			term += "." + e.Arg
		}
		e.Text = fmt.Sprintf("%s %s %s", term, e.Op, time.Duration(e.Value*float64(time.Second)))
		all[i] = e
	}
}
