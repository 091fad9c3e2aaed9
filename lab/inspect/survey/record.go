package survey

import (
	"strings"

	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
)

// Record is all that is known of one member, whichever way it was reached.
type Record struct {
	PID int // 0 if it does not run; see also SomePID
	// Wanted says that it should run. An old unit that is disabled is there, but it is not wanted.
	Wanted bool
	// Starting says that its supervisor is active, although no process of etcd was found. Restarting says why: etcd has
	// ended, and will be started again.
	Starting, Restarting bool
	Exit                 string      // how its process has ended, if its supervisor tells that
	Cause                cause.Cause // why it doesn't run or doesn't answer
	Answer               Answer

	// Problem says why its host, its settings or its files could not be read.
	Problem string
	// Lost says that it is on none of the hosts that were given, and that the others can't reach it.
	Lost bool

	// Member and Cluster are the IDs of its member and of the cluster, from its answer or from its data.
	Member, Cluster string
	// Members is the list of all, and may be that of long ago if it did not answer.
	Members []etcd.Listed
	// Split is set if its host disagrees with others of its cluster.
	Split *Split

	Data   Presence
	Stored datadir.DataFiles // if it doesn't serve
	// Only is what it has that the serving members never had.
	Only     string
	Volatile Volatile `json:",omitzero"`

	// Links are its connections to its peers, as far as they were tried.
	Links []Link `json:",omitempty"`
}

// IsReachable tells whether the member has answered a client, if only by asking for a login.
func (r *Record) IsReachable() bool { return r.Answer.Status.Up || r.Answer.Refusal == etcd.NeedsLogin }

// Revision is that of its answer or of its database. It is 0 if neither is known.
func (r *Record) Revision() int64 { return max(r.Answer.Status.Revision, r.Stored.Revision) }

// SomePID stands for a process that runs, or may, and whose ID is not known.
const SomePID = -1

// Presence says whether something is there.
type Presence string

// The zero Presence means that it is unknown.
const (
	Present Presence = "present"
	Missing Presence = "missing"
)

// Volatile says why a stop would destroy data of a running server. It is zero if the data stays.
type Volatile struct {
	Why      string // continues "because"
	Fix      string // a sentence about what to do once there is a snapshot
	Database string // where the host can read it meanwhile
}

// HasFailed tells that a stopped server has ended with an error.
func (r *Record) HasFailed() bool {
	return r.Cause.IsFound() || strings.HasPrefix(r.Exit, "exit ") && r.Exit != "exit 0"
}
