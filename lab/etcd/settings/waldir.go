package settings

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// FindSeparateWAL finds the wal-dir of a member on its host. It is empty if the WAL is in the data directory.
func FindSeparateWAL(ctx context.Context, m *lab.Node) (string, error) {
	dir := m.Etcd.WALDir
	if dir == "" {
		return "", nil
	}
	if m.Etcd.Config != "" { // a drill may have removed the setting
		s, err := Read(ctx, m)
		if s.walDir(m) == "" && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return joinRelative(m.Host.Dir(), dir), nil
}

// walDir returns the setting. It is empty if it names the usual place.
func (s Settings) walDir(m *lab.Node) string {
	dir, _ := s.Get("wal-dir").(string)
	data, _ := s.Get("data-dir").(string)
	if joinRelative(m.Host.Dir(), dir) == path.Join(cmp.Or(data, m.Etcd.DataDir), "member", "wal") {
		return ""
	}
	return dir
}

// VerifyWALDir returns a *lab.Failure if the WAL is in a place from which operations can't move it.
func (s Settings) VerifyWALDir(m *lab.Node) error {
	set := s.walDir(m)
	member := path.Join(m.Etcd.DataDir, "member")
	switch {
	case set == "":
		return nil
	case m.Etcd.WALDir == "" || set != cmp.Or(m.Etcd.Started["wal-dir"], m.Etcd.WALDir):
		return lab.Failf("the wal-dir of %s was set to %s after etcdrill had opened the cluster. Change it back, or stop the member, "+
			"move the WAL to %s/wal and remove the setting", m.Name, set, member)
	case strings.HasPrefix(m.Etcd.WALDir, member+"/"):
		return lab.Failf("the wal-dir of %s is inside %s. Stop the member, move the WAL to %[2]s/wal and remove the setting", m.Name, member)
	}
	return nil
}
