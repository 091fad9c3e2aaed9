package operation_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

func TestAnUnjournaledChangeStopsAtItsFirstErrorAndBlocksNothing(t *testing.T) {
	for name, c := range map[string]struct {
		backupErr   error
		fail, calls string
	}{
		"the backup fails": {backupErr: errors.New("no room")},
		"a step fails":     {fail: "b", calls: "+a +b"},
	} {
		w, e := &world{}, env(t)
		change := &operation.Change{Name: "build", New: func() operation.Operation { return &build{Things: abc, w: w, fail: c.fail} }}
		change.Backup = func(context.Context, *lab.Env) error { return c.backupErr }
		err := gate.PassUnasked(t.Context(), e, operation.Unjournaled{Change: change})
		if calls := strings.Join(w.calls, " "); err == nil || calls != c.calls {
			t.Errorf("%s: got %v after %q, want an error after %q", name, err, calls, c.calls)
		}
		if all, err := operation.List(e.Cluster); err != nil || len(all) > 0 {
			t.Errorf("%s: it has left the journals %v, %v", name, all, err)
		}
	}
}
