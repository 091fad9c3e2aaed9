package etcd_test

import (
	"io"
	"log"
	"testing"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// TestOnlyVoterReadsTooEarly shows FE51 with raft alone. It passes while raft has
// this bug, which docs/found.md describes.
func TestOnlyVoterReadsTooEarly(t *testing.T) {
	// The member has stored entry 2, and the removed leader has acknowledged it to
	// a client. The member only knows that entry 1 is committed.
	store := raft.NewMemoryStorage()
	err := store.ApplySnapshot(&raftpb.Snapshot{Metadata: &raftpb.SnapshotMetadata{
		Index: new(uint64(1)), Term: new(uint64(1)), ConfState: &raftpb.ConfState{Voters: []uint64{1}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	if err := store.Append([]*raftpb.Entry{{Index: new(uint64(2)), Term: new(uint64(1)), Data: []byte("x")}}); err != nil {
		t.Fatal(err)
	}
	if err := store.SetHardState(&raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(1))}); err != nil {
		t.Fatal(err)
	}
	node, err := raft.NewRawNode(&raft.Config{
		ID: 1, Storage: store, ElectionTick: 10, HeartbeatTick: 1, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 1,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Campaign(); err != nil {
		t.Fatal(err)
	}

	var reads []uint64
	asked := false
	for node.HasReady() {
		ready := node.Ready()
		for _, r := range ready.ReadStates {
			reads = append(reads, r.Index)
		}
		if err := store.Append(ready.Entries); err != nil {
			t.Fatal(err)
		}
		if !asked && node.BasicStatus().RaftState == raft.StateLeader {
			asked = true
			node.ReadIndex([]byte("read")) // while the first entry of the new term is being stored
		}
		node.Advance(ready)
	}
	if committed := node.BasicStatus().GetCommit(); committed != 3 {
		t.Fatalf("committed %d, expected 3: the acknowledged entry and that of the new term", committed)
	}
	if len(reads) != 1 || reads[0] != 1 {
		t.Errorf("read at index %d, expected [1]: if raft is fixed, correct docs/found.md", reads)
	}
}
