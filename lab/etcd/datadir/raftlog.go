package datadir

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/ondisk"
)

// Position is a place in the raft log.
type Position struct{ Term, Index uint64 }

// Behind tells whether a log that ends here is less up to date than one that
// ends at other, as raft compares logs.
func (p Position) Behind(other Position) bool {
	return p.Term < other.Term || p.Term == other.Term && p.Index < other.Index
}

// String is how people write it.
func (p Position) String() string { return fmt.Sprintf("index %d of term %d", p.Index, p.Term) }

// Log describes a member's raft log.
type Log struct {
	End    Position
	Commit uint64   // up to which the member's files prove that it is committed
	sums   []uint64 // of the last entries, up to End
	Voters []uint64 // the ids of the voting members, as committed in this log
	// Old is the index of the last entry after the last raft snapshot that has the
	// format of etcd 3.5, or 0. With such an entry, etcd 3.7 panics at its start.
	Old uint64
	// V2 is the last entry after the last raft snapshot with which etcd 3.6 panics, because it is
	// from the API v2. Its index is 0 if there is none.
	V2 Entry
	// Snapshot is the index of the last raft snapshot, or 0.
	Snapshot uint64
	// Tail are the entries that the member has stored, and does not know to be committed.
	Tail []Entry
	// Damaged says that the files were read and are no WAL that etcd accepts. All else is empty then.
	Damaged bool
	// HasHole says that synced entries follow what etcd takes for the end, and that its next start would cut them off. It means
	// nothing for a member that runs, whose files grow while they are read. See ReadStoppedLog.
	HasHole bool `json:",omitempty"`
	// v2Written has the paths that clients have written with the API v2 after the last raft snapshot.
	v2Written []string
	// marked is the index of the last raft snapshot too, also if etcd 3.4 has written the WAL.
	marked uint64
	// commit makes the member take its whole log for committed.
	commit walEnd
}

// Entry is an entry of a log.
type Entry struct {
	Index uint64
	What  string   // such as "put order/1"
	Keys  []string // that a client's request may write or delete

	// BesideKeys says that it changes v2 keys, or grants a lease that outlasts a repair.
	BesideKeys bool
	// DeletesMore says that it may delete keys that it doesn't name: a range, or those of a lease.
	DeletesMore bool `json:",omitempty"`
	// Puts says that it may write some of its keys.
	Puts bool `json:",omitempty"`

	v2 v2Request // only while the log is read
}

// IsChange tells whether the entry changes what clients have stored: keys, v2 keys, leases, users or roles.
// The end of a lease does not count, because a restored lease ends again.
func (e Entry) IsChange() bool {
	if e.BesideKeys {
		return true
	}
	request := strings.Fields(e.What) // the name of etcd's request, such as "auth user add"
	return len(e.Keys) > 0 || len(request) > 1 && request[0] == "auth" && !slices.Contains([]string{"status", "get", "list"}, request[len(request)-1])
}

// NoWrite is What of an entry that no client asked for.
const NoWrite = "no client write"

// walEnd is what can be put behind the last record of a WAL.
type walEnd struct {
	File   string // the last one
	Length int64  // of all records in it
	Record []byte // nil: the WAL is right as it is
}

// logReader reads a log from the files of a WAL, the oldest first, and keeps
// none of their entries.
type logReader struct {
	end          Position
	base, commit uint64
	members      map[uint64]bool // as of base: votes; nil while no file told
	changes      map[uint64][]*raftpb.ConfChangeSingle
	old          []uint64 // indexes of entries as 3.5 wrote them
	v2           []Entry  // see Log.V2
	sums         []uint64
	tail         []Entry // behind commit. If keep isn't 0, all entries from there on
	keep         uint64
	applied      uint64 // index of the last entry in the database. The WAL says later that it is committed
	state        *raftpb.HardState
	marked       uint64                   // see Log
	snapshot     *raftpb.SnapshotMetadata // of a .snap file. The WAL of etcd 3.4 doesn't say who votes
	member       uint64                   // whose log it is
	isLarge      bool                     // its database is, so the WAL may be too
	crc          uint32                   // of all records
	length       int64                    // of the records in the last file
	hasHole      bool                     // see Log
}

// add reads the next file. It may end in the middle of a record, as after a power cut.
func (l *logReader) add(file io.Reader) error {
	if l.changes == nil {
		l.changes = map[uint64][]*raftpb.ConfChangeSingle{}
	}
	l.length = 0
	in := bufio.NewReaderSize(file, walBuffer)
	err := eachRecord(in, func(r *walpb.Record, length int64) (bool, error) {
		if r.GetType() == wal.CrcType && l.crc != 0 && r.GetCrc() != l.crc {
			return false, fmt.Errorf("%w: a file does not continue from the previous one", ErrDamagedWAL)
		}
		l.length, l.crc = l.length+length, r.GetCrc()
		switch r.GetType() {
		case wal.EntryType:
			var e raftpb.Entry
			if err := proto.Unmarshal(r.Data, &e); err != nil {
				return false, err
			}
			// This one replaces later entries.
			l.addSum(&e)
			l.end = Position{Term: e.GetTerm(), Index: e.GetIndex()}
			for n := len(l.old); n > 0 && l.old[n-1] >= e.GetIndex(); n-- {
				l.old = l.old[:n-1]
			}
			for n := len(l.v2); n > 0 && l.v2[n-1].Index >= e.GetIndex(); n-- {
				l.v2 = l.v2[:n-1]
			}
			var request pb.InternalRaftRequest
			var v2 v2Request
			if e.GetType() == raftpb.EntryNormal {
				isWanted := e.GetIndex() > l.applied && e.GetIndex() >= l.keep
				old := (isWanted || !hasRequestHeader(e.Data)) && proto.Unmarshal(e.Data, &request) != nil
				if old {
					l.old = append(l.old, e.GetIndex())
					request.Reset()
				}
				if what := describeV2(e.Data, old); what != "" {
					v2, _ = parseV2(e.Data, old)
					l.v2 = append(l.v2, Entry{Index: e.GetIndex(), What: what, v2: v2})
				}
			}
			maps.DeleteFunc(l.changes, func(at uint64, _ []*raftpb.ConfChangeSingle) bool { return at >= e.GetIndex() })
			change, err := changeOf(&e)
			if len(change) > 0 {
				l.changes[e.GetIndex()] = change
			}
			for n := len(l.tail); n > 0 && l.tail[n-1].Index >= e.GetIndex(); n-- {
				l.tail = l.tail[:n-1]
			}
			l.tail = append(l.tail, newEntry(e.GetIndex(), &request, v2, change))
			return true, err
		case wal.MetadataType:
			var m pb.Metadata
			if err := proto.Unmarshal(r.Data, &m); err != nil {
				return false, err
			}
			l.member = m.GetNodeID()
		case wal.SnapshotType:
			var s walpb.Snapshot
			if err := proto.Unmarshal(r.Data, &s); err != nil {
				return false, err
			}
			if at := (Position{Term: s.GetTerm(), Index: s.GetIndex()}); l.end.Behind(at) {
				l.end, l.sums = at, nil
				l.members = nil // The entries that it has skipped may have changed them.
			}
			if l.marked = s.GetIndex(); s.ConfState == nil && l.snapshot.GetIndex() == l.marked {
				s.ConfState = l.snapshot.GetConfState()
			}
			if s.GetIndex() == 0 || s.ConfState != nil {
				l.base, l.members = s.GetIndex(), map[uint64]bool{}
				for _, id := range slices.Concat(s.ConfState.GetVoters(), s.ConfState.GetVotersOutgoing()) {
					l.members[id] = true
				}
			}
		case wal.StateType:
			var s raftpb.HardState
			if err := proto.Unmarshal(r.Data, &s); err != nil {
				return false, err
			}
			l.commit, l.state = s.GetCommit(), &s
			for len(l.tail) > 0 && l.tail[0].Index <= l.commit && (l.keep == 0 || l.tail[0].Index < l.keep) {
				l.tail = l.tail[1:]
			}
		}
		return true, nil
	})
	if err != nil {
		return fmt.Errorf("WAL: %w", err)
	}
	l.hasHole = l.hasHole || hasLaterSaves(in)
	return nil
}

// walBuffer is the size of all buffers for a WAL, so that bufio puts none on top of another.
const walBuffer = 64 << 10

// hasRequestHeader recognises a client's request without decoding it.
func hasRequestHeader(data []byte) (found bool) {
	const header = 100
	whole := etcd.Fields(data, func(field protowire.Number, _ protowire.Type, _ []byte) { found = found || field == header })
	return whole && found
}

// addSum keeps a checksum of an entry. Those that are kept have no gap.
func (l *logReader) addSum(e *raftpb.Entry) {
	next := l.end.Index + 1
	switch {
	case e.GetIndex() > next:
		l.sums = nil
	case e.GetIndex() < next:
		l.sums = l.sums[:max(0, len(l.sums)-int(next-e.GetIndex()))]
	}
	l.sums = append(l.sums, etcd.Sum(e.Data)+e.GetTerm())
}

// log returns the result. ok is false if older files are needed too, because these
// have neither a snapshot nor the beginning of the log.
func (l *logReader) log() (log Log, ok bool) {
	members := maps.Clone(l.members)
	commit := max(l.commit, min(l.applied, l.end.Index))
	for _, at := range slices.Sorted(maps.Keys(l.changes)) {
		if at <= l.base || at > commit || members == nil {
			continue
		}
		for _, c := range l.changes[at] {
			switch c.GetType() {
			case raftpb.ConfChangeAddNode:
				members[c.GetNodeId()] = true
			case raftpb.ConfChangeRemoveNode, raftpb.ConfChangeAddLearnerNode:
				delete(members, c.GetNodeId())
			}
		}
	}
	log.End, log.Commit, log.sums = l.end, commit, l.sums
	for _, at := range l.old {
		if at > l.base {
			log.Old = at
		}
	}
	for _, e := range l.v2 {
		if e.Index > l.base {
			log.V2 = e
		}
		if e.Index > l.base && e.v2.isChange() && e.v2.method != http.MethodDelete {
			log.v2Written = append(log.v2Written, e.v2.path)
		}
	}
	log.Snapshot, log.marked = l.base, l.marked
	log.HasHole = l.hasHole
	log.Voters = slices.Sorted(maps.Keys(members))
	log.Tail = slices.DeleteFunc(slices.Clone(l.tail), func(t Entry) bool { return l.keep == 0 && t.Index <= commit })
	if last := l.lastUseful(); l.state != nil && last > l.commit {
		all := proto.CloneOf(l.state)
		all.Commit = new(last)
		w := journal{crc: l.crc}
		w.add(wal.StateType, all)
		log.commit = walEnd{Length: l.length, Record: w.data}
	}
	return log, members != nil
}

// lastUseful is the last entry that the member can apply: it stops at its own removal.
func (l *logReader) lastUseful() uint64 {
	for _, t := range l.tail {
		for _, c := range l.changes[t.Index] {
			if t.Index > l.commit && c.GetType() == raftpb.ConfChangeRemoveNode && c.GetNodeId() == l.member {
				return t.Index - 1
			}
		}
	}
	return l.end.Index
}

func newEntry(index uint64, r *pb.InternalRaftRequest, v2 v2Request, changes []*raftpb.ConfChangeSingle) Entry {
	keys := changedKeys(r)
	e := Entry{Index: index, What: describeEntry(r, keys, changes), Keys: keys, BesideKeys: v2.isChange()}
	e.DeletesMore = r.GetLeaseRevoke() != nil
	onDelete := func(d *pb.DeleteRangeRequest) { e.DeletesMore = e.DeletesMore || len(d.RangeEnd) > 0 }
	EachOp(r, func(*pb.PutRequest) { e.Puts = true }, onDelete)
	if v2.isChange() {
		e.What = fmt.Sprintf("v2 %s %q", v2.method, strings.TrimPrefix(v2.path, "/1"))
	}
	if grant := r.GetLeaseGrant(); etcd.IsLastingLease(grant.GetTTL()) {
		e.What += " " + etcd.HexID(uint64(grant.GetID()))
		e.BesideKeys = true
	}
	return e
}

// describeEntry says what an entry of a log changes, such as `put "order/1"`.
func describeEntry(r *pb.InternalRaftRequest, keys []string, changes []*raftpb.ConfChangeSingle) string {
	if len(changes) > 0 {
		return fmt.Sprintf("%s %s", changes[0].GetType(), etcd.HexID(changes[0].GetNodeId()))
	}
	what := NameRequest(r)
	const most = 3
	for i, key := range keys {
		if i == most {
			return fmt.Sprintf("%s and %d more keys", what, len(keys)-most)
		}
		what += fmt.Sprintf(" %q", key)
	}
	return what
}

// NameRequest returns the kind of a request, such as "lease grant", or NoWrite.
func NameRequest(r *pb.InternalRaftRequest) string {
	what := NoWrite
	r.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		if f.Message() != nil && f.Name() != "header" {
			what = strings.ReplaceAll(string(f.Name()), "_", " ")
		}
		return true
	})
	return what
}

// changedKeys are the keys that a request may write or delete, without those of etcdrill.
func changedKeys(r *pb.InternalRaftRequest) (out []string) {
	add := func(key []byte) {
		if !bytes.HasPrefix(key, []byte(lab.OwnPrefix)) {
			out = append(out, string(key))
		}
	}
	EachOp(r, func(p *pb.PutRequest) { add(p.Key) }, func(d *pb.DeleteRangeRequest) { add(d.Key) })
	return out
}

// EachOp visits the puts and deletions of a request, in both branches of all transactions.
func EachOp(r *pb.InternalRaftRequest, onPut func(*pb.PutRequest), onDelete func(*pb.DeleteRangeRequest)) {
	ops := []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestPut{RequestPut: r.GetPut()}},
		{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: r.GetDeleteRange()}},
		{Request: &pb.RequestOp_RequestTxn{RequestTxn: r.GetTxn()}},
	}
	for i := 0; i < len(ops); i++ {
		if p := ops[i].GetRequestPut(); p != nil {
			onPut(p)
		} else if d := ops[i].GetRequestDeleteRange(); d != nil {
			onDelete(d)
		} else if t := ops[i].GetRequestTxn(); t != nil {
			ops = append(append(ops, t.Success...), t.Failure...)
		}
	}
}

// changeOf returns the membership change of a log entry, if it is one.
func changeOf(e *raftpb.Entry) ([]*raftpb.ConfChangeSingle, error) {
	switch e.GetType() {
	case raftpb.EntryConfChange:
		var c raftpb.ConfChange
		err := proto.Unmarshal(e.Data, &c)
		return []*raftpb.ConfChangeSingle{{Type: c.Type, NodeId: c.NodeId}}, err
	case raftpb.EntryConfChangeV2:
		var c raftpb.ConfChangeV2
		err := proto.Unmarshal(e.Data, &c)
		return c.Changes, err
	}
	return nil, nil
}

// ErrDamagedWAL says that etcd would refuse the files of a WAL.
var ErrDamagedWAL = errors.New("it is damaged")

// eachRecord calls do with the records of a WAL file, and the length of each in the
// file, until do returns false. The first record that was not written to its end, as in a
// power cut, ends the file.
func eachRecord(file io.Reader, do func(r *walpb.Record, length int64) (more bool, err error)) error {
	in := bufio.NewReaderSize(file, walBuffer)
	var data bytes.Buffer
	var sum uint32
	for at := int64(0); ; at += int64(data.Len()) {
		head, err := in.Peek(ondisk.FrameHead)
		if err != nil {
			return unlessCut(err)
		}
		frame, _ := ondisk.DecodeFrame(head)
		if frame.Length == 0 {
			return nil
		}
		data.Reset()
		if _, err := io.CopyN(&data, in, frame.Size()); err != nil {
			return unlessCut(err)
		}

		r, _ := ondisk.DecodeRecord(data.Bytes())
		sum = ondisk.Checksum(sum, r.GetData())
		if r.GetType() == wal.CrcType {
			sum = r.GetCrc()
		}
		if r == nil || sum != r.GetCrc() {
			if hasEmptySector(data.Bytes()[ondisk.FrameHead:], at+ondisk.FrameHead) {
				return nil
			}
			return fmt.Errorf("%w: the record at byte %d has a bad checksum", ErrDamagedWAL, at)
		}
		if more, err := do(r, frame.Size()); err != nil || !more {
			return err
		}
	}
}

// hasEmptySector tells whether a sector of the disk that is part of the data was never
// written. at is the place of the data in its file.
func hasEmptySector(data []byte, at int64) bool {
	const sector = 512
	for len(data) > 0 {
		n := min(int64(len(data)), sector-at%sector)
		if len(bytes.Trim(data[:n], "\x00")) == 0 {
			return true
		}
		data, at = data[n:], at+n
	}
	return false
}

// unlessCut returns an error unless it only means that the file ends.
func unlessCut(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

// DescribeEntries lists the first and the last writes.
func DescribeEntries(entries []Entry) string {
	var out []string
	for _, e := range entries {
		if e.What != NoWrite {
			out = append(out, e.What)
		}
	}
	const most = 6
	if extra := len(out) - most; extra > 0 {
		out = slices.Concat(out[:most/2], []string{fmt.Sprintf("%d more", extra)}, out[len(out)-most/2:])
	}
	return strings.Join(out, ", ")
}
