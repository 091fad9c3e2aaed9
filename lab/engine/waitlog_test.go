package engine

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func TestSlowRequestsDoNotExcuseAFailover(t *testing.T) {
	for term, want := range map[uint64]bool{2: false, 3: true} {
		waits := waitLog{spec: &lab.Spec{Election: time.Second}, term: 2}
		for range baselineSize {
			waits.add(time.Now().Add(-time.Hour), lab.Observation{Served: true, Term: 2})
		}
		waits.add(time.Now().Add(-90*time.Minute), lab.Observation{Served: true, Term: term})

		_, isOutage := waits.findOutage()
		if _, isDoubt := waits.findDoubt(); isOutage || isDoubt != want {
			t.Errorf("from term 2 to %d: outage %t, doubt %t", term, isOutage, isDoubt)
		}
	}
}
