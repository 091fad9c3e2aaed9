package salvage

import (
	"bytes"
	"context"
	"slices"
)

// checkRoot finds an old page in the place of the root of the keys. No branch vouches for that page, so a leaf or a
// lower branch passes for the whole tree, and the keys beside it look compacted. Such a tree also ends too early, and
// only then is the file searched for the rest.
func (d *database) checkRoot(ctx context.Context) {
	if d.isProven() || d.source == FromScan || d.compacted == 0 || len(d.records) == 0 {
		return
	}
	first, last := d.records[0], d.records[len(d.records)-1]
	var lost []Range
	if last.revision < d.compacted && !mergeRanges(d.holes).contain(d.compacted) {
		// Older releases leave a sound tree like that, if the compacted revision is a deletion and the last one.
		survives := func(r record) bool { return r.revision > d.compacted || r.revision == d.compacted && r.version > 0 }
		if d.lacksEnd() || slices.ContainsFunc(scanRecords(ctx, d.file, d.layout), survives) {
			lost = append(lost, Range{last.revision, endless})
		}
	}
	if (lost != nil || d.lacksEnd()) && !mergeRanges(d.holes).contain(first.revision-1) && d.hasSiblingBefore(ctx, first) {
		lost = append(lost, Range{1, first.revision})
	}
	if lost != nil {
		d.holes, d.problems = append(d.holes, lost...), append(d.problems, "the root page of its keys looks outdated")
		d.spare = scanRecords(ctx, d.file, d.layout)
	}
}

func (d *database) lacksEnd() bool { return mergeRanges(d.holes).contain(endless) }

// hasSiblingBefore tells whether the file has a page of the same kind as the root, with only earlier records.
func (d *database) hasSiblingBefore(ctx context.Context, first record) bool {
	t, start := newTree(d.file, d.layout), encodeRevision(first.revision, int64(first.sub))
	for place := uint64(0); place < t.Pages && ctx.Err() == nil; place++ {
		n, _, _ := t.read(place)
		if !n.whole || len(n.elements) == 0 || n.leaf && d.leaves > 1 {
			continue
		}
		key := n.elements[len(n.elements)-1].key
		if _, _, ok := decodeRevision(key); ok && bytes.Compare(key, start) < 0 {
			return true
		}
	}
	return false
}
