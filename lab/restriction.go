package lab

import "slices"

// Restriction says what etcdrill can't do to a member, because of the way in which it is run. The zero Restriction allows
// everything. Requests to the member, such as a snapshot or a defragmentation, are never restricted.
type Restriction struct {
	// NoReconfigure says that its settings can't be changed, so it can neither join a cluster nor leave one.
	NoReconfigure bool `json:"noReconfigure,omitempty"`
	// CanRejoin says that it can all the same become a new member of its own cluster, with the settings that it has.
	CanRejoin bool `json:"canRejoin,omitempty"`
	// NoRestore says that its data can't be replaced. It implies NoReconfigure.
	NoRestore bool `json:"noRestore,omitempty"`
	// NoRestart says that it can be neither stopped nor started. It implies NoRestore.
	NoRestart bool `json:"noRestart,omitempty"`
	// Why is the text of a refusal. Its further lines have the commands with which a person can do the work.
	Why string `json:"why,omitempty"`
}

// Allows tells whether the member can take part in an operation, such as "restore".
func (r Restriction) Allows(operation string) bool {
	switch operation {
	case "free-space", "defrag-all", "update-peer-urls", "resume", "rollback":
		return true
	case "readdress", "unsuspend", "start-majority":
		return !r.NoRestart
	case "restore", "backup-restore", "recover-quorum":
		return !r.NoRestore
	case "replace", "grow", "repair":
		return !r.NoReconfigure || r.CanRejoin
	}
	return !r.NoReconfigure
}

// IsRestricted tells whether a member has a Restriction. Then RefuseRestricted decides about operations, and not CapChange.
func (c *Cluster) IsRestricted() bool {
	return slices.ContainsFunc(c.Nodes, func(m *Node) bool { return m.Etcd.Restriction.NoReconfigure })
}

// RefuseRestricted returns a *Failure if a member can't take part in an operation.
func (c *Cluster) RefuseRestricted(operation string) error {
	for _, m := range c.Nodes {
		if !m.Etcd.Restriction.Allows(operation) {
			return Failf("%s: %s", m.Name, m.Etcd.Restriction.Why)
		}
	}
	return nil
}
