package operation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
)

// The marks of a Record.
const (
	markPlan   = "plan"   // the operation has decided: Name, Plan
	markBegin  = "begin"  // Step begins
	markDone   = "done"   // Step was done and verified
	markUndo   = "undo"   // the undo of Step begins
	markUndone = "undone" // Step was undone
	markEnd    = "end"    // all steps were done
	markBack   = "back"   // all steps were undone
)

// Record is one line of an operation's journal. It is on disk before the step that
// it announces begins.
type Record struct {
	Mark  string          `json:"mark"`
	At    time.Time       `json:"at"`
	Name  string          `json:"name,omitempty"`  // the operation's
	Plan  json.RawMessage `json:"plan,omitempty"`  // the operation's exported fields
	Step  string          `json:"step,omitempty"`  // the step's name
	Error string          `json:"error,omitempty"` // why the operation is rolled back

	Before  []MemberState `json:"before,omitempty"`  // with the plan: what a rollback must lead back to
	Remains []string      `json:"remains,omitempty"` // after a rollback: what is still changed
	// NoReturn is that of the Step which is done.
	NoReturn string `json:"noReturn,omitempty"`
	// Numbering comes with the plan, so that a resume goes on counting.
	Numbering Numbering `json:"numbering,omitzero"`
	// Elsewhere says that another machine has ended the operation, and that it is not known how.
	Elsewhere bool `json:"elsewhere,omitempty"`
	// SupersededBy is the operation that has taken the place of this unfinished one.
	SupersededBy string `json:"supersededBy,omitempty"`
	// Uncopied comes with the plan. It names the members that may be stopped without a copy of their data, see dataGuard.
	Uncopied []string `json:"uncopied,omitempty"`
	// Abandoned says that the operation was ended as it was, see GiveUp.
	Abandoned bool `json:"abandoned,omitempty"`

	isScratch bool // see Step
}

// State is the state of an operation, read from its journal.
type State struct {
	ID     string    // name and time, such as restore-20261121-101500.123
	Name   string    // of the operation, such as restore
	Began  time.Time // when its plan was written
	Plan   json.RawMessage
	Done   []string             // steps that were verified and are not undone, in order
	DoneAt map[string]time.Time `json:",omitempty"` // when a step was verified last
	Begun  string               // the step that is being done or undone; empty between two steps
	Back   bool                 // it is being rolled back, or was
	Reason string               // the error that caused the rollback, if one did
	Over   bool                 // it ended: all steps are done, or all are undone

	Remains      []string `json:",omitempty"` // see Record
	Elsewhere    bool     `json:",omitempty"`
	SupersededBy string   `json:",omitempty"`
	NoReturn     string   `json:",omitempty"` // why it can no longer be rolled back
	Abandoned    bool     `json:",omitempty"`

	before    []MemberState
	numbering Numbering
	uncopied  []string
	undone    []string // steps
	file      string
	records   int
}

func (s State) isDone(step Step) bool { return slices.Contains(s.Done, step.Name) }

// isTouched tells whether a step may have had an effect.
func (s State) isTouched(step Step) bool { return s.isDone(step) || step.Name == s.Begun }

func (s State) String() string { return s.ID + ": " + s.Where() }

// AdviseEnd names the commands that end the unfinished operation. It offers no rollback that would be refused.
func (s State) AdviseEnd(resume, rollback lab.Advice) lab.Message {
	if s.NoReturn != "" {
		return lab.Messagef("`%s` continues it. It can't be rolled back: %s", resume, s.NoReturn)
	}
	return lab.Messagef("`%s` continues it, `%s` undoes it", resume, rollback)
}

func (s State) adviseEnd() lab.Message {
	return s.AdviseEnd(lab.StepCommand("resume"), lab.StepCommand("rollback"))
}

// StepTime says how long a step took, with its precondition and verification.
type StepTime struct {
	Step    string  `json:"step"`
	Seconds float64 `json:"seconds"`
}

// Times lists the steps that are done. It is right for an operation that was not interrupted.
func (s State) Times() []StepTime {
	var out []StepTime
	begun := s.Began
	for _, step := range s.Done {
		at := s.DoneAt[step]
		out = append(out, StepTime{step, at.Sub(begun).Seconds()})
		begun = at
	}
	return out
}

// Where tells how far the operation is.
func (s State) Where() string {
	where := lab.Counted(len(s.Done), "step") + " done"
	if s.Begun != "" {
		where += fmt.Sprintf(", in step %q", s.Begun)
	}
	switch {
	case s.SupersededBy != "":
		where += ", then superseded by " + s.SupersededBy
	case s.Abandoned:
		where += ", then abandoned"
	case s.Elsewhere:
		where = "ended on another machine"
	case len(s.Remains) > 0:
		where = "rolled back, but " + strings.Join(s.Remains, "; ")
	case s.Over && s.Back:
		where = "rolled back"
	case s.Over:
		where = "done"
	case s.Back:
		where = "rolling back, " + where
	}
	return where
}

// JournalDir has the journals of a lab's operations.
func JournalDir(c *lab.Cluster) string { return filepath.Join(c.HistoryDir(), journals) }

const journals = "operations"

// List reads all operations of a lab, the oldest first.
func List(c *lab.Cluster) ([]State, error) { return ReadJournals(JournalDir(c)) }

// ReadJournals reads the journals in a directory, the oldest first. It may be a copy of
// JournalDir.
func ReadJournals(dir string) ([]State, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*.ndjson"))
	if err != nil {
		return nil, err
	}
	var out []State
	for _, f := range files {
		s, err := readJournal(f)
		if err != nil {
			return nil, err
		}
		if s.Name != "" { // it was killed before its plan was written
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b State) int { return a.Began.Compare(b.Began) })
	return out, nil
}

// Unfinished finds the operation that must be resumed or rolled back. It returns
// nil if there is none.
func Unfinished(c *lab.Cluster) (*State, error) {
	all, err := List(c)
	if err != nil {
		return nil, err
	}
	for i := range slices.Backward(all) {
		if !all[i].Over {
			return &all[i], nil
		}
	}
	return nil, nil
}

// UnfinishedError refuses something because an operation is unfinished.
type UnfinishedError struct {
	State
	lab string
}

func (e *UnfinishedError) Error() string { return e.Unwrap().Error() }

// Unwrap makes it a refusal.
func (e *UnfinishedError) Unwrap() error {
	return lab.Failf("%s has an unfinished operation, %s. %s", e.lab, e.State, e.adviseEnd())
}

// Abandon ends the operation on this machine without undoing it.
func (e *UnfinishedError) Abandon(why string) error {
	return closeJournal(nil, e.State, Record{Mark: markBack, Error: why})
}

// RefuseUnfinished returns an *UnfinishedError if the lab has an unfinished operation.
func RefuseUnfinished(c *lab.Cluster) error {
	open, err := Unfinished(c)
	if err == nil && open != nil {
		err = &UnfinishedError{State: *open, lab: c.Title()}
	}
	return err
}

// RefuseBusy is RefuseUnfinished that also refuses an operation that is being planned, and one that
// another machine has begun. If no host can be reached, only this machine's journals count.
func RefuseBusy(ctx context.Context, c *lab.Cluster) error {
	release, err := gate.Lock(ctx, c)
	if lab.VerdictOf(err) == lab.Fail {
		return err
	}
	if err == nil {
		defer release()
	}
	return RefuseUnfinished(c)
}

// readJournal replays a journal. It ignores an incomplete last line, which a killed
// process leaves.
func readJournal(file string) (State, error) {
	s := State{ID: strings.TrimSuffix(filepath.Base(file), ".ndjson"), file: file}
	records, err := lab.ReadLines[Record](file)
	for _, r := range records {
		s.apply(r)
	}
	return s, err
}

func (s *State) apply(r Record) {
	s.records++
	switch r.Mark {
	case markPlan:
		s.Name, s.Plan, s.Began = r.Name, r.Plan, r.At
		s.before = r.Before
		s.numbering = r.Numbering
		s.uncopied = r.Uncopied
	case markBegin:
		s.Begun = r.Step
	case markDone:
		s.Begun, s.Done = "", append(s.Done, r.Step)
		if s.DoneAt == nil {
			s.DoneAt = map[string]time.Time{}
		}
		s.DoneAt[r.Step] = r.At
		s.NoReturn = cmp.Or(r.NoReturn, s.NoReturn)
	case markUndo:
		s.Begun, s.Back = r.Step, true
		s.Done = slices.DeleteFunc(s.Done, func(d string) bool { return d == r.Step })
		if r.Error != "" {
			s.Reason = r.Error
		}
	case markUndone:
		s.undone = append(s.undone, r.Step)
		s.Begun = ""
	case markEnd:
		s.Over = true
		s.Elsewhere = r.Elsewhere
		s.SupersededBy = r.SupersededBy
	case markBack:
		s.Over, s.Back = true, true
		s.Remains = r.Remains
		s.Abandoned = r.Abandoned
	}
}

// journal appends to an operation's journal.
type journal struct {
	state   State
	file    *os.File
	shared  lab.Shared // may be nil
	written func(records int) error

	isUnknownToOthers bool // no record has been shared yet
}

// shareLimit is how long hosts may take to store a journal for other machines.
const shareLimit = 10 * time.Second

// errCut means that a test or drill stopped the operation, as if it was killed.
var errCut = errors.New("cut")

// write returns when the record is on disk.
func (j *journal) write(r Record) error {
	r.At = time.Now().UTC()
	if err := hostfs.Append(j.file, r); err != nil {
		return fmt.Errorf("operation journal: %w", err)
	}
	j.state.apply(r)
	if j.shared != nil && j.mustShare(r) {
		j.isUnknownToOthers = false
		ctx, cancel := context.WithTimeout(context.Background(), shareLimit)
		defer cancel()
		if err := j.shared.Save(ctx, filepath.Join(journals, filepath.Base(j.state.file))); err != nil {
			return fmt.Errorf("operation journal for other machines: %w", err)
		}
	}
	if j.written != nil {
		return j.written(j.state.records)
	}
	return nil
}

// mustShare tells whether other machines need a record before the operation goes on. They get the others along with it.
func (j *journal) mustShare(r Record) bool {
	switch r.Mark {
	case markPlan, markDone, markUndone: // They do a step again that was done or undone: all steps allow that.
		return false
	case markBegin:
		return !r.isScratch
	case markEnd:
		return !j.isUnknownToOthers
	}
	return true
}

// close needs no result, because each record was synced.
func (j *journal) close() { _ = j.file.Close() }

// createJournal makes the journal of a new operation.
func createJournal(c *lab.Cluster, name string) (*journal, error) {
	for {
		id := name + "-" + time.Now().UTC().Format("20060102-150405.000")
		file := filepath.Join(JournalDir(c), id+".ndjson")
		f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
		if errors.Is(err, fs.ErrExist) {
			time.Sleep(time.Millisecond)
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := errors.Join(lab.SyncDir(JournalDir(c)), lab.SyncDir(c.HistoryDir())); err != nil {
			return nil, errors.Join(err, f.Close())
		}
		return &journal{file: f, shared: c.Shared, state: State{ID: id, file: file}, isUnknownToOthers: true}, nil
	}
}

// reopenJournal opens a journal to continue it.
func reopenJournal(shared lab.Shared, s State) (*journal, error) {
	f, err := os.OpenFile(s.file, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	return &journal{file: f, shared: shared, state: s}, nil
}

// Abandon ends an unfinished operation without undoing it. It is for a lab whose members, settings
// and data are all replaced right afterwards.
func Abandon(c *lab.Cluster, why string) error {
	return closeUnfinished(c, c.Shared, Record{Mark: markBack, Error: why})
}

// MarkEndedElsewhere closes this machine's copy of an unfinished journal, whose operation another machine has ended.
func MarkEndedElsewhere(c *lab.Cluster) error {
	return closeUnfinished(c, nil, Record{Mark: markEnd, Elsewhere: true})
}

// Supersede closes an unfinished journal, because the operation with this ID has changed the cluster since.
func Supersede(c *lab.Cluster, id string) error {
	return closeUnfinished(c, nil, Record{Mark: markEnd, SupersededBy: id})
}

func closeUnfinished(c *lab.Cluster, shared lab.Shared, last Record) error {
	open, err := Unfinished(c)
	if err != nil || open == nil {
		return err
	}
	return closeJournal(shared, *open, last)
}

func closeJournal(shared lab.Shared, s State, last Record) error {
	j, err := reopenJournal(shared, s)
	if err != nil {
		return err
	}
	return errors.Join(j.write(last), j.file.Close())
}
