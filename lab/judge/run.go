package judge

import (
	"iter"
	"path/filepath"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
)

// Run is what a run recorded, read once from its directory: to be judged, and to be drawn.
type Run struct {
	Events      []lab.Event
	EventsError error // why the journal could not be read
	// HistoryError is why the history of the clients could not be read. It is fs.ErrNotExist
	// if the run failed before it had one.
	HistoryError error

	// Metrics is empty if MetricsError says why. The record of an older release has none.
	Metrics      metrics.Record
	MetricsError error

	dir          string
	history      *history
	historyLines int
	historySum   lab.HistorySum
}

// ReadRun reads a directory. What cannot be read is empty.
func ReadRun(dir string) *Run {
	r := &Run{dir: dir}
	r.Metrics, r.MetricsError = lab.ReadLines[metrics.Sample](filepath.Join(dir, metrics.File))
	r.Events, r.EventsError = lab.ReadEvents(filepath.Join(dir, fileEvents))
	r.history, r.HistoryError = readHistory(func(f func(*lab.Op) error) error {
		r.historyLines, r.historySum = 0, 0 // It may be read twice.
		return lab.ScanHistory(filepath.Join(dir, fileHistory), func(o *lab.Op) error {
			r.historyLines++
			r.historySum.Add(o)
			return f(o)
		})
	})
	if r.HistoryError != nil {
		r.history = &history{texts: newTexts()}
	}
	return r
}

// Request is an operation of a client or a probe, as a drawing shows it.
type Request struct {
	Client       int
	Write        bool
	Call, Return int64 // in nanoseconds since the run began
	Outcome      lab.Outcome
	Member       string // It was sent to this node.
	// WasRejected says that the member or its connection ended it with an error other than a timeout.
	WasRejected bool
}

// Requests are the operations in the order they were recorded.
func (r *Run) Requests() iter.Seq[Request] { return r.history.requests }

func (h *history) requests(yield func(Request) bool) {
	for i := range h.count {
		o := h.at(i)
		if o.kind() > kindGet || o.kind() == kindMarker {
			continue
		}
		if !yield(h.request(i)) {
			return
		}
	}
}

func (h *history) request(i int32) Request {
	o := h.at(i)
	return Request{Client: h.client(o), Write: o.isWrite(), Call: o.Call, Return: o.Return,
		Outcome: outcomes[o.outcome()], Member: h.memberNames[o.sender()], WasRejected: o.outcome() != outcomeOK && h.wasRejected(i)}
}

// End is when the last operation returned, in seconds.
func (r *Run) End() float64 { return seconds(r.history.end) }
