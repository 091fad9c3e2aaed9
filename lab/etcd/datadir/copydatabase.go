package datadir

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// CopyDatabase copies the database of a member that does not run, or that has no leader, into an empty file
// here. It is a snapshot then. Nothing is put on the host. missing are the changes that only the log of the
// member has: it does not know whether they were committed, or it ended before it had written them.
func CopyDatabase(ctx context.Context, m *lab.Node, to *os.File) (missing []Entry, err error) {
	const tries = 5
	for range tries {
		before, err := openStoredDatabase(ctx, m, m.Etcd.DataDir)
		if err != nil {
			return nil, err
		}
		if _, err := to.Seek(0, io.SeekStart); err != nil {
			return nil, err
		}
		if err := to.Truncate(0); err != nil {
			return nil, err
		}
		sum := sha256.New()
		if err := m.Host.Get(ctx, path.Join(m.Etcd.DataDir, "member", "snap", "db"), io.MultiWriter(to, sum)); err != nil {
			return nil, fmt.Errorf("database of %s: %w", m.Name, err)
		}
		if _, err := to.Write(sum.Sum(nil)); err != nil {
			return nil, err
		}
		after, err := openStoredDatabase(ctx, m, m.Etcd.DataDir)
		if err != nil {
			return nil, err
		}
		if after.last != before.last {
			continue // the copy may have pages of two transactions
		}
		applied, err := after.applied()
		if err != nil {
			return nil, err
		}
		entries, err := ReadEntries(ctx, m, applied+1)
		return slices.DeleteFunc(entries, func(e Entry) bool { return e.Index <= applied || !e.IsChange() }), err
	}
	return nil, errors.New("the database of " + m.Name + " keeps changing, so it can't be copied")
}
