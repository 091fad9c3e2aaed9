package survey

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Cluster is the survey of one cluster. One that no Reader has made counts as complete, as in a test.
type Cluster struct {
	Records Records // one for each node, in their order
	// WantsAll says that a host is among them only if it is meant to be a member. A lab also has spare ones.
	WantsAll bool

	// Serves says that a linearizable read has worked. MayBeSlow says that it has not, although most members have a leader.
	Serves, MayBeSlow bool
	// List is the member list that a quorum agrees on. Unlisted says why there is none.
	List     etcd.Membership
	Unlisted error
	Alarms   []string // such as "NOSPACE of 8e9e05c52164694d"

	// Moves are the new addresses of hosts. Stranded says that the old ones no longer work.
	Moves    []address.Change
	Stranded bool

	// Split has no sides if the hosts agree. RunningSplit compares only the members that answer, and StoredSplit also the
	// files of members that follow one leader.
	Split, RunningSplit, StoredSplit Split
	// Histories is the result of FindHistories, once a plan has asked for it.
	Histories Split
	Rounds    []HashRound
	// Rebuilds are those that etcdrill remembers, the oldest first. They are from its journals, so a Reader's caller sets them.
	Rebuilds []Rebuild

	supplied map[need]bool
	pending  []need
}

// HashRound is one comparison of the data of members that serve.
type HashRound struct {
	Members []string
	Hashes  []etcd.Hash
	Failure error
}

// Part is a part of a survey that is read only if it is required.
type Part int

// These parts are about the whole cluster. The comments name the fields that they fill.
const (
	Quorum       Part = iota // Serves, MayBeSlow
	List                     // List, Unlisted; members get some seconds to answer
	Alarms                   // Alarms
	Addresses                // Moves, Stranded
	Sides                    // Split, and Files of the members that don't answer
	RunningSides             // RunningSplit
	storedSides              // StoredSplit
	Overlaps                 // Record.Overlaps, and all Logs
	hashes                   // Rounds
	Links                    // Record.Links, among the members for which it is required
)

// These parts are about single members.
const (
	Host       Part = iota + Links + 1 // its process, Config, HasConfig, HasDir, Unmovable, Identity
	Files                              // Host, Stored, Cause, Volatile, and the Log of one that is stopped
	Logs                               // Files, Log
	Steadiness                         // Host, Restarting: a process gets some seconds to end
	OwnList                            // Members, Configured
	Outline                            // Outline
	V2Keys                             // V2Keys
	Joined                             // Joined
	Room                               // Space
	Program                            // Host, Equipment.Binary
	UploadRoom                         // Equipment.Uploads
	PeerTrust                          // Equipment.PeerCAs
	Supplies                           // Host, all of Equipment
	content                            // Keys, LastKey, Values
	entries                            // Entries
	difference                         // Differences
	outlived                           // Outlived
)

// need is a part with its arguments.
type need struct {
	part    Part
	members string // joined by separator
	other   string // the member to compare with, or the ID of a rebuilt cluster
	after   uint64 // an index of the log
	limit   time.Duration
}

const separator = "\x00"

var errNotRead = errors.New("the survey lacks a part that is needed")

func (s *Cluster) require(needs ...need) error {
	needs = slices.DeleteFunc(needs, func(n need) bool { return s.supplied == nil || s.supplied[n] })
	if len(needs) == 0 {
		return nil
	}
	if s.pending == nil {
		s.pending = needs
	}
	return errNotRead
}

func listNeeds(part Part, members Records) (needs []need) {
	if part < Host {
		return []need{{part: part, members: strings.Join(members.Names(), separator)}}
	}
	for _, r := range members {
		needs = append(needs, need{part: part, members: r.Name})
	}
	return needs
}

// Require returns an error if a part has not been read. Whatever is decided after that doesn't count, see Reader.Supply.
func (s *Cluster) Require(part Part, members ...*Record) error {
	return s.require(listNeeds(part, members)...)
}

// RequireEntries is Require for the entries of a member's log after an index.
func (s *Cluster) RequireEntries(r *Record, after uint64) ([]datadir.Entry, error) {
	later := slices.DeleteFunc(slices.Clone(r.Entries), func(e datadir.Entry) bool { return e.Index <= after })
	return later, s.require(need{part: entries, members: r.Name, after: after})
}

// RequireDifference is Require for the comparison of a member with one that serves. It uses their hashes, if they were read before.
func (s *Cluster) RequireDifference(r *Record, serving string) (Difference, error) {
	if s.Records.Find(serving) == nil {
		return Difference{Has: datadir.OnlyCopy{Unknown: "no other member serves"}}, nil
	}
	return r.Differences[serving], s.require(need{part: difference, members: r.Name, other: serving})
}

// CompareLimit is how long etcdrill waits for data that can be compared. Members may be in the middle of a compaction, or behind.
const CompareLimit = time.Minute

// RequireHashes is Require for the hashes of members at one place in the log. It also fails if they can't be compared within the limit.
func (s *Cluster) RequireHashes(members []string, limit time.Duration) ([]etcd.Hash, error) {
	found, err := s.findHashes(members)
	if err == nil {
		return found, nil
	}
	return nil, cmp.Or(s.require(need{part: hashes, members: strings.Join(members, separator), limit: limit}), err)
}

func (s *Cluster) findHashes(members []string) ([]etcd.Hash, error) {
	failure := etcd.ErrNotComparable
	for _, round := range s.Rounds {
		switch {
		case slices.ContainsFunc(members, func(name string) bool { return !slices.Contains(round.Members, name) }):
		case round.Failure != nil:
			failure = round.Failure
		default:
			return slices.DeleteFunc(slices.Clone(round.Hashes), func(h etcd.Hash) bool { return !slices.Contains(members, h.Node.Name) }), nil
		}
	}
	return nil, failure
}

// Look has the answers of all nodes.
func (s *Cluster) Look() (look []lab.Status) {
	for _, r := range s.Records {
		look = append(look, r.Answer.Status)
	}
	return look
}

// HasHash tells whether the data that a member serves has been compared.
func (s *Cluster) HasHash(member string) bool {
	found, _ := s.findHashes([]string{member})
	return len(found) > 0
}
