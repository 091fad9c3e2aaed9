package etcd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/lab"
)

// Pin returns a copy of a node whose requests go only to one member of a list, even if its URL is that of a load balancer.
// etcd's requests name no member, so the copy connects until that member answers, and then keeps the connection.
// The nodes of c are used to log in, and must not be pinned.
func Pin(c *lab.Cluster, m *lab.Node, list Membership, id uint64) *lab.Node {
	pinned := *m
	pinned.Host = &pinnedHost{Host: m.Host, cluster: c, node: m, clusterID: list.Cluster, memberID: id,
		tries: triesPerMember * len(list.Members), searching: make(chan struct{}, 1)}
	return &pinned
}

const (
	// triesPerMember makes it unlikely, at about 1 in 100,000, that a balancer which chooses at random hides a member.
	triesPerMember = 12
	// confirmations is how often a connection must lead to the same member again.
	confirmations = 8
)

// pinnedHost is the host of a pinned node. It holds the connection that all clients of that node share.
type pinnedHost struct {
	lab.Host
	cluster             *lab.Cluster
	node                *lab.Node // without the pin
	clusterID, memberID uint64
	tries               int

	searching chan struct{} // has room for one search at a time, and guards conn
	conn      *grpc.ClientConn
}

// memberOptions are the options of a connection to one member.
func memberOptions(c *lab.Cluster, m *lab.Node) []grpc.DialOption {
	h, isPinned := m.Host.(*pinnedHost)
	if !isPinned {
		return append(dialOptions(c), ViaHosts(m))
	}
	return []grpc.DialOption{ViaHosts(m), grpc.WithChainUnaryInterceptor(h.unary), grpc.WithChainStreamInterceptor(h.stream)}
}

func (h *pinnedHost) unary(ctx context.Context, method string, req, reply any, _ *grpc.ClientConn, _ grpc.UnaryInvoker,
	opts ...grpc.CallOption,
) error {
	conn, err := h.findConnection(ctx)
	if err != nil {
		return err
	}
	return conn.Invoke(ctx, method, req, reply, append(opts, grpc.WaitForReady(false))...) // A broken one never gets ready.
}

func (h *pinnedHost) stream(ctx context.Context, desc *grpc.StreamDesc, _ *grpc.ClientConn, method string, _ grpc.Streamer,
	opts ...grpc.CallOption,
) (grpc.ClientStream, error) {
	conn, err := h.findConnection(ctx)
	if err != nil {
		return nil, err
	}
	return conn.NewStream(ctx, desc, method, append(opts, grpc.WaitForReady(false))...)
}

// findConnection returns the shared connection, or searches for a new one if that has ended.
func (h *pinnedHost) findConnection(ctx context.Context) (_ *grpc.ClientConn, err error) {
	select {
	case h.searching <- struct{}{}:
		defer func() { <-h.searching }()
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
	if h.conn != nil {
		if h.conn.GetState() == connectivity.Ready {
			return h.conn, nil
		}
		_ = h.conn.Close() // It has already ended.
	}

	for range h.tries {
		h.conn, err = h.tryConnection(ctx)
		if !isWorthAnotherTry(ctx, err) {
			break
		}
	}
	return h.conn, err
}

// isWorthAnotherTry is true of the errors that another backend of a balancer may not have.
func isWorthAnotherTry(ctx context.Context, err error) bool {
	if ctx.Err() != nil || classifyRefusal(ctx, false, err) == ClosedPort {
		return false
	}
	return status.Code(err) == codes.Unavailable || status.Code(err) == codes.DeadlineExceeded
}

// tryConnection connects once, and returns the connection if it leads to the member.
func (h *pinnedHost) tryConnection(ctx context.Context) (*grpc.ClientConn, error) {
	single := *h.node
	single.Host = &singleDial{Host: h.Host}
	conn, err := connect(h.cluster, &single)
	if err != nil {
		return nil, err
	}
	if err := h.verifyMember(ctx, conn); err != nil {
		_ = conn.Close() // It has only read.
		return nil, err
	}
	return conn, nil
}

func (h *pinnedHost) verifyMember(ctx context.Context, conn *grpc.ClientConn) error {
	ctx, cancel := context.WithTimeout(ctx, h.cluster.Spec.Long(answer))
	defer cancel()
	url := h.node.Etcd.LocalURL
	for asked := range 1 + confirmations {
		reply, err := pb.NewMaintenanceClient(conn).Status(ctx, &pb.StatusRequest{})
		header := reply.GetHeader()
		switch {
		case err != nil:
			return err
		case header.GetMemberId() == h.memberID && header.GetClusterId() == h.clusterID:
		case asked == 0:
			return status.Error(codes.Unavailable, "another member answers at "+url)
		default:
			return status.Error(codes.FailedPrecondition, url+" sends the requests of one connection to different members")
		}
	}
	return nil
}

// singleDial is a host that connects only once. gRPC would silently replace a broken connection by one to any member.
type singleDial struct {
	lab.Host
	hasDialed atomic.Bool
}

func (h *singleDial) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if h.hasDialed.Swap(true) {
		return nil, errors.New("the connection to the member has ended")
	}
	return h.Host.Dial(ctx, addr)
}

// readOwnMetrics is ReadMetrics that takes no other member's page for that of a pinned node.
func readOwnMetrics(ctx context.Context, m *lab.Node) Metrics {
	h, isPinned := m.Host.(*pinnedHost)
	if !isPinned {
		return ReadMetrics(ctx, m)
	}
	const mostFailures = 6 // A backend may be down, but a member without metrics must not cost a timeout for each try.
	own := fmt.Sprintf("etcd_server_id{server_id=%q}", HexID(h.memberID))
	for try, failures := 0, 0; try < h.tries && failures < mostFailures; try++ {
		page := ReadMetrics(ctx, m)
		if _, isOwn := page[own]; isOwn {
			return page
		}
		if page == nil {
			failures++
		}
	}
	return nil
}
