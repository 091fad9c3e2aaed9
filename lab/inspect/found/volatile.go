package found

import (
	"cmp"
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// ReadVolatile sets Volatile.
func (s *Server) ReadVolatile(ctx context.Context, h lab.Host) error {
	if s.PID <= 0 {
		return nil
	}
	const (
		fleeting = ", and exists only as long as the process runs"
		fix      = "Once that has worked, stop etcd yourself, and don't start it again"
	)
	deleted, err := datadir.FindDeleted(ctx, h, s.PID)
	s.Volatile = s.Supervision.Volatile
	switch {
	case s.Volatile.Why != "":
	case deleted.Database != "":
		s.Volatile = survey.Volatile{Why: "its database file was deleted" + fleeting, Fix: fix}
	case deleted.WAL:
		s.Volatile = survey.Volatile{Why: "its WAL was deleted" + fleeting, Fix: fix}
	default:
		return err
	}
	s.Volatile.Database = cmp.Or(deleted.Database, datadir.DatabasePath(s.DataDir))
	return nil
}

// readVolatileMembers is for a server on deleted files that doesn't tell its members, because a login needs a quorum.
func (s *Server) readVolatileMembers(ctx context.Context, h lab.Host) {
	if len(s.Members) == 0 && s.ReadVolatile(ctx, h) == nil && s.Volatile.Why != "" {
		s.Members, _ = datadir.ReadMembers(ctx, s.Node(h), s.Volatile.Database) // they stay unknown
	}
}

// DataMounts yields the data directory and the WAL directory as etcd sees them, each with the mount that has it.
func (s *Server) DataMounts(yield func(dir string, m Mount) bool) {
	if s.Settings.DataDir == "" {
		return
	}
	for _, dir := range []string{s.Settings.DataDir, s.dirOf("wal-dir")} {
		if !yield(dir, findMount(s.Mounts, dir)) {
			return
		}
	}
}
