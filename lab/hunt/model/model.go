// Package model says what etcd must answer to a sequence of requests from one client.
//
// A [Request] is a line of text, and [Draw] makes random ones. A [Model] is a small sequential etcd with
// revisions, leases, users and watches, but without a clock or a network. It judges each [Answer], and where
// etcd may answer in several ways it accepts all of them.
//
// Revisions in requests are relative until [Model.Resolve], so that a sequence can shrink ([Request.Simpler]). A [Watcher] follows one
// watch. A [Refusal] is an error after which nothing has changed. A sign names the kind of a wrong answer, and a [Trigger] is the
// form of request that a known bug needs.
package model

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// store has all keys at one revision, in the order of Keys.
type store [len(Keys)]KeyValue

func (s *store) at(key string) *KeyValue { return &s[strings.Index(Keys, key)] }

func (s *store) list(keep func(KeyValue) bool) (out []KeyValue) {
	for _, k := range s {
		if k.Version > 0 && keep(k) {
			out = append(out, k)
		}
	}
	return out
}

func (s *store) in(r Range) []KeyValue { return s.list(func(k KeyValue) bool { return r.Has(k.Key) }) }

// Model is the state that a cluster must have. After a failure it is of no further use.
type Model struct {
	past      []store // by revision
	now       store   // with the changes of the request that is being applied
	events    []Event
	compacted int64
	leases    map[int64]bool
	access    access
}

// New returns the model of a new cluster.
func New() *Model {
	return &Model{past: make([]store, 2), leases: map[int64]bool{},
		access: access{users: map[string]map[string]bool{}, roles: map[string]map[Range]string{}}}
}

// Revision is the current revision.
func (m *Model) Revision() int64 { return int64(len(m.past) - 1) }

// Resolve makes the revisions of a request absolute. The other methods expect that.
func (m *Model) Resolve(r Request) Request {
	for _, v := range []*Revision{&r.Revision, &r.MinChanged, &r.MaxChanged, &r.MinCreated, &r.MaxCreated} {
		base := m.Revision()
		switch v.Base {
		case "":
			continue
		case Now:
		case Compacted:
			base = m.compacted
		default:
			for _, e := range slices.Backward(m.events) {
				if e.Key == v.Base {
					base = e.Changed
					break
				}
			}
		}
		*v = Revision{Offset: max(1, base+v.Offset)}
	}

	for _, list := range []*[]Request{&r.If, &r.Then, &r.Else} {
		*list = slices.Clone(*list)
		for i, inner := range *list {
			(*list)[i] = m.Resolve(inner)
		}
	}
	return r
}

// Judge applies a request, and returns a *lab.Failure unless etcd may answer it as it did.
func (m *Model) Judge(r Request, got Answer) error {
	refusals := slices.Concat(m.access.refusals(r), m.refusals(r))
	if !m.isPermitted(r.As, r) {
		if m.access.users[r.As] == nil {
			refusals = append(refusals, NoUser)
		}
		refusals = append(refusals, Denied)
	}

	// Versions differ in which reason they name first, and in which overlapping writes they refuse.
	if slices.Contains(refusals, got.Refusal) || got.Refusal == Duplicate && overlaps(r) {
		return nil
	}

	var want Answer
	if len(refusals) > 0 {
		want.Refusal = refusals[len(refusals)-1]
	} else {
		want = m.apply(r)
	}

	if want.String() == got.String() {
		return nil
	}
	sign := r.Verb.sign()
	switch Denied {
	case want.Refusal:
		sign = lab.SignForbidden
	case got.Refusal:
		sign = lab.SignDenied
	}
	return &lab.Failure{Sign: sign, What: r.String(), Want: want.String(), Got: got.String()}
}

// Audit lists reads that cover the state: all keys and leases, and what each user may read.
func (m *Model) Audit() []Request {
	out := []Request{{Verb: Get, Range: Range{Unbounded, Unbounded}}, {Verb: Leases}}
	for _, lease := range slices.Sorted(maps.Keys(m.leases)) {
		out = append(out, Request{Verb: TTL, Lease: lease})
	}
	for _, user := range slices.Sorted(maps.Keys(m.access.users)) {
		out = append(out, Request{Verb: UserGet, User: user})
		for i := 0; m.access.enabled && i < len(Keys); i++ {
			out = append(out, Request{Verb: Get, Key: Keys[i : i+1], As: user})
		}
	}
	return out
}

// Expire ends a lease whose time is up.
func (m *Model) Expire(lease int64) { m.apply(Request{Verb: Revoke, Lease: lease}) }

// refusals lists why keys and leases don't allow a request. A transaction is checked as a whole, before it writes.
func (m *Model) refusals(r Request) (out []Refusal) {
	refuse := func(when bool, why Refusal) {
		if when {
			out = append(out, why)
		}
	}
	switch revision := r.Revision.Offset; r.Verb {
	case Put:
		refuse(r.Lease != 0 && !m.leases[r.Lease], NoLease)
		refuse((r.KeepValue || r.KeepLease) && m.now.at(r.Key).Version == 0, NoKey)
	case Get, Compact:
		refuse(revision > m.Revision(), IsFuture)
		refuse(revision > 0 && revision < m.compacted, IsCompacted)
		refuse(r.Verb == Compact && revision == m.compacted, IsCompacted)
	case Txn:
		branch, _ := m.choose(r)
		for _, inner := range branch {
			out = append(out, m.refusals(inner)...)
		}
	case Grant:
		refuse(m.leases[r.Lease], LeaseExists)
	case Renew, Revoke, TTL:
		refuse(!m.leases[r.Lease], NoLease)
	}
	return out
}

// overlaps tells whether two operations in a branch of a transaction may write the same key, and one is a put.
func overlaps(r Request) bool {
	for _, branch := range [][]Request{r.Then, r.Else} {
		var before []Request
		for _, op := range branch {
			writes := listWrites(op)
			for _, a := range writes {
				if slices.ContainsFunc(before, func(b Request) bool { return a.putsInto(b.Range) || b.putsInto(a.Range) }) {
					return true
				}
			}
			before = append(before, writes...)
			if overlaps(op) {
				return true
			}
		}
	}
	return false
}

func (r Request) putsInto(keys Range) bool { return r.Verb == Put && keys.Has(r.Key) }

func listWrites(r Request) (out []Request) {
	if r.Verb == Put || r.Verb == Delete {
		return []Request{r}
	}
	for _, inner := range slices.Concat(r.Then, r.Else) {
		out = append(out, listWrites(inner)...)
	}
	return out
}

// choose picks a branch. Nested transactions also compare with the state before the outermost one.
func (m *Model) choose(r Request) (branch []Request, failed bool) {
	for _, c := range r.If {
		keys := m.past[m.Revision()].in(c.Range)
		if len(keys) == 0 && c.Verb == IfValue {
			return r.Else, true
		}
		if len(keys) == 0 {
			keys = []KeyValue{{}}
		}
		for _, k := range keys {
			order := compareBy(string(c.Verb), k, KeyValue{Value: c.Value, Version: c.Version, Created: c.Revision.Offset,
				Changed: c.Revision.Offset, Lease: c.Lease})
			if !holds(c.Is, order) {
				return r.Else, true
			}
		}
	}
	return r.Then, false
}

func holds(comparison string, order int) bool {
	switch comparison {
	case "equal":
		return order == 0
	case "unequal":
		return order != 0
	case "less":
		return order < 0
	}
	return comparison == "greater" && order > 0
}

func compareBy(field string, a, b KeyValue) int {
	switch Verb(field) {
	case IfValue:
		return cmp.Compare(a.Value, b.Value)
	case IfVersion:
		return cmp.Compare(a.Version, b.Version)
	case IfCreated:
		return cmp.Compare(a.Created, b.Created)
	case IfChanged:
		return cmp.Compare(a.Changed, b.Changed)
	case IfLease:
		return cmp.Compare(a.Lease, b.Lease)
	}
	return cmp.Compare(a.Key, b.Key)
}

// apply performs a request that isn't refused. All its changes get one new revision.
func (m *Model) apply(r Request) Answer {
	before := len(m.events)
	a := m.perform(r)
	if len(m.events) > before {
		m.past = append(m.past, m.now)
	}
	if slices.Contains([]Verb{Put, Get, Delete, Txn}, r.Verb) {
		a.Revision = m.Revision()
	}
	return a
}

func (m *Model) perform(r Request) (a Answer) {
	switch r.Verb {
	case Put:
		return m.put(r)
	case Get:
		return m.get(r)
	case Delete:
		keys := m.now.in(r.Range)
		m.remove(keys)
		a.Count = int64(len(keys))
		if r.Prev {
			a.Keys = keys
		}
	case Txn:
		var branch []Request
		branch, a.Failed = m.choose(r)
		for _, inner := range branch {
			a.Inner = append(a.Inner, m.perform(inner))
		}
	case Compact:
		m.compacted = r.Revision.Offset
	case Grant:
		m.leases[r.Lease] = true
	case Revoke:
		m.remove(m.attached(r.Lease))
		delete(m.leases, r.Lease)
	case TTL:
		for _, k := range m.attached(r.Lease) {
			a.Names = append(a.Names, k.Key)
		}
	case Leases:
		for lease := range m.leases {
			a.Names = append(a.Names, fmt.Sprint(lease))
		}
		slices.Sort(a.Names)
	default:
		return m.access.perform(r)
	}
	return a
}

func (m *Model) attached(lease int64) []KeyValue {
	return m.now.list(func(k KeyValue) bool { return lease != 0 && k.Lease == lease })
}

func (m *Model) put(r Request) (a Answer) {
	old := *m.now.at(r.Key)
	next := m.Revision() + 1
	k := KeyValue{Key: r.Key, Value: r.Value, Created: cmp.Or(old.Created, next), Changed: next, Version: old.Version + 1, Lease: r.Lease}
	if r.KeepValue {
		k.Value = old.Value
	}
	if r.KeepLease {
		k.Lease = old.Lease
	}
	*m.now.at(r.Key) = k
	m.events = append(m.events, Event{KeyValue: k})
	if r.Prev && old.Version > 0 {
		a.Keys = []KeyValue{old}
	}
	return a
}

func (m *Model) remove(keys []KeyValue) {
	for _, k := range keys {
		*m.now.at(k.Key) = KeyValue{}
		m.events = append(m.events, Event{Key: k.Key, Changed: m.Revision() + 1, Deleted: true})
	}
}

func (m *Model) get(r Request) Answer {
	from := &m.now
	if r.Revision.Offset > 0 {
		from = &m.past[r.Revision.Offset]
	}
	keys := from.in(r.Range)
	a := Answer{Count: int64(len(keys))} // filters and the limit don't change the count
	if r.CountOnly {
		return a
	}

	outside := func(n int64, low, high Revision) bool { return n < low.Offset || high.Offset > 0 && n > high.Offset }
	keys = slices.DeleteFunc(keys, func(k KeyValue) bool {
		return outside(k.Changed, r.MinChanged, r.MaxChanged) || outside(k.Created, r.MinCreated, r.MaxCreated)
	})
	// etcd's sort keeps equal elements in order as long as there are no more than twelve.
	slices.SortStableFunc(keys, func(a, b KeyValue) int {
		if r.Descend {
			a, b = b, a
		}
		return compareBy(r.Sort, a, b)
	})

	if r.Limit > 0 && int64(len(keys)) > r.Limit {
		keys = keys[:r.Limit]
		a.More = true
	}

	for i := 0; r.KeysOnly && i < len(keys); i++ {
		keys[i].Value = ""
		keys[i].Lease = 0 // since 3.7 such a read has no lease either
	}
	a.Keys = keys
	return a
}
