package etcd_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// countingKV adds up what range requests cost the server.
type countingKV struct {
	pb.KVClient
	requests, counted int64
}

func (c *countingKV) Range(ctx context.Context, r *pb.RangeRequest, how ...grpc.CallOption) (*pb.RangeResponse, error) {
	answer, err := c.KVClient.Range(ctx, r, how...)
	c.requests, c.counted = c.requests+1, c.counted+answer.GetCount()
	return answer, err
}

func (c *countingKV) readAll(ctx context.Context, prefix string, each func()) (keys []string, err error) {
	_, err = etcd.EachKey(ctx, &clientv3.Client{KV: clientv3.NewKVFromKVClient(c, nil)}, prefix, 0, func(kv *mvccpb.KeyValue) {
		keys = append(keys, string(kv.Key))
		each()
	})
	return keys, err
}

// sortedKV answers range requests from sorted keys.
type sortedKV struct {
	pb.KVClient
	keys []string
}

func (s sortedKV) Range(_ context.Context, r *pb.RangeRequest, _ ...grpc.CallOption) (*pb.RangeResponse, error) {
	from, _ := slices.BinarySearch(s.keys, string(r.Key))
	to := len(s.keys)
	if end := string(r.RangeEnd); end != "\x00" {
		if end <= string(r.Key) {
			return nil, fmt.Errorf("the range from %q to %q is empty", r.Key, end)
		}
		to, _ = slices.BinarySearch(s.keys, end)
	}
	answer := &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 1}, Count: int64(to - from), More: int64(to-from) > r.Limit}
	for _, key := range s.keys[from:min(to, from+int(r.Limit))] {
		answer.Kvs = append(answer.Kvs, &mvccpb.KeyValue{Key: []byte(key)})
	}
	return answer, nil
}

func TestPagingCost(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	word := func(alphabet string, n int) string {
		out := make([]byte, n)
		for i := range out {
			out[i] = alphabet[r.IntN(len(alphabet))]
		}
		return string(out)
	}
	const letters, size = "abcdefghijklmnopqrstuvwxyz", 200_000
	group := ""
	for _, shape := range []struct {
		name, prefix string
		key          func(i int) string
	}{
		{"numbered", "", func(i int) string { return fmt.Sprintf("seed/%08d", i) }},
		{"without padding", "load/", func(i int) string { return fmt.Sprintf("%s/k%d", []string{"load", "load", "load0", "a"}[i%4], i) }},
		{"random bytes", "", func(int) string {
			return string([]byte{byte(r.Uint32()), byte(r.Uint32()), byte(r.Uint32()), byte(r.Uint32())})
		}},
		{"extreme bytes", "\xff", func(int) string { return "\xff" + word("\x00\x01\xfe\xff", 1+r.IntN(14)) }},
		{"kubernetes", "/registry/", func(i int) string {
			if i%700 == 0 {
				group = "/registry/" + []string{"events", "pods", "secrets"}[r.IntN(3)] + "/team-" + word(letters, 3+r.IntN(9)) + "/" + word(letters, 40)
			}
			return group + "-" + word(letters, 5)
		}},
	} {
		t.Run(shape.name, func(t *testing.T) {
			keys := make([]string, size)
			for i := range keys {
				keys[i] = shape.key(i)
			}
			slices.Sort(keys)
			keys = slices.Compact(keys)
			want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !strings.HasPrefix(key, shape.prefix) })
			kv := &countingKV{KVClient: sortedKV{keys: keys}}
			got, err := kv.readAll(t.Context(), shape.prefix, func() {})
			if err != nil || !slices.Equal(got, want) {
				t.Fatalf("read %d keys, want %d: %v", len(got), len(want), err)
			}
			n := int64(len(want))
			t.Logf("%d keys: %d requests, each key counted %d times", n, kv.requests, kv.counted/n)
			// Pages that all end with the prefix count each key n/1000 times.
			if kv.counted > 12*n || kv.requests > n/100 {
				t.Errorf("etcd counts %d keys in %d requests to return %d", kv.counted, kv.requests, n)
			}
		})
	}
}

//test:needs labs
func TestReadingAllKeysIsLinear(t *testing.T) {
	t.Parallel()
	const size = 40_000
	l := labtest.Up(t, 1, 0, nil)
	var want []string
	for i := range size {
		want = append(want, fmt.Sprintf("key/%06d", i))
	}
	l.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		for batch := range slices.Chunk(want, 128) {
			var puts []clientv3.Op
			for _, key := range batch {
				puts = append(puts, clientv3.OpPut(key, ""))
			}
			if _, err := cli.Txn(ctx).Then(puts...).Commit(); err != nil {
				return err
			}
		}
		kv, changed := &countingKV{KVClient: pb.NewKVClient(cli.ActiveConnection())}, false
		got, err := kv.readAll(ctx, "", func() {
			if !changed { // all pages must be of the revision of the first one
				changed = true
				if _, err := cli.Delete(ctx, want[size-1]); err != nil {
					t.Error(err)
				}
			}
		})
		if !slices.Equal(got, want) {
			t.Errorf("read %d keys, want %d", len(got), size)
		}
		if kv.counted > 20*size {
			t.Errorf("etcd counted %d keys to return %d", kv.counted, size)
		}
		return err
	})
}
