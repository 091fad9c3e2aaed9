package model

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// Event is a change of a key. A deletion has only Key and Changed.
type Event struct {
	KeyValue
	Deleted bool
	Prev    KeyValue
}

func (e Event) String() string {
	if e.Deleted {
		return fmt.Sprintf("the deletion of %s at revision %d", lab.ShowKey(e.Key), e.Changed)
	}
	return "the put of " + e.KeyValue.String()
}

// Delivery is a message to a watch. It has one of these.
type Delivery struct {
	Events    []Event
	Progress  int64 // the watch has got all events up to this revision
	Compacted int64 // the watch has ended, because it needs something older than this revision
}

// Watcher follows what one watch gets.
type Watcher struct {
	model   *Model
	request Request
	from    int64
	next    int   // index of the first event of the model that is neither delivered nor filtered out
	last    int64 // revision of the last delivered event
	ended   bool
}

// Watch begins to follow a watch that etcd has just created.
func (m *Model) Watch(r Request) *Watcher {
	from := cmp.Or(r.Revision.Offset, m.Revision()+1)
	return &Watcher{model: m, request: r, from: from, last: from - 1}
}

func (w *Watcher) wants(e Event) bool {
	isFiltered := w.request.NoPut
	if e.Deleted {
		isFiltered = w.request.NoDelete
	}
	return e.Changed >= w.from && w.request.Has(e.Key) && !isFiltered
}

// Pending returns the next event that the watch must get, if there is one so far.
func (w *Watcher) Pending() (Event, bool) {
	for ; !w.ended && w.next < len(w.model.events); w.next++ {
		if e := w.model.events[w.next]; w.wants(e) {
			return e, true
		}
	}
	return Event{}, false
}

// Judge takes the next message, at any time after it has arrived. It returns a *lab.Failure if the message is wrong.
func (w *Watcher) Judge(d Delivery) error {
	for _, e := range d.Events {
		if err := w.judgeEvent(e); err != nil {
			return err
		}
	}

	switch want, pending := w.Pending(); {
	case d.Compacted > 0 && (d.Compacted > w.model.compacted || d.Compacted <= w.last+1):
		return w.fail(lab.SignWatchMissing, fmt.Sprintf("the events after revision %d", w.last),
			fmt.Sprintf("a cancellation for a compaction at %d", d.Compacted))
	case pending && want.Changed <= d.Progress:
		return w.fail(lab.SignWatchMissing, want.String(), fmt.Sprintf("a progress notification for revision %d", d.Progress))
	case pending && len(d.Events) > 0 && want.Changed == w.last: // the events of a revision come in one message
		return w.fail(lab.SignWatchMissing, want.String(), "only a part of that revision")
	}
	w.ended = w.ended || d.Compacted > 0
	return nil
}

func (w *Watcher) judgeEvent(got Event) error {
	same := func(e Event) bool { return e.KeyValue == got.KeyValue && e.Deleted == got.Deleted }
	want, pending := w.Pending()
	if !pending || !same(want) {
		sign := lab.SignWatchWrong
		text := "no event"
		if pending {
			text = want.String()
		}
		switch i := slices.IndexFunc(w.model.events, same); {
		case i >= 0 && got.Changed < w.from:
			sign = lab.SignWatchOrder
		case i < 0 || !w.wants(got):
		case i < w.next:
			sign = lab.SignWatchTwice
		default:
			sign = lab.SignWatchMissing
		}
		return w.fail(sign, text, got.String())
	}

	w.next = w.next + 1
	w.last = got.Changed
	var prev KeyValue
	if w.request.Prev && got.Version != 1 {
		prev = *w.model.past[got.Changed-1].at(got.Key)
	}

	// etcd looks the previous value up when it sends the event, and leaves it out if it's compacted by then.
	if got.Prev != prev && (got.Prev != KeyValue{} || got.Changed > w.model.compacted) {
		return w.fail(lab.SignWatchWrong, fmt.Sprintf("%s after %s", want, prev), "it after "+got.Prev.String())
	}
	return nil
}

func (w *Watcher) fail(sign lab.Sign, want, got string) error {
	return &lab.Failure{Sign: sign, What: w.request.String(), Want: want, Got: got}
}
