package judge

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// Losses is what [Lost] found.
type Losses struct {
	// Looked is false when there is no final read: then nothing is known.
	Looked bool
	// Count is how many acknowledged writes are lost. Lost are the first of them, by time.
	Count int
	Lost  []lab.Finding
	// Resurrected are keys that are there though a deletion of them was
	// acknowledged, one finding per key.
	Resurrected []lab.Finding
	// Picture shows the first finding, nil without one.
	Picture *lab.Picture

	all []int32 // the lost writes, by time
}

// Lost compares what was acknowledged with what is there in the end.
//
// An acknowledged write of a value is lost when the history of the store that
// answered the final read cannot contain it. It is kept when its value stands
// at the key. When something else stands there, or nothing, it is excused only
// by another write or deletion of the key that can be the later one:
//
//   - every change has a revision of its own, and they grow. So a write that
//     was acknowledged at revision 100 is lost when its key was last modified
//     at revision 95, whatever stands there, and when another key was modified
//     at revision 100;
//   - an operation that was answered before the lost one was called is not
//     later, whatever its revision says;
//   - an operation without an answer may have happened, as late as one likes,
//     and always excuses; a refused one never does.
//
// A store that was rolled back gives out revisions a second time, and new
// writes soon cover what was lost. Two acknowledged writes whose revisions
// contradict the order in which they happened cannot both be in one history:
// the later one is taken to be, the earlier one to be lost, except where the
// final read shows the opposite. So everything acknowledged between the point
// to which the store fell back and the fall counts as lost, also where its key
// was written again since. Without the fall being seen in revisions (a restore
// that raises them) a lost write that was overwritten later goes unseen, as it
// does for the store's users.
//
// A deletion is undone, and its key resurrected, when the key stands there at
// a revision below the deletion's, or with a value whose writing was answered
// before the deletion was called.
func Lost(r *Record) Losses {
	if r.final == none {
		return Losses{}
	}
	l := Losses{Looked: true}
	var lost, back []int32
	gone := findOverruled(r)
	owner := map[int64]int32{} // of the revisions the final read shows
	for k := range r.keys {
		if row := r.row(int32(k)); row != nil {
			owner[row.Mod] = int32(k)
		}
	}
	last := r.at(r.final).Revision
	for key := range int32(len(r.keys)) {
		row, ops := r.row(key), r.opsOf(key)
		var d deletions
		var writer *op // of the value that stands there
		if row == nil {
			d = findDeletions(r, ops)
		} else {
			for _, i := range ops {
				if o := r.at(i); o.isWrite() && o.Value == row.Value && o.kind() != kindDelete && (o.leftValue() || o.outcome() == outcomeUnknown) {
					writer = o
				}
			}
		}
		isOlder := func(o *op) bool { return writer != nil && writer.outcome() == outcomeOK && writer.Return < o.Call }
		for _, i := range ops {
			o := r.at(i)
			if !o.leftValue() || row != nil && row.Value == o.Value {
				continue
			}
			switch other, taken := owner[o.Revision]; {
			case gone[i]:
			case o.Revision > 0 && taken && other != key:
			case o.Revision > last:
			case row != nil && o.Revision > 0 && row.Mod > 0 && row.Mod <= o.Revision:
			case row != nil && isOlder(o):
			case row == nil && !d.explain(o):
			default:
				continue
			}
			lost = append(lost, i)
		}
		if row == nil {
			continue
		}
		for _, i := range ops {
			o := r.at(i)
			if o.kind() == kindDelete && o.outcome() == outcomeOK && (row.Mod > 0 && o.Revision > 0 && row.Mod <= o.Revision || isOlder(o)) {
				back = append(back, i)
				break
			}
		}
	}
	r.sort(lost, byReturn)
	r.sort(back, byReturn)
	l.Count = len(lost)
	l.all = lost
	for _, i := range lost[:min(len(lost), maxFindings)] {
		o := r.restore(i)
		l.Lost = append(l.Lost, finding(lab.SignLost, &o, "%s of %q, acknowledged at revision %d, is missing: %s", o.Kind, o.Value, o.Revision, describeFinalValue(r, i)))
	}
	for _, i := range back {
		o := r.restore(i)
		l.Resurrected = append(l.Resurrected, finding(lab.SignResurrected, &o, "deletion, acknowledged at revision %d, was undone: %s", o.Revision, describeFinalValue(r, i)))
	}
	if all := append(lost, back...); len(all) > 0 {
		pair := []lab.Op{r.restore(all[0])}
		if row := r.rows[r.at(all[0]).key]; row != none {
			pair = append(pair, r.restore(row))
		}
		l.Picture = drawPair(r, append(l.Lost, l.Resurrected...)[0], pair)
	}
	return l
}

func finding(sign lab.Sign, o *lab.Op, format string, args ...any) lab.Finding {
	judge := "watch"
	switch sign {
	case lab.SignLost:
		judge = "lost"
	case lab.SignResurrected:
		judge = "resurrected"
	case lab.SignAppliedTwice, lab.SignSameRevision, lab.SignRevisionsBack:
		judge = "revisions"
	case lab.SignWatchWrong:
		judge = "divergence"
	}
	return lab.Finding{Judge: judge, Sign: sign, Key: o.Key, What: fmt.Sprintf(format, args...), At: seconds(o.Return), Client: o.Client}
}

// describeFinalValue says what the final read found at the key of an operation.
func describeFinalValue(r *Record, i int32) string {
	row, last := r.row(r.at(i).key), r.at(r.final).Revision
	if row == nil {
		return fmt.Sprintf("the key does not exist at revision %d", last)
	}
	return fmt.Sprintf("the key holds %q (written at revision %d) at revision %d", r.string(row.Value), row.Mod, last)
}

// deletions are the operations that may have deleted a key.
type deletions struct {
	unknown bool
	acked   []deletion // by time of return
}

// deletion is an acknowledged one.
type deletion struct {
	ret     int64
	highest int64 // revision of this one and all later ones
}

func findDeletions(r *Record, ops []int32) deletions {
	var d deletions
	for _, i := range ops {
		if o := r.at(i); o.kind() == kindDelete {
			switch o.outcome() {
			case outcomeOK:
				revision := o.Revision
				if revision == 0 { // any
					revision = math.MaxInt64
				}
				d.acked = append(d.acked, deletion{o.Return, revision})
			case outcomeUnknown:
				d.unknown = true
			}
		}
	}
	slices.SortFunc(d.acked, func(a, b deletion) int { return cmp.Compare(a.ret, b.ret) })
	for n := len(d.acked) - 2; n >= 0; n-- {
		d.acked[n].highest = max(d.acked[n].highest, d.acked[n+1].highest)
	}
	return d
}

// explain tells whether a write may have been deleted since.
func (d *deletions) explain(o *op) bool {
	n, _ := slices.BinarySearchFunc(d.acked, o.Call, func(d deletion, call int64) int { return cmp.Compare(d.ret, call) })
	return d.unknown || n < len(d.acked) && (o.Revision == 0 || d.acked[n].highest > o.Revision)
}

// findOverruled finds the acknowledged writes that cannot be in the history of the
// store because of the revisions of others; see Lost. There are none unless
// revisions went back.
func findOverruled(r *Record) []bool {
	made := func(o *op) bool { return r.tellsRevision(o) && o.madeRevision() }
	// sure is what the final read shows to be there.
	sure := func(o *op) bool {
		row := r.row(o.key)
		return row != nil && o.leftValue() && row.Value == o.Value && row.Mod == o.Revision
	}
	gone := make([]bool, r.count)
	// Forwards: nothing that was called after a write that is surely there
	// was answered can have a lower revision and be there too.
	inverted := false
	top, topSure, n := int64(0), int64(0), 0
	for _, i := range r.called {
		o := r.at(i)
		if !made(o) {
			continue
		}
		for ; n < len(r.returned) && r.at(r.returned[n]).Return < o.Call; n++ {
			before := r.at(r.returned[n])
			if !made(before) {
				continue
			}
			top = max(top, before.Revision)
			if before.Revision > topSure && sure(before) {
				topSure = before.Revision
			}
		}
		inverted = inverted || o.Revision <= top
		if o.Revision <= topSure && !sure(o) {
			gone[i] = true
		}
	}
	if !inverted {
		return gone
	}
	// Backwards: of the others the later ones are taken to be there.
	low, n := r.at(r.final).Revision+1, len(r.called)-1
	for _, i := range slices.Backward(r.returned) {
		o := r.at(i)
		if !made(o) {
			continue
		}
		for ; n >= 0 && r.at(r.called[n]).Call > o.Return; n-- {
			if after := r.called[n]; made(r.at(after)) && !gone[after] {
				low = min(low, r.at(after).Revision)
			}
		}
		if o.Revision >= low && !sure(o) {
			gone[i] = true
		}
	}
	return gone
}

// UnknownWrites counts the writes of which no client knows whether they
// happened.
func UnknownWrites(h *history) int {
	return h.countClients(func(o *op) bool { return o.isWrite() && o.outcome() == outcomeUnknown })
}

// AckedWrites counts the writes that were acknowledged; a transaction whose
// comparison failed is none.
func AckedWrites(h *history) int {
	return h.countClients((*op).isAckedWrite)
}

// countClients counts operations of clients and probes.
func (h *history) countClients(is func(*op) bool) int {
	n := 0
	for _, i := range h.returned {
		if o := h.at(i); o.kind() != kindMarker && is(o) {
			n++
		}
	}
	return n
}
