package salvage_test

import (
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/ondisk"
)

// purge makes the only WAL file begin at the first entry that is wanted, as if etcd had begun a file there and purged the older ones.
func (w *wreck) purge(isWanted func(*raftpb.Entry) bool) {
	w.edit(w.wals[0], func(data []byte) (out []byte) {
		var crc uint32
		hasBegun := false
		for r, frame := ondisk.DecodeRecord(data); r != nil; r, frame = ondisk.DecodeRecord(data) {
			data = data[frame.Size():]
			var e raftpb.Entry
			if !hasBegun && r.GetType() == wal.EntryType && proto.Unmarshal(r.Data, &e) == nil {
				hasBegun = isWanted(&e)
			}
			if hasBegun || r.GetType() == wal.CrcType || r.GetType() == wal.MetadataType {
				crc = ondisk.Checksum(crc, r.Data)
				r.Crc = &crc
				out = appendFrame(out, must(proto.Marshal(r))(w.t))
			}
		}
		return out
	})
}

func appendFrame(out, record []byte) []byte {
	length := uint64(len(record))
	padding := -length % 8
	if padding > 0 {
		length |= (0x80 | padding) << 56
	}
	out = append(binary.LittleEndian.AppendUint64(out, length), record...)
	return append(out, make([]byte, padding)...)
}

// judgeSound wants all keys of undamaged files, and no doubt that these files could settle.
func (r *recording) judgeSound(t *testing.T, tally map[string]int, paths ...string) {
	t.Helper()
	a := must(salvageFiles(t, 0, paths...))(t)
	untrue, complete := r.judge(t, a)
	isJustified := func(d salvage.Doubt) bool {
		readsCompacted := a.Etcd < "3.7" && strings.Contains(d.Why, "etcd version may have accepted")
		lacksQuorum := len(r.members) > 1 && strings.Contains(d.Why, "last entries were committed")
		return readsCompacted || lacksQuorum
	}
	others := slices.DeleteFunc(slices.Clone(a.Doubts), isJustified)
	if len(others) < len(a.Doubts) && len(a.Unverified) > 0 { // with any doubt, the last one names these keys
		others = others[:len(others)-1]
	}
	if !complete || len(untrue)+len(others)+len(a.Damage) > 0 {
		t.Errorf("sound files: complete: %t, untrue: %q, doubts: %v, damage: %v", complete, untrue, a.Doubts, a.Damage)
	}

	tally["sound"]++
	if a.Exact {
		tally["sound and exact"]++
	}
}

// ETCDRILL_DAMAGED says at how many entries the WAL of each history is made to begin.
//
//test:needs labs old-etcds:all
func TestSoundDirectoryIsExactWhereverItsWALBegins(t *testing.T) {
	t.Parallel()
	shapes := map[string]shape{"guarded, repeats": {guarded: true, repeats: true}}
	cases, err := strconv.Atoi(os.Getenv("ETCDRILL_DAMAGED"))
	if err != nil {
		cases = 6
	} else {
		maps.Copy(shapes, map[string]shape{"login": {login: true}, "repeats": {repeats: true}, "restored": {restored: true, guarded: true}})
	}
	tryOnVersions(t, shapes, func(t *testing.T, bin string, s shape) {
		s.members = 1
		s.requests = 320
		record(t, bin, newRandom(t), s).tryPurges(t, cases)
	})
}

func (r *recording) tryPurges(t *testing.T, cases int) {
	t.Helper()
	w := r.copyMember(t, 1, false)
	whole := trimZeros(must(os.ReadFile(w.wals[0]))(t))
	applied := must(datadir.ReadDatabase(w.db))(t).Index // etcd purges nothing that the database lacks
	tally := map[string]int{}
	for range cases {
		first := applied - r.random.Uint64N(1+r.random.Uint64N(applied-2))
		testenv.Must(t, os.WriteFile(w.wals[0], whole, 0o600))
		w.purge(func(e *raftpb.Entry) bool { return e.GetIndex() >= first })
		t.Run(fmt.Sprint(first, " of ", applied), func(t *testing.T) { r.judgeSound(t, tally, w.dir) })
	}
	t.Log(tally)
}

//test:needs labs
func TestFailedAndRepeatedRequestsAreNoSignOfDamage(t *testing.T) {
	t.Parallel()
	update := func(key, value string, seen int) clientv3.Op {
		isUnchanged := clientv3.Compare(clientv3.ModRevision(key), "=", seen)
		return clientv3.OpTxn([]clientv3.Cmp{isUnchanged}, []clientv3.Op{clientv3.OpPut(key, value)}, nil)
	}
	put := clientv3.OpPut
	old := []clientv3.Op{put("zeros", string(make([]byte, 2000))), put("large", strings.Repeat("x", 9000)),
		put("a", "1"), put("b", "2"), put("c", "3"), clientv3.OpDelete("the WAL begins here")}
	for name, logged := range map[string][]clientv3.Op{
		"a branch that is not taken": {clientv3.OpTxn(nil, nil, []clientv3.Op{put("x", "y")}), put("later", "1")},
		"only conflicts":             {update("c", "4", 2), update("c", "5", 2), update("none", "1", 99)},
		"keys that exist already":    {update("a", "1", 0), update("c", "3", 0)},
		"the same values again":      {put("a", "1"), update("b", "9", 2), put("c", "3")},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startOne(newCluster(t, embedded(t)))
			r.do(slices.Concat(old, logged))
			w := r.finish().copyMember(t, 1, false)
			w.purge(func(e *raftpb.Entry) bool { return strings.Contains(string(e.Data), "begins here") })
			r.judgeSound(t, map[string]int{}, w.dir)
		})
	}
}
