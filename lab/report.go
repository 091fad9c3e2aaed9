package lab

import (
	"errors"
	"fmt"
	"time"
)

// Verdict is how a drill, a step or an expectation ended.
type Verdict string

const (
	Pass         Verdict = "pass"
	Fail         Verdict = "fail"         // an explicit finding: something promised does not hold
	Error        Verdict = "error"        // could not provision, inject or look
	Inconclusive Verdict = "inconclusive" // looked, and cannot decide
	Skipped      Verdict = "skipped"      // not possible on this driver; nothing was started
)

// Worst returns the verdict that decides over several: a finding beats
// everything, then what we could not do, then what we could not decide. A skip
// never hides a pass.
func Worst(vs ...Verdict) Verdict {
	rank := map[Verdict]int{"": 0, Skipped: 0, Pass: 1, Inconclusive: 2, Error: 3, Fail: 4}
	worst := Verdict("")
	for _, v := range vs {
		if rank[v] > rank[worst] || worst == "" {
			worst = v
		}
	}
	return worst
}

// SchemaVersion of report.json. It grows when a field changes its meaning;
// fields may be added without.
const SchemaVersion = 1

// Report is plain data, computed from a run's journal and history. Seconds are
// since the run began.
type Report struct {
	SchemaVersion int           `json:"schemaVersion"`
	ID            string        `json:"id"`
	Drill         string        `json:"drill"`
	Title         string        `json:"title"`
	Why           string        `json:"why,omitempty"`
	Tags          []string      `json:"tags,omitempty"`
	Driver        string        `json:"driver"`
	Verdict       Verdict       `json:"verdict"`
	Reason        string        `json:"reason"` // one sentence for people
	Seed          uint64        `json:"seed"`
	Started       time.Time     `json:"started"`
	Duration      float64       `json:"duration_s"`
	Interrupted   bool          `json:"interrupted,omitempty"`
	Killed        bool          `json:"killed,omitempty"` // its journal has no end
	Steps         []StepReport  `json:"steps"`
	AtFailure     []Status      `json:"members_at_failure,omitempty"` // when the first step that did not pass had ended
	Faults        []FaultReport `json:"faults"`
	Outages       []Outage      `json:"outages"`
	WriteOutage   *float64      `json:"write_outage_s"`                // the lower bound of NoWrites; null without a measurement
	EtcdOutage    *float64      `json:"etcd_write_outage_s,omitempty"` // the lower bound of EtcdNoWrites
	LongestOutages
	Resolution    float64            `json:"resolution_s"` // how finely outages were measured: probe interval + back-off
	Ops           int                `json:"ops"`
	AckedWrites   int                `json:"acked_writes"`
	TooSlow       string             `json:"too_slow,omitempty"` // why the machine was too slow to judge times, empty if it was not
	LostWrites    *int               `json:"lost_writes"`        // null: could not be counted
	UnknownWrites int                `json:"unknown_writes"`
	UndoneWrites  int                `json:"undone_writes,omitempty"` // acknowledged, and taken back by a restore on purpose
	Lost          []Finding          `json:"lost,omitempty"`          // the first hundred
	Linearizable  string             `json:"linearizable"`            // yes, no, unknown
	Findings      []Finding          `json:"findings"`                // everything the judges found, lost writes excepted
	Expect        []ExpectReport     `json:"expect"`
	Predictions   []Prediction       `json:"predictions,omitempty"` // answers to the questions of the drill
	Exercises     []ExerciseReport   `json:"exercises,omitempty"`   // that the drill had for people
	Latency       map[string]Latency `json:"latency,omitempty"`     // by kind: write, read
	Members       []MemberReport     `json:"members"`
	Environment   map[string]string  `json:"environment"`
	Left          []string           `json:"left_behind"`
	Kept          bool               `json:"kept,omitempty"`   // the lab still runs
	Repeat        []string           `json:"repeat,omitempty"` // the command that runs the same drill with the same seed
	Picture       *Picture           `json:"picture,omitempty"`
	RestoreTest   *RestoreTest       `json:"restore_test,omitempty"` // only in the output of `etcdrill rehearse`
	Apps          []AppReport        `json:"apps,omitempty"`
	Probes        []ProbeReport      `json:"probes,omitempty"`

	// Measurements has each figure that reports show or the drill expects, for the periods and then for the whole run.
	// Verdicts, tables and statistics all read these. The other keys with figures remain for programs that use them.
	Measurements []Measurement `json:"measurements"`
	// IsBalanced says that the load used a stock client with all endpoints.
	IsBalanced bool `json:"balanced,omitempty"`

	// NoWritesTotal adds up all write outages, of which NoWrites is the longest. It is nil if none was seen.
	NoWritesTotal *OutageLength `json:"no_writes_total,omitempty"`

	// Periods are the time before the first fault or named step, and then each of those. They need a load.
	Periods []Period `json:"periods,omitempty"`

	// Elections is nil if no leader was ever seen.
	Elections *ElectionCount `json:"elections,omitempty"`
	// Warnings say how the run has differed from what the drill describes. They don't change the verdict.
	Warnings []string `json:"warnings,omitempty"`
	// ProbeWrites is the part of AckedWrites and UnknownWrites that the write probe made.
	ProbeWrites WriteCounts `json:"probe_writes,omitzero"`

	// PeakMemory is the highest resident memory of any member, in bytes. It is 0 unless all members could be scraped.
	PeakMemory int64 `json:"peak_memory_bytes,omitempty"`

	// Setting is nil for a lab without sites that is made like no other cluster.
	Setting *Setting `json:"setting,omitempty"`

	// Kubernetes is nil for a lab without API servers.
	Kubernetes *KubernetesReport `json:"kubernetes,omitempty"`

	GameDay  *GameDayReport `json:"gameday,omitempty"`
	Alerts   []AlertReport  `json:"alerts,omitempty"`
	Restores []string       `json:"restores,omitempty"` // the evidence for each one that somebody else made
}

// UntestedHosts is a key of Report.Environment in stored records: an inventory that was given, and that the drill did not use.
const UntestedHosts = "untested-hosts"

// The keys of Report.Environment in a game day.
const (
	ClusterName = "cluster"  // the inventory, or that it was a practice lab
	Operator    = "operator" // who ran it
)

// StepReport is one step as it went.
type StepReport struct {
	Index     string  `json:"index"`
	Line      int     `json:"line"`
	Kind      string  `json:"kind"`
	Name      string  `json:"name"`
	Selector  string  `json:"selector,omitempty"`
	Arguments string  `json:"arguments,omitempty"` // what else the drill says about it: "key color, value blue"
	Why       string  `json:"why,omitempty"`
	Verdict   Verdict `json:"verdict"`
	Reason    string  `json:"reason,omitempty"`
	Remark    string  `json:"remark,omitempty"` // It qualifies a pass, for example with an alarm.
	Source    string  `json:"source,omitempty"` // its lines of the drill file, unless it passed
	Start     float64 `json:"start_s"`
	Duration  float64 `json:"duration_s"`

	As          string       `json:"as,omitempty"`          // It is the name that the drill gives the step, or its fault.
	Explanation *Explanation `json:"explanation,omitempty"` // Only a step that did not pass may have one.
	Overload    string       `json:"overload,omitempty"`    // It is as in Figures, for a step that did not pass.
	Late        float64      `json:"late_s,omitempty"`      // A failed check has held this long after its `within`.
}

// FaultReport is a fault from its injection until it was healed.
type FaultReport struct {
	Name           string   `json:"name"`
	Kind           string   `json:"kind"`
	Process        string   `json:"process,omitempty"` // program that it concerns; empty: the node, or its first process
	Targets        []string `json:"targets"`
	Start          float64  `json:"start_s"`
	Active         *float64 `json:"active_s"` // null: never had an effect
	Heal           *float64 `json:"heal_s"`   // null: never healed
	Healed         *float64 `json:"healed_s"` // null: its effect never ended
	ActiveEvidence string   `json:"active_evidence,omitempty"`
	HealedEvidence string   `json:"healed_evidence,omitempty"`
	Reset          bool     `json:"reset,omitempty"` // it belongs to an attempt at an exercise that was started over
	LongestOutages          // that count for this fault

	EarlyEnd *EarlyEnd `json:"early_end,omitempty"`
}

// EarlyEnd says when a fault ended on at least one of its targets before it was healed.
type EarlyEnd struct {
	After    float64 `json:"after_s"`  // it was last seen active then
	Before   float64 `json:"before_s"` // it was found to have ended then
	Evidence string  `json:"evidence"`
}

// Outage is a time in which no client got an answer of a kind from any
// member, seen from the clients. If a fault is injected in the middle of such a time,
// that is two outages: the second one begins with the fault.
type Outage struct {
	Kind     string  `json:"kind"`         // read (linearizable) or write
	Of       string  `json:"of,omitempty"` // OfKubernetes or OfEtcd, where the clients use Kubernetes; else empty
	Start    float64 `json:"start_s"`
	End      float64 `json:"end_s"`
	Duration float64 `json:"duration_s"`
	Waited   float64 `json:"waited_s,omitempty"` // of this time the drill waited for answers of people, and Duration is without it
	Before   float64 `json:"before_s,omitempty"` // how long there had been no answer when it began: that time counts for another fault, or for none
	During   string  `json:"during"`             // name of the fault that was active, empty = none
	After    string  `json:"after,omitempty"`    // name of the fault that was healed a moment before
	Open     bool    `json:"open,omitempty"`     // it had not ended when the load ended
}

// What an outage is of, if the clients write and read through API servers. They see
// that of Kubernetes. That of etcd is measured beside it.
const (
	OfKubernetes = "kubernetes"
	OfEtcd       = "etcd"
)

// Finding is something a judge found.
type Finding struct {
	Judge  string  `json:"judge"` // lost, resurrected, revisions, watch, linearizable, divergence
	Key    string  `json:"key,omitempty"`
	What   string  `json:"what"`
	At     float64 `json:"at_s,omitempty"`
	Client int     `json:"client,omitempty"`
	Sign   Sign    `json:"-"`
}

// ExpectReport is one expectation about the whole run, with what was measured.
type ExpectReport struct {
	Text     string  `json:"text"`
	Measured string  `json:"measured"`
	Verdict  Verdict `json:"verdict"`
	Standard bool    `json:"standard,omitempty"` // promised in every drill

	// Measurement is what the verdict rests on. That of a question is from the moment at which its answer was shown.
	Measurement Measurement `json:"measurement,omitzero"`
	// Op and Limit are the comparison, in the unit of the measurement. A guarantee has neither.
	Op    string  `json:"op,omitempty"`
	Limit float64 `json:"limit,omitempty"`
	// RelativeLimit is a limit such as "2x before". Limit is then the least that it comes to.
	RelativeLimit string `json:"relative_limit,omitempty"`

	Overload    string       `json:"overload,omitempty"`    // It is as in Figures, for a term that depends on speed.
	Explanation *Explanation `json:"explanation,omitempty"` // Only a failed expectation has one.
}

// Prediction is what people said before something was done, beside what was measured.
type Prediction struct {
	Step     string   `json:"step"` // its index
	Question string   `json:"question"`
	Choices  []string `json:"choices,omitempty"`
	Answer   string   `json:"answer"`             // empty: there was none
	Measure  string   `json:"measure,omitempty"`  // the term that was measured, such as outage.first; empty: none
	Measured string   `json:"measured,omitempty"` // its value; "not known" and why, if there is none
	Because  string   `json:"because,omitempty"`
	Right    string   `json:"right_answer,omitempty"` // as the drill has it
	Proof    Verdict  `json:"proof,omitempty"`        // of the right choice; empty: the experiment did not end, or there are no choices
	Seen     []string `json:"seen,omitempty"`         // what the steps of the experiment have shown
}

// ExerciseReport is an exercise and how people got on with it.
type ExerciseReport struct {
	Step     string          `json:"step"` // its index
	Text     string          `json:"text"`
	Outcome  ExerciseOutcome `json:"outcome"`
	Hints    int             `json:"hints"`           // that they were given
	Solved   int             `json:"steps_solved"`    // steps of the solution that were done for them
	Backs    int             `json:"backs"`           // how often they went back to the beginning
	Typed    []string        `json:"typed,omitempty"` // their commands
	Duration float64         `json:"duration_s"`      // until it was over, for people
	Class    *Turnout        `json:"class,omitempty"`
}

// Note counts what the record of a run says about the exercise.
func (x *ExerciseReport) Note(e Event) {
	switch {
	case e.Kind == EventTyped:
		x.Typed = append(x.Typed, e.Text)
	case e.Text == HelpHint:
		x.Hints++
	case e.Text == HelpSolve:
		x.Solved++
	case e.Text == HelpBack:
		x.Backs++
	}
}

// ExerciseOutcome is how an exercise ended.
type ExerciseOutcome string

const (
	SolvedAlone    ExerciseOutcome = "solved"
	SolvedWithHelp ExerciseOutcome = "solved with help"
	NotSolved      ExerciseOutcome = "not solved"
	InClass        ExerciseOutcome = "done in class"  // see ExerciseReport.Class
	WithoutPeople  ExerciseOutcome = "without people" // the run performed the solution
)

// MemberReport is one member over the run.
type MemberReport struct {
	Name    string   `json:"name"`
	ID      string   `json:"id"`
	Version string   `json:"version"`
	Terms   []uint64 `json:"terms"` // in which it led
}

// Latency of acknowledged operations, in seconds.
type Latency struct {
	Count int     `json:"count"`
	P50   float64 `json:"p50_s"`
	P95   float64 `json:"p95_s"`
	P99   float64 `json:"p99_s"`
	Max   float64 `json:"max_s"`
	// Unanswered is the share of requests that failed or timed out, from 0 to 1. The other figures leave them out.
	Unanswered float64 `json:"unanswered"`
}

// WriteCounts counts writes by their outcome.
type WriteCounts struct {
	Acked   int `json:"acked"`
	Unknown int `json:"unknown"`
}

// Picture is the smallest window of operations around a violation.
type Picture struct {
	Judge string `json:"judge"`
	Key   string `json:"key"`
	Text  string `json:"text"` // what is wrong, in a sentence
	Bad   int    `json:"bad"`  // index into Ops of the first operation that cannot be
	Ops   []Op   `json:"ops"`
	Cut   int    `json:"cut,omitempty"` // operations left out
}

// VerdictOf is the verdict that an error of an action, fault or check stands for.
func VerdictOf(err error) Verdict {
	var f *Failure
	switch {
	case err == nil:
		return Pass
	case errors.As(err, &f):
		return Fail
	case errors.As(err, new(*InconclusiveError)):
		return Inconclusive
	}
	return Error
}

// FormatCount writes a number with commas.
func FormatCount(n int) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Counted is a number with its noun: "1 write", "3 writes".
func Counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return FormatCount(n) + " " + noun + "s"
}

// KubernetesReport says which Kubernetes a drill ran on.
type KubernetesReport struct {
	Version   string   `json:"version"`
	Restarted []string `json:"restarted,omitempty"` // Each is like "kube-scheduler of m1", whether the drill has restarted it or not.
}
