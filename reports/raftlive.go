package reports

import (
	"encoding/json"
	"errors"
	"sync"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge/raftview"
)

// What a live page keeps, and what it sends when something has changed. Browsers add that to what they have.
const (
	liveRaftEvents = 2000
	liveRaftRows   = 500
	sentChanges    = 100
	sentElections  = 5
	sentTables     = 2
)

// liveRaft follows a run for a live page. It is safe for concurrent use, and its zero value is ready.
type liveRaft struct {
	// mu is held only briefly, because the journal waits for tell.
	mu       sync.Mutex
	record   raftview.Record
	isLesson bool
	changes  int
	samples  int

	drawing                   sync.Mutex
	drawnChanges              int
	drawnSamples              int
	pictures, elections, logs []byte
}

func (l *liveRaft) tell(e lab.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Kind == lab.EventRun && e.Run != nil {
		l.isLesson = e.Run.Drill.IsLesson()
	}
	if e.Kind == lab.EventRun || e.Kind == lab.EventLogs {
		l.samples++
	}
	l.record.Limit = liveRaftEvents
	if raftview.Uses(e) && l.record.Add(scrub(e)) {
		l.changes++
	}
}

// view returns all that is known, for a page that is being loaded or saved.
func (l *liveRaft) view() *raftData {
	l.mu.Lock()
	record, isLesson := l.record.Snapshot(), l.isLesson
	l.mu.Unlock()
	view := listElections(record, liveRaftRows/rowsPerElection)
	view.raftLogs = raftLogs{Tables: record.LogTables(liveRaftRows), NoLogs: record.NoLogs, IsLesson: isLesson}
	view.Pictures = record.Pictures(liveRaftRows * changesPerRow)
	view.HasPicture = true
	return view
}

// draw returns the newest pictures, elections and logs. It only computes those that have changed.
func (l *liveRaft) draw() (pieces []Piece, err error) {
	l.drawing.Lock()
	defer l.drawing.Unlock()
	l.mu.Lock()
	record, isLesson := l.record.Snapshot(), l.isLesson
	changes, samples := l.changes, l.samples
	l.mu.Unlock()

	encode := func(value any) []byte {
		text, failed := json.Marshal(value)
		err = errors.Join(err, failed)
		return text
	}
	if l.pictures == nil || changes != l.drawnChanges {
		elections := record.Elections()
		l.elections = encode(elections[max(0, len(elections)-sentElections):])
		l.pictures = encode(record.Pictures(sentChanges))
		l.drawnChanges = changes
	}
	if l.logs == nil || samples != l.drawnSamples {
		l.logs = encode(raftLogs{Tables: record.LastLogTables(sentTables), NoLogs: record.NoLogs, IsLesson: isLesson})
		l.drawnSamples = samples
	}
	return []Piece{{"pictures", l.pictures}, {"elections", l.elections}, {"logs", l.logs}}, err
}
