package datadir

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/etcdrill/etcdrill/lab"
)

// CopyDatabase copies the database of a member that does not run, or that has no leader, into an empty file
// here. It is a snapshot then. Nothing is put on the host. applied is the last entry of the log that it has.
func CopyDatabase(ctx context.Context, m *lab.Node, file string, to *os.File) (applied uint64, err error) {
	const tries = 5
	for range tries {
		before, err := openDatabaseFile(ctx, m, file)
		if err != nil {
			return 0, err
		}
		if _, err := to.Seek(0, io.SeekStart); err != nil {
			return 0, err
		}
		if err := to.Truncate(0); err != nil {
			return 0, err
		}
		sum := sha256.New()
		if err := m.Host.Get(ctx, file, io.MultiWriter(to, sum)); err != nil {
			return 0, fmt.Errorf("database of %s: %w", m.Name, err)
		}
		if _, err := to.Write(sum.Sum(nil)); err != nil {
			return 0, err
		}
		after, err := openDatabaseFile(ctx, m, file)
		if err != nil {
			return 0, err
		}
		if after.last != before.last {
			continue // the copy may have pages of two transactions
		}
		return after.applied()
	}
	return 0, errors.New("the database of " + m.Name + " keeps changing, so it can't be copied")
}
