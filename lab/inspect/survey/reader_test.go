package survey

import (
	"context"
	"fmt"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// lostHost counts how often it is asked.
type lostHost struct {
	lab.Host
	lab.Service
	asked int
}

func (*lostHost) Addr() string { return "127.0.0.1" }

func (h *lostHost) State(context.Context) (lab.ServiceState, error) {
	h.asked++
	return lab.ServiceState{}, lab.ErrNoHost
}

func TestOnlyWhatIsRequiredIsReadAndOnlyOnce(t *testing.T) {
	hosts := []*lostHost{{}, {}}
	c := &lab.Cluster{}
	for i, h := range hosts {
		c.Nodes = append(c.Nodes, &lab.Node{Name: fmt.Sprint("m", i+1), Host: h, Etcd: lab.Etcd{Service: h}})
	}
	reader := Glance(c, nil)
	first := reader.Records[0]

	var isLost bool
	err := reader.Supply(t.Context(), func() {
		isLost = first.Lost // a decision that ignores the errors is repeated too
		_ = reader.Require(Host, first)
		_ = reader.Require(Logs, first)
	})
	if err != nil || !isLost || first.DataState() != DataUnknown {
		t.Errorf("lost: %t, its data is %s: %v", isLost, first.DataState(), err)
	}
	if hosts[0].asked != 1 || hosts[1].asked != 0 {
		t.Errorf("the hosts were asked %d and %d times, want 1 and 0", hosts[0].asked, hosts[1].asked)
	}
}
