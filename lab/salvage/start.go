package salvage

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
)

// locateBase returns the entry after which a replay starts: the one that made the last revision of the base, if that
// can be told. found is false if the log has no trace of it. It also notes whether that ties the base to the log.
func (r *replay) locateBase(ctx context.Context) (from uint64, found bool, err error) {
	l := r.files.log
	upTo := r.state.index
	mayHaveLaterRecords := r.base.source == FromScan || r.base.overtaken || r.base.revision() > r.base.lastOwn
	mayBeAhead := !r.base.hasAllRecords() && (upTo == 0 || mayHaveLaterRecords)
	if mayBeAhead {
		upTo = l.last()
	}

	members, closed := l.countMembers()
	hasOwnEnd := closed == members && r.files.isBesideWAL(r.base)
	isExact := false
	if !mayBeAhead || hasOwnEnd && l.reach(r.state.index) == l.last() {
		if upTo, isExact, err = r.findLatestEnd(ctx, upTo); err != nil {
			return 0, false, err
		}
	}

	from, found, err = l.locate(r.base, upTo)
	tied, _ := l.trace(r.base, upTo)
	r.belongs = found && tied
	if isExact {
		return upTo, true, err
	}
	if err != nil || r.base.hasAllRecords() {
		return from, found, err
	}

	// A replay from too early would put old values over newer ones.
	previous, last := l.findAnchors(r.base)
	earliest, err := l.findEarliestEnd(r.base, last)
	if err != nil || !mayBeAhead {
		return max(from, min(earliest, upTo)), found, err
	}

	from = max(from, earliest)
	end := l.reach(max(from, r.state.index))
	if hasOwnEnd && end == l.last() {
		return from, found, nil
	}

	r.unplaced, err = l.findUnplaced(r.base, previous, end) // the last anchor may itself be from a lost entry
	if r.unplaced > 0 && l.lacksLastPut(r.base, previous, end) {
		from = end
	}
	return from, found, err
}

// findLatestEnd returns the last index up to a limit that the records of the base can have reached. Their last
// change doesn't tell that if clients have asked for it more than once. isExact says that this very entry made it.
func (r *replay) findLatestEnd(ctx context.Context, upTo uint64) (end uint64, isExact bool, err error) {
	l := r.files.log
	known, _ := l.findAnchors(r.base)
	sources, err := l.listLastSources(r.base, known.index, upTo)
	if err != nil || len(sources) == 0 {
		return upTo, false, err
	}
	if len(sources) == 1 && known.index > 0 {
		hasLastRevision := len(r.base.at(r.base.revision())) > 0 // a compaction may have removed it
		if hasLastRevision && l.reach(known.index) >= upTo {
			return sources[0], true, nil
		}
		return upTo, false, nil
	}

	if r.canRetrace(known, upTo) {
		if end, err = r.files.retrace(ctx, r.base, known, upTo); end > 0 || err != nil {
			return end, true, err
		}
	}

	for {
		lacked, err := l.findLacked(r.base, known.index, upTo)
		if lacked == 0 || err != nil {
			return upTo, false, err
		}
		if r.base.hasChecksum() { // it has no old page, so it may be of another history
			r.isContradicted = true
			return upTo, false, nil
		}
		upTo = lacked - 1
	}
}

// canRetrace needs the history since an anchor. Alarms and permissions have none, so what was refused then must be refused now.
func (r *replay) canRetrace(from anchor, upTo uint64) bool {
	l := r.files.log
	if from.index == 0 || from.revision < r.base.compacted {
		return false
	}
	permitsMore := func(e entry) bool { return e.permitsMore && e.index <= upTo }
	return !slices.ContainsFunc(l.after(from.index), permitsMore)
}

// listLastSources lists up to two entries between two indexes that can have made the last revision of a database.
func (l *raftLog) listLastSources(d *database, after, upTo uint64) (sources []uint64, err error) {
	if len(d.records) == 0 {
		return nil, nil
	}
	if last := d.records[len(d.records)-1]; !last.isDeletion() {
		for index := l.findPut(last, upTo); index > after && len(sources) < 2; index = l.findPut(last, index-1) {
			sources = append(sources, index)
		}
		return sources, nil
	}

	key, lease, err := d.findLastDeletion()
	for _, e := range l.after(after) {
		if e.index > upTo || len(sources) == 2 || err != nil {
			break
		}
		if e.kind != write && e.kind != revoke {
			continue
		}
		var request *pb.InternalRaftRequest
		if request, err = e.request(); mayDelete(request, key, lease) {
			sources = append(sources, e.index)
		}
	}
	return sources, err
}
