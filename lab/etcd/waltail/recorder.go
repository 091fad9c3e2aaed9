// Package waltail follows the WALs of running members, and journals the ends of their raft logs.
//
// It only reads what was appended since the last time. It takes no lock, and keeps no file open. The journal gets keys
// and short values, so it is only for labs without a user's data.
package waltail

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	sampleInterval = 500 * time.Millisecond
	longestPause   = 5 * time.Second
	readTimeout    = 3 * time.Second
	// A commit reaches the WAL only with the next entry. So the members are asked while entries are waiting, and
	// once in this many samples if nothing else has changed.
	idleSamples = 4
)

// Recorder journals a lab.EventLogs whenever a log has changed. It is safe for concurrent use.
type Recorder struct {
	env *lab.Env

	mu        sync.Mutex
	readers   []*reader
	last      []lab.LogTail
	readTime  time.Duration
	unchanged int // unchanged counts the samples since the last change.
}

// NewRecorder returns a Recorder that has read nothing yet.
func NewRecorder(e *lab.Env) *Recorder {
	r := &Recorder{env: e}
	for _, node := range e.Nodes {
		r.readers = append(r.readers, &reader{member: node.Name, dir: openDirectory(node)})
	}
	return r
}

// Run samples the logs until ctx ends, and then a last time.
func (r *Recorder) Run(ctx context.Context) {
	for lab.Sleep(ctx, r.choosePause()) == nil {
		r.Sample(ctx)
	}
	r.Sample(context.WithoutCancel(ctx))
}

// choosePause keeps reading to a tenth of the time, which matters where each read is a command on a busy host.
func (r *Recorder) choosePause() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(r.env.Spec.Long(sampleInterval), min(9*r.readTime, longestPause))
}

// Sample reads the logs now.
func (r *Recorder) Sample(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	bound, cancel := context.WithTimeout(ctx, r.env.Spec.Long(readTimeout))
	defer cancel()
	began := time.Now()
	_ = lab.Each(r.readers, func(_ int, wal *reader) error {
		wal.err = wal.catchUp(bound)
		return nil
	})
	r.readTime = time.Since(began)
	if r.needsStatuses() {
		statuses := r.env.Look(ctx)
		for _, wal := range r.readers {
			status, _ := lab.FindStatus(statuses, wal.member)
			wal.log.addStatus(status)
		}
	}

	tails := r.listTails()
	if ctx.Err() != nil || reflect.DeepEqual(tails, r.last) {
		r.unchanged++
		return
	}
	r.last = tails
	r.unchanged = 0
	r.env.Journal.Add(lab.Event{Kind: lab.EventLogs, Logs: tails})
}

func (r *Recorder) needsStatuses() bool {
	isWaiting := func(wal *reader) bool { return wal.log.applied < wal.log.lastIndex() }
	if !slices.ContainsFunc(r.readers, isWaiting) {
		return false
	}
	isDue := r.unchanged < idleSamples || r.unchanged%idleSamples == 0
	return isDue || !reflect.DeepEqual(r.listTails(), r.last)
}

func (r *Recorder) listTails() []lab.LogTail {
	var tails []lab.LogTail
	for _, wal := range r.readers {
		tails = append(tails, wal.tail())
	}
	return tails
}
