package salvage

import (
	"fmt"
	"slices"
)

// describeMixUp says why the base of a finished replay may be of another cluster than the log, or returns "".
// Neither a place beside the WAL nor a value in common outweighs that. But none of the signs is proof, so nothing is refused.
func (r *replay) describeMixUp() string {
	isReplayed := r.base.file != nil && r.base.restore == noRestore && r.rewoundFrom == 0
	if !isReplayed || !r.base.hasAllRecords() {
		return ""
	}

	var sign string
	switch {
	case r.lacksOwnMember():
		sign = "it doesn't know the WAL's member"
	case r.isContradicted, r.files.log.hasStrayPut(r.base):
		sign = "their last writes differ"
	case !r.belongs && r.lacksAllUpdates():
		sign = "none of the WAL's updates fits it"
	default:
		return ""
	}
	return fmt.Sprintf("nothing proves that %s and the WAL are from the same cluster, and %s", r.base.name(), sign)
}

func (r *replay) lacksOwnMember() bool {
	w := r.files.findWALBeside(r.base)
	if w == nil || w.member == 0 || len(r.state.buckets["members"]) == 0 {
		return false
	}
	return !r.state.knowsOneOf(map[string][]byte{fmt.Sprintf("%x", w.member): nil})
}

// hasStrayPut looks at a database of which the log lacks a recent put. In one history, that put is older than the entries
// that lead to the database. So each of those has either left one of the later records, or failed. A stray one has left none.
func (l *raftLog) hasStrayPut(d *database) bool {
	_, lacking := l.trace(d, d.index)
	if lacking == 0 || lacking < d.compacted || d.suspects[lacking] {
		return false
	}

	later := map[uint64]bool{}
	for _, r := range slices.Backward(d.records) {
		if r.revision < lacking {
			break
		}
		later[r.sum] = true
		later[r.key] = true // see addPut
	}

	explained := map[uint64]bool{} // by index, because a transaction may have puts in both branches
	for _, p := range l.puts {
		if later[p.sum] {
			explained[p.index] = true
		}
	}
	return slices.ContainsFunc(l.puts, func(p put) bool {
		return p.index <= d.index && !explained[p.index] && l.reach(p.index) >= d.index
	})
}

// lacksAllUpdates tells whether clients have updated keys at revisions that they had seen, and the result has none of that.
func (r *replay) lacksAllUpdates() bool {
	l := r.files.log
	isOfUpdate := func(one record) bool {
		index := l.findPut(one, r.index)
		return one.version > 1 && index > 0 && l.at(index).isUpdate
	}
	hasUpdates := slices.ContainsFunc(l.entries, func(e entry) bool {
		return e.isUpdate && e.index <= r.index && l.reach(e.index) >= r.index
	})
	return hasUpdates && !slices.ContainsFunc(r.added, isOfUpdate) && !slices.ContainsFunc(r.base.records, isOfUpdate)
}
