// Package keyspace accounts for every key that a cluster had before a disaster. [Evidence.Judge] reads nothing but its
// evidence, and asks three questions:
//
//   - How far back did the data go (origin.go)? A restore takes all keys back to one revision. The newest write that has
//     survived shows how far the restored state reaches, so whatever is older and gone was not lost by going back.
//   - What happened to each key (account.go)? etcd doesn't record who deleted one, so a deletion is compared with the
//     habits that clients had before the disaster (habits.go, deletions.go).
//   - Is the data the cluster's own (ownership.go)?
package keyspace

import (
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/etcdrill/etcdrill/lab/etcd"
)

// State is a cluster's keys at one revision, with as much of their history as was not compacted.
type State struct {
	Revision  int64
	Compacted int64
	Leases    map[int64]bool

	keys      map[string]version
	deletions []deletion
	batches   map[int64]int // how many keys each revision has deleted
	puts      []int64       // the revisions that have written a value, in order
}

type version struct {
	created, modified int64
	writes            int64
	lease             int64
	sum               uint64
	refreshed         bool // a client has written the same value again, so it would do that in any cluster
}

func (v version) isSameWrite(o version) bool {
	return v.created == o.created && v.modified == o.modified && v.writes == o.writes && v.sum == o.sum
}

type deletion struct {
	key      string
	revision int64
	created  int64 // 0 if the value was compacted
	leased   bool
}

// NewState has no keys yet.
func NewState() *State {
	return &State{Leases: map[int64]bool{}, keys: map[string]version{}, batches: map[int64]int{}}
}

// Apply adds the next change of the history. As in a watch, a deletion has the version 0.
func (s *State) Apply(kv *mvccpb.KeyValue) {
	key := string(kv.Key)
	was, existed := s.keys[key]
	s.Revision = kv.ModRevision
	if kv.Version == 0 {
		delete(s.keys, key)
		s.deletions = append(s.deletions, deletion{key: key, revision: kv.ModRevision, created: was.created, leased: was.lease != 0})
		s.batches[kv.ModRevision]++
		return
	}

	now := version{created: kv.CreateRevision, modified: kv.ModRevision, writes: kv.Version, lease: kv.Lease, sum: etcd.Sum(kv.Value)}
	now.refreshed = existed && was.sum == now.sum
	s.keys[key] = now
	if len(s.puts) == 0 || s.puts[len(s.puts)-1] != kv.ModRevision {
		s.puts = append(s.puts, kv.ModRevision)
	}
}

func (s *State) has(key string) bool {
	_, found := s.keys[key]
	return found
}
