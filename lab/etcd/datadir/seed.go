package datadir

import (
	"encoding/binary"
	"encoding/json"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/lab/etcd/ondisk"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// FirstWAL is the name of the first file of a WAL, below the data directory.
const FirstWAL = "member/wal/0000000000000000-0000000000000000.wal"

// SeedWAL makes the WAL that each member of a new cluster would write at its first
// start. It has the member's identity, and the member list as the first log entries.
// With this file, a cluster starts about a second faster (FE40).
//
// The format is that of all etcd releases since 3.0.
func SeedWAL(j settings.Join) (map[string][]byte, error) {
	cluster, err := founded(j)
	if err != nil {
		return nil, err
	}
	ids := cluster.MemberIDs()
	var entries []*raftpb.Entry
	for i, id := range ids {
		context, err := json.Marshal(cluster.Member(id))
		if err != nil {
			return nil, err
		}
		change, err := proto.Marshal(&raftpb.ConfChange{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: new(uint64(id)), Context: context})
		if err != nil {
			return nil, err
		}
		entries = append(entries, &raftpb.Entry{Type: raftpb.EntryConfChange.Enum(), Term: new(uint64(1)), Index: new(uint64(i + 1)), Data: change})
	}
	out := map[string][]byte{}
	for _, id := range ids {
		w := newJournal(uint64(cluster.ID()), uint64(id))
		for _, e := range entries {
			w.add(wal.EntryType, e)
		}
		// All of it is committed, because all members begin with it.
		w.add(wal.StateType, &raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(len(entries)))})
		if w.err != nil {
			return nil, w.err
		}
		out[cluster.Member(id).Name] = w.data
	}
	return out, nil
}

// JoiningWAL makes the WAL that a member which was added to a cluster has written when it first hears from the leader. It learns
// the leader's URL from that message, and the other members from the log or a snapshot.
func JoiningWAL(cluster, member uint64) ([]byte, error) {
	w := newJournal(cluster, member)
	return w.data, w.err
}

func newJournal(cluster, member uint64) (w journal) {
	w.add(wal.CrcType, nil)
	w.add(wal.MetadataType, &pb.Metadata{NodeID: new(member), ClusterID: new(cluster)})
	w.add(wal.SnapshotType, &walpb.Snapshot{Index: new(uint64(0)), Term: new(uint64(0))})
	return w
}

// journal encodes a WAL file: records, each behind its length, padded to eight
// bytes, with a checksum that covers all records before it.
type journal struct {
	data []byte
	crc  uint32
	err  error
}

func (w *journal) add(kind int64, m proto.Message) {
	rec := &walpb.Record{Type: new(kind)}
	if m != nil {
		if rec.Data, w.err = proto.Marshal(m); w.err != nil {
			return
		}
	}
	w.crc = ondisk.Checksum(w.crc, rec.Data)
	rec.Crc = new(w.crc)
	body, err := proto.Marshal(rec)
	if err != nil {
		w.err = err
		return
	}
	// The uppermost byte of the length says how much of it is padding.
	length, pad := uint64(len(body)), (8-len(body)%8)%8
	if pad > 0 {
		length |= uint64(0x80|pad) << 56
	}
	w.data = binary.LittleEndian.AppendUint64(w.data, length)
	w.data = append(append(w.data, body...), make([]byte, pad)...)
}

// Identities computes the ids of the members of a new cluster (FE1).
func Identities(j settings.Join) (map[string]Identity, error) {
	c, err := founded(j)
	if err != nil {
		return nil, err
	}
	out := map[string]Identity{}
	for _, m := range c.Members() {
		out[m.Name] = newIdentity(uint64(m.ID), uint64(c.ID()))
	}
	return out, nil
}

// founded makes the new cluster as etcd does.
func founded(j settings.Join) (*membership.RaftCluster, error) {
	urls, err := types.NewURLsMap(j.String())
	if err != nil {
		return nil, err
	}
	return membership.NewClusterFromURLsMap(nil, j.Token, urls)
}
