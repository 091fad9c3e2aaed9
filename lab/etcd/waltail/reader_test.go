package waltail

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func newEntry(index, term uint64, request *pb.InternalRaftRequest) *raftpb.Entry {
	data, _ := proto.Marshal(request)
	return &raftpb.Entry{Index: &index, Term: &term, Data: data}
}

func put(key, value string) *pb.InternalRaftRequest {
	return &pb.InternalRaftRequest{Put: &pb.PutRequest{Key: []byte(key), Value: []byte(value)}}
}

// createWAL replaces a directory with a WAL of small files, which etcd's own code writes.
func createWAL(t *testing.T, dir string) *wal.WAL {
	t.Helper()
	wal.SegmentSizeBytes = 100_000
	testenv.Must(t, os.RemoveAll(dir))
	w, err := wal.Create(nil, dir, nil)
	testenv.Must(t, err)
	w.SetUnsafeNoFsync()
	return w
}

func TestReaderFollowsAppendsOverwritesNewFilesAndANewWAL(t *testing.T) {
	seed := testenv.Seed()
	t.Logf("ETCDRILL_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	dir := t.TempDir() + "/wal"
	r := &reader{dir: localDirectory(dir)}
	testenv.Must(t, r.catchUp(t.Context()))
	for range 3 {
		w := createWAL(t, dir)
		var want []lab.LogSpan
		term := uint64(2)
		for range 100 {
			size := 20 + random.IntN(1<<random.IntN(17))
			key := fmt.Sprint(random.Uint64())
			span := lab.LogSpan{Request: fmt.Sprintf("put %s (%s)", key, lab.Counted(size, "byte"))}
			if kept := len(want) - 1 - random.IntN(3); kept > 0 && random.IntN(5) == 0 {
				term++
				span.Replaced = want[kept].Request
				want = want[:kept]
			}
			span.First, span.Last, span.Term = uint64(len(want)+1), uint64(len(want)+1), term
			want = append(want, span)
			entry := newEntry(span.First, term, put(key, strings.Repeat("x", size)))
			testenv.Must(t, w.Save(&raftpb.HardState{Term: new(term)}, []*raftpb.Entry{entry}))
			if random.IntN(3) == 0 {
				continue
			}
			if err := r.catchUp(t.Context()); err != nil || !slices.Equal(r.log.spans, want) {
				t.Fatalf("%v\ngot  %v\nwant %v", err, r.log.spans, want)
			}
		}
		testenv.Must(t, w.Close())
	}
}

type memoryDirectory map[string][]byte

func (d memoryDirectory) list(context.Context) ([]string, error) {
	return slices.Collect(maps.Keys(d)), nil
}

func (d memoryDirectory) read(_ context.Context, name string, offset, size int64) ([]byte, error) {
	length := int64(len(d[name]))
	return d[name][min(offset, length):min(offset+size, length)], nil
}

func TestReaderWaitsForAHalfWrittenRecordAndReportsADamagedOne(t *testing.T) {
	dir := t.TempDir() + "/wal"
	w := createWAL(t, dir)
	testenv.Must(t, w.Save(&raftpb.HardState{Term: new(uint64(2))}, []*raftpb.Entry{newEntry(1, 2, put("color", "blue"))}))
	testenv.Must(t, w.Close())
	whole := testenv.ReadFile(t, dir+"/0000000000000000-0000000000000000.wal")

	growing := make([]byte, len(whole))
	r := &reader{dir: memoryDirectory{"0.wal": growing}}
	for i := range bytes.TrimRight(whole, "\x00") {
		growing[i] = whole[i]
		testenv.Must(t, r.catchUp(t.Context()))
	}
	if want := []lab.LogSpan{{First: 1, Last: 1, Term: 2, Request: "put color blue"}}; !slices.Equal(r.log.spans, want) {
		t.Errorf("got %v, want %v", r.log.spans, want)
	}

	r = &reader{dir: memoryDirectory{"0.wal": bytes.Replace(whole, []byte("blue"), []byte("glue"), 1)}}
	if err := r.catchUp(t.Context()); !errors.Is(err, errDamaged) {
		t.Errorf("a changed value gives %v, %v", r.log.spans, err)
	}
}

func TestStatusCommitsOnlyEntriesThatItIsAbout(t *testing.T) {
	for name, c := range map[string]struct {
		status          lab.Status
		commit, applied uint64
	}{
		"applied":                 {status: lab.Status{Term: 2, Index: 2, Applied: 2}, commit: 2, applied: 2},
		"further than the WAL":    {status: lab.Status{Term: 2, Index: 9, Applied: 9}, commit: 3, applied: 3},
		"committed by a leader":   {status: lab.Status{Role: "leader", Term: 2, Index: 3, Applied: 1}, commit: 3, applied: 1},
		"being replaced":          {status: lab.Status{Role: "follower", Term: 2, Index: 3, Applied: 1}, commit: 1, applied: 1},
		"replaced since the read": {status: lab.Status{Term: 3, Index: 3, Applied: 3}},
		"restored since the read": {status: lab.Status{Cluster: "other", Term: 2, Index: 3, Applied: 3}},
	} {
		log := raftLog{term: 2, spans: []lab.LogSpan{{First: 1, Last: 3, Term: 2}}}
		c.status.Up = true
		if log.addStatus(c.status); log.commit != c.commit || log.applied != c.applied {
			t.Errorf("%s: committed %d, applied %d", name, log.commit, log.applied)
		}
	}
}

func TestOnlyASnapshotFromTheLeaderReplacesTheLog(t *testing.T) {
	for term, wantLast := range map[uint64]uint64{2: 9, 3: 5} {
		log := raftLog{spans: []lab.LogSpan{{First: 1, Last: 9, Term: 2}}}
		if log.addSnapshot(&walpb.Snapshot{Index: new(uint64(5)), Term: &term}); log.lastIndex() != wantLast || log.commit != 5 {
			t.Errorf("after a snapshot of term %d: %+v", term, log)
		}
	}
}

func TestDescriptionsHaveNoPasswordsOrControlCharacters(t *testing.T) {
	for want, request := range map[string]*pb.InternalRaftRequest{
		"auth user add":       {AuthUserAdd: &pb.AuthUserAddRequest{Name: "root", Password: "hunter2"}},
		`put "a\n" "\x1b[2J"`: put("a\n", "\x1b[2J"),
		"test writes":         put("load/1/a", "b"),
		"delete from shop/":   {DeleteRange: &pb.DeleteRangeRequest{Key: []byte("shop/"), RangeEnd: []byte("shop0")}},
		lab.Bookkeeping:       nil,
	} {
		if got := describeEntry(newEntry(1, 2, request)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
