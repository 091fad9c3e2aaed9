package judge

import (
	"cmp"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/etcdrill/etcdrill/lab"
)

// Record is a history, or one life of its store, sorted for judging. Operations are named by
// their indices.
type Record struct {
	*history
	includes lifeFilter // nil: all

	final  int32   // the final full read, none if it failed
	rows   []int32 // what it found, by key
	marker int32   // the last write of the run, none if it was not acknowledged

	byKey  []int32 // what was done to each key, by time of call; see opsOf
	begins []int32 // of each key in byKey
	called []int32 // acknowledged operations that tell a revision, by time of call
	made   []int32 // those of them that made a revision, by revision

	tellsDeletions bool // whether deletions say that they found something; old records don't
}

const none = -1

// forever is the return time of an operation that may still happen.
const forever = int64(1)<<62 - 1

// NewRecord sorts a history.
func NewRecord(ops []lab.Op) *Record { return newRecord(newHistory(ops), nil) }

func newHistory(ops []lab.Op) *history {
	h, err := readHistory(func(f func(*lab.Op) error) error {
		for i := range ops {
			if err := f(&ops[i]); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		panic(err) // ops would not fit into memory
	}
	return h
}

func newRecord(h *history, includes lifeFilter) *Record {
	r := &Record{history: h, includes: includes, final: h.findLast(kindFinal, includes), marker: h.findLast(kindMarker, includes)}
	r.rows = make([]int32, len(h.keys))
	r.begins = make([]int32, len(h.keys)+1)
	for k := range r.rows {
		r.rows[k] = none
	}
	for i := range h.count {
		o := h.at(i)
		switch {
		case o.kind() == kindFinal && r.final != none && i != r.final && h.keys[o.key] != 0 && o.Revision == h.at(r.final).Revision:
			r.rows[o.key] = i
		case r.isOfKey(o):
			r.begins[o.key+1]++
			r.tellsDeletions = r.tellsDeletions || o.kind() == kindDelete && o.is(deleted)
		}
	}
	for k := range h.keys {
		r.begins[k+1] += r.begins[k]
	}
	r.byKey = make([]int32, r.begins[len(h.keys)])
	next := slices.Clone(r.begins)
	for i := range h.count {
		if o := h.at(i); r.isOfKey(o) {
			r.byKey[next[o.key]] = i
			next[o.key]++
		}
	}
	each(len(h.keys), func(k int) { h.sort(r.opsOf(int32(k)), byCall) })
	r.called = h.choose(h.returned, r.tellsRevision)
	h.sort(r.called, byCall)
	r.made = h.findMade(includes)
	return r
}

// eachKey calls f for all keys, on all cores. Of many keys it frees now and then what f left
// behind.
func (r *Record) eachKey(f func(key int)) {
	const batch = 1 << 17
	for from := 0; from < len(r.keys); from += batch {
		if from > 0 {
			r.collectGarbage()
		}
		each(min(batch, len(r.keys)-from), func(i int) { f(from + i) })
	}
}

// opsOf lists what was done to a key, by time of call.
func (r *Record) opsOf(key int32) []int32 { return r.byKey[r.begins[key]:r.begins[key+1]] }

// hasKey tells whether this life has anything about a key.
func (r *Record) hasKey(key int32) bool { return len(r.opsOf(key)) > 0 || r.rows[key] != none }

// row is what the final read found at a key, nil if that is nothing.
func (r *Record) row(key int32) *op {
	if r.rows[key] == none {
		return nil
	}
	return r.at(r.rows[key])
}

// isOfKey tells whether an operation of this life belongs to the history of its key.
func (r *Record) isOfKey(o *op) bool {
	return o.kind() <= kindGet && !r.isEtcdProbe(o) && isIncluded(r.includes, o)
}

func (r *Record) tellsRevision(o *op) bool { return o.tellsRevision() && isIncluded(r.includes, o) }

// isIncluded tells whether an operation belongs to a life of the store: its revision says
// so. What carries none may belong to any.
func isIncluded(includes lifeFilter, o *op) bool {
	if includes == nil {
		return true
	}
	if o.kind() == kindEvent {
		return includes(o.Mod, o.Return)
	}
	return includes(o.Revision, o.Return)
}

func (h *history) isEtcdProbe(o *op) bool {
	c := h.client(o)
	return c == lab.ClientEtcdWriteProbe || c == lab.ClientEtcdReadProbe
}

// sortAnswers sorts what clients asked for by the time of the answers.
func (h *history) sortAnswers() {
	h.etcd = h.choose(nil, func(o *op) bool { return o.kind() <= kindGet && h.isEtcdProbe(o) })
	h.returned = h.choose(nil, func(o *op) bool { return o.kind() <= kindGet && !h.isEtcdProbe(o) })
	h.sort(h.etcd, byReturn)
	h.sort(h.returned, byReturn)
	for n, i := range h.returned {
		o := h.at(i)
		if n == 0 || o.Call < h.firstCall {
			h.firstCall = o.Call
		}
		if o.kind() != kindMarker {
			h.lastCall = max(h.lastCall, o.Call)
		}
		h.longestWait = max(h.longestWait, o.Return-o.Call)
	}
}

// findMade lists the acknowledged writes of a life by the revisions that they made.
func (h *history) findMade(includes lifeFilter) []int32 {
	made := h.choose(h.returned, func(o *op) bool { return o.tellsRevision() && o.madeRevision() && isIncluded(includes, o) })
	h.sort(made, byRevision)
	return made
}

// findLast finds the last marker that was acknowledged, or the last full read.
func (h *history) findLast(kind form, includes lifeFilter) int32 {
	for i := h.count - 1; i >= 0; i-- {
		if o := h.at(i); o.kind() == kind && o.outcome() == outcomeOK && (kind != kindFinal || h.keys[o.key] == 0) && isIncluded(includes, o) {
			return i
		}
	}
	return none
}

// choose lists operations, of all if from is nil. It counts them first, because such lists
// are long.
func (h *history) choose(from []int32, is func(*op) bool) []int32 {
	all := func(f func(i int32)) {
		if from == nil {
			for i := range h.count {
				f(i)
			}
		}
		for _, i := range from {
			f(i)
		}
	}
	n := 0
	all(func(i int32) {
		if is(h.at(i)) {
			n++
		}
	})
	out := make([]int32, 0, n)
	all(func(i int32) {
		if is(h.at(i)) {
			out = append(out, i)
		}
	})
	return out
}

func byCall(o *op) int64     { return o.Call }
func byReturn(o *op) int64   { return o.Return }
func byRevision(o *op) int64 { return o.Revision }

// sort sorts operations in place; those that are equal stay as they are. Histories are
// nearly sorted already, and then this takes few comparisons.
func (h *history) sort(ops []int32, by func(*op) int64) {
	slices.SortStableFunc(ops, func(a, b int32) int { return cmp.Compare(by(h.at(a)), by(h.at(b))) })
}

// findRevision finds the first of the writes, by revision, that has at least a revision.
func (h *history) findRevision(made []int32, revision int64) int {
	n, _ := slices.BinarySearchFunc(made, revision, func(i int32, revision int64) int { return cmp.Compare(h.at(i).Revision, revision) })
	return n
}

func seconds(ns int64) float64 { return float64(ns) / 1e9 }

// each calls f for 0 to n-1 on all cores and returns when it is done. f(i)
// must touch nothing that another f touches.
func each(n int, f func(i int)) {
	workers := min(runtime.GOMAXPROCS(0), n)
	if workers <= 1 {
		for i := range n {
			f(i)
		}
		return
	}
	var next atomic.Int64
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for {
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				f(i)
			}
		})
	}
	wg.Wait()
}

// maxFindings is how many findings of one judge are listed; the rest is
// counted.
const maxFindings = 100
