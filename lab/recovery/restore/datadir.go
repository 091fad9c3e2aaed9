package restore

import (
	"context"
	"path"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
)

// isDataDir tells whether File is a directory with a member's database and WAL on a host, such as one that an operation has kept.
func (r *Restore) isDataDir() bool { return r.From != "" && !r.Copy && path.IsAbs(r.File) }

// findDataDir makes such a directory the only source of a salvage. Unlike its database alone, that has all writes in the WAL.
func (r *Restore) findDataDir(ctx context.Context, e *lab.Env) error {
	if !r.isDataDir() {
		return nil
	}
	m, err := e.Node(r.From)
	if err != nil {
		return err
	}
	member := path.Join(r.File, control.MemberFolder)
	there, err := control.PathsExist(ctx, m, path.Join(member, "snap"), path.Join(r.File, "snap"))
	switch {
	case err != nil:
		return err
	case !there[0] && !there[1]:
		return lab.Failf("%s has no etcd data directory at %s. If that is a database file, add `db-copy`", m.Name, r.File)
	case !there[0]:
		member = path.Clean(r.File)
	}

	r.Sources = []string{m.Name}
	r.Instead = &datadir.Place{}
	if member != control.MemberDir(m) { // The member's own data may be in use, and have its WAL elsewhere.
		r.Instead = &datadir.Place{Member: member, WAL: path.Join(member, "wal")}
	}
	if r.Until == "" {
		r.Source = fromSalvage
	}
	return nil
}
