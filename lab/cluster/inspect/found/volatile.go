package found

import (
	"cmp"
	"context"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// ReadVolatile sets Volatile.
func (s *Server) ReadVolatile(ctx context.Context, h lab.Host) error {
	if s.PID <= 0 || s.hasReadVolatile {
		return nil
	}
	deleted, err := survey.FindDeleted(ctx, s.Node(h), s.PID)
	s.hasReadVolatile = err == nil
	if s.Supervision.Volatile.Why == "" {
		s.Volatile = cmp.Or(deleted, s.findInRuntimeDirectory())
		return err
	}
	s.Volatile = s.Supervision.Volatile
	s.Volatile.Database = cmp.Or(deleted.Database, datadir.DatabasePath(s.DataDir))
	return nil
}

// findInRuntimeDirectory finds data in a directory that systemd deletes whenever the unit stops. That is also where a relative
// or default data-dir ends up if the unit has its WorkingDirectory there.
func (s *Server) findInRuntimeDirectory() survey.Volatile {
	if s.unit["RuntimeDirectoryPreserve"] == "yes" {
		return survey.Volatile{}
	}
	for name := range strings.FieldsSeq(s.unit["RuntimeDirectory"]) {
		name, _, _ = strings.Cut(name, ":") // The rest names a symbolic link to it.
		for _, dir := range []string{s.DataDir, s.WALDir} {
			if strings.HasPrefix(strings.TrimPrefix(path.Clean(dir), "/var")+"/", path.Join("/run", name)+"/") {
				return survey.Volatile{
					Why: dir + " is in the RuntimeDirectory of its unit, which systemd deletes at each stop",
					Fix: "Once that has worked, set RuntimeDirectoryPreserve=yes in its unit, run systemctl daemon-reload, " +
						"and move the data out of /run, which a reboot empties",
					Database:   datadir.DatabasePath(s.DataDir),
					CanPutBack: true,
				}
			}
		}
	}
	return survey.Volatile{}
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
