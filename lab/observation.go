package lab

import "fmt"

// NoteRemark is the name of a note that belongs on the line of its step.
const NoteRemark = "remark"

// Observation is what one call of a check tells the engine besides its verdict. Its methods do nothing on nil.
type Observation struct {
	// InTime says that the evidence dates from before the deadline, even if it took longer to confirm it.
	InTime bool
	// Served says that the check has waited only for a request to be served, so that a long call is an outage.
	Served bool
	// Term is the raft term in which that request was served, or 0 if it is unknown.
	Term uint64
	// Revision is that of the store when a HistoryCheck read its key, and Modified that of the key's last change, or 0 if it was missing.
	Revision, Modified int64
	// Remark qualifies a pass.
	Remark string
}

// MarkInTime sets InTime.
func (o *Observation) MarkInTime() {
	if o != nil {
		o.InTime = true
	}
}

// MarkServed sets Served and Term.
func (o *Observation) MarkServed(term uint64) {
	if o != nil {
		o.Served = true
		o.Term = term
	}
}

// Remarkf sets Remark.
func (o *Observation) Remarkf(format string, args ...any) {
	if o != nil {
		o.Remark = fmt.Sprintf(format, args...)
	}
}

// MarkRead sets Revision and Modified.
func (o *Observation) MarkRead(revision, modified int64) {
	if o != nil {
		o.Revision = revision
		o.Modified = modified
	}
}
