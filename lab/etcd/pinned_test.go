package etcd

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// backend answers as each of its members in turn, and counts its defragmentations.
type backend struct {
	pb.UnimplementedMaintenanceServer
	members          []uint64
	server           *grpc.Server
	addr             string
	asked, defragged atomic.Int64
}

func startBackend(t *testing.T, members ...uint64) *backend {
	l := testenv.Listen(t)
	b := &backend{members: members, server: grpc.NewServer(), addr: l.Addr().String()}
	pb.RegisterMaintenanceServer(b.server, b)
	go func() { _ = b.server.Serve(l) }() // It ends with Stop.
	t.Cleanup(b.server.Stop)
	return b
}

func (b *backend) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	member := b.members[int(b.asked.Add(1))%len(b.members)]
	return &pb.StatusResponse{Header: &pb.ResponseHeader{ClusterId: 7, MemberId: member}}, nil
}

func (b *backend) Defragment(context.Context, *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	b.defragged.Add(1)
	return &pb.DefragmentResponse{}, nil
}

// balancer is a host whose connections lead to each backend in turn.
type balancer struct {
	lab.Host
	backends []*backend
	turn     atomic.Int64
}

func (b *balancer) Dial(ctx context.Context, _ string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", b.backends[int(b.turn.Add(1))%len(b.backends)].addr)
	if err != nil {
		return nil, net.ErrClosed // A balancer accepts the connection, and then ends it.
	}
	return conn, nil
}

// pinBehind returns a function that defragments member 2 of a cluster through a balancer.
func pinBehind(t *testing.T, cluster uint64, backends ...*backend) func() error {
	const url = "http://127.0.0.1:1"
	c := &lab.Cluster{Spec: lab.Spec{Slower: 30}}
	node := &lab.Node{Name: "m2", Host: &balancer{backends: backends}, Etcd: lab.Etcd{ClientURL: url, LocalURL: url}}
	pinned := Pin(c, node, Membership{Cluster: cluster, Members: make([]Listed, 3)}, 2)
	return func() error { return call(testenv.Within(t, time.Minute), c, pinned, sendDefragment) }
}

func TestPinnedRequestsReachNoOtherMember(t *testing.T) {
	first, second, third := startBackend(t, 1), startBackend(t, 2), startBackend(t, 3)
	defragment := pinBehind(t, 7, second, first, third)
	for range 3 {
		testenv.Must(t, defragment())
	}
	second.server.Stop()
	for range 3 {
		if defragment() == nil {
			t.Error("a member that is gone was defragmented")
		}
	}
	if own, others := second.defragged.Load(), first.defragged.Load()+third.defragged.Load(); own != 3 || others != 0 {
		t.Errorf("the member got %d requests and the others %d, want 3 and 0", own, others)
	}
}

func TestPinRefusesWhatMayBeAnotherMember(t *testing.T) {
	for want, c := range map[string]struct {
		cluster uint64
		members []uint64
	}{
		"to different members":   {cluster: 7, members: []uint64{1, 2, 3}},
		"another member answers": {cluster: 8, members: []uint64{2}},
	} {
		b := startBackend(t, c.members...)
		if err := pinBehind(t, c.cluster, b)(); err == nil || !strings.Contains(err.Error(), want) || b.defragged.Load() > 0 {
			t.Errorf("got %v after %d requests, want %q", err, b.defragged.Load(), want)
		}
	}
}
