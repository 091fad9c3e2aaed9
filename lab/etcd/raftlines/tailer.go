package raftlines

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

const (
	// A log is read when the member's status changes, and at this interval for changes that no status shows.
	readInterval = 5 * time.Second
	// A read may run a command on the host, so reads are at least this far apart.
	readPause = 100 * time.Millisecond

	readTimeout     = 15 * time.Second
	lastReadTimeout = 3 * time.Second

	// A read begins with the short tail of the log, and takes longer ones until it overlaps with the previous read.
	shortestTail = 64 << 10
	longestTail  = 4 << 20
	overlapBytes = 2 << 10

	// A line may appear in the log this much later than its timestamp says.
	logDelay = time.Second
)

// Tailer journals a member's new raft lines as lab.EventRaft or lab.EventVote, and a lab.EventLogGap if it may have missed some.
type Tailer struct {
	node    *lab.Node
	journal *lab.Journal
	wake    chan struct{}

	lastRead time.Time // lastRead is when the last successful read began.
	overlap  []byte    // overlap is the end of the last complete lines that it got.

	clockOffset    time.Duration // clockOffset is how far the host's clock is ahead of ours.
	hasClockOffset bool
}

// NewTailer returns a Tailer that has read nothing yet.
func NewTailer(node *lab.Node, journal *lab.Journal) *Tailer {
	return &Tailer{node: node, journal: journal, wake: make(chan struct{}, 1)}
}

// Wake makes Run read the log soon. It doesn't wait, and may be called from any goroutine.
func (t *Tailer) Wake() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

// Run follows the log from its present end. When ctx ends, it reads the log a last time.
func (t *Tailer) Run(ctx context.Context, spec lab.Spec) {
	t.noteGap(t.read(ctx, spec.Long(readTimeout)))
	for lab.Sleep(ctx, spec.Long(readPause)) == nil {
		select {
		case <-ctx.Done():
			continue
		case <-t.wake:
		case <-time.After(readInterval):
		}
		_ = t.read(ctx, spec.Long(readTimeout)) // The next read gets the same lines.
	}
	t.noteGap(t.read(context.WithoutCancel(ctx), spec.Long(lastReadTimeout)))
}

func (t *Tailer) noteGap(err error) {
	if err != nil {
		t.journal.Add(lab.Event{Kind: lab.EventLogGap, Host: t.node.Name, Error: err.Error()})
	}
}

// read journals what was logged since the last read. The first one only finds the end of the log.
func (t *Tailer) read(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	began := time.Now()
	log, from, err := t.readTail(ctx)
	if err != nil {
		return err
	}
	lines := Parse(log[max(from, 0):])
	t.updateClockOffset(ctx, lines)
	if from < 0 {
		t.noteGap(errors.New("the log was replaced, or has grown too fast"))
		lines = slices.DeleteFunc(lines, func(l Line) bool { return l.Time.Add(-t.clockOffset).Before(t.lastRead) })
	}
	for _, line := range lines {
		t.journalLine(line)
	}
	t.lastRead = began
	t.overlap = bytes.Clone(log[max(0, len(log)-overlapBytes):])
	return nil
}

func (t *Tailer) journalLine(line Line) {
	age, isPlausible := t.measureAge(line)
	if isPlausible {
		line.Logged = line.Time.Add(-t.clockOffset)
	}
	kind := lab.EventRaft
	if line.IsVote {
		kind = lab.EventVote
	}
	t.journal.Add(lab.Event{Kind: kind, Host: t.node.Name, Raft: &line.RaftEvent, Seconds: age.Seconds()})
}

// readTail returns the end of the log without an unfinished line, and where its new lines begin. That is -1 if it is not known.
func (t *Tailer) readTail(ctx context.Context) (log []byte, from int, err error) {
	for size := shortestTail; size <= longestTail; size *= 8 {
		if log, err = t.node.Etcd.Log(ctx, size); err != nil {
			return nil, 0, err
		}
		isWholeLog := len(log) < size/2 // A Pod's log is shorter than requested, because its lines lose a prefix.
		log = log[:bytes.LastIndexByte(log, '\n')+1]
		at := bytes.LastIndex(log, t.overlap)
		switch {
		case t.lastRead.IsZero():
			return log, len(log), nil
		case len(t.overlap) > 0 && at >= 0:
			return log, at + len(t.overlap), nil
		case len(log) == 0 && len(t.overlap) > 0:
			return nil, 0, errors.New("the log is gone")
		case isWholeLog && len(t.overlap) == 0:
			return log, 0, nil
		case isWholeLog:
			return log, -1, nil
		}
	}
	return log, -1, nil
}

// measureAge returns how long ago a new line was logged. If its timestamp is not plausible, the line counts as logged now.
func (t *Tailer) measureAge(line Line) (age time.Duration, isPlausible bool) {
	age = time.Since(line.Time.Add(-t.clockOffset))
	if age < -logDelay || age > time.Since(t.lastRead)+logDelay {
		return 0, false
	}
	return max(age, 0), true
}

// updateClockOffset reads the host's clock for the first timestamp, and again if it seems to have been stepped.
func (t *Tailer) updateClockOffset(ctx context.Context, lines []Line) {
	needsOffset := func(line Line) bool {
		_, isPlausible := t.measureAge(line)
		return !line.Time.IsZero() && (!t.hasClockOffset || !isPlausible)
	}
	if !slices.ContainsFunc(lines, needsOffset) {
		return
	}
	offset, uncertainty, err := lab.ReadClockOffset(ctx, t.node.Host)
	if err != nil {
		return // The last offset stays, and measureAge rejects what it doesn't fit.
	}
	if offset.Abs() <= uncertainty {
		offset = 0 // Most hosts have our clock, or one that is synchronized more closely than we can measure.
	}
	t.clockOffset, t.hasClockOffset = offset, true
}
