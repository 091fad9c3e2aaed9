package split_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/split"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// The last count comes after the side has stopped. If it finds a write, the side runs again.
//
//test:needs labs
func TestSideIsCountedAfterItHasStopped(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 0, nil)
	b.Put(t, "order/1", "paid")
	isolate := &split.Isolate{Stop: []string{"m1"}, Empty: []string{"m1"}}
	said := fmt.Sprint(operation.Run(t.Context(), b.Env, split.IsolatePart, isolate, operation.Options{}))
	if !strings.Contains(said, "all steps were undone") || !strings.Contains(said, `"order/1"`) {
		t.Errorf("got %s, want a rollback that names the key", said)
	}
	b.Has(t, "order/1", "paid")
}

//test:needs labs
func TestPlanIsOutdatedWithoutASplitBrain(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 0, nil)
	keep := &split.KeepSide{Keep: []string{"m1"}}
	if _, err := keep.Plan(t.Context(), b.Env); !errors.As(err, new(*gate.OutdatedError)) {
		t.Errorf("the plan finds no split brain, and says %v", err)
	}
}
