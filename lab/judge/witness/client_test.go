package witness

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
)

const (
	requestInterval = 10 * time.Millisecond
	ownPrefix       = "witness/"
	// patience is how long a connection may stay silent after a ping, or while it is being made.
	patience = 2 * time.Second
)

type outcome string

const (
	answered outcome = "answered"
	refused  outcome = "refused"
	timedOut outcome = "timed out" // This includes a request that was still waiting when the witness stopped.
)

// request is a write or a read.
type request struct {
	member      string // It is empty if a stock client chose the member.
	key         string
	revision    int64
	sent, ended time.Time
	outcome     outcome
}

func (r request) getWait() float64 { return r.ended.Sub(r.sent).Seconds() }

func keep(all []request, is func(request) bool) []request {
	return slices.DeleteFunc(slices.Clone(all), func(r request) bool { return !is(r) })
}

func isAnswered(r request) bool { return r.outcome == answered }

// cluster is the way to a lab's members, m1 first.
type cluster struct {
	urls []string
	tls  *tls.Config
}

// newCluster takes the variables of etcdctl.
func newCluster(t *testing.T, env map[string]string) cluster {
	files := transport.TLSInfo{TrustedCAFile: env["ETCDCTL_CACERT"], CertFile: env["ETCDCTL_CERT"], KeyFile: env["ETCDCTL_KEY"]}
	config, err := files.ClientConfig()
	must(t, err)
	return cluster{urls: strings.Split(env["ETCDCTL_ENDPOINTS"], ","), tls: config}
}

// dialEach connects to each member with plain gRPC, so that no retry hides a failure.
func (c cluster) dialEach(t *testing.T) (conns []*grpc.ClientConn) {
	const pause = 20 * time.Millisecond
	steady := backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause}
	reconnect := grpc.ConnectParams{Backoff: steady, MinConnectTimeout: patience}
	for _, url := range c.urls {
		conn, err := grpc.NewClient(strings.TrimPrefix(url, "https://"),
			grpc.WithTransportCredentials(credentials.NewTLS(c.tls)), grpc.WithConnectParams(reconnect), grpc.WithNoProxy(),
			grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: patience}),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
		must(t, err)
		t.Cleanup(func() { must(t, conn.Close()) })
		conns = append(conns, conn)
	}
	return conns
}

func nameMember(index int) string { return fmt.Sprint("m", index+1) }

// client reaches the cluster in the way that the drill asks of its load.
type client struct {
	routes  []route
	timeout time.Duration
}

type route struct {
	member string
	kv     clientv3.KV
}

func (c cluster) connect(t *testing.T, d drill) client {
	if d.isBalanced() {
		stock, err := clientv3.New(clientv3.Config{Endpoints: c.urls, TLS: c.tls, Logger: zap.NewNop(),
			DialKeepAliveTime: d.load.getDuration("keepalive", 0), DialKeepAliveTimeout: patience})
		must(t, err)
		t.Cleanup(func() { _ = stock.Close() }) // It reports its own cancellation.
		return client{routes: []route{{kv: stock}}, timeout: d.getProbeTimeout()}
	}
	var routes []route
	for i, conn := range c.dialEach(t) {
		if d.usesMember(nameMember(i)) {
			routes = append(routes, route{member: nameMember(i), kv: clientv3.NewKVFromKVClient(pb.NewKVClient(conn), nil)})
		}
	}
	return client{routes: routes, timeout: d.getProbeTimeout()}
}

// call sends one request about a key, and returns the revision of a write.
type call func(ctx context.Context, kv clientv3.KV, key string) (int64, error)

func put(ctx context.Context, kv clientv3.KV, key string) (int64, error) {
	answer, err := kv.Put(ctx, key, "")
	if err != nil {
		return 0, err
	}
	return answer.Header.Revision, nil
}

func get(ctx context.Context, kv clientv3.KV, key string) (int64, error) {
	_, err := kv.Get(ctx, key)
	return 0, err
}

// repeat sends a request about a new key at each interval, through the routes in turn and without waiting for earlier ones.
// When ctx ends it returns them in the order in which they ended.
func (c client) repeat(ctx context.Context, send call) (all []request) {
	var mu sync.Mutex
	var pending sync.WaitGroup
	ticks := time.Tick(requestInterval)
	for n := 0; ctx.Err() == nil; n++ {
		pending.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, c.timeout)
			defer cancel()
			via := c.routes[n%len(c.routes)]
			r := request{member: via.member, key: fmt.Sprint(ownPrefix, n), sent: time.Now()}
			revision, err := send(ctx, via.kv, r.key)
			mu.Lock()
			defer mu.Unlock()
			r.revision, r.ended, r.outcome = revision, time.Now(), classify(ctx, err)
			all = append(all, r)
		})
		<-ticks
	}
	pending.Wait()
	return all
}

func classify(ctx context.Context, err error) outcome {
	switch {
	case err == nil:
		return answered
	case ctx.Err() != nil, errors.Is(err, rpctypes.ErrTimeout):
		return timedOut
	}
	return refused
}

// readKeys returns the witness's keys. It waits until each route has answered a linearizable read, so all are connected and serving.
func (c client) readKeys(t *testing.T) map[string]bool {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	keys := map[string]bool{}
	for _, via := range c.routes {
		found, err := via.kv.Get(ctx, ownPrefix, clientv3.WithPrefix())
		for err != nil {
			must(t, ctx.Err())
			time.Sleep(requestInterval)
			found, err = via.kv.Get(ctx, ownPrefix, clientv3.WithPrefix())
		}
		for _, kv := range found.Kvs {
			keys[string(kv.Key)] = true
		}
	}
	return keys
}
