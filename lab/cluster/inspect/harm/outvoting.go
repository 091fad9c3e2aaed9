package harm

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// outvoting is certain if it can name the members that have the writes.
func outvoting(holders ...*member) danger {
	d := danger{kind: LosesWrites, what: "help to elect a leader that lacks writes which another member may have"}
	if len(holders) > 0 {
		d.what = "help to elect a leader that lacks writes of " + lab.JoinAll(listHosts(holders))
		d.certain = true
	}
	return d
}

// findOutvoting finds the members of one history that could elect a leader which lacks acknowledged writes. Raft prevents that only as
// long as no voter has lost its disk, or got an older one.
func (s *state) findOutvoting() (risks []risk) {
	if !s.has(mayHaveData) { // It is a new cluster.
		return nil
	}
	var empty, intact []*member
	for _, m := range s.where(func(m *member) bool { return m.Role == survey.Voter && !m.Absent }) {
		switch data := m.DataState(); {
		case s.isEmptyVoter(m):
			empty = append(empty, m)
		case data == survey.Blank:
			risks = append(risks, risk{member: m, danger: outvoting(), onlyItself: true})
		case data != survey.NoData && data != survey.Damaged:
			intact = append(intact, m)
		}
	}
	lacks := func(m, other *member) bool {
		return slices.Contains(intact, m) && m.lacksWritesOf(other, len(empty) > 0)
	}
	lacking := s.where(func(m *member) bool { return s.has(func(other *member) bool { return lacks(m, other) }) })
	holders := s.where(func(other *member) bool { return s.has(func(m *member) bool { return lacks(m, other) }) })
	hidesData := func(m *member) bool {
		isOtherVoter := m.Role == survey.Voter && !slices.Contains(intact, m)
		return m.Unmounted != "" || isOtherVoter && mayHaveData(m)
	}

	quorum := lab.Quorum(s.count().Voters)
	needsEmptyVotes := len(intact) < quorum && len(empty)+len(intact) >= quorum
	switch {
	case len(empty)+len(lacking) >= quorum:
		return slices.Concat(newRisks(slices.Concat(lacking, empty), outvoting(holders...)), risks)
	case needsEmptyVotes && s.has(hidesData):
		return slices.Concat(newRisks(slices.Concat(intact, empty), outvoting()), risks)
	}
	return risks
}

func mayHaveData(m *member) bool {
	hasNone := m.DataState() == survey.Blank || m.DataState() == survey.NoData
	return !m.givenUp && (!hasNone || m.Unmounted != "")
}

// isEmptyVoter tells that a member has lost its data, and votes all the same once nothing is in its way.
func (s *state) isEmptyVoter(m *member) bool {
	if m.DataState() == survey.Blank {
		return m.active
	}
	isBlocked := m.DataState() == survey.NoData && m.active && !m.OnlyJoins // Otherwise it would have founded a cluster by now.
	return isBlocked && s.unblocks
}

// lacksWritesOf tells that a member's log doesn't have entries that another one knows to be committed. If a voter has lost its data, it
// may have acknowledged any entry, so the whole other log counts.
func (m *member) lacksWritesOf(other *member, isAnyLost bool) bool {
	if other.givenUp || other == m {
		return false
	}
	if !m.HasLog() { // Nothing then shows that a stopped one has more than its database.
		return !m.Runs() && m.Stored.Applied > 0 && m.Stored.Applied < other.CommittedIndex()
	}
	return m.followsUpTo(other) < other.findCommit() || isAnyLost && m.Log.End.Behind(other.Log.End)
}

// followsUpTo is the end of the member's log, or the last entry before it is seen to differ from another log.
func (m *member) followsUpTo(other *member) uint64 {
	last := m.Log.FollowsUpTo(other.Log)
	if overlap := m.Overlaps[other.Name]; overlap.Known {
		return min(last, overlap.Shared)
	}
	return last
}

// findCommit trusts the log of a running member only once the logs were compared. A plan has then made sure that it stands still.
func (m *member) findCommit() uint64 {
	if len(m.Overlaps) > 0 {
		return max(m.CommittedIndex(), m.Log.Commit)
	}
	return m.CommittedIndex()
}
