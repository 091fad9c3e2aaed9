package lab

// PeriodKind says what a Period is the time of.
type PeriodKind string

// The kinds of Period. PeriodBefore is also the name of its period, which lasts until the first fault or named step.
const (
	PeriodBefore PeriodKind = "before"
	PeriodFault  PeriodKind = "fault"
	PeriodStep   PeriodKind = "step"
)

// Period is a named part of a run. If it occurred several times, as in a repeat, its Figures cover all Rounds together.
type Period struct {
	Name string     `json:"name"`
	Kind PeriodKind `json:"kind"`
	Figures
	Rounds []Figures `json:"rounds,omitempty"`

	Errors []ErrorCount `json:"errors,omitempty"` // These are the commonest errors of clients and probes.
}

// ErrorCount says how many requests ended with an error.
type ErrorCount struct {
	Text  string `json:"text"`
	Count int    `json:"count"`
}

// Figures say how the requests fared that were sent from Start to End.
type Figures struct {
	Start     float64        `json:"start_s"`
	End       float64        `json:"end_s"`
	Writes    Latency        `json:"writes"`
	Reads     Latency        `json:"reads"`
	Requests  RequestCount   `json:"requests"`
	NoWrites  *OutageLength  `json:"no_writes"` // It is nil without probes, and so is NoReads.
	NoReads   *OutageLength  `json:"no_reads"`
	Elections *ElectionCount `json:"elections"` // It is nil if no leader was ever seen.
	Worse     []WorseMember  `json:"worse,omitempty"`
	Overload  string         `json:"overload,omitempty"` // It is the evidence that etcdrill's machine was overloaded.
}

// RequestCount counts the writes and reads of the probes, or those of the clients if more of them have failed.
type RequestCount struct {
	Sent      int  `json:"sent"`
	Failed    int  `json:"failed"` // They were refused, or timed out.
	OfClients bool `json:"of_clients,omitempty"`
}

// FailedShare is from 0 to 1.
func (c RequestCount) FailedShare() float64 { return float64(c.Failed) / float64(max(1, c.Sent)) }

// WorseMember is a member whose clients fared much worse than those of another one.
type WorseMember struct {
	Name     string `json:"name"`
	Evidence string `json:"evidence"`
}

// Explanation says when a step or an expectation failed, and what else the record has about that time.
type Explanation struct {
	Start   float64   `json:"start_s"`
	End     float64   `json:"end_s"`
	During  []string  `json:"during,omitempty"` // It describes faults and steps.
	Members []string  `json:"members,omitempty"`
	Facts   []string  `json:"facts,omitempty"` // Each is a sentence.
	Log     []LogLine `json:"log,omitempty"`
}

// LogLine is a message in a member's log.
type LogLine struct {
	At      float64 `json:"at_s"`
	Member  string  `json:"member"`
	Level   string  `json:"level"`
	Text    string  `json:"text"`
	Similar int     `json:"similar,omitempty"` // It counts the further lines of any member that this one stands for.
}
