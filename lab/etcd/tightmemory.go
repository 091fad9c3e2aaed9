package etcd

import (
	"context"
	"fmt"

	"github.com/cespare/xxhash/v2"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	// hashBytesPerKey is about what etcd allocates for a hash: it first builds a map with an entry for each key.
	hashBytesPerKey = 100
	// spareShare says which part of its memory limit a member is trusted to have free: one in so many.
	spareShare = 32
)

var errTightMemory = fmt.Errorf("%w: computing a hash could exceed its memory limit", ErrNotComparable)

// checkRoomToHash returns errTightMemory if a hash could get the member killed.
func checkRoomToHash(ctx context.Context, kv pb.KVClient, m *lab.Node) error {
	if m.Etcd.MemoryLimit == 0 {
		return nil
	}
	all, err := kv.Range(ctx, &pb.RangeRequest{Key: []byte(noKey), RangeEnd: []byte(noEnd), CountOnly: true, Serializable: true})
	if err != nil {
		return err
	}
	if all.GetCount()*hashBytesPerKey > m.Etcd.MemoryLimit/spareShare {
		return errTightMemory
	}
	return nil
}

// HashKeysAt stands in for HashAt. It reads the member's own keys page by page, so it doesn't cover their older values.
func HashKeysAt(ctx context.Context, c *lab.Cluster, m *lab.Node, revision int64) (Hash, error) {
	sum := xxhash.New()
	add := func(kv *mvccpb.KeyValue) {
		_, _ = fmt.Fprintln(sum, Sum(kv.Key), Sum(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease)
	}
	if _, err := EachKeyOf(ctx, c, m, "", revision, add, clientv3.WithSerializable()); err != nil {
		return Hash{}, err
	}
	return Hash{Node: m, Hash: uint32(sum.Sum64()), Revision: revision, OfKeys: true}, nil
}
