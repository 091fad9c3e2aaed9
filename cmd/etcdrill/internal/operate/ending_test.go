package operate

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

func TestAResumeThatOnlyFinishesARollbackIsNoPass(t *testing.T) {
	failed := operation.State{Name: "restore", Back: true, Reason: "step 2"}
	for name, c := range map[string]struct {
		direction operation.Direction
		state     operation.State
		want      string
	}{
		"a resume":                    {direction: operation.Forward, want: "pass: resume\n"},
		"a rollback after an error":   {direction: operation.Backward, state: failed, want: "pass: rollback\n"},
		"a resume of a wanted return": {direction: operation.Forward, state: operation.State{Back: true}, want: "pass: rollback\n"},
		"a resume after an error":     {direction: operation.Forward, state: failed},
	} {
		var out strings.Builder
		a := typeCommand(t, string(c.direction))
		a.Out, a.Err = &out, io.Discard
		var stop func()
		a.Interrupts, stop = cli.Interruptible(func(string) {}, func(*exit.Error) {})
		err := a.printEnded(c.direction, c.state)
		stop()
		ended, isError := errors.AsType[*exit.Error](err)
		if out.String() != c.want || isError != (c.want == "") || isError && ended.Code != exit.Trouble {
			t.Errorf("%s: printed %q, and returned %v", name, out.String(), err)
		}
	}
}
