package engine

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// refusedLoad gets no write through until a time.
type refusedLoad struct {
	lab.Load
	until time.Time
}

func (l refusedLoad) AwaitWrite(ctx context.Context) { _ = lab.Sleep(ctx, time.Until(l.until)) }

func TestTheLoadOutlastsTheConsequencesOfTheLastStep(t *testing.T) {
	for name, c := range map[string]struct{ refused, leaderless, want time.Duration }{
		"all is well":            {},
		"writes are refused":     {refused: 2 * time.Second, want: 2 * time.Second},
		"an election":            {leaderless: 3 * time.Second, want: 3 * time.Second},
		"writes never come back": {refused: time.Hour, want: 5 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			look := func(context.Context, *lab.Cluster) []lab.Status {
				removed := lab.Status{Name: "m1", Up: true, Absent: true, ID: "1", Leader: "1", Role: "leader"}
				if time.Since(start) < c.leaderless {
					return []lab.Status{removed, {Name: "m2", Up: true, ID: "2", Leader: "1", Role: "follower"}}
				}
				return []lab.Status{removed, {Name: "m2", Up: true, ID: "2", Leader: "2", Role: "leader"}}
			}
			cluster := &lab.Cluster{Spec: lab.Spec{Election: time.Second}}
			s := &Session{Cluster: cluster, Parts: &Parts{Look: look}, Load: refusedLoad{until: start.Add(c.refused)}}
			s.awaitConsequences(t.Context())
			if took := time.Since(start).Truncate(time.Second); took != c.want {
				t.Errorf("%s: %s on the test's clock, want %s", name, took, c.want)
			}
		})
	}
}
