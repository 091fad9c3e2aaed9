package judge

import (
	"encoding/binary"
	"errors"
	"math"
	"runtime"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// history is what clients recorded, in so little memory that a run may have many millions
// of operations.
type history struct {
	texts
	parts [][]op // each of partSize operations but the last
	count int32
	// Of few operations; see lab.Op.
	prev column[text]
	err  column[text]

	keys     []text // in the order in which they first appear
	senders  []sender
	watchers []watcher
	end      int64 // when the last operation returned

	memberNames            []string // of each sender
	firstCall, longestWait int64    // among returned
	lastCall               int64    // of clients and probes

	isRejection map[text]bool // for each error
	stuck       period        // see findStuck; it is empty unless the clients are balanced

	// What clients, probes and the closer asked for, in the order of the answers.
	returned []int32
	// Probes of etcd while the clients use Kubernetes, in the order of the answers. They
	// tell when etcd answers, and nothing else counts them.
	etcd []int32
}

const partSize = 1 << 12

type sender struct {
	client int
	member text
}

// watcher is what one watcher saw, in the order it was recorded; see logReader.
type watcher struct {
	client int
	member text
	log    []byte

	mod, time int64 // of the last event in log that is written in short
}

// scan calls f with each operation of a history, in the order they were recorded.
type scan func(f func(*lab.Op) error) error

// errTooMany says that a history is larger than its numbers can count.
var errTooMany = errors.New("it has too many operations, clients or texts to be judged")

// reader fills a history.
type reader struct {
	*history
	keyIDs    map[text]int32
	senderIDs map[sender]form
	writes    []cursor // of each watcher
	lines     int
}

// readHistory reads twice: first what clients did, and then what watchers saw of it. An event
// that shows what a client was told takes a few bytes, and there are several for each write.
func readHistory(all scan) (*history, error) {
	r := &reader{history: &history{texts: newTexts(), isRejection: map[text]bool{}}, keyIDs: map[text]int32{}, senderIDs: map[sender]form{}}
	watched := false
	err := all(func(o *lab.Op) error {
		r.end = max(r.end, o.Return)
		if o.Kind == lab.OpEvent || o.Kind == lab.OpWatch {
			watched = true
			return r.next()
		}
		r.add(o)
		return r.next()
	})
	if err != nil {
		return nil, err
	}
	r.sortAnswers()
	if !watched {
		return r.history, nil
	}
	made := r.findMade(nil)
	err = all(func(o *lab.Op) error {
		if o.Kind == lab.OpEvent || o.Kind == lab.OpWatch {
			r.watch(o, made)
		}
		return r.next()
	})
	r.collectGarbage()
	return r.history, err
}

// next ends the reading of what is too large.
func (r *reader) next() error {
	if r.count == math.MaxInt32 || len(r.senders) > maxSenders || len(r.beginnings) > maxBeginnings {
		return errTooMany
	}
	if r.lines++; r.lines%(1<<20) == 0 {
		r.collectGarbage()
	}
	return nil
}

// collectGarbage frees what reading or judging a long history left behind: the memory in use
// would double before that happens by itself.
func (h *history) collectGarbage() {
	if h.count >= 1<<20 {
		runtime.GC()
	}
}

// add takes an operation; one of an unknown kind is left out.
func (r *reader) add(o *lab.Op) (i int32) {
	kind := slices.Index(kinds[:], o.Kind)
	if kind < 0 {
		return 0
	}
	from := sender{o.Client, r.texts.add(o.Member)}
	id, known := r.senderIDs[from]
	if !known {
		id = form(len(r.senders))
		r.senderIDs[from] = id
		r.senders = append(r.senders, from)
		r.memberNames = append(r.memberNames, r.string(from.member))
	}
	form := id*senderBit + form(kind)*kindBit + form(max(slices.Index(outcomes[:], o.Outcome), 0))*outcomeBit
	if o.Swapped {
		form |= swapped
	}
	if o.Serializable {
		form |= serializable
	}
	if o.Deleted {
		form |= deleted
	}
	i = r.count
	if o.Prev != "" {
		r.prev.add(i, r.texts.add(o.Prev))
	}
	if o.Error != "" {
		r.addError(i, o.Error)
	}
	if i%partSize == 0 {
		r.parts = append(r.parts, make([]op, 0, partSize))
	}
	last := &r.parts[len(r.parts)-1]
	*last = append(*last, op{Call: o.Call, Return: o.Return, Revision: o.Revision, Mod: o.Mod, Value: r.texts.add(o.Value), key: r.key(o.Key), form: form})
	r.count++
	return i
}

func (r *reader) addError(i int32, message string) {
	x := r.texts.add(message)
	r.err.add(i, x)
	if _, isKnown := r.isRejection[x]; !isKnown {
		r.isRejection[x] = isRejection(message)
	}
}

// isRejection reads the words of gRPC and etcd. An error that has neither is the client's own, which has given up.
func isRejection(message string) bool {
	has := func(words string) bool { return strings.Contains(message, words) }
	isTimeout := slices.ContainsFunc([]string{"timed out", "deadline exceeded", "DeadlineExceeded", "Canceled"}, has)
	return (has("rpc error:") || has("etcdserver:")) && !isTimeout
}

func (h *history) wasRejected(i int32) bool { return h.isRejection[h.err.of(i)] }

func (r *reader) key(name string) int32 {
	x := r.texts.add(name)
	id, ok := r.keyIDs[x]
	if !ok {
		id = int32(len(r.keys))
		r.keyIDs[x] = id
		r.keys = append(r.keys, x)
	}
	return id
}

// watch takes an operation of a watcher. made are the writes by revision.
func (r *reader) watch(o *lab.Op, made []int32) {
	n := 0
	for n < len(r.watchers) && r.watchers[n].client != o.Client {
		n++
	}
	if n == len(r.watchers) {
		r.watchers = append(r.watchers, watcher{client: o.Client, member: r.texts.add(o.Member)})
		r.writes = append(r.writes, cursor{h: r.history, made: made})
	}
	w := &r.watchers[n]
	if !r.isExpected(o, w, &r.writes[n]) {
		i := r.add(o)
		w.log = binary.AppendUvarint(append(w.log, 0), uint64(i))
		return
	}
	w.log = binary.AppendUvarint(w.log, uint64(o.Mod-w.mod))
	w.log = binary.AppendVarint(w.log, o.Return-w.time)
	w.mod, w.time = o.Mod, o.Return
}

// isExpected tells whether an event is later than the last one, and shows the write that
// was acknowledged at its revision.
func (r *reader) isExpected(o *lab.Op, w *watcher, writes *cursor) bool {
	if o.Kind != lab.OpEvent || o.Mod <= w.mod {
		return false
	}
	i, found := writes.at(o.Mod)
	if !found {
		return false
	}
	by := r.at(i)
	if r.keys[by.key] != r.texts.add(o.Key) || r.texts.add(o.Value) != shownValue(by) || o.Deleted != (by.kind() == kindDelete) || r.texts.add(o.Member) != w.member {
		return false
	}
	rest := *o
	rest.Key, rest.Value, rest.Member, rest.Deleted = "", "", "", false
	return rest == lab.Op{Client: w.client, Kind: lab.OpEvent, Call: o.Return, Return: o.Return, Outcome: lab.OK, Mod: o.Mod}
}

// shownValue is the value that events of a write show.
func shownValue(by *op) text {
	if by.kind() == kindDelete {
		return 0
	}
	return by.Value
}

func (h *history) at(i int32) *op { return &h.parts[i/partSize][i%partSize] }

// client is the number of the client that did an operation.
func (h *history) client(o *op) int { return h.senders[o.sender()].client }

func (h *history) keyOf(o *op) string { return h.string(h.keys[o.key]) }

// restore is an operation as it was recorded.
func (h *history) restore(i int32) lab.Op {
	o := h.at(i)
	from := h.senders[o.sender()]
	return lab.Op{Client: from.client, Kind: kinds[o.kind()], Key: h.keyOf(o), Value: h.string(o.Value),
		Prev: h.string(h.prev.of(i)), Call: o.Call, Return: o.Return,
		Outcome: outcomes[o.outcome()], Swapped: o.is(swapped), Serializable: o.is(serializable), Revision: o.Revision, Mod: o.Mod, Deleted: o.is(deleted), Member: h.string(from.member), Error: h.string(h.err.of(i))}
}

// cursor finds writes by their revisions. One that comes soon after the last it finds at
// once, as they do in a stream of events.
type cursor struct {
	h    *history
	made []int32
	n    int
}

func (c *cursor) revision(n int) int64 { return c.h.at(c.made[n]).Revision }

func (c *cursor) at(revision int64) (int32, bool) {
	for steps := 0; steps < 8 && c.n < len(c.made) && c.revision(c.n) < revision; steps++ {
		c.n++
	}
	if c.n >= len(c.made) || c.revision(c.n) != revision || c.n > 0 && c.revision(c.n-1) == revision {
		c.n = c.h.findRevision(c.made, revision)
	}
	if c.n >= len(c.made) || c.revision(c.n) != revision {
		return 0, false
	}
	return c.made[c.n], true
}

// logReader reads what a watcher saw, one operation after the other. An event that is
// expected is written as the distance of its revision and of its time from the last one.
// Any other operation is written as 0 and its index.
type logReader struct {
	h         *history
	rest      []byte
	mod, time int64
}

// sight is an operation of a watcher.
type sight struct {
	mod, time int64
	op        int32 // expected if it is an event that has no operation of its own
}

const expected = -1

func (l *logReader) next() (s sight, more bool) {
	if len(l.rest) == 0 {
		return s, false
	}
	step, n := binary.Uvarint(l.rest)
	l.rest = l.rest[n:]
	if step == 0 {
		i, n := binary.Uvarint(l.rest)
		l.rest = l.rest[n:]
		o := l.h.at(int32(i))
		return sight{o.Mod, o.Return, int32(i)}, true
	}
	later, n := binary.Varint(l.rest)
	l.rest = l.rest[n:]
	l.mod, l.time = l.mod+int64(step), l.time+later
	return sight{l.mod, l.time, expected}, true
}
