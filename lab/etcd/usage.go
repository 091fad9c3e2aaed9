package etcd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// DefaultQuota is quota-backend-bytes if it isn't set.
const DefaultQuota = 2 << 30

// ReadQuota reads the quota of a running member from its metrics, or else from its configuration.
// The status has it only since etcd 3.6. A negative quota is none.
func ReadQuota(ctx context.Context, m *lab.Node) (int64, error) {
	if quota, ok := readOwnMetrics(ctx, m)["etcd_server_quota_backend_bytes"]; ok {
		return cmp.Or(int64(quota), DefaultQuota), nil
	}
	s, err := settings.Read(ctx, m)
	if err != nil {
		return 0, fmt.Errorf("the metrics of %s don't have its quota: %w", m.Name, err)
	}
	text := fmt.Sprint(cmp.Or(s.Get("quota-backend-bytes"), any(0)))
	quota, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0, fmt.Errorf("quota of %s: %w", m.Name, err)
	}
	return cmp.Or(int64(quota), DefaultQuota), nil
}

// PrefixSize is what the keys with a prefix and their present values add up to.
type PrefixSize struct {
	Prefix string // empty: the keys that have none
	Keys   int
	Bytes  int64
}

// FindLargestPrefixes reads all keys through one node and returns at most n prefixes, the largest
// first. Its memory does not grow with the number of keys.
func FindLargestPrefixes(ctx context.Context, c *lab.Cluster, m *lab.Node, n int) ([]PrefixSize, error) {
	r := prefixRanking{limit: n}
	add := func(kv *mvccpb.KeyValue) { r.add(string(kv.Key), int64(len(kv.Key)+len(kv.Value))) }
	if _, err := EachKeyOf(ctx, c, m, "", 0, add); err != nil {
		return nil, err
	}
	return r.finish(), nil
}

// prefixRanking gets keys in order. So a prefix is complete at the first key without it, and only
// the prefixes of the last key and the largest complete ones are kept.
type prefixRanking struct {
	limit   int
	open    []openPrefix // the shortest first
	largest []PrefixSize
	bare    PrefixSize
	total   int64
}

type openPrefix struct {
	PrefixSize
	largestPart int64 // bytes of the largest prefix below it
}

func (r *prefixRanking) add(key string, size int64) {
	for len(r.open) > 0 && !strings.HasPrefix(key, r.open[len(r.open)-1].Prefix) {
		r.closeLongest()
	}
	// A prefix ends with a slash. Stores without paths get one level, as in "session:42".
	from := 1
	if len(r.open) > 0 {
		from = len(r.open[len(r.open)-1].Prefix)
	}
	for i := from; i < len(key); i++ {
		if key[i] == '/' || len(r.open) == 0 && strings.IndexByte(":-_.", key[i]) >= 0 {
			r.open = append(r.open, openPrefix{Prefix: key[:i+1]})
		}
	}
	for i := range r.open {
		r.open[i].Keys++
		r.open[i].Bytes += size
	}
	if len(r.open) == 0 {
		r.bare.Keys++
		r.bare.Bytes += size
	}
	r.total += size
}

func (r *prefixRanking) closeLongest() {
	last := len(r.open) - 1
	p := r.open[last]
	r.open = r.open[:last]
	if last > 0 {
		r.open[last-1].largestPart = max(r.open[last-1].largestPart, p.Bytes)
	}
	if p.largestPart < p.Bytes-p.Bytes/10 { // otherwise the longer prefix says the same, and more exactly
		r.rank(p.PrefixSize)
	}
}

func (r *prefixRanking) rank(p PrefixSize) {
	r.largest = append(r.largest, p)
	slices.SortStableFunc(r.largest, func(a, b PrefixSize) int { return cmp.Compare(b.Bytes, a.Bytes) })
	r.largest = r.largest[:min(len(r.largest), r.limit)]
}

// finish returns the largest prefixes, without those of at most one percent.
func (r *prefixRanking) finish() []PrefixSize {
	for len(r.open) > 0 {
		r.closeLongest()
	}
	r.rank(r.bare)
	return slices.DeleteFunc(r.largest, func(p PrefixSize) bool { return p.Bytes <= r.total/100 })
}
