package rehearsal

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// liveCluster is the cluster that the backups should be of. It is read once.
type liveCluster struct {
	lab.RestoreTest
	db  *datadir.Database
	err error
}

// readLive is called after the source was listed, so the cluster is no older than any of its snapshots.
func (o *BackupTest) readLive(ctx context.Context) *liveCluster {
	if o.live != nil {
		return o.live
	}
	o.live = &liveCluster{}
	if o.live.db, o.live.err = o.ReadLive(ctx); o.live.err == nil {
		describeData(&o.live.RestoreTest, o.live.db)
	}
	return o.live
}

// compare says what a snapshot lacks. isCurrent is true if the cluster has had no write since.
func (l *liveCluster) compare(t *lab.RestoreTest, db *datadir.Database) (_ lab.RestoreCheck, isCurrent bool) {
	const name = "live"
	if l.err != nil {
		return newCheck(name, lab.Error, "the cluster could not be read: %s", l.err), false
	}

	isForeign := compareContinuity(t, &l.RestoreTest, l.db).Verdict == lab.Fail
	difference := backup.DiffData(db, l.db)
	changes := describeChanges(difference)
	switch {
	case isForeign && l.Keys == 0:
		return newCheck(name, lab.Inconclusive, "the cluster has no keys, so nothing shows whether the snapshot is from it"), false
	case isForeign:
		return failed(name, "it is from another cluster: their keys have no common history (revision %d in it, %d in the cluster). "+
			"Check which cluster the backup job saves", t.Revision, l.Revision), false
	case t.Keys > 0 && difference.CountKeys().Gone == int(t.Keys):
		return newCheck(name, lab.Inconclusive, "the cluster has none of its keys, so nothing shows that it is from there: %s", changes), false
	case l.Revision < t.Revision:
		return warned(name, "the cluster is at the earlier revision %d, as after a restore: %s", l.Revision, changes), false
	}

	writes := lab.Counted(int(l.Revision-t.Revision), "write")
	if !shareMembers(t, &l.RestoreTest) { // A restore skips revisions.
		writes = "at most " + writes
	}
	isUnchanged := len(difference.Keys)+len(difference.Access) == 0 // Users and roles change without a new revision.
	return passed(name, "it lacks %s of the cluster: %s", writes, changes), l.Revision == t.Revision && isUnchanged
}

func describeChanges(d backup.DataDifference) string {
	n := d.CountKeys()
	text := fmt.Sprintf("%s added, %s changed, %s gone", lab.Counted(n.Added, "key"), lab.FormatCount(n.Changed), lab.FormatCount(n.Gone))
	if len(d.Access) > 0 {
		text += ", and " + lab.Counted(len(d.Access), "change") + " to users, roles or leases"
	}
	return text
}
