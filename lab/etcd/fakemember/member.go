// Package fakemember answers etcd's requests in tests, without storing anything. In memory it also works with the fake
// clock of testing/synctest, so that a timeout costs no time.
package fakemember

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"
)

// Member says what a member answers. Set its fields while no request is under way.
type Member struct {
	ID       uint64
	Leader   uint64
	Revision int64
	Hash     uint32
	TTL      int64
	Members  []*pb.Member
	Keys     []*mvccpb.KeyValue
	// Answer comes first, if it is set. It returns nil twice for the usual answer.
	Answer func(ctx context.Context, request any) (any, error)
	// Watch serves a stream of that kind, if it is set.
	Watch func(grpc.ServerStream) error

	answerMu sync.Mutex
}

// ClusterID is that of all members.
const ClusterID = 1

// Serve answers on a listener until the test ends, or stop is called.
func (m *Member) Serve(t testing.TB, listener net.Listener) (stop func()) {
	server := grpc.NewServer(grpc.UnaryInterceptor(m.answer), grpc.UnknownServiceHandler(m.stream))
	pb.RegisterKVServer(server, &pb.UnimplementedKVServer{})
	pb.RegisterLeaseServer(server, &pb.UnimplementedLeaseServer{})
	pb.RegisterAuthServer(server, &pb.UnimplementedAuthServer{})
	pb.RegisterClusterServer(server, &pb.UnimplementedClusterServer{})
	pb.RegisterMaintenanceServer(server, &pb.UnimplementedMaintenanceServer{})
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	return server.Stop
}

// ServeInMemory is Serve without a port. It returns the way to connect.
func (m *Member) ServeInMemory(t testing.TB) func(context.Context) (net.Conn, error) {
	listener := bufconn.Listen(16 << 10)
	m.Serve(t, listener)
	return listener.DialContext
}

// SetAnswer replaces Answer at any time, also while a request that its client has given up is still under way.
func (m *Member) SetAnswer(answer func(ctx context.Context, request any) (any, error)) {
	m.answerMu.Lock()
	defer m.answerMu.Unlock()
	m.Answer = answer
}

// Refuse makes each request fail.
func (m *Member) Refuse(err error) {
	m.SetAnswer(func(context.Context, any) (any, error) { return nil, err })
}

func (m *Member) stream(_ any, stream grpc.ServerStream) error {
	if m.Watch == nil {
		return errors.ErrUnsupported
	}
	return m.Watch(stream)
}

func (m *Member) answer(ctx context.Context, request any, _ *grpc.UnaryServerInfo, unimplemented grpc.UnaryHandler) (any, error) {
	m.answerMu.Lock()
	answer := m.Answer
	m.answerMu.Unlock()
	if answer != nil {
		if response, err := answer(ctx, request); response != nil || err != nil {
			return response, err
		}
	}

	header := &pb.ResponseHeader{ClusterId: ClusterID, MemberId: m.ID, Revision: m.Revision, RaftTerm: 2}
	switch request := request.(type) {
	case *pb.StatusRequest:
		return &pb.StatusResponse{Header: header, Version: "3.7.4", Leader: m.Leader, RaftTerm: 2, RaftIndex: 9, RaftAppliedIndex: 9}, nil
	case *pb.MemberListRequest:
		return &pb.MemberListResponse{Header: header, Members: m.Members}, nil
	case *pb.RangeRequest:
		keys := m.findKeys(request)
		return &pb.RangeResponse{Header: header, Kvs: keys, Count: int64(len(keys))}, nil
	case *pb.PutRequest:
		return &pb.PutResponse{Header: header}, nil
	case *pb.DeleteRangeRequest:
		return &pb.DeleteRangeResponse{Header: header}, nil
	case *pb.TxnRequest:
		response := &pb.TxnResponse{Header: header}
		for _, op := range request.Success {
			if read := op.GetRequestRange(); read != nil {
				result := &pb.ResponseOp_ResponseRange{ResponseRange: &pb.RangeResponse{Header: header, Kvs: m.findKeys(read)}}
				response.Responses = append(response.Responses, &pb.ResponseOp{Response: result})
			}
		}
		return response, nil
	case *pb.AlarmRequest:
		return &pb.AlarmResponse{Header: header}, nil
	case *pb.HashKVRequest:
		return &pb.HashKVResponse{Header: header, Hash: m.Hash, HashRevision: m.Revision}, nil
	case *pb.LeaseTimeToLiveRequest:
		return &pb.LeaseTimeToLiveResponse{Header: header, TTL: m.TTL}, nil
	case *pb.AuthUserGetRequest:
		return &pb.AuthUserGetResponse{Header: header}, nil
	}
	return unimplemented(ctx, request)
}

func (m *Member) findKeys(r *pb.RangeRequest) (keys []*mvccpb.KeyValue) {
	first, end := string(r.Key), string(r.RangeEnd)
	for _, kv := range m.Keys {
		key := string(kv.Key)
		isInRange := key == first || key > first && (key < end || end == "\x00")
		isInTime := kv.ModRevision >= r.MinModRevision && (r.Revision == 0 || kv.ModRevision <= r.Revision)
		if isInRange && isInTime {
			keys = append(keys, kv)
		}
	}
	return keys
}
