package lab

import (
	"context"
	"time"
)

// The milestones of a game day, in the Name of an EventMilestone.
const (
	MilestoneDisaster = "disaster" // it begins. Its step has read all keys before
	MilestoneHeld     = "held"     // the disaster was left alone for the alerts: Seconds
	MilestoneHandover = "handover" // a runbook or a person has the cluster
	MilestoneNoticed  = "noticed"  // Seconds ago
	MilestoneHint     = "hint"
	MilestoneAdvice   = "advice"   // Text: what `etcdrill recover` would do
	MilestoneFinished = "finished" // the runbook or the person is done
)

// Acceptance says whether somebody's repair has brought a cluster back.
type Acceptance struct {
	Disaster   string    `json:"disaster"`
	Story      string    `json:"story"` // what happened, with the victims
	Mistakes   []Mistake `json:"mistakes"`
	Tolerated  []string  `json:"tolerated,omitempty"` // names of mistakes that don't fail the drill
	Proved     []string  `json:"proved,omitempty"`
	NotChecked []string  `json:"not_checked,omitempty"`
	// HealthyAt is when the successful proof of health began. It is zero if there was none.
	HealthyAt time.Time      `json:"healthy_at,omitzero"`
	Keys      *KeyComparison `json:"keys,omitempty"` // nil if they could not be read
	// Snapshots are the files that have the state to which the cluster went back, the oldest first.
	Snapshots []DatedSnapshot `json:"snapshots,omitempty"`
}

// Mistake is something that a repair got wrong.
type Mistake struct {
	Name     string `json:"name"`
	What     string `json:"what"`
	Fix      string `json:"fix"`
	Accepted bool   `json:"accepted,omitempty"`
}

// The mistakes that only the clients' history shows.
const (
	MistakeRevisionBack = "revision-back"
	MistakeLostWrites   = "lost-writes"
)

// KeyComparison compares a cluster's own keys with what it had right before a disaster.
type KeyComparison struct {
	Before    int      `json:"before"`
	Same      int      `json:"same"`
	Missing   int      `json:"missing"`
	Older     int      `json:"older"`              // they have an earlier value
	Rewritten int      `json:"rewritten"`          // by clients, since
	Transient int      `json:"transient"`          // gone, but such keys come and go all the time
	Returned  int      `json:"returned"`           // they had been deleted, so they are not among Before
	Examples  []string `json:"examples,omitempty"` // of those that are missing or older
}

// DatedSnapshot is a snapshot file, with the time of its last change.
type DatedSnapshot struct {
	File     string    `json:"file"`
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time"`
}

// GameDayReport is the result of a drill in which somebody else repairs.
type GameDayReport struct {
	Acceptance
	// RecoverySeconds is the time from the disaster until the cluster was healthy; nil if it never was.
	RecoverySeconds *float64 `json:"recovery_s"`
	HeldSeconds     float64  `json:"held_s,omitempty"` // of that time, the drill waited for alerts
	// DataLoss is how far back in time the data went; nil if it is not known what is left.
	DataLoss       *OutageLength `json:"data_loss"`
	NoticedSeconds *float64      `json:"noticed_s,omitempty"` // after the disaster
	Hints          int           `json:"hints,omitempty"`
	Advice         string        `json:"advice,omitempty"` // see MilestoneAdvice
	Timeline       []Milestone   `json:"timeline"`
}

// DescribeDataLoss says how far back the data went.
func (g *GameDayReport) DescribeDataLoss() string {
	if g.DataLoss == nil {
		return "not known"
	}
	least := FormatSeconds(g.DataLoss.AtLeast, "")
	switch most := g.DataLoss.AtMost; {
	case most == nil:
		return "at least the last " + least + " (the snapshot's age is unknown)"
	case *most == 0:
		return "none"
	case *most-g.DataLoss.AtLeast < 1 || FormatSeconds(*most, "") == least:
		return "the last " + FormatSeconds(*most, "")
	default:
		return "the last " + least + " to " + FormatSeconds(*most, "")
	}
}

// Milestone is a line of a game day's timeline.
type Milestone struct {
	Seconds float64 `json:"after_s"` // since the disaster
	What    string  `json:"what"`
}

// The states of an alert, in the Text of an EventAlert.
const (
	AlertFiring   = "firing"
	AlertResolved = "resolved"
)

// AlertReport is an alert that began to fire during a drill. Its times count from the last fault before that.
type AlertReport struct {
	Name     string   `json:"name"`
	Fired    float64  `json:"fired_after_s"`
	Resolved *float64 `json:"resolved_after_s"` // null: it was still firing when the drill ended
}

// Preparer is an action or a check that has to observe something from before the first step. It keeps that in Env.Held.
type Preparer interface {
	Prepare(ctx context.Context, e *Env) error
}

// HasRunbook tells whether a runbook or a person repairs the cluster during the drill.
func (d *Drill) HasRunbook() bool {
	for s := range d.Each {
		if s.Kind == "do" && s.Name == "runbook" {
			return true
		}
	}
	return false
}
