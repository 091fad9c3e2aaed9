package results

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
)

const (
	fileEvents  = "events.ndjson"
	fileHistory = "history.jsonl"
	fileReport  = "report.json"
)

// HasRecord tells whether dir has the record of one run.
func HasRecord(dir string) bool { return exists(filepath.Join(dir, fileEvents)) }

// IsRun tells whether dir is that of one run, even if it has lost its journal.
func IsRun(dir string) bool {
	history := lab.FindHistory(filepath.Join(dir, fileHistory))
	return HasRecord(dir) || exists(history) && exists(filepath.Join(dir, fileReport))
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// Saved is what some directories hold.
type Saved struct {
	// Runs has each run once, in order of start.
	Runs []*Run
	// Unread has a sentence for each run or directory that gave no result.
	Unread []string
}

// Rejudge computes the report of a run from its record.
type Rejudge func(ctx context.Context, dir string) (*lab.Report, error)

// Read finds the runs in and below some directories. A run without a report, such as a killed one, needs rejudge.
// It only fails if ctx ends.
func Read(ctx context.Context, dirs []string, rejudge Rejudge) (Saved, error) {
	r := reader{rejudge: rejudge, visited: map[string]bool{}, byIdentity: map[string]*Run{}}
	for _, dir := range dirs {
		if !r.visit(ctx, dir) {
			r.Unread = append(r.Unread, fmt.Sprintf("There is no saved run in %s.", dir))
		}
	}
	sortByStart(r.Runs)
	return r.Saved, ctx.Err()
}

// MeasureOldRuns judges the records of runs again whose reports are older than measurements. Their verdicts and files
// stay as they are. A run without a whole record keeps the figures that its report has. The sentences qualify the result.
func MeasureOldRuns(ctx context.Context, runs []*Run, measure Rejudge) (sentences []string) {
	for _, run := range runs {
		if len(run.report.Measurements) > 0 || !IsRun(run.Dir) || ctx.Err() != nil {
			continue
		}
		now, err := measure(ctx, run.Dir)
		if err != nil {
			sentences = append(sentences, fmt.Sprintf("%s only has the figures of its saved report: %s.", run.ID, err))
			continue
		}
		run.measurements = now.Measurements
		if run.Verdict == lab.Pass && now.Verdict != lab.Pass {
			sentences = append(sentences, fmt.Sprintf("%s was saved as a pass, but its verdict today is %s: %s.", run.ID, now.Verdict, now.Reason))
		}
	}
	return sentences
}

func sortByStart(runs []*Run) {
	slices.SortStableFunc(runs, func(a, b *Run) int { return a.Started.Compare(b.Started) })
}

type reader struct {
	Saved
	rejudge Rejudge
	// visited maps the real path of each directory to whether it has runs.
	visited    map[string]bool
	byIdentity map[string]*Run
}

// visit reads a directory once, however many links lead to it, and tells whether it has runs.
func (r *reader) visit(ctx context.Context, dir string) bool {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil || ctx.Err() != nil {
		return false
	}
	if hasRuns, ok := r.visited[dir]; ok {
		return hasRuns
	}
	r.visited[dir] = false
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return false
	}
	if r.readRun(ctx, dir) {
		r.visited[dir] = true
		return true
	}

	entries, err := os.ReadDir(dir)
	if err != nil {
		r.Unread = append(r.Unread, fmt.Sprintf("A directory can't be read: %s.", err))
	}
	for _, e := range entries {
		mayHaveRuns := !e.Type().IsRegular() && !strings.HasPrefix(e.Name(), ".")
		if mayHaveRuns && r.visit(ctx, filepath.Join(dir, e.Name())) {
			r.visited[dir] = true
		}
	}
	return r.visited[dir]
}

// readRun adds the run in dir. It returns false if dir is not that of a run.
func (r *reader) readRun(ctx context.Context, dir string) bool {
	report := &lab.Report{}
	err := lab.ReadJSON(filepath.Join(dir, fileReport), report)
	isAbsent := errors.Is(err, fs.ErrNotExist) || err == nil && report.Drill == ""
	if isAbsent && !HasRecord(dir) {
		return false
	}

	verdicts := []lab.Verdict{lab.Pass, lab.Fail, lab.Error, lab.Inconclusive, lab.Skipped}
	if err == nil && !slices.Contains(verdicts, report.Verdict) {
		err = errors.New("its report has no verdict")
	}
	if err == nil && IsRun(dir) {
		if err := judge.CheckFiles(dir); err != nil { // Its saved report still counts, so that a failure stays one.
			r.Unread = append(r.Unread, fmt.Sprintf("The run in %s can't be confirmed, because %s.", dir, err))
		}
	}
	if err != nil && r.rejudge != nil && HasRecord(dir) {
		report, err = r.rejudge(ctx, dir)
	}
	if err != nil {
		r.Unread = append(r.Unread, fmt.Sprintf("The run in %s can't be read: %s.", dir, err))
		return true
	}
	r.add(NewRun(dir, report))
	return true
}

// add ignores copies. Archives often have one where the link `latest` was.
func (r *reader) add(run *Run) {
	first, isCopy := r.byIdentity[run.Identity()]
	switch {
	case !isCopy:
		r.byIdentity[run.Identity()] = run
		r.Runs = append(r.Runs, run)
	case filepath.Base(first.Dir) == "latest":
		*first = *run
	}
}
