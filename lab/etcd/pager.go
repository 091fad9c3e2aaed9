package etcd

import (
	"cmp"
	"slices"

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
	from, to string // the next range
	end      string // of the prefix
	last     string // the last key so far
	width    stride // of the last full page
	at       int    // the byte that was raised for the next range
	forks    []int  // the bytes at which a key has differed from the one before, sorted
	short    bool   // the last range had too few keys
	gap      int    // the byte at which the keys before and after such a range last differed
	done     bool
}

// stride says how far apart two keys are: by how much they differ in the first byte that does.
type stride struct{ at, by int }

// noEnd is the end of a range that has none.
const noEnd = "\x00"

// NewPager starts at the first key with a prefix. The first range is the whole prefix, so the first
// response has the total count.
func NewPager(prefix string) *Pager {
	end := clientv3.GetPrefixRangeEnd(prefix)
	return &Pager{from: cmp.Or(prefix, "\x00"), to: end, end: end}
}

// Range is the key and the range end of the next request.
func (p *Pager) Range() (from, to string) { return p.from, p.to }

// Done tells whether all keys were read.
func (p *Pager) Done() bool { return p.done }

// Advance moves past the response to the request for Range.
func (p *Pager) Advance(kvs []*mvccpb.KeyValue, more bool) {
	if len(kvs) > 0 && p.short {
		p.gap = measureStride(p.last, string(kvs[0].Key)).at
	}
	for _, kv := range kvs {
		at := measureStride(p.last, string(kv.Key)).at
		if i, known := slices.BinarySearch(p.forks, at); !known && p.last != "" {
			p.forks = slices.Insert(p.forks, i, at)
		}
		p.last = string(kv.Key)
	}
	switch {
	case more && len(kvs) > 0:
		p.from = p.last + "\x00"
		now := measureStride(string(kvs[0].Key), p.from)
		guess := now
		if p.width.at > now.at && p.width.at < len(p.from) { // a page from 0999 to 1000 is narrower than it looks
			guess = p.width
		}
		p.width, p.short = now, false
		p.reach(guess.at, 2*guess.by+1)
	case p.to == p.end:
		p.done = true
	default:
		p.from, p.to = p.to, p.end
		if i, _ := slices.BinarySearch(p.forks, min(p.at, len(p.from))); i > 0 {
			at := p.forks[i-1]
			if p.short && p.gap > 0 { // the keys may be grouped, and the next group as far away as the last one was
				at = min(at, p.gap)
			}
			p.reach(at, 2)
		}
		p.short = true
	}
}

// reach ends the next range where a byte of its first key is higher by so much.
func (p *Pager) reach(at, by int) {
	p.at, p.to = at, clientv3.GetPrefixRangeEnd(p.from[:at])
	if next := int(p.from[at]) + by; next <= 0xff {
		p.to = p.from[:at] + string([]byte{byte(next)})
	}
	if p.to == noEnd || p.end != noEnd && p.to > p.end {
		p.to = p.end
	}
}

// measureStride needs a key a that is before b.
func measureStride(a, b string) (s stride) {
	for s.at < len(a) && a[s.at] == b[s.at] {
		s.at++
	}
	if s.at < len(a) {
		s.by = int(b[s.at] - a[s.at])
	}
	return s
}
