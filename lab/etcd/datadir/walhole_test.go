package datadir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

func TestOnlyLaterSavesTellAHoleFromAPowerCut(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		later string // the records after the lost sector: e is an entry, E a large one, and s a state
		want  bool
	}{
		"nothing follows":           {},
		"the rest of the same save": {later: "eees"},
		"a state that had no sync":  {later: "ses"},
		"a synced save":             {later: "ese", want: true},
		"large entries":             {later: "EsE", want: true},
	} {
		var w journal
		w.add(wal.CrcType, nil)
		for i, kind := range "esM" + c.later {
			index := uint64(i + 1)
			if kind == 's' {
				w.add(wal.StateType, &raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(1))})
				continue
			}
			value := strings.Repeat(string(kind), map[rune]int{'e': 9, 'M': 2000, 'E': 2 * walBuffer}[kind])
			w.addEntry(1, index, raftpb.EntryNormal, Marshal(t, &pb.InternalRaftRequest{Put: &pb.PutRequest{Value: []byte(value)}}))
		}
		file := slices.Concat(w.data, make([]byte, 10_000))
		clear(file[512:1024])

		var read logReader
		if err := read.add(bytes.NewReader(file)); err != nil || read.hasHole != c.want || read.end.Index != 1 {
			t.Errorf("%s: a hole %t, the end %s, %v", name, read.hasHole, read.end, err)
		}
	}
}

func TestAHoleIsDamageOnlyInFilesThatNobodyWrites(t *testing.T) {
	t.Parallel()
	logs, err := SeedWAL(settings.Join{Cluster: map[string]string{"m1": "http://192.0.2.1:2380"}, Token: "t", State: settings.StateNew})
	testenv.Must(t, err)
	var later journal
	for index := range uint64(2) {
		later.addEntry(1, index+5, raftpb.EntryNormal, Marshal(t, &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte("k")}}))
		later.add(wal.StateType, &raftpb.HardState{Term: new(uint64(1)), Vote: new(uint64(0)), Commit: new(uint64(1))})
	}
	m := &lab.Node{Name: "m1", Host: testenv.Host{}, Etcd: lab.Etcd{DataDir: t.TempDir()}}
	file := filepath.Join(UsualWAL(m.Etcd.DataDir), filepath.Base(FirstWAL))
	testenv.Must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	zeros := make([]byte, 1024)
	testenv.Must(t, os.WriteFile(file, slices.Concat(logs["m1"], zeros, later.data, zeros), 0o600))

	if _, err := ReadStoredLog(t.Context(), m); err != nil {
		t.Errorf("while etcd may write: %v", err)
	}
	if _, err := (DataFiles{}).ReadStoppedLog(t.Context(), m); !errors.Is(err, ErrDamagedWAL) {
		t.Errorf("after a stop: got %v, want %v", err, ErrDamagedWAL)
	}
}
