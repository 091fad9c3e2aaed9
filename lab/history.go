package lab

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"
)

// Outcome is what a client knows about its operation.
type Outcome string

const (
	OK      Outcome = "ok"      // acknowledged
	Refused Outcome = "refused" // certainly not done
	Unknown Outcome = "unknown" // may have happened, may still happen: FC6
)

// The kinds of Op.
const (
	OpPut    = "put"
	OpDelete = "delete"
	OpTxn    = "txn"    // compare-and-put: Prev is the value compared with, "" = key absent
	OpGet    = "get"    // linearizable unless Serializable
	OpEvent  = "event"  // a watcher got an event: Call = Return = arrival
	OpWatch  = "watch"  // a watcher began (Revision = from), or ended (Error says how)
	OpFinal  = "final"  // one key of the final full read; Key empty: the read itself
	OpMarker = "marker" // the last write of a run, closes the history
)

// The clients of a load are numbered from 1. What else speaks for it has a
// number below 1; watchers are numbered downwards from ClientWatcher.
const (
	ClientCloser         = 0   // marker and final read
	ClientWriteProbe     = -1  // open loop, measures write outages
	ClientReadProbe      = -2  // open loop, measures read outages
	ClientEtcdWriteProbe = -3  // the same of etcd, where the clients use Kubernetes
	ClientEtcdReadProbe  = -4  // the same of etcd, where the clients use Kubernetes
	ClientWatcher        = -10 // the first watcher
)

// Op is one line of history.jsonl: one operation as one client saw it.
// Times are nanoseconds since the run began, monotonic.
type Op struct {
	Client       int     `json:"c"`
	Kind         string  `json:"k"`
	Key          string  `json:"key,omitempty"`
	Value        string  `json:"v,omitempty"` // written, or read ("" = not there); what a txn found whose comparison failed
	Prev         string  `json:"p,omitempty"`
	Call         int64   `json:"b"`
	Return       int64   `json:"e"`           // when the client gave up, for Unknown
	Due          int64   `json:"u,omitempty"` // only in old records: when it should have been called
	Outcome      Outcome `json:"o"`
	Swapped      bool    `json:"s,omitempty"`   // txn: the comparison held
	Serializable bool    `json:"ser,omitempty"` // read that may be stale
	Revision     int64   `json:"r,omitempty"`   // of the answer's header
	Mod          int64   `json:"m,omitempty"`   // mod_revision of the key read, or of the event
	Deleted      bool    `json:"d,omitempty"`   // event: a deletion; delete: there was something to delete
	Member       string  `json:"at,omitempty"`  // node it was sent to, empty = any
	Error        string  `json:"err,omitempty"`
}

// MaxOperations is how many operations the clients and probes of a load do at most in a run:
// an hour at 5,000 per second, and some more.
const MaxOperations = 20_000_000

// plainOperations is how many operations of clients a record has at most that stays plain.
const plainOperations = 1_000_000

// compressedSuffix is what the name of a record ends with once it is compressed.
const compressedSuffix = ".zst"

// History records operations, as lines of JSON, in the order they returned.
// It is safe for concurrent use and buffers, for at most about a second while
// operations come in; Close flushes. The record of more than a million operations
// is compressed: then its file is PATH.zst.
type History struct {
	mu      sync.Mutex
	start   time.Time
	f       *os.File
	w       *bufio.Writer // to f, or to packed
	line    []byte
	flushed int64
	sum     HistorySum
	err     error
	tell    func(Op)

	plainFor int           // operations of clients; after them the record is compressed
	packed   *zstd.Encoder // nil while it is plain
	packing  sync.WaitGroup
	closing  context.Context
	close    context.CancelFunc
}

// NewHistory makes the file, which must not exist.
func NewHistory(path string, start time.Time) (*History, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	h := &History{start: start, f: f, w: bufio.NewWriterSize(f, 1<<18), plainFor: plainOperations}
	h.closing, h.close = context.WithCancel(context.Background())
	return h, nil
}

// Now is the time for Op.Call and Op.Return.
func (h *History) Now() int64 { return int64(time.Since(h.start)) }

// Tell makes tell get every operation too, one at a time. Clients measure meanwhile, so it must
// be quick. It is called before operations come in.
func (h *History) Tell(tell func(Op)) { h.tell = tell }

// Flush writes all operations so far, for those who read the history while it grows.
func (h *History) Flush() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.flush()
}

// Add records an operation that has returned.
func (h *History) Add(op Op) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.line = append(appendOp(h.line[:0], &op), '\n')
	h.sum.Add(&op)
	_, err := h.w.Write(h.line)
	if err == nil && op.Return-h.flushed > int64(time.Second) {
		// What a killed run knew about its last second is worth a write.
		h.flushed, err = op.Return, h.flush()
	}
	if err != nil && h.err == nil {
		h.err = err
	}
	if h.tell != nil {
		h.tell(op)
	}
	switch op.Kind {
	case OpPut, OpDelete, OpTxn, OpGet:
		if h.plainFor--; h.plainFor == -1 {
			h.packing.Go(h.compress)
		}
	}
}

func (h *History) flush() error {
	if err := h.w.Flush(); err != nil || h.packed == nil {
		return err
	}
	return h.packed.Flush()
}

// Close flushes and returns the first error met.
func (h *History) Close() error {
	h.close()
	h.packing.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	err := errors.Join(h.err, h.w.Flush())
	if h.packed != nil {
		err = errors.Join(err, h.packed.Close())
	}
	return errors.Join(err, h.f.Close())
}

// compress replaces the plain file by a compressed one while operations come in. It takes
// its time, because clients measure meanwhile. If it fails, the plain file stays.
func (h *History) compress() {
	plain, err := os.Open(h.f.Name())
	if err != nil {
		return
	}
	defer plain.Close()
	to, err := os.OpenFile(h.f.Name()+compressedSuffix, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return
	}
	packed, err := zstd.NewWriter(to, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(2))
	if err == nil {
		err = h.copySlowly(packed, plain)
	}
	if err == nil {
		err = h.replacePlain(packed, plain, to)
	}
	if err != nil {
		to.Close()
		os.Remove(to.Name())
	}
}

// copySlowly copies what is there, a piece at a time.
func (h *History) copySlowly(to io.Writer, plain io.Reader) error {
	pace := time.NewTicker(20 * time.Millisecond)
	defer pace.Stop()
	for {
		const piece = 1 << 20
		if n, err := io.CopyN(to, plain, piece); n < piece {
			if err == io.EOF {
				return nil
			}
			return err
		}
		select {
		case <-pace.C:
		case <-h.closing.Done():
		}
	}
}

// replacePlain copies the last operations and lets the next ones go to the compressed file.
func (h *History) replacePlain(packed *zstd.Encoder, plain io.Reader, to *os.File) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err := h.w.Flush(); err != nil {
		return err
	}
	if _, err := io.Copy(packed, plain); err != nil {
		return err
	}
	if err := packed.Flush(); err != nil {
		return err
	}
	if err := os.Remove(h.f.Name()); err != nil {
		return err
	}
	h.f.Close()
	h.f, h.packed = to, packed
	h.w.Reset(packed)
	return nil
}

// ReadHistory reads history.jsonl, see ReadEvents.
func ReadHistory(path string) ([]Op, error) {
	var out []Op
	err := ScanHistory(path, func(op *Op) error {
		out = append(out, *op)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// FindHistory names the file of a history: history.jsonl, or its compressed one.
func FindHistory(path string) string {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(path + compressedSuffix); err == nil {
			return path + compressedSuffix
		}
	}
	return path
}

// ScanHistory calls f with one operation of history.jsonl after the other, in bounded
// memory. The next operation overwrites the last one. An error of f ends it.
func ScanHistory(path string, f func(*Op) error) error {
	name := FindHistory(path)
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	if name == path {
		return scanOps(name, file, f)
	}
	r, err := zstd.NewReader(file, zstd.WithDecoderConcurrency(2))
	if err != nil {
		return err
	}
	defer r.Close()
	return scanOps(name, tornReader{r}, f)
}

// tornReader reads a compressed file that a killed run left unfinished like a plain one: up to
// there. The final read is the last thing that a run records, so what is cut off is noticed.
type tornReader struct{ r io.Reader }

func (t tornReader) Read(b []byte) (int, error) {
	n, err := t.r.Read(b)
	if err == io.ErrUnexpectedEOF {
		err = io.EOF
	}
	return n, err
}

func scanOps(path string, r io.Reader, f func(*Op) error) error {
	d := opDecoder{words: map[string]string{}}
	var op Op
	return scanLines(path, r, func(line []byte) error {
		op = Op{}
		if err := d.decode(line, &op); err != nil {
			return err
		}
		return f(&op)
	})
}
