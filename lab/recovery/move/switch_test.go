package move_test

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/move"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// busyHost is a host whose first connection to an address fails.
type busyHost struct {
	lab.Host
	slow  string
	asked int
}

func (h *busyHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if "https://"+addr == h.slow {
		if h.asked++; h.asked == 1 {
			return nil, context.DeadlineExceeded
		}
	}
	return h.Host.Dial(ctx, addr)
}

//test:needs labs
func TestSwitchFromBusyHosts(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 1, nil)
	host := &busyHost{Host: b.Nodes[1].Host, slow: b.Nodes[0].Etcd.PeerURL}
	b.Nodes[1].Host = host
	op := &move.Switch{To: []string{"m2"}, Method: "stretch"}
	if err := op.Decide(t.Context(), b.Env, survey.New(b.Env)); err != nil || host.asked != 2 {
		t.Errorf("after %d connections to the other member: %v, want success with the second", host.asked, err)
	}
}

// An API server that no host of the lab has would lose etcd. Its lease gives it away.
//
//test:needs labs
func TestSwitchAwayFromOthers(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 1, nil)
	b.Put(t, "/registry/masterleases/10.9.8.7", "")
	cluster := *b.Cluster
	cluster.Spec.Adopt = &lab.Adopt{}
	e := *b.Env
	e.Cluster = &cluster
	op := &move.Switch{To: []string{"m2"}, Method: "stretch"}
	if err := op.Decide(t.Context(), &e, survey.New(&e)); lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), "10.9.8.7") {
		t.Errorf("%v, want a refusal that names the API server", err)
	}
}

//test:needs labs
func TestSwitchRemovesAMemberOnlyAfterItsHeirVotes(t *testing.T) {
	t.Parallel()
	b := labtest.Up(t, 1, 1, nil)
	change := &operation.Change{Name: "switch", New: func() operation.Operation {
		return &move.Switch{To: []string{"m2"}, Method: "stretch"}
	}}
	plan, err := change.Plan(t.Context(), b.Env)
	if err != nil {
		t.Fatal(err)
	}
	before, _, removes := strings.Cut(strings.Join(plan.Steps, "\n"), "remove m1")
	if !removes || !strings.Contains(before, "promote m2") || len(plan.Loss.Writes) > 0 {
		t.Errorf("steps %q give up %q", plan.Steps, plan.Loss.Writes)
	}
}
