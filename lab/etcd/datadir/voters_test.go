package datadir

import (
	"bytes"
	"slices"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// The WAL of etcd 3.4 names no voters in a snapshot. If the leader has sent that, the log lacks the changes before it too.
func TestTheVotersOfEtcd34AreNotGuessedAcrossASnapshot(t *testing.T) {
	sent := &raftpb.SnapshotMetadata{Index: new(uint64(9)), ConfState: &raftpb.ConfState{Voters: []uint64{7, 8}}}
	for name, c := range map[string]struct {
		index uint64
		file  *raftpb.SnapshotMetadata
		want  []uint64
	}{
		"its own snapshot":            {index: 1, want: []uint64{7}},
		"the leader's":                {index: 9},
		"the leader's, with its file": {index: 9, file: sent, want: []uint64{7, 8}},
	} {
		one := new(uint64(1))
		w := newJournal(1, 7)
		w.addEntry(1, 1, raftpb.EntryConfChange, encodeChange(t, raftpb.ConfChangeAddNode, 7))
		w.add(wal.SnapshotType, &walpb.Snapshot{Term: one, Index: &c.index})
		w.add(wal.StateType, &raftpb.HardState{Term: one, Commit: &c.index})

		read := logReader{snapshot: c.file}
		if err := read.add(bytes.NewReader(w.data)); err != nil {
			t.Fatal(err)
		}
		if log, isKnown := read.log(); !slices.Equal(log.Voters, c.want) || isKnown != (c.want != nil) {
			t.Errorf("%s: got %v, known: %t; want %v", name, log.Voters, isKnown, c.want)
		}
	}
}
