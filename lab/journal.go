package lab

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"
)

// The kinds of Event.
const (
	EventRun        = "run"        // a run began: Drill, Driver, Seed, Environment
	EventPhase      = "phase"      // Text: up, prepare (with Statuses), steady, load, steps, heal, end, down
	EventUp         = "up"         // the cluster is up: Statuses, Seconds it took, Text: what makes its links
	EventStep       = "step"       // a step began: Step, Line, StepKind, Name, As, Selector, Text (why)
	EventDone       = "done"       // a step ended: Step, Verdict, Error, Sign, Seconds
	EventResolved   = "resolved"   // a selector was resolved: Selector
	EventFault      = "fault"      // a fault was injected: Fault (its name), Name, Selector, Process
	EventActive     = "active"     // it has its effect: Fault, Text (evidence), Seconds since Inject
	EventEarlyEnd   = "early-end"  // it has ended without being healed: Fault, Text (evidence), Seconds since it was last seen active
	EventHeal       = "heal"       // healing began: Fault
	EventHealed     = "healed"     // its effect has ended: Fault, Text, Seconds since EventHeal
	EventStuck      = "stuck"      // it could not be healed: Fault, Error
	EventAsk        = "ask"        // the run waits for an answer: Question
	EventAnswer     = "answer"     // it continues: Text (the answer, empty if there was none), Error (why it could not ask)
	EventReveal     = "reveal"     // the experiment of a question has ended, and the run waits while people read: Reveal
	EventRead       = "read"       // it continues: Error (why the answer could not be shown)
	EventReset      = "reset"      // the lab is back at the beginning of an exercise: Seconds it took
	EventTurnout    = "turnout"    // a class has done an exercise on labs of their own: Turnout
	EventExercise   = "exercise"   // people have the cluster: Text (what they are to do)
	EventHelp       = "help"       // they were helped: Text (HelpHint …), Seconds it took
	EventTyped      = "typed"      // they ran a command: Text, Seconds it took
	EventReturned   = "returned"   // they gave it back: Verdict (pass if the exercise is solved), Error (why it could not be handed over)
	EventCommand    = "command"    // a command ran: Host, Argv, Exit, Output, Seconds
	EventStatus     = "status"     // a member's status changed: Host, Status
	EventRaft       = "raft"       // a member has logged a new role, term or leader: Host, Raft, Seconds ago
	EventLogGap     = "log-gap"    // a part of a member's log could not be read: Host, Error
	EventProcess    = "process"    // a process beside etcd changed: Host, Process, Text (StateReady …), Error (why), Seconds ago
	EventLease      = "lease"      // a lease of Kubernetes changed: Name, Host (that holds it), Text (StateReady …), Error (why), Seconds ago
	EventKubernetes = "kubernetes" // Text: the version of the API servers
	EventRestarted  = "restarted"  // a process beside etcd is another one than before the steps: Host, Process
	EventLate       = "late"       // a check has held after its `within`: Step, Seconds too late
	EventApp        = "app"        // the state of an application changed: Host (its name), Text (AppRunning …), Error (how it ended)
	EventAppLog     = "app-log"    // it has printed more: Host, Output (its last lines)
	EventAppTTL     = "app-ttl"    // it got a longer lease than before: Host, Seconds
	EventAppAnswer  = "app-answer" // etcd has answered it: Host, Text (AnswerWatch …)
	EventProbe      = "probe"      // Sample: the first or the last one of a series with the same result, or a slow one
	EventLoad       = "load"       // load: Rate (ops/s), every second; Text for what happened to it, such as LoadFull
	EventNote       = "note"       // Text
	EventWarning    = "warning"    // Text: how the run differs from what the drill describes
	EventProgress   = "progress"   // Text: how far a long task is
	EventReturn     = "return"     // the store was put back to an earlier state on purpose: Return
	EventFitted     = "fitted"     // the drill was fitted to an adopted cluster: Run.Drill
	EventMilestone  = "milestone"  // of a game day: Name (MilestoneHandover …), Text
	EventOutput     = "output"     // a runbook has printed more: Output
	EventAcceptance = "acceptance" // a repair was judged: Acceptance
	EventAlert      = "alert"      // Name, Text (AlertFiring or AlertResolved)
	EventEmpty      = "empty"      // the load has found a cluster that never held a key
	EventCacheKept  = "cache-kept" // a power cut has left the page cache of Host alone
	EventLapsed     = "lapsed"     // Fault may have ended before it was healed: Text says why
	EventKept       = "kept"       // the lab was kept: Text (its id)
	EventLeft       = "left"       // Text: something was left behind
	EventEnd        = "end"        // the run ended: Verdict (of the steps alone), Error, Text: EndInterrupted, EndHalted or empty
)

// Why a run may end before its drill does.
const (
	EndInterrupted = "interrupted" // by the user
	EndHalted      = "halted"      // by the lab, which is of no more use: see Cluster.Halts
)

// How people can be helped with an exercise.
const (
	HelpHint  = "hint"
	HelpSolve = "solve" // the next step of the solution was performed
	HelpBack  = "back"  // the lab went back to the beginning of the exercise
)

// LoadFull is the Text of the EventLoad that says that a load has done MaxOperations.
const LoadFull = "the clients stop, because a run has at most 20 million operations"

// The states of processes beside etcd, and of leases.
const (
	StateReady    = "ready"     // a lease: its holder renews it
	StateNotReady = "not ready" // it answers, but can't do its work
	StateSilent   = "no answer" // a lease: no API server could read it
)

// Event is one line of events.ndjson. Which fields are set depends on Kind.
type Event struct {
	T        float64   `json:"t"` // seconds since the run began, monotonic
	Wall     time.Time `json:"wall"`
	Kind     string    `json:"kind"`
	Step     string    `json:"step,omitempty"` // "4", inside repeat or parallel "4.2"
	Line     int       `json:"line,omitempty"`
	StepKind string    `json:"step_kind,omitempty"` // do, break, check, heal, ask, exercise, repeat, parallel
	Name     string    `json:"name,omitempty"`
	As       string    `json:"as,omitempty"`
	Fault    string    `json:"fault,omitempty"`
	Selector *Selector `json:"selector,omitempty"`
	Host     string    `json:"host,omitempty"`
	Process  string    `json:"process,omitempty"` // its program; of a fault: empty if that concerns the whole node, or its first process
	Text     string    `json:"text,omitempty"`
	Message  *Message  `json:"-"`                 // Text with its advice; may be nil
	Routine  bool      `json:"routine,omitempty"` // see Env.NoteRoutine
	Verdict  Verdict   `json:"verdict,omitempty"`
	Error    string    `json:"error,omitempty"`
	Sign     Sign      `json:"sign,omitempty"`
	Seconds  float64   `json:"seconds,omitempty"`
	Argv     []string  `json:"argv,omitempty"`
	Env      []string  `json:"env,omitempty"`
	Exit     int       `json:"exit,omitempty"`
	Output   string    `json:"output,omitempty"`
	Rate     float64   `json:"rate,omitempty"`
	Status   *Status   `json:"status,omitempty"`
	Statuses []Status  `json:"statuses,omitempty"`
	Run      *RunInfo  `json:"run,omitempty"`
	Return   *Return   `json:"return,omitempty"`
	Question *Question `json:"question,omitempty"`

	Logs []LogTail   `json:"logs,omitempty"`
	Cuts [][2]string `json:"cuts,omitempty"` // sender and receiver: hosts, or "client"

	Sample  *ProbeSample `json:"sample,omitempty"`
	Reveal  *Reveal      `json:"reveal,omitempty"`
	Turnout *Turnout     `json:"turnout,omitempty"`

	Acceptance *Acceptance `json:"acceptance,omitempty"`
	Raft       *RaftEvent  `json:"raft,omitempty"`

	// Lines counts the lines of each file of the record, so that a reader can prove that it has all of them.
	// Only EventEnd has it. The keys are paths below the run's directory.
	Lines map[string]int `json:"lines,omitempty"`
	// HistorySum stands beside Lines. It is 0 in the records of releases up to 07886423.
	HistorySum HistorySum `json:"history_sum,omitempty"`
}

// Return says that the store went back to what it was at Revision, and
// continues from revision From, which is above every revision it had given out
// before. So revisions tell what was discarded on purpose: what was
// acknowledged above Revision and below From. Everything else must still be
// there. Revision is 0 for the snapshot of another cluster, which has none of the writes.
type Return struct {
	Revision int64 `json:"revision"`
	From     int64 `json:"from"`
}

// RunInfo opens a journal: everything needed to judge the run again.
type RunInfo struct {
	ID          string            `json:"id"`
	Drill       *Drill            `json:"drill"` // as parsed, variables filled in
	Driver      string            `json:"driver"`
	Seed        uint64            `json:"seed"`
	Command     []string          `json:"command,omitempty"` // how etcdrill was called
	Repeat      []string          `json:"repeat,omitempty"`  // the command that runs the same drill with the same seed
	Environment map[string]string `json:"environment"`
}

// Journal records events as they happen, as lines of JSON. It is safe for
// concurrent use. A nil *Journal swallows everything.
type Journal struct {
	core  *journalCore
	step  string
	fault string
}

type journalCore struct {
	mu    sync.Mutex
	start time.Time
	w     *bufio.Writer
	f     io.WriteCloser
	tell  func(Event)
	err   error

	secrets Secrets // may be nil
}

// NewJournal writes to w and calls tell (may be nil) with every event, one at
// a time. The first write error is returned by Close; events after it still
// reach tell.
// With a nil w, events are only told.
func NewJournal(w io.WriteCloser, start time.Time, tell func(Event)) *Journal {
	if w == nil {
		w = nowhere{io.Discard}
	}
	return &Journal{core: &journalCore{start: start, f: w, w: bufio.NewWriter(w), tell: tell}}
}

// At returns a journal whose events carry a step and a fault.
func (j *Journal) At(step, fault string) *Journal {
	if j == nil {
		return nil
	}
	return &Journal{core: j.core, step: step, fault: fault}
}

// ForFault returns a journal whose events carry a fault beside their step.
func (j *Journal) ForFault(name string) *Journal {
	if j == nil {
		return nil
	}
	return &Journal{core: j.core, step: j.step, fault: name}
}

// Start is when the run began.
func (j *Journal) Start() time.Time {
	if j == nil {
		return time.Time{}
	}
	return j.core.start
}

// Add records an event, now.
func (j *Journal) Add(e Event) {
	if j == nil {
		return
	}
	c := j.core
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	e.T, e.Wall = now.Sub(c.start).Seconds(), now.UTC()
	if e.Step == "" {
		e.Step = j.step
	}
	if e.Fault == "" {
		e.Fault = j.fault
	}
	line, err := c.encode(&e)
	if err == nil {
		c.w.Write(line)
		c.w.WriteByte('\n')
		err = c.w.Flush()
	}
	if err != nil && c.err == nil {
		c.err = err
	}
	if c.tell != nil {
		c.tell(e)
	}
}

// Close flushes and returns the first error the journal met.
func (j *Journal) Close() error {
	c := j.core
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Join(c.err, c.w.Flush(), c.f.Close())
}

// ReadEvents reads events.ndjson. A torn last line, as a killed run leaves it,
// is dropped; any other broken line is an error with its number.
func ReadEvents(path string) ([]Event, error) { return ReadLines[Event](path) }

// MaxLine is the limit for one line of events.ndjson, history.jsonl and the like,
// in bytes. The files may be of any size.
const MaxLine = 16 << 20

// ReadLines reads a file of JSON lines; see ReadEvents for a torn last one.
func ReadLines[T any](path string) ([]T, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var out []T
	err = scanLines(path, f, func(line []byte) error {
		out = append(out, *new(T))
		return json.Unmarshal(line, &out[len(out)-1])
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// scanLines calls f with each line of a file that was opened from path.
func scanLines(path string, file io.Reader, f func(line []byte) error) error {
	var long []byte // a line that is longer than the buffer
	r := bufio.NewReaderSize(file, 1<<18)
	for n := 1; ; n++ {
		line, err := r.ReadSlice('\n')
		if err == bufio.ErrBufferFull {
			for long = long[:0]; err == bufio.ErrBufferFull && len(long) <= MaxLine; line, err = r.ReadSlice('\n') {
				long = append(long, line...)
			}
			long = append(long, line...)
			if line = long; len(line) > MaxLine {
				return fmt.Errorf("%s:%d: the line is %s", path, n, TooLarge(MaxLine))
			}
		}
		if err == io.EOF {
			return nil // an unfinished line is no line
		}
		if err != nil {
			return err
		}
		if err := f(line); err != nil {
			return fmt.Errorf("%s:%d: %w", path, n, err)
		}
	}
}

// JoinAll lists things in a sentence: a, b and c.
func JoinAll(all []string) string {
	if n := len(all); n > 1 {
		return strings.Join(all[:n-1], ", ") + " and " + all[n-1]
	}
	return strings.Join(all, "")
}

// JoinFirst names the first so many of all, and says how many more there are.
func JoinFirst(all []string, most int) string {
	if len(all) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:most], ", "), len(all)-most)
	}
	return strings.Join(all, ", ")
}

func clip(s string, n int) string {
	s = strings.TrimRight(s, "\n")
	if len(s) > n {
		return s[:n] + " …"
	}
	return s
}

type nowhere struct{ io.Writer }

func (nowhere) Close() error { return nil }
