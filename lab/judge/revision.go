package judge

import (
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// Orders is what a judge of order found: all it counted, and the first
// hundred of them.
type Orders struct {
	Count    int
	Findings []lab.Finding
	Pair     []lab.Op // the operations of the first finding: two, or one
}

// add counts a finding. find makes it, and names the operations that it is about.
func (o *Orders) add(find func() ([]lab.Op, lab.Finding)) {
	if o.Count++; o.Count > maxFindings {
		return
	}
	pair, f := find()
	if o.Count == 1 {
		o.Pair = pair
	}
	o.Findings = append(o.Findings, f)
}

// Revisions looks for revisions that are not what etcd promises of them:
//
//   - a linearizable answer never shows a lower revision than any answer that
//     came before its operation was called, and a write gets a higher one;
//   - no two writes get the same revision;
//   - the mod_revision of a key, as read or as its writes were acknowledged,
//     never goes back, and is never above the revision of the store;
//   - a value stands at the revision at which its write was acknowledged. If
//     not, the write was applied twice, or something else changed it.
//
// Serializable reads are left out: they may be old.
func Revisions(r *Record) Orders {
	var o Orders
	findDecreasing(r, &o)
	findDuplicates(r, &o)
	perKey := make([]*Orders, len(r.keys)) // nil where all is well
	r.eachKey(func(i int) {
		if p := checkModRevisions(r, int32(i)); p.Count > 0 {
			found := p
			perKey[i] = &found
		}
	})
	for _, p := range perKey {
		if p != nil {
			o.join(*p)
		}
	}
	return o
}

func findDecreasing(r *Record, o *Orders) {
	top, n := int32(none), 0
	look := func(i int32) {
		now := r.at(i)
		for ; n < len(r.returned) && r.at(r.returned[n]).Return < now.Call; n++ {
			if before := r.at(r.returned[n]); r.tellsRevision(before) && (top == none || before.Revision > r.at(top).Revision) {
				top = r.returned[n]
			}
		}
		// A deletion that found nothing makes no revision, nor does a read.
		if top == none || now.Revision > r.at(top).Revision || now.Revision == r.at(top).Revision && !now.madeRevision() {
			return
		}
		o.add(func() ([]lab.Op, lab.Finding) {
			a, b := r.restore(top), r.restore(i)
			return []lab.Op{a, b}, finding(lab.SignRevisionsBack, &b, "%s through %s was answered at revision %d, but before it was called client %d had been answered at revision %d through %s",
				b.Kind, describeMember(&b), b.Revision, a.Client, a.Revision, describeMember(&a))
		})
	}
	for _, i := range r.called {
		look(i)
	}
	if r.final != none {
		look(r.final)
	}
}

func findDuplicates(r *Record, o *Orders) {
	for n := 1; n < len(r.made); n++ {
		if r.at(r.made[n-1]).Revision == r.at(r.made[n]).Revision {
			o.add(func() ([]lab.Op, lab.Finding) {
				a, b := r.restore(r.made[n-1]), r.restore(r.made[n])
				return []lab.Op{a, b}, finding(lab.SignSameRevision, &b, "%s was acknowledged at revision %d, as was %s of %s by client %d", b.Kind, b.Revision, a.Kind, a.Key, a.Client)
			})
		}
	}
}

// checkModRevisions judges the mod_revisions read at one key.
func checkModRevisions(r *Record, key int32) Orders {
	var o Orders
	ops := r.opsOf(key)
	moved := findMoved(r, key)
	look := func(i int32) {
		now := r.at(i)
		if w, ok := moved[now.Value]; ok && r.at(w).Revision != now.Mod {
			o.add(func() ([]lab.Op, lab.Finding) {
				a, b := r.restore(w), r.restore(i)
				return []lab.Op{a, b}, finding(lab.SignAppliedTwice, &b, "%q was acknowledged at revision %d and read at mod_revision %d: it was written again", b.Value, a.Revision, b.Mod)
			})
		} else if now.Revision > 0 && now.Mod > now.Revision {
			o.add(func() ([]lab.Op, lab.Finding) {
				b := r.restore(i)
				return []lab.Op{b}, finding(lab.SignRevisionsBack, &b, "mod_revision %d was read at revision %d", b.Mod, b.Revision)
			})
		}
	}
	told := r.choose(ops, func(o *op) bool { return modRevisionSeen(o) > 0 })
	r.sort(told, byReturn)
	top, n := int32(none), 0
	for _, i := range ops {
		now := r.at(i)
		if !readNewestValue(now) {
			continue
		}
		for ; n < len(told) && r.at(told[n]).Return < now.Call; n++ {
			if top == none || modRevisionSeen(r.at(told[n])) > modRevisionSeen(r.at(top)) {
				top = told[n]
			}
		}
		if top != none && now.Mod < modRevisionSeen(r.at(top)) {
			o.add(func() ([]lab.Op, lab.Finding) {
				a, b := r.restore(top), r.restore(i)
				return []lab.Op{a, b}, finding(lab.SignRevisionsBack, &b, "mod_revision %d was read through %s, but before that client %d had been told of mod_revision %d through %s",
					b.Mod, describeMember(&b), a.Client, modRevisionSeen(r.at(top)), describeMember(&a))
			})
		}
		look(i)
	}
	if row := r.rows[key]; row != none {
		look(row)
	}
	return o
}

// findMoved finds the writes whose value was read at another revision than the one at which
// they were acknowledged, by value.
func findMoved(r *Record, key int32) map[text]int32 {
	var moved map[text]int32 // made when it is needed, which is seldom
	writes := cursor{h: r.history, made: r.made}
	look := func(o *op) {
		if w, ok := writes.at(o.Mod); !ok || r.at(w).key != key || r.at(w).Value != o.Value || !r.at(w).leftValue() {
			if moved == nil {
				moved = map[text]int32{}
			}
			moved[o.Value] = none
		}
	}
	for _, i := range r.opsOf(key) {
		if o := r.at(i); readNewestValue(o) {
			look(o)
		}
	}
	if row := r.row(key); row != nil {
		look(row)
	}
	if len(moved) == 0 {
		return nil
	}
	for _, i := range r.opsOf(key) {
		if o := r.at(i); o.leftValue() && o.Revision > 0 {
			if _, ok := moved[o.Value]; ok {
				moved[o.Value] = i
			}
		}
	}
	maps.DeleteFunc(moved, func(_ text, i int32) bool { return i == none }) // of writes without an answer
	return moved
}

// readNewestValue tells whether an operation read a value with its mod_revision, and
// must have read the newest.
func readNewestValue(o *op) bool {
	return o.outcome() == outcomeOK && o.Mod > 0 && (o.kind() == kindGet && !o.is(serializable) || o.kind() == kindTxn && !o.is(swapped))
}

// modRevisionSeen is the mod_revision of its key that an operation was told of, be it by
// reading or by writing; 0 when it was told of none.
func modRevisionSeen(o *op) int64 {
	switch {
	case readNewestValue(o):
		return o.Mod
	case o.madeRevision():
		return o.Revision
	}
	return 0
}

func describeMember(op *lab.Op) string {
	if op.Member == "" {
		return "any member"
	}
	return op.Member
}

// withCount adds a last finding that counts what was left out.
func (o Orders) withCount(judge string) []lab.Finding {
	if o.Count > len(o.Findings) {
		return append(slices.Clone(o.Findings), lab.Finding{Judge: judge, What: fmt.Sprintf("and %d more", o.Count-len(o.Findings))})
	}
	return o.Findings
}
