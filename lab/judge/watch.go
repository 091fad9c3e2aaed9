package judge

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// Watched is what [Watch] found.
type Watched struct {
	Orders
	Watchers int
	// Behind are the members whose watcher did not come to the end of the
	// history: what it delivered was judged, what it did not is not known.
	Behind []string
}

// Watch holds every watcher to etcd's guarantees:
//
//   - ordered: revisions never go back;
//   - unique: no event comes twice;
//   - reliable: between the first and the last event nothing is missing that
//     was acknowledged, or that another watcher got;
//   - atomic: an event is what was written at that revision, and watchers
//     agree about it;
//   - resumable: this holds across the ends and new beginnings of a watch,
//     except where etcd said that revisions were compacted.
//
// There is no promise about delay: a watcher that did not come to the marker
// is Behind, and not a finding.
//
// An event must be of something a client did: of an acknowledged write at its
// revision, or of one without an answer, which is thereby known to have
// happened, once.
func Watch(r *Record) Watched {
	var w Watched
	known := findChanges(r)
	for n := range r.watchers {
		one := &r.watchers[n]
		if !r.sawAnything(one) {
			continue
		}
		w.Watchers++
		upto := known.checkWatcher(one, &w.Orders)
		if r.marker == none || upto < r.at(r.marker).Revision {
			w.Behind = append(w.Behind, r.string(one.member))
		}
	}
	slices.Sort(w.Behind)
	w.join(known.compareEvents())
	return w
}

// changes is what clients and watchers together know of each revision.
type changes struct {
	*Record
	// Events of revisions at which no write was acknowledged, by revision: the first event
	// of each.
	others []int32
}

func findChanges(r *Record) *changes {
	c := &changes{Record: r}
	writes := cursor{h: r.history, made: r.made}
	seen := map[int64]bool{}
	for n := range r.watchers {
		for s := range r.sights(&r.watchers[n]) {
			if s.op == expected || r.at(s.op).kind() != kindEvent || seen[s.mod] {
				continue
			}
			if _, ok := writes.at(s.mod); !ok {
				seen[s.mod] = true
				c.others = append(c.others, s.op)
			}
		}
	}
	r.sort(c.others, byMod)
	return c
}

func byMod(o *op) int64 { return o.Mod }

// sights are the operations of a watcher in this life of the store.
func (r *Record) sights(w *watcher) iter.Seq[sight] {
	return func(yield func(sight) bool) {
		for l := (logReader{h: r.history, rest: w.log}); ; {
			s, more := l.next()
			if !more || r.isInLife(s) && !yield(s) {
				return
			}
		}
	}
}

func (r *Record) sawAnything(w *watcher) bool {
	for range r.sights(w) {
		return true
	}
	return false
}

func (r *Record) isInLife(s sight) bool {
	if s.op != expected {
		return isIncluded(r.includes, r.at(s.op))
	}
	return r.includes == nil || r.includes(s.mod, s.time)
}

// find finds the change that made a revision: an acknowledged write, or else an event.
func (c *changes) find(revision int64) (i int32, ok bool) {
	if n := c.findRevision(c.made, revision); n < len(c.made) && c.at(c.made[n]).Revision == revision {
		return c.made[n], true
	}
	n, ok := slices.BinarySearchFunc(c.others, revision, func(i int32, revision int64) int { return cmp.Compare(c.at(i).Mod, revision) })
	if !ok {
		return none, false
	}
	return c.others[n], true
}

// event is an event as it was recorded.
func (c *changes) event(w *watcher, s sight) lab.Op {
	if s.op != expected {
		return c.restore(s.op)
	}
	i, _ := c.find(s.mod)
	by := c.at(i)
	return lab.Op{Client: w.client, Kind: lab.OpEvent, Key: c.keyOf(by), Value: c.string(shownValue(by)), Call: s.time, Return: s.time, Outcome: lab.OK,
		Mod: s.mod, Deleted: by.kind() == kindDelete, Member: c.string(w.member)}
}

func (c *changes) keyAt(s sight) int32 {
	i := s.op
	if i == expected {
		i, _ = c.find(s.mod)
	}
	return c.at(i).key
}

// checkWatcher judges one watcher, and returns the revision up to which it came.
func (c *changes) checkWatcher(w *watcher, o *Orders) (upto int64) {
	from := int64(0)
	var holes [][2]int64 // revisions that etcd said were compacted: from, to
	var late []sight     // events that are not above the last one
	var first, last sight
	began := false
	for s := range c.sights(w) {
		if s.op != expected && c.at(s.op).kind() == kindWatch {
			switch failed := c.string(c.err.of(s.op)); {
			case failed == "":
				if from == 0 {
					from = c.at(s.op).Revision
				}
			case strings.HasPrefix(failed, "compacted"):
				begin := from
				if began {
					begin = last.mod + 1
				}
				holes = append(holes, [2]int64{begin, c.at(s.op).Revision})
			}
			continue
		}
		if !began {
			began, first, last = true, s, s
			continue
		}
		if s.mod > last.mod {
			last = s
			continue
		}
		if s.mod < last.mod || c.keyAt(s) == c.keyAt(last) {
			before := last
			o.add(func() ([]lab.Op, lab.Finding) {
				a, b := c.event(w, before), c.event(w, s)
				if s.mod == before.mod || c.sawBefore(w, s) {
					return []lab.Op{a, b}, finding(lab.SignWatchTwice, &b, "the watcher through %s got the event of revision %d twice", c.string(w.member), s.mod)
				}
				return []lab.Op{a, b}, finding(lab.SignWatchOrder, &b, "the watcher through %s got the event of revision %d after that of revision %d", c.string(w.member), s.mod, before.mod)
			})
		}
		late = append(late, s)
	}
	if !began {
		return max(from-1, 0)
	}
	if from == 0 {
		from = first.mod // it began before the record did
	}
	c.findMissing(w, o, from, late, holes)
	return last.mod
}

// sawBefore tells whether a watcher had got an event before.
func (c *changes) sawBefore(w *watcher, event sight) bool {
	for s := range c.sights(w) {
		if s == event {
			return false
		}
		if s.mod == event.mod && (s.op == expected || c.at(s.op).kind() == kindEvent) && c.keyAt(s) == c.keyAt(event) {
			return true
		}
	}
	return false
}

// findMissing finds what a watcher did not get: everything that is known between its first
// and its last event must be there. late are the events that came after later ones.
func (c *changes) findMissing(w *watcher, o *Orders, from int64, late []sight, holes [][2]int64) {
	slices.SortStableFunc(late, func(a, b sight) int { return cmp.Compare(a.mod, b.mod) })
	made := c.made[c.findRevision(c.made, from):]
	n, _ := slices.BinarySearchFunc(c.others, from, func(i int32, revision int64) int { return cmp.Compare(c.at(i).Mod, revision) })
	others := c.others[n:]
	// known takes the next change below a revision, or at it.
	known := func(upto int64) (i int32, revision int64, ok bool) {
		if len(made) > 0 {
			revision = c.at(made[0]).Revision
		}
		if len(others) > 0 && (len(made) == 0 || c.at(others[0]).Mod < revision) {
			if revision = c.at(others[0]).Mod; revision <= upto {
				i, others = others[0], others[1:]
				return i, revision, true
			}
			return none, 0, false
		}
		if len(made) == 0 || revision > upto {
			return none, 0, false
		}
		i, made = made[0], made[1:]
		return i, revision, true
	}
	top := int64(math.MinInt64)
	for s := range c.sights(w) {
		if s.mod <= top || s.op != expected && c.at(s.op).kind() == kindWatch {
			continue
		}
		top = s.mod
		for {
			i, revision, more := known(s.mod)
			if !more {
				break
			}
			for len(late) > 0 && late[0].mod < revision {
				late = late[1:]
			}
			next := s
			if len(late) > 0 && late[0].mod < s.mod {
				next = late[0]
			}
			if next.mod == revision || slices.ContainsFunc(holes, func(h [2]int64) bool { return revision >= h[0] && revision < h[1] }) {
				continue
			}
			o.add(func() ([]lab.Op, lab.Finding) {
				a, b := c.restore(i), c.event(w, next)
				who := fmt.Sprintf("the watcher through %s got it", a.Member)
				if a.Kind != lab.OpEvent {
					who = fmt.Sprintf("client %d got its %s acknowledged", a.Client, a.Kind)
				}
				f := finding(lab.SignWatchMissing, &b, "the watcher through %s never got the event of revision %d, but that of revision %d: %s", c.string(w.member), revision, next.mod, who)
				f.Key, f.Client = a.Key, w.client
				return []lab.Op{a, b}, f
			})
		}
	}
}

// compareEvents judges what the events say. Those that are expected say what a client was
// told, so only the others need a look.
func (c *changes) compareEvents() Orders {
	var o Orders
	asked := c.findAsked()
	once := map[written]int32{}
	told := map[int64]bool{} // revisions about which the same was said of another watcher
	for n := range c.watchers {
		w := &c.watchers[n]
		for s := range c.sights(w) {
			if s.op == expected || c.at(s.op).kind() != kindEvent || told[s.mod] {
				continue
			}
			say := func(sign lab.Sign, format string, args ...any) {
				told[s.mod] = true
				o.add(func() ([]lab.Op, lab.Finding) {
					a := c.restore(s.op)
					return []lab.Op{a}, finding(sign, &a, format, args...)
				})
			}
			e := c.at(s.op)
			i, _ := c.find(s.mod)
			by := c.at(i)
			if by.kind() != kindEvent {
				if by.key != e.key || e.is(deleted) != (by.kind() == kindDelete) || !e.is(deleted) && by.Value != e.Value {
					say(lab.SignWatchWrong, "the event of revision %d through %s is %s, but %s was acknowledged at it", s.mod, c.string(w.member), c.describe(e), c.describe(by))
				}
				continue
			}
			if by.key != e.key || by.Value != e.Value || by.is(deleted) != e.is(deleted) {
				say(lab.SignWatchWrong, "the event of revision %d is %s through %s and %s through %s", s.mod, c.describe(by), c.string(c.senders[by.sender()].member), c.describe(e), c.string(w.member))
				continue
			}
			who := written{e.key, e.Value}
			a := asked[who]
			if e.is(deleted) {
				if !a.pending && a.silent < s.mod {
					say(lab.SignWatchUnasked, "the event of revision %d is a deletion that no client asked for", s.mod)
				}
				continue
			}
			value := c.string(e.Value)
			switch before, again := once[who]; {
			case again && c.at(before).Mod != s.mod:
				say(lab.SignWatchUnasked, "%q was written at revision %d and again at revision %d", value, c.at(before).Mod, s.mod)
			case a.pending:
				once[who] = s.op
			case a.refused:
				say(lab.SignWatchUnasked, "%q was refused, and written at revision %d", value, s.mod)
			case a.acked:
				say(lab.SignWatchUnasked, "%q was acknowledged at revision %d and written at revision %d", value, a.revision, s.mod)
			default:
				say(lab.SignWatchUnasked, "the event of revision %d is of %q, which no client wrote", s.mod, value)
			}
		}
	}
	return o
}

// written is a value at a key; a deletion has no value of its own.
type written struct {
	key   int32
	value text
}

// request is what clients were told when they asked for a change.
type request struct {
	pending, refused, acked bool
	revision                int64 // at which it was acknowledged
	silent                  int64 // the last deletion that does not say whether it found anything
}

// findAsked finds out who asked for the changes that only watchers know.
func (c *changes) findAsked() map[written]request {
	asked := map[written]request{}
	for _, i := range c.others {
		asked[written{c.at(i).key, c.at(i).Value}] = request{}
	}
	if len(asked) == 0 {
		return asked
	}
	for _, i := range c.byKey {
		o := c.at(i)
		who := written{o.key, o.Value}
		a, ok := asked[who]
		if !ok || !o.isWrite() {
			continue
		}
		switch {
		case o.outcome() == outcomeUnknown:
			a.pending = true
		case o.leftValue():
			a.acked, a.revision = true, o.Revision
		case o.kind() == kindDelete && o.outcome() == outcomeOK && !o.is(deleted):
			a.silent = max(a.silent, o.Revision)
		case o.outcome() != outcomeOK && o.kind() != kindDelete && o.kind() != kindMarker:
			a.refused = true
		}
		asked[who] = a
	}
	return asked
}

// describe says what an event or a write did.
func (c *changes) describe(o *op) string {
	if o.kind() == kindDelete || o.is(deleted) {
		return "a deletion of " + c.keyOf(o)
	}
	return fmt.Sprintf("%q at %s", c.string(o.Value), c.keyOf(o))
}
