package salvage

import (
	"context"
	"crypto/sha256"
	"io"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/ondisk"
)

// readDatabases finds the states in all files from which a replay could start.
func (f *Files) readDatabases(ctx context.Context) error {
	for _, in := range f.stores {
		f.options.Say("reading " + in.name)
		if f.databases = append(f.databases, f.readStore(ctx, in)...); ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if err := f.followRestore(ctx); err != nil {
		return err
	}
	if err := f.compareDatabases(); err != nil {
		return err
	}
	if f.log.fromStart {
		f.databases = append(f.databases, newDatabase(nil, FromStart))
	}
	return nil
}

// readStore reads the last transaction of a file. If that is damaged, it also reads the previous one and the unused pages.
func (f *Files) readStore(ctx context.Context, in *file) (out []*database) {
	metas, layout := readMetas(in), datadir.Meta{PageSize: 4096}
	if len(metas) > 0 {
		layout = metas[0]
	}
	if len(metas) < 2 {
		f.addDamage(in.name, "%s", []string{"it has no valid meta page", "one of its two meta pages is unreadable"}[len(metas)])
	}
	hasChecksum, valid := in.size%sectorSize == sha256.Size && len(metas) > 0, false
	if hasChecksum {
		_, _, invalid := datadir.VerifySnapshot(in.name, io.NewSectionReader(in, 0, in.size))
		if d := newDatabase(in, FromSnapshot); invalid == nil {
			if d.read(ctx, newTree(in, layout)); d.isComplete() {
				return []*database{d}
			}
		}
		valid, metas = invalid == nil, metas[:1]
	}
	layout.Pages = uint64(in.size)/layout.PageSize + 1
	var newest uint64
	layout.Root, newest = f.findNewestRoot(ctx, in, layout)
	for i, m := range metas {
		d := newDatabase(in, []Source{FromDatabase, FromPreviousTransaction}[i])
		d.read(ctx, newTree(in, m))
		d.checkAgainst(f.log)
		if d.overtaken = newest > d.index; d.overtaken && len(d.records) > 0 && d.records[len(d.records)-1].revision < d.compacted {
			d.addHole(Range{1, endless}, "its meta pages are outdated")
		}
		d.checkRoot(ctx)
		if i+1 < len(metas) {
			d.compareRoot(ctx, metas[i+1])
		}
		if hasChecksum && !valid && d.isWhole() {
			d.addHole(Range{1, d.revision()}, "its checksum is wrong")
		}
		if i == 0 && len(d.suspects) > 0 {
			d.problems = append(d.problems, "values look damaged at "+lab.Counted(len(d.suspects), "revision"))
		}
		if i == 0 && !d.isWhole() {
			f.addDamage(in.name, "%s", lab.JoinFirst(d.problems, 3))
		}
		if out = append(out, d); d.isWhole() {
			break
		}
	}
	if len(out) > 0 && out[0].isComplete() {
		return out
	}
	spare := scanRecords(ctx, in, layout.PageSize)
	if len(spare) > 0 && (len(out) == 0 || out[0].incomplete["meta"] || out[0].overtaken) {
		d := newDatabase(in, FromScan)
		d.read(ctx, newTree(in, layout))
		d.holes, d.incomplete["lease"], d.incomplete["auth"] = append(d.holes, Range{d.revision() + 1, endless}), true, true
		out = append(out, d)
	}
	for _, d := range out {
		d.spare = spare
	}
	return slices.DeleteFunc(out, func(d *database) bool { return d.incomplete["meta"] && d.source != FromScan })
}

// findNewestRoot finds the page with the list of buckets that has the highest index, in use or not.
func (f *Files) findNewestRoot(ctx context.Context, in *file, m datadir.Meta) (page, index uint64) {
	const most = 100 // bbolt reuses them at once
	roots, t := 0, newTree(in, m)
	for place := uint64(0); place < m.Pages && roots < most && ctx.Err() == nil; place++ {
		if !ondisk.ListsBuckets(in.read(int64(place*m.PageSize), ondisk.PageHead+ondisk.ElementSize)) {
			continue
		}
		d := newDatabase(in, FromScan)
		t.Root, roots = place, roots+1
		clear(t.used)
		// A restore counts entries anew, and leaves pages with the old numbers.
		if d.readBuckets(t).IsBucket && d.index >= index && (f.log.restoredAt == 0 || d.index <= f.log.last()) {
			page, index = place, d.index
		}
	}
	return page, index
}

// scanRecords finds all records in a file, in pages that are in use or not, whole or not. The file remembers them.
func scanRecords(ctx context.Context, in *file, pageSize uint64) []record {
	if in.scanned != nil {
		return in.scanned
	}
	var whole, torn []record
	t := newScan(in, pageSize)
	for place := range t.Pages {
		if ctx.Err() != nil {
			return nil
		}
		n, _ := t.read(place)
		for _, e := range n.Elements {
			if r, _, ok := decodeRecord(in, e); ok && n.Intact {
				whole = append(whole, r)
			} else if ok {
				torn = append(torn, r)
			}
		}
	}
	in.scanned = sortRecords(append(whole, torn...))
	return in.scanned
}

// sortRecords sorts them, and keeps the first of those at the same place.
func sortRecords(records []record) []record {
	slices.SortStableFunc(records, compareRecords)
	return slices.CompactFunc(records, func(a, b record) bool { return compareRecords(a, b) == 0 })
}
