package check_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
)

// scriptedMember answers its first request in one way, and all later ones in another.
type scriptedMember struct {
	pb.UnimplementedKVServer
	first, later error
	requests     atomic.Int32
}

var errHang = errors.New("the request is never answered")

func (m *scriptedMember) answer(ctx context.Context) error {
	err := m.later
	if m.requests.Add(1) == 1 {
		err = m.first
	}
	if errors.Is(err, errHang) {
		<-ctx.Done()
		return ctx.Err()
	}
	return err
}

func (m *scriptedMember) Put(ctx context.Context, _ *pb.PutRequest) (*pb.PutResponse, error) {
	return &pb.PutResponse{}, m.answer(ctx)
}

func (m *scriptedMember) Range(ctx context.Context, _ *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{}, m.answer(ctx)
}

func newFakeStage(t *testing.T, now []lab.Status) *stage {
	s := &stage{bench: &bench{Lab: &labtest.Lab{}}}
	showStatuses(now)(t, s)
	s.Spec.Election = time.Second
	s.Observation = &lab.Observation{}
	return s
}

func (m *scriptedMember) serve(t *testing.T, nodes []*lab.Node) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := grpc.NewServer()
	pb.RegisterKVServer(server, m)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	for _, node := range nodes {
		node.Etcd.ClientURL = "http://" + listener.Addr().String()
		node.Etcd.LocalURL = node.Etcd.ClientURL
	}
}

func TestARefusalNeedsEvidence(t *testing.T) {
	t.Parallel()
	const write = "writes refused=true through=m1"
	electing := newStatuses("", 2)
	led := newStatuses("m2", 3)
	alone := []lab.Status{electing[0], {Name: "m2"}, {Name: "m3"}}
	full := newStatuses("m1", 2)
	full[0].Alarms = []string{"NOSPACE"}
	for name, c := range map[string]struct {
		step         string
		now          []lab.Status
		first, later error
		want         lab.Verdict
		remark       string
	}{
		"lost in an election":    {step: write, now: led, first: errHang, want: lab.Fail},
		"no leader for a moment": {step: write, now: electing, first: rpctypes.ErrGRPCNoLeader, want: lab.Fail},
		"without a quorum, one write is enough": {
			step: write, now: alone, first: rpctypes.ErrGRPCTimeout, want: lab.Pass, remark: "timed out, may yet commit"},
		"refused by etcd": {step: write, now: full, first: rpctypes.ErrGRPCNoSpace, want: lab.Pass},
		"a denied read is no lost quorum": {
			step: "quorum lost=true", now: led, first: rpctypes.ErrGRPCPermissionDenied, later: rpctypes.ErrGRPCPermissionDenied, want: lab.Error},
		"a denied read is no sick member": {step: "members healthy=2", now: led, first: rpctypes.ErrGRPCPermissionDenied, want: lab.Error},
		"healthy names the alarm":         {step: "members healthy=3", now: full, want: lab.Pass, remark: "alarm NOSPACE"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newFakeStage(t, c.now)
			(&scriptedMember{first: c.first, later: c.later}).serve(t, s.Nodes)
			err := s.call(t, c.step)
			if lab.VerdictOf(err) != c.want || err == nil && s.Observation.Remark != c.remark {
				t.Errorf("got %v with remark %q, want %s with %q", err, s.Observation.Remark, c.want, c.remark)
			}
		})
	}
}

func TestALostRequestDoesNotUseUpWithin(t *testing.T) {
	t.Parallel()
	s := newFakeStage(t, newStatuses("m2", 3))
	s.Spec.Election = time.Minute
	s.Within = time.Minute
	(&scriptedMember{first: errHang}).serve(t, s.Nodes)
	must(t, s.call(t, "writes through=m1"))
}

func TestAnElectionIsNoRefusalByKubernetes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for step, want := range map[string]lab.Verdict{"api refused=true": lab.Fail, "api-secrets unreadable=true": lab.Error} {
			s := newFakeStage(t, newStatuses("m2", 3))
			s.Spec.Election = time.Minute
			var isElected atomic.Bool
			addAPIServer(t, s.Nodes[0], func(w http.ResponseWriter, r *http.Request) {
				if !isElected.Swap(true) {
					http.Error(w, `{"message": "etcdserver: leader changed"}`, http.StatusInternalServerError)
					return
				}
				serveWorkingAPI(w, r)
			})
			if err := s.call(t, step); lab.VerdictOf(err) != want {
				t.Errorf("%s: got %v, want %s", step, err, want)
			}
		}
	})
}
