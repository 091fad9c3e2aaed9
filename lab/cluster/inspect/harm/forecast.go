package harm

import (
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// Forecast predicts the state of a cluster.
type Forecast struct {
	Voters   int // voting members in the member list
	Up       int // voting members that run
	Learners int
}

// Quorate tells whether writes are accepted.
func (f Forecast) Quorate() bool { return f.Up >= lab.Quorum(f.Voters) }

func (f Forecast) String() string {
	s := fmt.Sprintf("%d of %d voting members up, ", f.Up, f.Voters)
	switch spare := f.Up - lab.Quorum(f.Voters); {
	case spare < 0:
		s += "NO QUORUM"
	case spare == 0:
		s += "tolerates no failure"
	default:
		s += "tolerates " + lab.Counted(spare, "failure")
	}
	if f.Learners > 0 {
		s += fmt.Sprintf(", %d learner", f.Learners)
	}
	return s
}

func (s *state) count() (f Forecast) {
	for _, m := range s.members {
		switch m.Role {
		case survey.Learner:
			f.Learners++
		case survey.Voter:
			f.Voters++
			if !m.Down {
				f.Up++
			}
		}
	}
	return f
}

// explainLostQuorum excuses the stop of a member that was saved from files which end with its process. It can't stay as it is.
func explainLostQuorum(cause []*member, after Forecast) []Harm {
	if slices.ContainsFunc(cause, func(m *member) bool { return m.volatile && m.saved }) {
		return nil
	}
	return []Harm{{Kind: LosesQuorum, Members: listHosts(cause), Certain: true, What: "lose quorum: " + after.String()}}
}
