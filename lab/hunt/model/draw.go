package model

import (
	"fmt"
	"math/rand/v2"
	"slices"
)

// Kind is a part of etcd's API. Puts and plain reads are always drawn. A sequence that lacks some kinds goes
// deeper into the others, and gets past a bug that would end every sequence with all of them.
type Kind string

// The kinds.
const (
	KindDelete    Kind = "delete"
	KindTxn       Kind = "txn"
	KindNested    Kind = "nested"
	KindOpenRange Kind = "open-range"
	KindHistory   Kind = "history" // reads at other revisions
	KindKeep      Kind = "keep"    // puts that keep the value or the lease
	KindCompact   Kind = "compact"
	KindWatch     Kind = "watch"
	KindLease     Kind = "lease"
	KindExpiry    Kind = "expiry"
	KindAuth      Kind = "auth"

	// KindWithdrawal grants permissions, uses them and takes them away again.
	KindWithdrawal Kind = "withdrawal"
)

// Kinds lists them all.
func Kinds() []Kind { return append(DefaultKinds(), KindWithdrawal) }

// DefaultKinds are drawn if a step names none. The list never grows, so that a draw in a drill file keeps its requests.
func DefaultKinds() []Kind {
	return []Kind{KindDelete, KindTxn, KindNested, KindOpenRange, KindHistory, KindKeep, KindCompact, KindWatch, KindLease, KindExpiry,
		KindAuth}
}

// shortLease is the one lease that drawn requests let expire.
const shortLease = 4

// Draw returns random requests. They depend on nothing but the arguments, and a lower count gives the first of
// the same ones. The seed also decides how many keys there are, and how often each kind occurs.
func Draw(seed uint64, count int, kinds []Kind) []Request {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0)), kinds: kinds}
	d.keys = 2 + d.IntN(len(Keys)-1)
	var urn []func() Request
	add := func(has bool, weight int, draw func() Request) {
		if has {
			urn = append(urn, slices.Repeat([]func() Request{draw}, weight*pick(d, 1, 2, 4))...)
		}
	}
	add(true, 20, d.put)
	add(true, 15, d.get)
	add(true, 1, func() Request { return Request{Verb: Via, Member: d.Int64N(5)} })
	add(d.has(KindDelete), 10, d.del)
	add(d.has(KindTxn) || d.has(KindNested), 20, func() Request { return d.txn(0) })
	add(d.has(KindCompact), 3, func() Request { return Request{Verb: Compact, Revision: d.revision(), Physical: d.oneIn(2)} })
	add(d.has(KindWatch), 3, d.watch)
	add(d.hasLeases(), 6, d.lease)
	add(d.has(KindAuth), 3, func() Request { return d.admin(pick(d, Assign, Assign, Permit, Permit, Permit, Permit, "")) })
	var out []Request
	if d.has(KindAuth) { // without some permissions, users would be denied everything
		out = []Request{{Verb: UserAdd, User: "u1"}, {Verb: UserAdd, User: "u2"}, {Verb: RoleAdd, Role: "r1"}, {Verb: RoleAdd, Role: "r2"},
			d.admin(Assign), d.admin(Assign), d.admin(Permit), d.admin(Permit), {Verb: AuthOn}}
	}

	for len(out) < count {
		r := pick(d, urn...)()
		odds := 30 // for what only root may do
		if slices.Contains([]Verb{Put, Get, Delete, Txn, Watch, Revoke}, r.Verb) {
			odds = 3
		}
		if grammar, _ := r.Verb.grammar(); d.has(KindAuth) && slices.Contains(grammar, "as") && d.oneIn(odds) {
			r.As = pick(d, "u1", "u2")
		}
		out = append(out, r)
		if d.has(KindCompact) && slices.Contains([]Verb{Put, Delete, Txn, Revoke}, r.Verb) && d.oneIn(15) {
			out = append(out, d.compactChange()...)
		}
		if d.has(KindWithdrawal) && d.oneIn(80) {
			out = append(out, d.withdrawal()...)
		}
	}
	return out[:count]
}

// compactChange compacts at the revision of a change, and may look at what is left of it before later writes hide that.
func (d *drawer) compactChange() []Request {
	out := []Request{{Verb: Compact, Revision: Revision{Base: Now}, Physical: !d.oneIn(4)}}
	if d.oneIn(2) {
		out = append(out, Request{Verb: Get, Range: Range{Keys[:1], "i"}})
	}
	if d.has(KindWatch) && d.oneIn(4) {
		out = append(out, Request{Verb: Watch, Range: d.keyRange(), Revision: Revision{Base: Compacted}, Prev: d.oneIn(2)}, Request{Verb: Await})
	}
	return out
}

type drawer struct {
	*rand.Rand
	kinds  []Kind
	keys   int
	values int
}

func pick[T any](d *drawer, from ...T) T { return from[d.IntN(len(from))] }

func (d *drawer) has(k Kind) bool  { return slices.Contains(d.kinds, k) }
func (d *drawer) hasLeases() bool  { return d.has(KindLease) || d.has(KindExpiry) }
func (d *drawer) oneIn(n int) bool { return d.IntN(n) == 0 }
func (d *drawer) key() string      { return string(Keys[d.IntN(d.keys)]) }

func (d *drawer) keyRange() Range {
	r := Range{Key: d.key()}
	switch {
	case d.oneIn(2):
	case d.has(KindOpenRange) && d.oneIn(3):
		r = Range{pick(d, r.Key, r.Key, Unbounded), Unbounded}
	default:
		r.End = string(min(rune(r.Key[0])+1+d.Int32N(4), 'i'))
	}
	return r
}

// revision is at or next to one where something has happened.
func (d *drawer) revision() Revision {
	return Revision{pick(d, Now, Now, Compacted, d.key(), d.key()), pick[int64](d, 0, 0, 0, 0, 0, 1, -1, -1-d.Int64N(20), d.Int64N(20))}
}

func (d *drawer) leaseID() int64 {
	if d.has(KindExpiry) && d.oneIn(4) {
		return shortLease
	}
	return 1 + d.Int64N(shortLease-1)
}

func (d *drawer) put() Request {
	d.values++
	r := Request{Verb: Put, Key: d.key(), Value: fmt.Sprint(d.values), Prev: d.oneIn(4)}
	if d.has(KindKeep) && d.oneIn(6) {
		r.Value = ""
		r.KeepValue = true
	}
	r.KeepLease = d.has(KindKeep) && d.oneIn(6)
	if !r.KeepLease && d.hasLeases() && d.oneIn(3) {
		r.Lease = d.leaseID()
	}
	return r
}

func (d *drawer) get() Request {
	r := Request{Verb: Get, Range: d.keyRange(), KeysOnly: d.oneIn(6), CountOnly: d.oneIn(10), Serializable: d.oneIn(3),
		Limit: pick[int64](d, 0, 0, 0, 1, 2, 3)}
	if d.has(KindHistory) && d.oneIn(2) {
		r.Revision = d.revision()
	}
	if d.oneIn(4) {
		r.Sort = pick(d, "key", "value", "version", "created", "changed")
		r.Descend = d.oneIn(2)
	}
	if d.oneIn(6) {
		*pick(d, &r.MinChanged, &r.MaxChanged, &r.MinCreated, &r.MaxCreated) = d.revision()
	}
	return r
}

func (d *drawer) del() Request { return Request{Verb: Delete, Range: d.keyRange(), Prev: d.oneIn(3)} }

func (d *drawer) txn(depth int) Request {
	r := Request{Verb: Txn}
	for range pick(d, 0, 0, 1, 1, 2) {
		c := pick(d, Request{Verb: IfValue, Value: fmt.Sprint(d.values - d.IntN(min(d.values, 4)+1))},
			Request{Verb: IfVersion, Version: d.Int64N(4)},
			Request{Verb: IfCreated}, Request{Verb: IfCreated, Revision: d.revision()}, Request{Verb: IfChanged, Revision: d.revision()},
			Request{Verb: IfLease, Lease: d.Int64N(3)})
		c.Range = d.keyRange()
		c.Is = pick(d, "equal", "unequal", "less", "greater")
		r.If = append(r.If, c)
	}

	operations := []func() Request{d.put, d.put, d.get}
	if d.has(KindDelete) {
		operations = append(operations, d.del)
	}

	if d.has(KindNested) && depth < 2 {
		operations = append(operations, func() Request { return d.txn(depth + 1) })
	}

	for range 1 + d.IntN(4-depth) {
		r.Then = append(r.Then, pick(d, operations...)())
	}
	for range d.IntN(len(r.If) + 1) {
		r.Else = append(r.Else, pick(d, operations...)())
	}
	return r
}

func (d *drawer) watch() Request {
	if d.oneIn(12) {
		return Request{Verb: Await}
	}
	r := Request{Verb: Watch, Range: d.keyRange(), Prev: d.oneIn(2), NoPut: d.oneIn(6), NoDelete: d.oneIn(6)}
	if !d.oneIn(4) {
		r.Revision = d.revision()
	}
	return r
}

func (d *drawer) lease() Request {
	if d.has(KindExpiry) && d.oneIn(100) {
		return Request{Verb: Expire}
	}
	r := Request{Verb: pick(d, Grant, Grant, Grant, Renew, Revoke, TTL, Leases)}
	if r.Verb != Leases {
		r.Lease = d.leaseID()
	}
	if r.Lease == shortLease && r.Verb == Revoke { // or it would never live long enough
		r.Verb = Renew
	}
	r.Short = r.Lease == shortLease && r.Verb == Grant
	return r
}

// admin draws a request about users and roles, with any verb if none is given.
func (d *drawer) admin(verb Verb) Request {
	if verb == "" {
		verb = pick(d, UserAdd, UserAdd, UserDelete, UserGet, RoleAdd, RoleAdd, RoleDelete, Unassign, Forbid, Forbid, Forbid, AuthOn,
			AuthOn, AuthOff)
	}
	r := Request{Verb: verb}
	grammar, _ := verb.grammar()
	for _, word := range grammar {
		switch word {
		case "!user":
			r.User = pick(d, "u1", "u2")
		case "!role":
			r.Role = pick(d, "r1", "r2")
		case "!RANGE":
			r.Range = d.keyRange()
		case "!may":
			r.May = pick(d, "read", "write", "both", "both")
		}
	}
	return r
}
