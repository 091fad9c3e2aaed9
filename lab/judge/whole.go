package judge

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
)

// These are the files in a run's directory.
const (
	fileEvents  = "events.ndjson"
	fileHistory = "history.jsonl"
	fileReport  = "report.json"
	logPattern  = "nodes/*/etcd.log"
)

// IncompleteError says that a file of a record is missing, or was shortened or replaced after the run had written it.
// Such a record gets no verdict: the missing part can hide a failure, and it can invent one.
type IncompleteError struct {
	File     string // File is the path of the file.
	Evidence string // Evidence continues a sentence that begins with the file.
}

func (e *IncompleteError) Error() string {
	return fmt.Sprintf("the record is incomplete: %s %s", e.File, e.Evidence)
}

// CountLines returns lab.Event.Lines for a run that has closed all files but its journal.
// Lines are counted instead of bytes, so that people can redact or compress a record.
func CountLines(dir string) map[string]int {
	lines := map[string]int{}
	logs, _ := fs.Glob(os.DirFS(dir), logPattern) // The pattern is valid.
	for _, name := range append(logs, fileEvents, metrics.File) {
		lines[name] = countLines(filepath.Join(dir, name))
	}
	history := filepath.Join(dir, fileHistory)
	if lab.FindHistory(history) == history {
		lines[fileHistory] = countLines(history)
		return lines
	}
	// A compressed history that can't be read to its end is refused by whoever reads it next.
	_ = lab.ScanHistory(history, func(*lab.Op) error {
		lines[fileHistory]++
		return nil
	})
	return lines
}

// countLines returns 0 for a file that can't be read.
func countLines(file string) (lines int) {
	f, err := os.Open(file)
	if err != nil {
		return 0
	}
	defer func() { _ = f.Close() }()
	part := make([]byte, 32<<10)
	for err == nil {
		var n int
		n, err = f.Read(part)
		lines += bytes.Count(part[:n], []byte("\n"))
	}
	return lines
}

// CheckFiles returns an *IncompleteError if the record in dir is not the one that its run wrote. It is for summaries,
// which take the saved reports: it only counts lines, and so accepts the finished records of older releases.
func CheckFiles(dir string) error {
	events, _ := os.ReadFile(filepath.Join(dir, fileEvents)) // Without it, the full check says what is wrong.
	events = bytes.TrimSuffix(events, []byte("\n"))
	var end lab.Event
	err := json.Unmarshal(events[bytes.LastIndexByte(events, '\n')+1:], &end)
	switch {
	case err != nil || end.Kind != lab.EventEnd:
		return ReadRun(dir).checkWhole()
	case end.Lines == nil:
		return nil
	}
	found := CountLines(dir)
	found[fileEvents]--
	return (&Run{dir: dir}).compareLines(found, end.Lines)
}

// ListShortenedLogs returns the members' logs of which the run saved more than there is.
// They only explain a verdict, so it stands without them.
func (r *Run) ListShortenedLogs() (names []string) {
	end := r.findEvent(lab.EventEnd, "")
	if end == nil {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(end.Lines)) {
		isLog, _ := path.Match(logPattern, name)
		if isLog && countLines(filepath.Join(r.dir, name)) < end.Lines[name] {
			names = append(names, name)
		}
	}
	return names
}

// checkWhole returns an *IncompleteError if the record has less than its run wrote. A run that was killed, or
// that is still going on, has all that it wrote.
func (r *Run) checkWhole() error {
	end := r.findEvent(lab.EventEnd, "")
	switch {
	case r.dir == "":
		return nil
	case end == nil:
		return r.checkUnended()
	case end.Lines != nil:
		found := map[string]int{fileEvents: len(r.Events) - 1, fileHistory: r.historyLines, metrics.File: len(r.Metrics)}
		return cmp.Or(r.compareLines(found, end.Lines), r.compareSum(end.HistorySum))
	}
	// Releases up to aa81ae3d counted no lines, which leaves what the files say about each other.
	if err := r.checkOldHistory(); err != nil {
		return err
	}
	return r.checkOldMetrics(end)
}

// compareLines takes the count of the journal without its last event, which was written after the count.
func (r *Run) compareLines(found, written map[string]int) error {
	for _, name := range []string{fileEvents, fileHistory, metrics.File} {
		switch {
		case found[name] < written[name]:
			return r.refuse(name, "has only %s of its %s", lab.FormatCount(found[name]), lab.Counted(written[name], "line"))
		case found[name] > written[name] && name != fileEvents: // A late event may follow the count.
			return r.refuse(name, "has %s, but the run wrote %s", lab.Counted(found[name], "line"), lab.FormatCount(written[name]))
		}
	}
	return nil
}

func (r *Run) compareSum(written lab.HistorySum) error {
	if written == 0 || written == r.historySum {
		return nil
	}
	return r.refuse(fileHistory, "has other operations than the run wrote")
}

// checkUnended tells a journal that was shortened from that of a run that has not ended.
func (r *Run) checkUnended() error {
	last := 0.0
	for _, e := range r.Events {
		last = max(last, e.T)
	}
	if r.readSavedReport().Duration > last {
		return r.refuse(fileEvents, "ends earlier than it did when %s was written", fileReport)
	}
	// The journal is written at once, and the load stops in its phase "end".
	if r.history.hasMarker() && r.findEvent(lab.EventPhase, "end") == nil {
		return r.refuse(fileEvents, "ends earlier than the history")
	}
	return nil
}

func (r *Run) checkOldHistory() error {
	if endsWithinLine(filepath.Join(r.dir, fileHistory)) {
		return r.refuse(fileHistory, "ends in the middle of a line")
	}
	ops := r.history.countClients(func(*op) bool { return true })
	if saved := r.readSavedReport(); saved.Ops > ops {
		return r.refuse(fileHistory, "has only %s of the %s in %s", lab.FormatCount(ops), lab.Counted(saved.Ops, "operation"), fileReport)
	}
	start := r.findEvent(lab.EventRun, "")
	hasLoad := start != nil && start.Run != nil && start.Run.Drill != nil && start.Run.Drill.Load != nil
	if hasLoad && r.findEvent(lab.EventPhase, "end") != nil && !r.history.isClosed() {
		return r.refuse(fileHistory, "ends before the load did")
	}
	return nil
}

func (r *Run) checkOldMetrics(end *lab.Event) error {
	if float64(r.readSavedReport().PeakMemory) > r.Metrics.Graph(metrics.Metric{Name: metrics.Memory}).Highest {
		return r.refuse(metrics.File, "lacks the highest memory in %s", fileReport)
	}
	if errors.Is(r.MetricsError, fs.ErrNotExist) { // Only aa81ae3d recorded metrics.
		return nil
	}
	if r.MetricsError != nil || endsWithinLine(filepath.Join(r.dir, metrics.File)) {
		return r.refuse(metrics.File, "ends in the middle of a line")
	}
	// The last samples are taken in the phase "end", unless the run was interrupted or halted.
	phase := r.findEvent(lab.EventPhase, "end")
	if phase == nil || end.Text != "" {
		return nil
	}
	if !slices.ContainsFunc(r.Metrics, func(s metrics.Sample) bool { return s.T >= phase.T }) {
		return r.refuse(metrics.File, "ends before the steps did")
	}
	return nil
}

// refuse prefers the plainer evidence that a file is missing or can't be read.
func (r *Run) refuse(name, format string, args ...any) error {
	e := &IncompleteError{File: lab.FindHistory(filepath.Join(r.dir, name)), Evidence: fmt.Sprintf(format, args...)}
	if _, err := os.Stat(e.File); errors.Is(err, fs.ErrNotExist) {
		e.Evidence = "is missing"
	} else if name == metrics.File && r.MetricsError != nil {
		e.Evidence = "can't be read: " + r.MetricsError.Error()
	}
	return e
}

// findEvent returns the first event of a kind, or nil. An empty text matches any.
func (r *Run) findEvent(kind, text string) *lab.Event {
	i := slices.IndexFunc(r.Events, func(e lab.Event) bool { return e.Kind == kind && (text == "" || e.Text == text) })
	if i < 0 {
		return nil
	}
	return &r.Events[i]
}

// readSavedReport returns the report that was computed from this record earlier, or an empty one.
func (r *Run) readSavedReport() lab.Report {
	var saved lab.Report
	if err := lab.ReadJSON(filepath.Join(r.dir, fileReport), &saved); err != nil {
		return lab.Report{}
	}
	return saved
}

func endsWithinLine(file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	info, err := f.Stat()
	if err != nil {
		return false
	}
	var last [1]byte
	_, err = f.ReadAt(last[:], info.Size()-1)
	return err == nil && last[0] != '\n'
}

// hasMarker tells whether the load has tried its last write.
func (h *history) hasMarker() bool { return h.has(func(o *op) bool { return o.kind() == kindMarker }) }

// isClosed tells whether the history reaches the end of its load. That tries a last write, and after it the final read.
func (h *history) isClosed() bool {
	if h.findLast(kindMarker, nil) == none {
		return h.hasMarker()
	}
	return h.has(func(o *op) bool { return o.kind() == kindFinal && h.keys[o.key] == 0 })
}

// has searches from the end.
func (h *history) has(is func(*op) bool) bool {
	for i := h.count - 1; i >= 0; i-- {
		if is(h.at(i)) {
			return true
		}
	}
	return false
}
