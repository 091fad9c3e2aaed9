package quorum

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
)

// awayHost is a host that can't be reached, and the etcd on it.
type awayHost struct {
	lab.Host
	lab.Service
}

var errAway = errors.New("no answer")

func (awayHost) Addr() string                                    { return "127.0.0.1" }
func (awayHost) Name() string                                    { return "m1" }
func (awayHost) Dial(context.Context, string) (net.Conn, error)  { return nil, errAway }
func (awayHost) State(context.Context) (lab.ServiceState, error) { return lab.ServiceState{}, errAway }

// If no host can be reached, it is unknown whether the data is gone. So no restore is advised.
func TestSurvivorUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const url = "http://127.0.0.1:1"
		m := &lab.Node{Name: "m1", Host: awayHost{}, Etcd: lab.Etcd{Service: awayHost{}, ClientURL: url, LocalURL: url}}
		silence := func(context.Context, *lab.Cluster) []lab.Status { return []lab.Status{{Name: "m1"}} }
		e := &lab.Env{Cluster: &lab.Cluster{Nodes: []*lab.Node{m}}, Observe: silence}
		err := (&RecoverQuorum{}).Decide(t.Context(), e, survey.New(e))
		if err == nil || lab.VerdictOf(err) == lab.Fail || !strings.Contains(err.Error(), "m1 can't be reached") ||
			strings.Contains(err.Error(), "restore") {
			t.Errorf("got %v", err)
		}
	})
}

func TestLostConnectionIsNoClosedPort(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	err := control.VerifyPortClosed(ctx, &lab.Node{Name: "m1", Host: awayHost{}}, "client port", "http://127.0.0.1:2379")
	if lab.VerdictOf(err) != lab.Error || !strings.Contains(err.Error(), "can't tell") {
		t.Errorf("got %v, want that it can't be told", err)
	}
}
