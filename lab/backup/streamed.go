package backup

import (
	"context"
	"fmt"
	"os"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// streamSurvivor is copySurvivor for a cluster that was adopted read-only: nothing is put on the host, and so
// no etcd can add what only the log of the member has.
func streamSurvivor(ctx context.Context, e *lab.Env, m *lab.Node, to *Snapshot, dir string) (string, error) {
	var missing []datadir.Entry
	file, err := fill(dir, func(f *os.File) (err error) {
		missing, err = datadir.CopyDatabase(ctx, m, f)
		return err
	})
	if err != nil {
		return file, err
	}
	if n := len(missing); n > 0 {
		e.Note(m.Name, "the snapshot lacks the last %s in the log of this member, from %s on. `recover-quorum` keeps them", lab.Counted(n, "change"), fmt.Sprintf("entry %d (%s)", missing[0].Index, missing[0].What))
	}
	found, d, err := inspect("snapshot of "+m.Name, file, false)
	if err == nil {
		to.fill(d, found.SHA256, found.Size)
	}
	return file, err
}
