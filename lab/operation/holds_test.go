package operation_test

import (
	"context"
	"errors"
	"io/fs"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/operation"
)

type stuckService struct{ lab.Service }

func (stuckService) CheckHold(context.Context) error { return fs.ErrPermission }

type restartAll struct{ named }

func (*restartAll) Steps(e *lab.Env) ([]operation.Step, error) {
	return []operation.Step{{Name: "restart", Restarts: e.Nodes}}, nil
}

func TestNoPlanStopsAMemberThatCannotStartAgain(t *testing.T) {
	e := env(t)
	e.Nodes = []*lab.Node{{Name: "m1", Etcd: lab.Etcd{Service: stuckService{}}}}
	change := &operation.Change{New: func() operation.Operation { return &restartAll{} }}
	if _, err := change.Plan(t.Context(), e); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("got %v", err)
	}
}
