package control_test

import (
	"errors"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
)

func TestSurvivorRunsAsLongAsACrashLoopDoes(t *testing.T) {
	for _, refusal := range []error{nil, errors.New("it can't be held")} {
		e := newEnv(t, openFiles(""))
		e.Nodes[0].Etcd.Service = &process{isLooping: true, refusal: refusal}
		err := control.Stop(t.Context(), e, e.Nodes)
		if !errors.Is(err, refusal) || isStopped(e.Nodes[1]) != (refusal == nil) {
			t.Errorf("with %v: got %v, and the survivor is stopped: %t", refusal, err, isStopped(e.Nodes[1]))
		}
	}
}

func TestSurvivorRunsIfAnotherMemberMayBeInACrashLoop(t *testing.T) {
	e := newEnv(t, openFiles(""))
	e.Nodes[0].Etcd.Service = &process{unread: lab.ErrNoHost}
	err := control.StopIfAllAnswer(t.Context(), e, e.Nodes)
	if !errors.Is(err, lab.ErrNoHost) || isStopped(e.Nodes[1]) {
		t.Errorf("got %v, and the survivor is stopped: %t", err, isStopped(e.Nodes[1]))
	}
}
