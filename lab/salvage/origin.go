package salvage

import (
	"path"
	"slices"
	"strings"
)

// trace looks for the last puts of a database in the log, up to an index. They tie the two together if the log has all
// of them, or one that was written only once: an application writes the same heartbeat to any cluster. lacking is the
// revision of a put that the log doesn't have, if that ended the search.
func (l *raftLog) trace(d *database, upTo uint64) (tied bool, lacking int64) {
	const enough = 3
	unique := 0
	for _, r := range slices.Backward(d.records) {
		switch {
		case unique == enough:
			return true, 0
		case r.version == 0:
		case l.findPut(r, upTo) == 0:
			return unique > 0, r.revision
		case l.countPuts(r) == 1:
			unique++
		}
	}
	return true, 0
}

// findForeignWrite returns a revision of a database that the log would have if both were of one cluster, or 0.
func (f *Files) findForeignWrite(d *database) int64 {
	logCoversIt := f.log.fromStart && d.index > 0 && f.log.reach(0) >= d.index
	if !logCoversIt || !d.isIntact() || f.isBesideWAL(d) {
		return 0
	}
	_, lacking := f.log.trace(d, d.index)
	return lacking
}

// sharesNothingWith tells whether the log has puts from the time of a whole database, and that has none of them.
// Either they have all failed, or the database is of another history.
func (l *raftLog) sharesNothingWith(d *database) bool {
	overlaps := l.hasPutsUpTo(d.index)
	hasLastPut := slices.ContainsFunc(d.records, func(r record) bool { return r.version > 0 && r.revision >= d.compacted })
	if !overlaps || !hasLastPut || !d.hasAllRecords() {
		return false
	}
	return !slices.ContainsFunc(d.records, l.hasPut)
}

// isBesideWAL tells whether a database is that of a member whose WAL is here. A snapshot in its place was put there by hand.
func (f *Files) isBesideWAL(d *database) bool {
	return d.file == nil || d.source != FromSnapshot && slices.ContainsFunc(f.log.wals, func(w *memberWAL) bool {
		member, ok := strings.CutSuffix(w.name, "wal")
		return ok && path.Dir(d.file.name) == member+"snap"
	})
}
