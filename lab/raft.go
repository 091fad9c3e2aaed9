package lab

import "fmt"

// RaftKind says what a RaftEvent is about.
type RaftKind string

// The kinds of RaftEvent. The first four are the roles that a member can take.
const (
	RaftFollower     RaftKind = "follower"
	RaftPreCandidate RaftKind = "pre-candidate"
	RaftCandidate    RaftKind = "candidate"
	RaftLeader       RaftKind = "leader"
	RaftStarted      RaftKind = "started"
	RaftFoundLeader  RaftKind = "found-leader"
	RaftLostLeader   RaftKind = "lost-leader"
)

// RaftEvent is a change that a member has logged. It has the member's current term,
// whereas a Status has the term of the last applied entry.
type RaftEvent struct {
	Kind   RaftKind `json:"kind"`
	Member string   `json:"member"` // Member is a hexadecimal ID, as in Status.
	Term   uint64   `json:"term"`
	Leader string   `json:"leader,omitempty"` // Leader is an ID too. Only RaftFoundLeader has it.
}

// ElectionCount is the number of leaders that were elected after the first one. Without the members' logs it may be a range.
type ElectionCount struct {
	AtLeast int  `json:"at_least"`
	AtMost  *int `json:"at_most"` // AtMost is nil if no upper bound is known.
}

func (c ElectionCount) String() string {
	switch {
	case c.AtMost == nil:
		return fmt.Sprintf("at least %d", c.AtLeast)
	case *c.AtMost > c.AtLeast:
		return fmt.Sprintf("%d to %d", c.AtLeast, *c.AtMost)
	}
	return fmt.Sprint(c.AtLeast)
}
