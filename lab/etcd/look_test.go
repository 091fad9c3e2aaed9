package etcd_test

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// refusingHost has no open port.
type refusingHost struct {
	lab.Host
	dials atomic.Int64
}

func (h *refusingHost) Dial(context.Context, string) (net.Conn, error) {
	h.dials.Add(1)
	return nil, syscall.ECONNREFUSED
}

// Over ssh, each dial is a line in the log of sshd, or a shell. A prompt may wait for an hour after a look.
func TestIdleObserverRarelyDialsAStoppedMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		host := &refusingHost{}
		member := &lab.Node{Name: "m1", Host: host}
		member.Etcd.LocalURL = "http://127.0.0.1:2379"
		cluster := &lab.Cluster{Nodes: []*lab.Node{member}}

		var observer etcd.Observer
		if seen := observer.Look(t.Context(), cluster); seen[0].Error == "" {
			t.Errorf("the member has answered: %+v", seen[0])
		}
		time.Sleep(10 * time.Minute)
		if err := observer.Close(); err != nil {
			t.Error(err)
		}

		if dials := host.dials.Load(); dials > 600 {
			t.Errorf("%d dials in ten minutes, want at most one a second", dials)
		}
	})
}
