package backup

import (
	"cmp"
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// Latest is the word for the last backup that the user has saved. It never means an automatic save, which usually has
// the accident in it.
const Latest = "latest"

// findLatest takes the data of a backup as a snapshot only if there is no other snapshot.
func (s Store) findLatest(all []Entry, kind Kind) (Entry, error) {
	for _, k := range []Kind{kind, OfHosts} {
		own := slices.DeleteFunc(slices.Clone(all), func(e Entry) bool { return e.IsAutomatic() || !e.isOfKind(k) })
		if len(own) == 0 {
			continue
		}
		last := own[len(own)-1]
		if other, found := findOtherCluster(own, last); found {
			return Entry{}, lab.Failf("%s could be %s or %s, which don't seem to be from the same cluster. Name one of them",
				Latest, last.Name, other.Name)
		}
		return last, nil
	}
	return Entry{}, missingf("%s has no %s that you saved. An automatic save is used only if you name it", s.Where, cmp.Or(kind, OfHosts))
}

// findOtherCluster finds the last snapshot of another cluster that still saves into the store: one that has done so since
// the predecessor of last.
func findOtherCluster(all []Entry, last Entry) (other Entry, found bool) {
	if !last.hasSample() {
		return other, false
	}
	lineage := newLineage(all)
	predecessor := lineage.parents[last.Name]
	for _, l := range lineage.lines() {
		isOwn := slices.ContainsFunc(l, func(e Entry) bool { return e.Name == last.Name })
		if !isOwn && l.last().Name > predecessor.Name && last.Backup.rivals(l.last().Backup) {
			return l.last(), true
		}
	}
	return other, false
}

// rivals tells whether a backup that b doesn't continue is likely to be from another cluster.
func (b *Backup) rivals(other *Backup) bool {
	if slices.Contains(b.sample.Former, other.Cluster) {
		return false
	}
	isComparable := b.sample.Salt == other.sample.Salt
	return isComparable || b.Cluster != other.Cluster
}

// chooseAmongLabelled takes the last snapshot. But if the last ones are survivors of one cluster, it takes their highest revision:
// a member that was saved later may have been further behind.
func chooseAmongLabelled(oldestFirst []Entry) Entry {
	last := oldestFirst[len(oldestFirst)-1]
	best := last
	for _, e := range slices.Backward(oldestFirst) {
		if !e.isOfSurvivor() || e.Backup.Cluster != last.Backup.Cluster {
			break
		}
		if e.Backup.revision() > best.Backup.revision() {
			best = e
		}
	}
	return best
}

// isOfSurvivor tells that no quorum has confirmed that its data was up to date.
func (e Entry) isOfSurvivor() bool {
	return e.Problem == nil && e.Backup.Data != nil && e.Backup.Data.Floor == 0
}

// FindNewer finds the snapshot or backup with the highest revision in the cluster's own store. Its name is empty unless that is
// above a revision.
func FindNewer(ctx context.Context, e *lab.Env, than int64) (name string, revision int64, err error) {
	store, err := OpenStore(e, "")
	if err != nil {
		return "", 0, err
	}
	all, err := store.List(ctx, "")
	for _, entry := range all {
		if entry.Problem == nil && entry.Backup.revision() > max(than, revision) {
			name = entry.Name
			revision = entry.Backup.revision()
		}
	}
	return name, revision, err
}
