package etcd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cespare/xxhash/v2"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdrill/etcdrill/lab"
)

// HashAt reads the data hash of one node at a revision. The error matches
// ErrNotComparable if the node doesn't have the revision yet, has compacted it, or may lack the memory.
func HashAt(ctx context.Context, c *lab.Cluster, m *lab.Node, revision int64) (Hash, error) {
	var out Hash
	err := call(ctx, c, m, func(ctx context.Context, k pb.KVClient, mt pb.MaintenanceClient) error {
		if err := checkRoomToHash(ctx, k, m); err != nil {
			return err
		}
		r, err := mt.HashKV(ctx, &pb.HashKVRequest{Revision: revision})
		// A member that has compacted may return a hash that others don't have (FE62). etcd 3.4 returns
		// none at the revision at which it is compacted. Neither concerns the hash of the present
		// revision, if that is not asked for by number.
		if status.Code(err) == codes.OutOfRange || err == nil && r.GetCompactRevision() < revision && isCompacted(ctx, k, revision-1) {
			if now, nowErr := mt.HashKV(ctx, &pb.HashKVRequest{}); nowErr == nil && now.GetHeader().GetRevision() == revision {
				r, err = now, nil
			}
		}
		out = Hash{Node: m, Hash: r.GetHash(), Revision: revision, Compact: r.GetCompactRevision()}
		if status.Code(err) == codes.OutOfRange {
			return fmt.Errorf("%w: revision %d: %s", ErrNotComparable, revision, status.Convert(err).Message())
		}
		return err
	})
	return out, err
}

// isCompacted tells whether a member can't read its keys at a revision any more.
func isCompacted(ctx context.Context, k pb.KVClient, revision int64) bool {
	_, err := k.Range(ctx, &pb.RangeRequest{Key: []byte(noKey), Revision: revision, Serializable: true, CountOnly: true})
	return errors.Is(err, rpctypes.ErrGRPCCompacted)
}

// RevisionOf reads the revision of the cluster through one node, or with serializable
// that of the node.
func RevisionOf(ctx context.Context, c *lab.Cluster, m *lab.Node, serializable bool) (int64, error) {
	var rev int64
	err := call(ctx, c, m, func(ctx context.Context, k pb.KVClient, _ pb.MaintenanceClient) error {
		r, err := k.Range(ctx, &pb.RangeRequest{Key: []byte{0}, Serializable: serializable, CountOnly: true})
		rev = r.GetHeader().GetRevision()
		return err
	})
	return rev, err
}

// KeysPerPage limits the size of one answer, because values may have more than a MiB.
const KeysPerPage = 500

// ReadKeys reads all keys at a revision through one node. Revision 0 means the present
// one. It returns the revision.
func ReadKeys(ctx context.Context, c *lab.Cluster, m *lab.Node, revision int64) (Keys, int64, error) {
	out := Keys{}
	revision, err := EachKeyOf(ctx, c, m, "", revision, func(kv *mvccpb.KeyValue) {
		out[string(kv.Key)] = Value{Revision: kv.ModRevision, Sum: Sum(kv.Value)}
	})
	if err != nil {
		return nil, 0, err
	}
	return out, revision, nil
}

// EachKeyOf is EachKey through one node.
func EachKeyOf(ctx context.Context, c *lab.Cluster, m *lab.Node, prefix string, revision int64, do func(*mvccpb.KeyValue),
	options ...clientv3.OpOption) (int64, error) {
	cli, err := Local(c, m)
	if err != nil {
		return 0, err
	}
	defer func() { _ = cli.Close() }() // only read
	if revision, err = EachKey(ctx, cli, prefix, revision, do, options...); err != nil {
		return 0, fmt.Errorf("keys of %s: %w", m.Name, err)
	}
	return revision, nil
}

// EachKey calls a function with each key that begins with a prefix, in order, and returns the
// revision. Revision 0 means the present one.
func EachKey(ctx context.Context, cli clientv3.KV, prefix string, revision int64, do func(*mvccpb.KeyValue), options ...clientv3.OpOption) (int64, error) {
	r := NewKeyReader(cli, prefix, revision, options...)
	for {
		kv, err := r.Next(ctx)
		if err != nil || kv == nil {
			return r.revision, err
		}
		do(kv)
	}
}

// KeyReader reads keys in order, a page at a time.
type KeyReader struct {
	kv          clientv3.KV
	pager       *Pager
	options     []clientv3.OpOption
	revision    int64 // 0: the present one, until the first page was read
	page        []*mvccpb.KeyValue
	read, total int64
}

func NewKeyReader(kv clientv3.KV, prefix string, revision int64, options ...clientv3.OpOption) *KeyReader {
	return &KeyReader{kv: kv, pager: NewPager(prefix), options: options, revision: revision}
}

// Next returns nil after the last key.
func (k *KeyReader) Next(ctx context.Context) (*mvccpb.KeyValue, error) {
	for len(k.page) == 0 {
		if k.pager.Done() {
			return nil, nil
		}
		if err := k.readPage(ctx); err != nil {
			return nil, err
		}
	}
	kv := k.page[0]
	k.page = k.page[1:]
	return kv, nil
}

func (k *KeyReader) readPage(ctx context.Context) error {
	from, to := k.pager.Range()
	options := append([]clientv3.OpOption{clientv3.WithRange(to), clientv3.WithLimit(KeysPerPage), clientv3.WithRev(k.revision)}, k.options...)
	r, err := k.kv.Get(ctx, from, options...)
	if err != nil {
		return err
	}
	if k.revision == 0 {
		k.revision = r.Header.Revision
	}
	k.pager.Advance(r.Kvs, r.More)
	k.page, k.read, k.total = r.Kvs, k.read+int64(len(r.Kvs)), max(k.total, r.Count)
	lab.ReportProgress(ctx, k.read, k.total, "keys")
	return nil
}

// Keys are the keys of a store at one revision.
type Keys map[string]Value

// Value has what is needed to compare the values of a key.
type Value struct {
	Revision int64  // of its last change
	Sum      uint64 // of its value
}

// Sum is a checksum to compare values. It is not cryptographic.
func Sum(value []byte) uint64 { return xxhash.Sum64(value) }

// maxPrefixes is how many groups of keys are told apart.
const maxPrefixes = 1000

// Prefixes counts keys by how they begin: their first two path elements, such
// as /registry/pods/, or seed/ of seed/0001. Of keys that have no slash all are
// one group, "". When that makes more than a thousand groups only the first
// element counts, and when that does too, all keys are one group: so the same
// keys always give the same counts, and never too many.
func (k Keys) Prefixes() map[string]int64 {
	for depth := 2; depth > 0; depth-- {
		out := map[string]int64{}
		for key := range k {
			out[prefix(key, depth)]++
		}
		if len(out) <= maxPrefixes {
			return out
		}
	}
	return map[string]int64{"": int64(len(k))}
}

// prefix is a key up to its depth-th slash, or up to its last one when it has
// fewer; one in front does not count.
func prefix(key string, depth int) string {
	end := 0
	for at := 1; depth > 0 && at < len(key); depth-- {
		i := strings.IndexByte(key[at:], '/')
		if i < 0 {
			break
		}
		at += i + 1
		end = at
	}
	return key[:end]
}
