package etcd

import (
	"cmp"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Pager chooses the ranges of the requests that read all keys with a prefix, a page at a time.
//
// etcd counts every key in the range of a request, whatever its limit is (FE69). If all pages
// ended where the prefix ends, the time would grow with the square of the number of keys. So
// Pager guesses where the next page ends, from how far apart the last keys were, and looks
// further ahead when a range holds too few. The ranges leave no gaps, so a bad guess costs time
// and never a key.
type Pager struct {
	from, to string   // the next range
	end      string   // of the prefix
	starts   []string // the first key of each page so far
	reach    int      // the next range is about twice as wide as this many past pages
	done     bool
}

// noEnd is the end of a range that has none.
const noEnd = "\x00"

// NewPager starts at the first key with a prefix. The first range is the whole prefix, so the first
// response has the total count.
func NewPager(prefix string) *Pager {
	end := clientv3.GetPrefixRangeEnd(prefix)
	return &Pager{from: cmp.Or(prefix, "\x00"), to: end, end: end, reach: 1}
}

// Range is the key and the range end of the next request.
func (p *Pager) Range() (from, to string) { return p.from, p.to }

// Done tells whether all keys were read.
func (p *Pager) Done() bool { return p.done }

// Advance moves past the response to the request for Range.
func (p *Pager) Advance(kvs []*mvccpb.KeyValue, more bool) {
	if len(kvs) > 0 {
		p.starts = append(p.starts, string(kvs[0].Key))
	}
	switch {
	case more && len(kvs) > 0:
		p.from, p.reach = string(kvs[len(kvs)-1].Key)+"\x00", 1
	case p.to == p.end:
		p.done = true
		return
	default:
		p.from, p.reach = p.to, 4*p.reach
	}
	p.to = p.end
	if p.reach > len(p.starts) {
		return
	}
	if to := extrapolate(p.starts[len(p.starts)-p.reach], p.from); to != noEnd && (p.end == noEnd || to < p.end) {
		p.to = to
	}
}

// extrapolate returns a key after b that is about twice as far from b as a is, judging by the
// first byte in which they differ. a is before b.
func extrapolate(a, b string) string {
	at := 0
	for at < len(a) && a[at] == b[at] {
		at++
	}
	step := 0
	if at < len(a) {
		step = 2 * int(b[at]-a[at])
	}
	if next := int(b[at]) + step + 1; next <= 0xff {
		return b[:at] + string([]byte{byte(next)})
	}
	return clientv3.GetPrefixRangeEnd(b[:at])
}
