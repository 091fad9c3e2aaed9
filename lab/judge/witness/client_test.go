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

// request is a write or a read. If it has failed, answered is zero.
type request struct {
	member         int // It is 1 for m1.
	key            string
	revision       int64
	sent, answered time.Time
}

// client uses etcd's gRPC API directly, so that no retry hides a failure.
type client struct {
	members []pb.KVClient
	numbers []int // They are those of members.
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
		c.numbers = append(c.numbers, i+1)
		c.members = append(c.members, pb.NewKVClient(conn))
	}
	return c
}

// call sends one request about a key, and returns the revision in the answer.
type call func(ctx context.Context, member pb.KVClient, key string) (int64, error)

func put(ctx context.Context, member pb.KVClient, key string) (int64, error) {
	answer, err := member.Put(ctx, &pb.PutRequest{Key: []byte(key)})
	return answer.GetHeader().GetRevision(), err
}

func get(ctx context.Context, member pb.KVClient, key string) (int64, error) {
	answer, err := member.Range(ctx, &pb.RangeRequest{Key: []byte(key)})
	return answer.GetHeader().GetRevision(), err
}

// repeat sends a request about a new key at each interval, through the members in turn and without waiting for earlier ones.
// When ctx ends it returns them in the order of their answers.
func (c client) repeat(ctx context.Context, send call) (all []request) {
	var mu sync.Mutex
	var pending sync.WaitGroup
	ticks := time.Tick(writeInterval)
	for n := 0; ctx.Err() == nil; n++ {
		pending.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, c.timeout)
			defer cancel()
			i := n % len(c.members)
			r := request{member: c.numbers[i], key: fmt.Sprint("witness/", n), sent: time.Now()}
			revision, err := send(ctx, c.members[i], r.key)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				r.revision, r.answered = revision, time.Now()
			}
			all = append(all, r)
		})
		<-ticks
	}
	pending.Wait()
	return all
}

func keepAnswered(all []request) []request {
	return slices.DeleteFunc(slices.Clone(all), func(r request) bool { return r.answered.IsZero() })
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
func (c client) countLost(t *testing.T, acks []request) int {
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
