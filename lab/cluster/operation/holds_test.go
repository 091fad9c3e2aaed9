package operation_test

import (
	"context"
	"errors"
	"io/fs"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
)

type stuckService struct{ lab.Service }

func (stuckService) CheckHold(context.Context) error { return fs.ErrPermission }

func TestNoPlanStopsAMemberThatCannotStartAgain(t *testing.T) {
	e := env(t)
	e.Nodes = []*lab.Node{{Name: "m1", Etcd: lab.Etcd{Service: stuckService{}}}}
	steps := []operation.Step{{Name: "restart", Restarts: e.Nodes}, {Name: "stop", Stops: e.Nodes},
		{Name: "fence", Acts: []lab.Act{lab.ActOn(lab.VerbStop, e.Nodes...)}}}
	for _, step := range steps {
		change := &operation.Change{New: func() operation.Operation { return fixed{[]operation.Step{step}} }}
		if _, err := change.Plan(t.Context(), e); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("%s: got %v", step.Name, err)
		}
	}
}
