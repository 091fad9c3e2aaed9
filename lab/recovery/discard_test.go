package recovery_test

import (
	"context"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery"
)

type absentHost struct{ lab.Host }

func (absentHost) Run(context.Context, lab.Cmd) (lab.Output, error) {
	return lab.Output{}, lab.ErrNoHost
}

//test:needs labs
func TestADiscardWithoutDataAsksNothingAndNamesWhatItCannotSearch(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 1)
	spare := b.Nodes[1]
	spare.Host = absentHost{spare.Host}

	plan, err := (&recovery.Discard{}).Plan(t.Context(), b.Env)
	testenv.Must(t, err)
	if len(plan.Steps) > 0 {
		t.Errorf("people would have to confirm %q", plan.Steps)
	}
	if said := b.Notes(); !strings.Contains(said, "m2 is out of reach") || strings.Contains(said, "m1 is out of reach") {
		t.Errorf("want only m2 out of reach in:\n%s", said)
	}
}
