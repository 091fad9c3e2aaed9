package state

import (
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Node is the state of a node when an operation was planned.
type Node struct {
	Name   string           // of the node
	Target bool             `json:",omitempty"` // it becomes a member of the restored cluster
	Ran    bool             `json:",omitempty"` // its etcd ran
	Config bool             `json:",omitempty"` // it had a configuration
	Dir    bool             `json:",omitempty"` // it had a data directory
	Away   bool             `json:",omitempty"` // it could not be reached, and is no target
	Old    datadir.Identity `json:",omitzero"`  // the identity in its data
	New    datadir.Identity `json:",omitzero"`  // the identity that the restored data will have
	// End is the index at which its log ended, if the plan relies on the cluster accepting no more writes.
	End uint64 `json:",omitempty"`
}
