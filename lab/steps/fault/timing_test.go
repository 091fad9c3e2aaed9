package fault_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

// None of these faults could be proved within the test's time by waiting for a delayed call or message.
//
//test:needs labs
func TestAFaultThatEndsSoonIsProvedWithoutWaitingForItsDelay(t *testing.T) {
	t.Parallel()
	b := newBed(t, spec(2, 0))
	m2 := named("m2", "m2")
	faults := map[string]lab.Fault{
		"slow":     &fault.Slow{Member: m2, Delay: time.Hour},
		"throttle": &fault.Throttle{Member: m2, Rate: 4 << 10},
	}
	order := []string{"throttle", "slow"} // The delayed messages of the last one never arrive.
	if b.Capabilities.Lacks([]lab.Capability{lab.CapTrace}) == nil {
		faults["stall"] = &fault.SlowDisk{Member: m2, File: "wal", Call: "sync", Delay: time.Hour}
		order = append([]string{"stall"}, order...)
	}
	for _, name := range order {
		f, e := faults[name], b.env(name)
		e.For = time.Second
		isActive := func(ctx context.Context) error {
			effect, err := f.Verify(fault.WithEnd(ctx, time.Now().Add(e.For)), e)
			if err == nil && effect.State != lab.Active {
				return errors.New(effect.Evidence)
			}
			return err
		}
		if isActive(t.Context()) == nil {
			t.Errorf("%s is active before it was injected", name)
		}
		testenv.Must(t, f.Inject(t.Context(), e))
		testenv.Until(t, time.Minute, name, isActive)
		testenv.Must(t, f.Heal(t.Context(), e))
	}
}
