package engine

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// unhealedFault takes a second to verify, and stops answering after some tries.
type unhealedFault struct {
	lab.Fault
	answers int
}

func (f *unhealedFault) Verify(ctx context.Context, _ *lab.Env) (lab.Effect, error) {
	takes := time.Second
	if f.answers--; f.answers < 0 {
		takes = time.Hour
	}
	return lab.Effect{Evidence: "keys are left"}, lab.Sleep(ctx, takes)
}

func TestFaultThatDoesNotEndNamesItsCause(t *testing.T) {
	for answers, want := range map[int]string{100: "keys are left", 1: context.DeadlineExceeded.Error()} {
		synctest.Test(t, func(t *testing.T) {
			_, err := new(Session).waitForState(t.Context(), &unhealedFault{answers: answers}, nil, lab.Healed, 10*time.Second)
			if err == nil || err.Error() != "its effect has not ended within 10s: "+want {
				t.Errorf("after %d answers: got %v, want %q", answers, err, want)
			}
		})
	}
}
