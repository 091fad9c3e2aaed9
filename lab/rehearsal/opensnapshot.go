package rehearsal

import (
	"context"
	"os"
	"path/filepath"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/exit"
)

// OpenSnapshot finds what is to be rehearsed: a file, or a snapshot of a store,
// unpacked. done deletes what is a copy of it.
func OpenSnapshot(ctx context.Context, e *lab.Env, name, store, identity string) (f *backup.SnapshotFile, done func() error, err error) {
	if store == "" {
		if name, err = filepath.Abs(name); err != nil {
			return nil, nil, err
		}
		if _, err := os.Stat(name); err != nil {
			return nil, nil, exit.Usagef("%s: expected a snapshot file, or with --store its name there", err)
		}
		if f, err = backup.OpenSnapshotFile(ctx, name, identity); err != nil {
			return nil, nil, err
		}
		return f, f.Close, nil
	}
	s, err := backup.OpenStore(e, store)
	if err != nil {
		return nil, nil, exit.Usagef("%s", err)
	}
	file := ""
	found, err := s.Find(ctx, backup.OfData, name)
	if err == nil {
		file, done, err = found.Open(ctx, identity)
	}
	if err != nil {
		return nil, nil, err
	}
	file, err = filepath.Abs(file)
	return &backup.SnapshotFile{Path: file, From: file}, done, err
}
