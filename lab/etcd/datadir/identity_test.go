package datadir

import (
	"bytes"
	"slices"
	"strconv"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

func TestWALIdentity(t *testing.T) {
	j := settings.Join{Cluster: map[string]string{"m1": "http://192.0.2.1:2380", "m2": "http://192.0.2.2:2380"}, Token: "t", State: settings.StateNew}
	ids, err := Identities(j)
	if err != nil {
		t.Fatal(err)
	}
	logs, err := SeedWAL(j)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]Identity{ // as journals and backups have them
		"member 2a of cluster 2b":                                    {Member: "2a", Cluster: "2b"},
		"unknown: WAL: it doesn't record which member it belongs to": {Unknown: "WAL: it doesn't record which member it belongs to"},
		"": {},
	} {
		var got Identity
		err := got.UnmarshalText([]byte(text))
		if again, _ := got.MarshalText(); err != nil || got != want || string(again) != text {
			t.Errorf("%q is read as %#v and written as %q: %v", text, got, again, err)
		}
	}
	for _, bad := range []string{"member 2a", "2a of cluster 2b", "unknown: "} {
		if got := new(Identity); got.UnmarshalText([]byte(bad)) != nil || got.IsKnown() || !got.HasData() {
			t.Errorf("%q is read as %#v", bad, got)
		}
	}
	for name, log := range logs {
		got, err := WALIdentity(log[:min(len(log), WALHead)])
		if err != nil || got != ids[name] || got.Member == "0" || got.Cluster == "0" {
			t.Errorf("%s: %v, %v, want %v", name, got, err, ids[name])
		}
	}
	// A cluster that begins knows its voters from the first entries of its log.
	want := slices.Sorted(slices.Values([]uint64{number(ids["m1"]), number(ids["m2"])}))
	if log, ok, err := readLog(logs["m1"]); err != nil || !ok || !slices.Equal(log.Voters, want) {
		t.Errorf("%v, %v, %v, want the voters %v", log, ok, err, want)
	}
	other := j
	other.Token = "u"
	if o, err := Identities(other); err != nil || o["m1"].Cluster == ids["m1"].Cluster || o["m1"].Member == ids["m1"].Member {
		t.Errorf("another token gives %v, %v", o, err)
	}
	for _, bad := range [][]byte{nil, make([]byte, WALHead), logs["m1"][:20], []byte("this is no log of anybody at all")} {
		if id, err := WALIdentity(bad); err == nil {
			t.Errorf("%.20q is of %v", bad, id)
		}
	}
}

func readLog(files ...[]byte) (Log, bool, error) {
	var l logReader
	for _, f := range files {
		if err := l.add(bytes.NewReader(f)); err != nil {
			return Log{}, false, err
		}
	}
	log, ok := l.log()
	return log, ok, nil
}

func TestReadLog(t *testing.T) {
	var w journal
	entry := func(term, index uint64) { w.addEntry(term, index, raftpb.EntryNormal, []byte("x")) }
	change := func(term, index uint64, kind raftpb.ConfChangeType, id uint64) {
		w.addEntry(term, index, raftpb.EntryConfChange, encodeChange(t, kind, id))
	}
	committed := func(term, index uint64) {
		w.add(wal.StateType, &raftpb.HardState{Term: new(term), Vote: new(uint64(0)), Commit: new(index)})
	}
	w.add(wal.CrcType, nil)
	w.add(wal.MetadataType, &pb.Metadata{NodeID: new(uint64(1)), ClusterID: new(uint64(2))})
	head := len(w.data)
	w.add(wal.CrcType, nil) // each file begins with one
	w.add(wal.SnapshotType, &walpb.Snapshot{Index: new(uint64(5)), Term: new(uint64(2)), ConfState: &raftpb.ConfState{Voters: []uint64{3, 1, 2}, Learners: []uint64{9}}})
	entry(2, 6)
	change(2, 7, raftpb.ConfChangeAddNode, 9)
	committed(2, 6)
	seven := len(w.data)
	committed(2, 7)
	promoted := len(w.data)
	w.add(wal.CrcType, nil)
	change(2, 8, raftpb.ConfChangeRemoveNode, 1)
	change(2, 9, raftpb.ConfChangeAddLearnerNode, 8)
	committed(2, 9)
	nine := len(w.data)
	change(2, 10, raftpb.ConfChangeRemoveNode, 2)
	entry(3, 10) // another leader overrules
	committed(3, 10)
	if w.err != nil {
		t.Fatal(w.err)
	}
	for _, c := range []struct {
		files  [][]byte
		end    Position
		voters []uint64
		ok     bool
	}{
		{[][]byte{w.data[:head]}, Position{}, nil, false},
		{[][]byte{w.data[:head], w.data[head:]}, Position{3, 10}, []uint64{2, 3, 9}, true},
		{[][]byte{w.data[:seven]}, Position{2, 7}, []uint64{1, 2, 3}, true},
		{[][]byte{w.data[:promoted]}, Position{2, 7}, []uint64{1, 2, 3, 9}, true},
		{[][]byte{w.data[:nine]}, Position{2, 9}, []uint64{2, 3, 9}, true},
		{[][]byte{w.data[promoted:]}, Position{3, 10}, nil, false},                                                       // the earlier members are unknown
		{[][]byte{append(append([]byte{}, w.data...), make([]byte, 4096)...)}, Position{3, 10}, []uint64{2, 3, 9}, true}, // set aside
		{[][]byte{w.data[:promoted+40]}, Position{2, 7}, []uint64{1, 2, 3, 9}, true},                                     // torn
	} {
		got, ok, err := readLog(c.files...)
		if err != nil || ok != c.ok || got.End != c.end || !slices.Equal(got.Voters, c.voters) {
			t.Errorf("%d files, %d bytes: %v, %v, %v, want %v of %v", len(c.files), len(c.files[0]), got, ok, err, c.end, c.voters)
		}
	}
	if !(Position{1, 9}).Behind(Position{2, 3}) || (Position{2, 3}).Behind(Position{2, 3}) {
		t.Error("positions are compared wrongly")
	}
}

// Entries of 3.5 matter as long as raft has no later snapshot, and when they are
// not overruled.
func TestReadOldLog(t *testing.T) {
	var w journal
	entry := func(term, index uint64, data []byte) { w.addEntry(term, index, raftpb.EntryNormal, data) }
	snapshot := func(index uint64) {
		w.add(wal.SnapshotType, &walpb.Snapshot{Index: new(index), Term: new(uint64(2)), ConfState: &raftpb.ConfState{Voters: []uint64{1}}})
	}
	now := Marshal(t, &pb.InternalRaftRequest{ID: 7, Put: &pb.PutRequest{Key: []byte("k"), Value: []byte("v")}})
	old := []byte("\x08\x01\x12\x03PUT\x1a\x08/0/ident") // a request of the old interface: id, method, path
	wants := func(what string, want uint64) {
		t.Helper()
		if w.err != nil {
			t.Fatal(w.err)
		}
		if log, ok, err := readLog(w.data); err != nil || !ok || log.Old != want {
			t.Errorf("%s: the last old entry is %d, %v, %v; want %d", what, log.Old, ok, err, want)
		}
	}
	snapshot(0)
	entry(2, 1, now)
	entry(2, 2, nil) // a new leader
	wants("none", 0)
	entry(2, 3, old)
	entry(2, 4, now)
	wants("one", 3)
	entry(2, 5, old)
	entry(3, 5, now) // another leader overrules
	wants("one is overruled", 3)
	snapshot(4)
	wants("behind a snapshot", 0)
	entry(3, 6, old)
	wants("and one more", 6)
}

func TestOrderWAL(t *testing.T) {
	wal := func(sequence, index string) string {
		return "000000000000000" + sequence + "-000000000000" + index + ".wal"
	}
	all := []string{wal("0", "0000"), wal("1", "000f"), wal("2", "00a0"), wal("3", "00ff")}
	for snap, want := range map[string][]string{"": all, "0000000000000002-000000000000000e.snap": all, "0000000000000002-00000000000000a0.snap": all[2:],
		"0000000000000001-0000000000000fff.snap": all[3:]} {
		// In any order, with what else lies there.
		names := []string{"/data/member/snap:", snap, "db", all[2], all[0], "0.tmp", all[3], all[1]}
		if got, from := orderWAL(names); !slices.Equal(got, all) || !slices.Equal(got[from:], want) {
			t.Errorf("after snapshot %q: %q from %d on, want %q", snap, got, from, want)
		}
	}
}

func number(id Identity) uint64 {
	n, _ := strconv.ParseUint(id.Member, 16, 64)
	return n
}

func TestEntriesAreReadFromTheFileThatHasTheFirst(t *testing.T) {
	// The third file begins below the second, because a new leader has replaced entries.
	files := []string{"/w/00-10.wal", "/w/01-30.wal", "/w/02-28.wal", "/w/03-40.wal"}
	for index, want := range map[uint64]int{1: 0, 0x27: 0, 0x28: 2, 0x3f: 2, 0x40: 3} {
		if got := findFileOf(files, index); got != want {
			t.Errorf("entry %#x: want file %d, got %d", index, want, got)
		}
	}
}
