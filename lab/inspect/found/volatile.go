package found

import (
	"cmp"
	"context"
	"fmt"
	"strings"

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
	s.Volatile = s.findVolatileMount()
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

// findVolatileMount is about Pods and units. A Docker container keeps its layer when it stops, and whyFixed keeps it from being recreated.
func (s *Server) findVolatileMount() survey.Volatile {
	if s.Settings.DataDir == "" || s.InContainer() {
		return survey.Volatile{}
	}
	for _, dir := range []string{s.Settings.DataDir, s.dirOf("wal-dir")} {
		m := findMount(s.mounts, dir)
		isOwnLayer := m.inside == "/" && m.host != "/"
		isImageVolume := strings.Contains(m.host, "/io.containerd.grpc.v1.cri/containers/")
		mount := fmt.Sprintf("Once that has worked, add a hostPath volume with the mountPath %s to %s", dir, cmp.Or(s.Manifest, "its Pod"))
		switch {
		case s.InPod && (isOwnLayer || isImageVolume):
			return survey.Volatile{Why: dir + " is not on a volume, and exists only in its container", Fix: mount}
		case strings.Contains(m.host, "/kubernetes.io~empty-dir/"):
			return survey.Volatile{Why: dir + " is on an emptyDir volume, which is deleted with its Pod", Fix: mount}
		case strings.Contains(m.host, "/systemd-private-"):
			return survey.Volatile{Why: dir + " is in the PrivateTmp of its unit", Fix: "Once that has worked, give it another directory"}
		}
	}
	return survey.Volatile{}
}
