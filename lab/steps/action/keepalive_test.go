package action_test

import (
	"context"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/fakemember"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// confirmWatch confirms a watch, and then sends nothing.
func confirmWatch(stream grpc.ServerStream) error {
	if err := stream.RecvMsg(&pb.WatchRequest{}); err != nil {
		return err
	}
	if err := stream.SendMsg(&pb.WatchResponse{Header: &pb.ResponseHeader{Revision: 5}, Created: true}); err != nil {
		return err
	}
	<-stream.Context().Done()
	return nil
}

// watchAndHang opens a watch on a member in memory, and lets the member hang.
func watchAndHang(t *testing.T, args ...string) *fakemember.Link {
	t.Helper()
	link := (&fakemember.Member{Watch: confirmWatch}).ServeOverLink(t)
	node := &lab.Node{Name: "m1", Host: &ruletest.Host{Connect: link.Dial}, Etcd: lab.Etcd{ClientURL: "http://m1:2379"}}
	look := func(context.Context, *lab.Cluster) []lab.Status {
		return []lab.Status{{Name: "m1", Up: true, Role: "leader"}}
	}
	e := &lab.Env{Cluster: &lab.Cluster{Nodes: []*lab.Node{node}}, Observe: look, Held: &lab.Held{}}
	t.Cleanup(e.Held.Close)

	watch := &action.Watch{}
	testenv.Must(t, labtest.Fill(watch, append(args, "name=w", "key=k")...))
	testenv.Must(t, watch.Do(t.Context(), e))
	link.Hang()
	return link
}

// The watches of clientv3 don't work with the clock of testing/synctest.
//
//test:needs labs
func TestWatchLeavesAHungMemberUnlessKeepaliveIsOff(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	stock := watchAndHang(t, "keepalive=0s")
	usual := watchAndHang(t)
	before, usualBefore := stock.Dials(), usual.Dials()
	testenv.Until(t, 3*time.Minute, "a new connection", func(context.Context) error {
		if usual.Dials() == usualBefore {
			return lab.Failf("there is none")
		}
		return nil
	})
	if stock.Dials() != before {
		t.Error("the watch without pings has left its member too")
	}
}

//test:needs labs
func TestRenewedLeaseOutlivesOthersUntilTheDrillEnds(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0, nil)
	awaitExpiry := func(key string) {
		testenv.Until(t, 3*time.Minute, key+" to expire", func(context.Context) error {
			if len(b.read(t, key).Kvs) > 0 {
				return lab.Failf("it is still there")
			}
			return nil
		})
	}
	b.must(t, &action.Lease{}, "name=renewed", "ttl=5s", "key=renewed", "value=v", "renew=true")
	b.must(t, &action.Lease{}, "name=left", "ttl=5s", "key=left", "value=v")
	awaitExpiry("left")
	b.Has(t, "renewed", "v")
	b.Held.Close()
	awaitExpiry("renewed")

	b.Held = nil
	b.fails(t, "only a drill", &action.Lease{}, "name=a", "ttl=5s", "renew=true")
}
