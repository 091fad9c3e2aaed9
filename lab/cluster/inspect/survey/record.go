package survey

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Record is all that is known of one member, whichever way it was reached.
type Record struct {
	Name       string `json:",omitempty"` // of its host
	MemberName string `json:",omitempty"` // in its settings
	// PeerURLs are those at which others look for it, and Configured those in its setting initial-cluster.
	PeerURLs, Configured []string `json:",omitempty"`
	// IsReplica says that its platform runs it as one cluster with the other replicas, whomever its settings name.
	IsReplica bool `json:",omitempty"`

	PID int // 0 if it does not run; see also SomePID
	// Wanted says that it should run. An old unit that is disabled is there, but it is not wanted.
	Wanted bool
	// Unfenceable says that its supervisor starts it whether or not it is a member. So it must be one of any new cluster.
	Unfenceable bool `json:",omitempty"`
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
	// Unread is set if a read on its host has failed. Nothing is known of its data then.
	Unread *ReadFailure `json:",omitempty"`
	// Gap says why some detail could not be read. The rest counts.
	Gap string `json:",omitempty"`

	// Member and Cluster are the IDs of its member and of the cluster, from its answer or from its data.
	Member, Cluster string
	// Members is the list of all, and may be that of long ago if it did not answer.
	Members []etcd.Listed
	// Split is set if its host disagrees with others of its cluster.
	Split *Split

	Data   Presence
	Stored datadir.DataFiles // if it doesn't serve
	Free   int64             // bytes on the disk of its data; 0 if unknown
	Size   int64             // bytes of that disk; 0 if unknown
	// Equipment is what its host has for its next start, see ListLacks.
	Equipment Equipment `json:"-"`
	// Only is what it has that the serving members never had.
	Only     KeyNames
	Volatile Volatile `json:",omitzero"`

	AsideDir          string            `json:"-"` // where operations keep its old data
	HasConfig, HasDir bool              `json:",omitempty"`
	Config            settings.Settings `json:"-"`
	// Unmovable says why no operation can move its WAL.
	Unmovable string           `json:",omitempty"`
	Identity  datadir.Identity `json:",omitzero"` // in its WAL
	History   `json:"-"`       // names of keys and hashes of passwords stay out of recorded surveys
	Space     Space            `json:",omitzero"`

	// Links are its connections to its peers, as far as they were tried.
	Links []Link `json:",omitempty"`
	// ClientLinks has its advertised client URLs, if they were tried. Failed is set only where a failure was seen.
	ClientLinks []Link `json:",omitempty"`

	read readings
}

// IsReachable tells whether the member has answered a client, if only by asking for a login.
func (r *Record) IsReachable() bool { return r.Answer.Status.Up || r.Answer.Refusal == etcd.NeedsLogin }

// Revision is that of its answer or of its database. It is 0 if neither is known.
func (r *Record) Revision() int64 { return max(r.Answer.Status.Revision, r.Stored.Revision) }

// KeyNames is a text that names keys of users. A recorded survey has only whether there is one.
type KeyNames string

// MarshalText implements encoding.TextMarshaler.
func (k KeyNames) MarshalText() ([]byte, error) {
	if k == "" {
		return nil, nil
	}
	return []byte("changes of some keys"), nil
}

// SomePID stands for a process that runs, or may, and whose ID is not known.
const SomePID = -1

// ContainedPID stands for a process that was seen to run in a container beside its host. They share the user and the network.
const ContainedPID = -2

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
	// CanPutBack says that etcd starts with its files again once they are written to the same paths, as operations do.
	CanPutBack bool `json:",omitempty"`
}

// HasFailed tells that a stopped server has ended with an error.
func (r *Record) HasFailed() bool {
	return r.Cause.IsFound() || strings.HasPrefix(r.Exit, "exit ") && r.Exit != "exit 0"
}

// ReadFailure says why a host could not be read.
type ReadFailure struct {
	Why      string
	Answered bool // the host has answered, and a command has failed there
	Running  bool // its etcd was seen to run
}

// History is what a member's log and database have, and how that compares with other members. Its maps are by their names.
type History struct {
	Log datadir.Log // empty if it is missing or damaged
	// Overlaps compares its log with the other logs.
	Overlaps map[string]Overlap
	// Differences compares its data with that of members that serve.
	Differences map[string]Difference
	// Entries is the end of its log, see Cluster.RequireEntries. UnreadEntries says why it is missing.
	Entries       []datadir.Entry
	UnreadEntries string
	// Joined has the IDs of the members that its log shows to have joined as learners.
	Joined []string
	// Outlived has the IDs of the rebuilt clusters that were proved to have begun with all that it has.
	Outlived []string

	Outline datadir.Outline
	V2Keys  string // describes them; empty if it has none
	Keys    *int64 // nil if they weren't counted
	LastKey string // that was changed
	// Values is nil unless its whole database was read.
	Values datadir.StoredKeys
}

// Overlap compares a log with another one.
type Overlap struct {
	Known  bool             // the files of both have an entry at the same index
	Shared uint64           // the last entry that both have
	Only   datadir.OnlyCopy // what this log has committed, and the other one lacks
}

// Difference is what a member has that another one never had, and the reverse as far as it is known.
type Difference struct{ Has, Lacks datadir.OnlyCopy }

// Runs tells whether the member has a process, or may have one.
func (r *Record) Runs() bool { return r.PID != 0 }

// HasLog tells whether its log could be read.
func (r *Record) HasLog() bool { return r.Log.End != datadir.Position{} }

// WhyNoLog is for a member of which the part Logs has not given one.
func (r *Record) WhyNoLog() string {
	if r.Unread != nil {
		return r.Unread.Why
	}
	return cmp.Or(r.Unmovable, "its WAL is damaged or missing")
}

// Votes tells whether the member is a voter according to a log.
func (r *Record) Votes(log datadir.Log) bool {
	return slices.ContainsFunc(log.Voters, func(id uint64) bool { return etcd.HexID(id) == r.Identity.Member })
}

// Records is a list of members.
type Records []*Record

// Where lists the members of which something is true.
func (all Records) Where(holds func(*Record) bool) Records {
	return slices.DeleteFunc(slices.Clone(all), func(r *Record) bool { return !holds(r) })
}

// Named lists the members with one of these names.
func (all Records) Named(names ...string) Records {
	return all.Where(func(r *Record) bool { return slices.Contains(names, r.Name) })
}

// Find returns nil if no member has the name.
func (all Records) Find(name string) *Record { return cmp.Or(all.Named(name)...) }

// AreEmpty tells that no database has ever held a key. Such members may have been started on the wrong directory.
func (all Records) AreEmpty() bool {
	return !slices.ContainsFunc(all, func(r *Record) bool { return r.Revision() != 1 })
}

// Names lists their names.
func (all Records) Names() (names []string) {
	for _, r := range all {
		names = append(names, r.Name)
	}
	return names
}

// String joins their names.
func (all Records) String() string { return strings.Join(all.Names(), ", ") }
