package split_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/split"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// The last count comes after the side has stopped. If it finds a write, the side runs again.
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

func TestPlanCountsASideThatTheSurveyFoundEmpty(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 1, nil)
	way := state.Way{Keep: []string{"m2"}, Others: []string{"m1"}, Stop: []string{"m1"}, Empty: true}
	plan, err := (&split.KeepSide{Way: way}).Plan(t.Context(), b.Env)
	if err != nil || len(plan.Loss.Writes) > 0 {
		t.Fatalf("an empty side gives up %q: %v", plan.Loss.Writes, err)
	}

	b.Put(t, "order/1", "paid")
	keep := &split.KeepSide{Way: way}
	plan, err = keep.Plan(t.Context(), b.Env)
	if err != nil || !slices.Equal(plan.Loss.Writes, []string{"the writes that are only on m1"}) {
		t.Fatalf("a side with a key gives up %q: %v", plan.Loss.Writes, err)
	}

	if _, err := keep.Plan(t.Context(), b.Env); !errors.As(err, new(*gate.OutdatedError)) {
		t.Errorf("the second plan finds no split brain, and says %v", err)
	}
}
