package lab

import (
	"cmp"
	"slices"
	"strings"
)

// Target is what follows from the way in which a cluster was named: what may be done there, and what it is called. Surveys,
// plans and steps read this, so that another way to name a cluster needs no change in them.
type Target struct {
	// Adopt has the name, the login and the unit that were given. They are empty for a cluster that etcdrill has created.
	Adopt Adopt
	// Direct has the inventory and the state directory. They are empty if a lab has them.
	Direct Direct
	// Flags select the cluster on a command line. Without any, --lab does.
	Flags []string
	// KeyPrefix keeps the keys of a load apart from those of other clients. It is empty if there are no others.
	KeyPrefix string
	// MemberPrefix makes the name of a node mean its member in a sentence. It is empty unless that name is the host's.
	MemberPrefix string

	// CanWrite says that keys may be written, and commands may change the hosts.
	CanWrite bool
	// CanReadFiles says that the files of the members are within reach, and not just their client ports.
	CanReadFiles bool
	// CanDestroy says that nobody needs the data. It may be deleted, damaged and put under load without a backup.
	CanDestroy bool
	// CanKeepPrograms says that programs which etcdrill starts on the hosts, such as gateways, last as long as the cluster.
	CanKeepPrograms bool
	// CanMove says that hosts may get other addresses than those with which their members are listed.
	CanMove bool
	// HasOutsiders says that hosts, routers and people of which etcdrill knows nothing may have to do with the cluster.
	HasOutsiders bool
	// IsConfined says that the hosts share the memory limit of their members, and that start scripts may delete their data.
	// So copies of the data are made before anything stops, and etcd runs on them on this machine.
	IsConfined bool

	title string
}

// Target is computed and not stored, so that it also holds for labs that an older release has kept.
func (s Spec) Target() Target {
	if s.Adopt == nil {
		return Target{CanWrite: true, CanReadFiles: true, CanDestroy: true, CanKeepPrograms: true, CanMove: s.Leased}
	}

	t := Target{Adopt: *s.Adopt, KeyPrefix: OwnPrefix, CanWrite: !s.Adopt.ReadOnly(), CanReadFiles: true, CanMove: true, HasOutsiders: true}
	if s.Adopt.GameDay {
		t.KeyPrefix = GameDayPrefix
	}
	if s.Adopt.Direct == nil {
		return t
	}

	t.Direct = *s.Adopt.Direct
	t.MemberPrefix = "etcd on "
	t.title = "the cluster"
	t.Flags = []string{"--inventory", t.Direct.Inventory}
	switch {
	case len(t.Direct.Flags) > 0:
		t.Flags = t.Direct.Flags
	case len(t.Direct.Endpoints) > 0:
		t.Flags = []string{"--endpoints", strings.Join(t.Direct.Endpoints, ",")}
		t.CanReadFiles = false
	case t.Direct.Unit != "":
		t.Flags = append(t.Flags, "--unit", t.Direct.Unit)
	}
	if t.Direct.Confined {
		t.MemberPrefix = ""
		t.CanMove = false
		t.IsConfined = true
	}
	return t
}

// NeedsBackupFirst tells that the old data may be gone once the members have started again, so that its backup can't wait.
func (c *Cluster) NeedsBackupFirst() bool {
	return c.Spec.Target().IsConfined || slices.ContainsFunc(c.Nodes, func(m *Node) bool { return m.Etcd.HasStartScript })
}

// HistoryDir is the directory on this machine with the journals, the backups and what else is known of the past.
func (c *Cluster) HistoryDir() string { return cmp.Or(c.Spec.Target().Direct.Dir, c.Dir) }

// Title is what messages call the cluster.
func (c *Cluster) Title() string { return cmp.Or(c.Spec.Target().title, "lab "+c.ID) }

// TargetFlag is the flag that makes a command work on this cluster.
func (c *Cluster) TargetFlag() string { return cmp.Or(Quote(c.Spec.Target().Flags), "--lab "+c.ID) }

// CheckStep says why a step, or a step in it, may not be done to the cluster. It returns nil if it may.
func (t Target) CheckStep(s *Step) error {
	if t.CanDestroy {
		return nil
	}
	return t.Adopt.CheckStep(s)
}
