package control_test

import (
	"context"
	"errors"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
)

// crashLoop is a member that its supervisor starts again and again.
type crashLoop struct {
	lab.Service
	refusal error
}

func (crashLoop) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{Restarts: "the kubelet"}, nil
}

func (c crashLoop) Stop(context.Context) error { return c.refusal }

func TestSurvivorRunsAsLongAsACrashLoopDoes(t *testing.T) {
	for _, refusal := range []error{nil, errors.New("it can't be held")} {
		e := newEnv(t, openFiles{})
		e.Nodes[0].Etcd.Service = crashLoop{refusal: refusal}
		err := control.Stop(t.Context(), e, e.Nodes)
		if !errors.Is(err, refusal) || isStopped(e.Nodes[1]) != (refusal == nil) {
			t.Errorf("with %v: got %v, and the survivor is stopped: %t", refusal, err, isStopped(e.Nodes[1]))
		}
	}
}

type unknownState struct{ lab.Service }

func (unknownState) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{}, lab.ErrNoHost
}

func TestSurvivorRunsIfAnotherMemberMayBeInACrashLoop(t *testing.T) {
	e := newEnv(t, openFiles{})
	e.Nodes[0].Etcd.Service = unknownState{}
	err := control.StopIfAllAnswer(t.Context(), e, e.Nodes)
	if !errors.Is(err, lab.ErrNoHost) || isStopped(e.Nodes[1]) {
		t.Errorf("got %v, and the survivor is stopped: %t", err, isStopped(e.Nodes[1]))
	}
}
