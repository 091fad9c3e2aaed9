package lab

import (
	"strings"
)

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

// Need is what a change must be able to do to the members.
type Need int

// The needs, from the most to the least. So a change that declares none is refused under any Restriction.
const (
	NeedSettings Need = iota // give them other settings
	NeedRejoin               // make one a new member of its own cluster
	NeedRestore              // replace the data of all
	NeedRestart              // stop and start them
	NeedRequests             // only send them requests
)

// Meets tells whether the member can take part in a change.
func (r Restriction) Meets(need Need) bool {
	switch need {
	case NeedRequests:
		return true
	case NeedRestart:
		return !r.NoRestart
	case NeedRestore:
		return !r.NoRestore
	case NeedRejoin:
		return !r.NoReconfigure || r.CanRejoin
	}
	return !r.NoReconfigure
}

// IsRestricted tells whether a member has a Restriction. Then RefuseUnmet decides about operations, and not CapChange.
func (c *Cluster) IsRestricted() bool { return c.RefuseUnmet(NeedSettings) != nil }

// RefuseUnmet returns a *Failure if a member can't take part in a change.
func (c *Cluster) RefuseUnmet(need Need) error {
	for _, m := range c.Nodes {
		if !m.Etcd.Restriction.Meets(need) {
			return Failf("%s: %s", m.Name, m.Etcd.Restriction.Why)
		}
	}
	return nil
}

// HasFixedConfig tells that Etcd.Config is a container's own file, which must stay as it is when its member joins again.
func (n *Node) HasFixedConfig() bool {
	return n.Etcd.Restriction.CanRejoin && !strings.HasPrefix(n.Etcd.Config, n.Host.Dir()+"/")
}
