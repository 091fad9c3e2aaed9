package judge

import (
	"cmp"
	"math"
	"slices"
)

// item is an operation as the register model sees it.
type item struct {
	kind    itemKind
	pending bool // unknown whether it happened
	call    int64
	ret     int64 // forever when it may still happen
	value   text  // written, or found; 0 is absent
	prev    text  // swap: what it replaced
	rev     int64 // by which the guess orders; 0 when nothing is known
	op      int32
}

type itemKind uint8

const (
	itemRead itemKind = iota
	itemWrite
	itemDelete
	itemSwap
	itemMaybeSwap // a swap that need not have happened yet
)

// step is the register: what an item does to a state, and whether it can
// have been answered so.
func (it *item) step(state text) (bool, text) {
	switch it.kind {
	case itemRead:
		return state == it.value, state
	case itemSwap:
		return state == it.prev, it.value
	case itemMaybeSwap:
		if state != it.prev {
			return true, state
		}
	}
	return true, it.value // a deletion writes "absent"
}

// register is one key: what clients did to it, by time of call, and the final read. Its
// items are made when they are needed, because a key may have millions.
type register struct {
	r          *Record
	ops        []int32
	final      int32 // none without a final read
	place      int   // of the final read among the operations
	writes     map[text]*pendingWrite
	lastAbsent int64 // when the last answer returned that showed the key absent
}

// pendingWrite is what others show of a write without an answer.
type pendingWrite struct {
	op   int32
	seen bool
	ret  int64
	rev  int64
}

func newRegister(r *Record, key int32) *register {
	k := &register{r: r, ops: r.opsOf(key), final: none, lastAbsent: math.MinInt64}
	if r.final != none {
		if k.final = r.rows[key]; k.final == none {
			k.final = r.final
		}
		k.place, _ = slices.BinarySearchFunc(k.ops, r.at(r.final).Call, func(i int32, call int64) int {
			return cmp.Or(cmp.Compare(r.at(i).Call, call), -1) // after those that were called at the same time
		})
	}
	pending := false
	for _, i := range k.ops {
		if o := r.at(i); o.outcome() == outcomeUnknown && o.kind() != kindGet {
			pending = true
			if o.kind() != kindDelete {
				if k.writes == nil {
					k.writes = map[text]*pendingWrite{}
				}
				k.writes[o.Value] = &pendingWrite{op: i, ret: forever}
			}
		}
	}
	if pending {
		k.settle()
	}
	return k
}

// all calls f with the operations, by time of call, until it returns false.
func (k *register) all(f func(i int32) bool) {
	for n, i := range k.ops {
		if n == k.place && k.final != none && !f(k.final) || !f(i) {
			return
		}
	}
	if k.place == len(k.ops) && k.final != none {
		f(k.final)
	}
}

// items calls f with the items, by time of call, until it returns false.
func (k *register) items(f func(it *item) bool) {
	k.all(func(i int32) bool {
		it, counts := k.item(i)
		return !counts || k.isLeftOut(&it) || f(&it)
	})
}

func (k *register) count() int {
	n := 0
	k.items(func(*item) bool { n++; return true })
	return n
}

// item makes an item of an operation. It does not count if it says nothing about the key.
func (k *register) item(i int32) (it item, counts bool) {
	o := k.r.at(i)
	it = item{call: o.Call, ret: o.Return, value: o.Value, rev: o.Revision, op: i}
	switch {
	case o.outcome() == outcomeRefused, o.outcome() == outcomeUnknown && o.kind() == kindGet, o.kind() == kindGet && o.is(serializable):
		return it, false
	case o.kind() == kindFinal:
		final := k.r.at(k.r.final)
		it.call, it.ret, it.rev = final.Call, final.Return, final.Revision
	case o.kind() == kindGet && o.Revision == 0: // through an API server
		if it.rev = o.Mod; o.Value == 0 {
			it.rev = 1 // before all writes
		}
	case o.outcome() == outcomeUnknown:
		it.pending, it.ret, it.rev = true, forever, 0
		if w := k.writes[o.Value]; w != nil && w.op == i {
			it.ret, it.rev = w.ret, w.rev
		}
	}
	switch o.kind() {
	case kindPut, kindMarker:
		it.kind = itemWrite
	case kindDelete:
		it.kind, it.value = itemDelete, 0
	case kindTxn:
		if it.kind, it.prev = itemSwap, k.r.prev.of(i); o.outcome() == outcomeOK && !o.is(swapped) {
			// It found another value than the one it compared with; if it
			// claims the same one, nothing explains it.
			if it.kind = itemRead; it.value == it.prev {
				it.value = impossible
			}
			it.prev = 0
		}
	}
	return it, true
}

// isLeftOut tells whether an item without an answer has not happened, as far as anything
// shows; see Linearizable.
func (k *register) isLeftOut(it *item) bool {
	switch {
	case !it.pending:
		return false
	case it.kind == itemDelete:
		return it.call > k.lastAbsent
	}
	return !k.writes[it.value].seen
}

// settle finds out which writes without an answer have happened, and by when.
func (k *register) settle() {
	var witnesses []int32 // that may have seen such a write
	k.all(func(i int32) bool {
		it, counts := k.item(i)
		switch {
		case !counts || it.kind != itemRead && it.kind != itemSwap:
		case it.pending:
			witnesses = append(witnesses, i)
		default:
			sees := it.value
			if it.kind == itemSwap {
				sees = it.prev
			}
			if sees == 0 {
				k.lastAbsent = max(k.lastAbsent, it.ret)
			} else if k.writes[sees] != nil {
				witnesses = append(witnesses, i)
			}
		}
		return true
	})
	seen := 0
	see := func(value text, by *item, mod int64) {
		w := k.writes[value]
		switch {
		case value == 0:
			k.lastAbsent = max(k.lastAbsent, by.ret)
			return
		case w == nil:
			return
		case !w.seen:
			w.seen = true
			seen++
		}
		w.ret = min(w.ret, by.ret)
		if mod > 0 {
			w.rev = mod
		} else if w.rev == 0 && by.rev > 0 {
			w.rev = by.rev - 1 // right before the write that replaced it
		}
	}
	// A pending swap that happened saw its prev, so go round until nothing new
	// is seen.
	for n := -1; n != seen; {
		n = seen
		for _, i := range witnesses {
			it, _ := k.item(i)
			switch {
			case it.kind == itemRead:
				see(it.value, &it, k.r.at(i).Mod)
			case !it.pending || k.writes[it.value].seen:
				see(it.prev, &it, 0)
			}
		}
	}
}

// followsRevisions tries the order of the revisions. True is a proof that the items are
// linearizable; false proves nothing. count is how many items there are.
func (k *register) followsRevisions(count int) bool {
	order := make([]int32, 0, count)
	var spare []int64 // when pending deletions were called
	known := true
	k.items(func(it *item) bool {
		switch {
		case it.pending && it.kind == itemDelete:
			spare = append(spare, it.call)
		case it.rev == 0:
			known = false
		default:
			order = append(order, it.op)
		}
		return known
	})
	if !known {
		return false
	}
	slices.SortStableFunc(order, k.compareRevisions)
	state, called := text(0), int64(math.MinInt64)
	for _, i := range order {
		it, _ := k.item(i)
		ok, next := it.step(state)
		if !ok && len(spare) > 0 {
			// An absent key may be the work of a pending deletion.
			if ok, next = it.step(0); ok {
				called = max(called, spare[0])
				spare = spare[1:]
			}
		}
		if !ok || it.ret < called { // answered before something earlier in the order was called
			return false
		}
		state, called = next, max(called, it.call)
	}
	return true
}

// compareRevisions orders operations by revision. At one revision the change comes first,
// then what saw it: reads, and deletions that found nothing.
func (k *register) compareRevisions(a, b int32) int {
	x, y := k.r.at(a), k.r.at(b)
	if x.Revision != y.Revision && min(x.Revision, y.Revision) > 0 && x.outcome() != outcomeUnknown && y.outcome() != outcomeUnknown {
		return cmp.Compare(x.Revision, y.Revision)
	}
	one, _ := k.item(a)
	other, _ := k.item(b)
	class := func(it *item) int {
		if it.kind == itemRead || it.kind == itemDelete && k.r.tellsDeletions && !k.r.at(it.op).is(deleted) {
			return 1
		}
		return 0
	}
	return cmp.Or(cmp.Compare(one.rev, other.rev), cmp.Compare(class(&one), class(&other)), cmp.Compare(one.call, other.call))
}
