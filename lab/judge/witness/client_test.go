package witness

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
)

const writeInterval = 10 * time.Millisecond

// ack is an acknowledged write.
type ack struct {
	key            string
	revision       int64
	sent, answered time.Time
}

// client uses etcd's gRPC API directly, so that no retry hides a failure.
type client struct {
	members []pb.KVClient
	timeout time.Duration
}

// connect takes the variables of etcdctl, and connects to the members that the drill's load uses.
func connect(t *testing.T, d drill, env map[string]string) client {
	files := transport.TLSInfo{TrustedCAFile: env["ETCDCTL_CACERT"], CertFile: env["ETCDCTL_CERT"], KeyFile: env["ETCDCTL_KEY"]}
	config, err := files.ClientConfig()
	must(t, err)
	const pause = 20 * time.Millisecond
	reconnect := grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: pause, Multiplier: 1, MaxDelay: pause}, MinConnectTimeout: time.Minute}

	c := client{timeout: cmp.Or(d.timeout, 5*time.Second+2*d.election)}
	for i, url := range strings.Split(env["ETCDCTL_ENDPOINTS"], ",") {
		if d.through != nil && !slices.Contains(d.through, i+1) {
			continue
		}
		address := strings.TrimPrefix(url, "https://")
		conn, err := grpc.NewClient(address,
			grpc.WithTransportCredentials(credentials.NewTLS(config)), grpc.WithConnectParams(reconnect), grpc.WithNoProxy())
		must(t, err)
		t.Cleanup(func() { must(t, conn.Close()) })
		c.members = append(c.members, pb.NewKVClient(conn))
	}
	return c
}

// write puts a new key at each interval, through the members in turn and without waiting for earlier writes.
// When ctx ends it returns the acknowledged writes in the order of their answers.
func (c client) write(ctx context.Context) (acks []ack) {
	var mu sync.Mutex
	var pending sync.WaitGroup
	ticks := time.Tick(writeInterval)
	for n := 0; ctx.Err() == nil; n++ {
		pending.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, c.timeout)
			defer cancel()
			key, sent := fmt.Sprint("witness/", n), time.Now()
			put, err := c.members[n%len(c.members)].Put(ctx, &pb.PutRequest{Key: []byte(key)})
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			acks = append(acks, ack{key: key, revision: put.Header.Revision, sent: sent, answered: time.Now()})
		})
		<-ticks
	}
	pending.Wait()
	return acks
}

// readKeys returns the witness's keys. It waits until each member has answered a linearizable read, so all are connected and serving.
func (c client) readKeys(t *testing.T) (found *pb.RangeResponse) {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	request := &pb.RangeRequest{Key: []byte("witness/"), RangeEnd: []byte("witness0")}
	for _, member := range c.members {
		for {
			var err error
			if found, err = member.Range(ctx, request); err == nil {
				break
			}
			must(t, ctx.Err())
			time.Sleep(writeInterval)
		}
	}
	return found
}

// countLost counts the writes that the drill's load has lost. The witness knows the revisions of its own missing
// writes. Each other revision between those was a write of the load or of the fault, and has gone with them.
func (c client) countLost(t *testing.T, acks []ack) int {
	missing := map[string]int64{}
	for _, a := range acks {
		missing[a.key] = a.revision
	}
	for _, kv := range c.readKeys(t).Kvs {
		delete(missing, string(kv.Key))
	}
	if len(missing) == 0 {
		return 0
	}
	own := slices.Sorted(maps.Values(missing))
	all := int(own[len(own)-1]-own[0]) + 1
	return max(1, all-len(own)-rewindWrites)
}
