package judge

import (
	"cmp"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// Leadership is one leader in one term. Without logs, only one of the two may be known.
type Leadership struct {
	T      float64 // T is when it was elected, or else when it was first seen.
	Member string  // Member is the name of its node, or empty.
	Term   uint64  // Term is 0 if it is not known.

	id      string
	cluster string // A log line names no cluster, so this may be empty.
	// isPolled says that only a status has shown it, so that it was elected some time before T.
	isPolled bool
}

// isIn tells whether the leader may belong to a cluster. A restore creates a new one, whose terms begin again.
func (l Leadership) isIn(cluster string) bool {
	return l.cluster == cluster || l.cluster == "" || cluster == ""
}

// leaderships are known to be different from each other.
type leaderships []Leadership

func (all leaderships) has(id string, term uint64, cluster string) bool {
	return id != "" && slices.ContainsFunc(all, func(l Leadership) bool { return l.id == id && l.Term == term && l.isIn(cluster) })
}

// bootstrapTerm is the term of the entries with which a cluster begins. It has no leader.
const bootstrapTerm = 1

// listStatuses returns the statuses of all members that answered, in order.
func listStatuses(members []*memberRecord) []polledStatus {
	var all []polledStatus
	for _, m := range members {
		all = append(all, m.statuses...)
	}
	all = slices.DeleteFunc(all, func(st polledStatus) bool { return !st.Up })
	slices.SortStableFunc(all, func(a, b polledStatus) int { return cmp.Or(cmp.Compare(a.T, b.T), cmp.Compare(b.Term, a.Term)) })
	return all
}

// findFirstLeader returns the first status that names a leader, or the zero value.
func findFirstLeader(members []*memberRecord) RoleChange {
	for _, st := range listStatuses(members) {
		if st.Leader != "" && st.Term > bootstrapTerm {
			return st.RoleChange
		}
	}
	return RoleChange{}
}

// findLeaders takes the strongest evidence first. Weaker evidence adds a leader only if it can't be one of those before.
func findLeaders(members []*memberRecord, first RoleChange) leaderships {
	all := listLogged(members, lab.RaftLeader)
	isFirst := func(l Leadership) bool { return l.id == first.Leader && l.T <= first.T }
	if first.Leader != "" && !slices.ContainsFunc(all, isFirst) {
		all = append(all, Leadership{T: first.T, Term: first.Term, id: first.Leader, cluster: first.Cluster})
	}
	for _, l := range listLogged(members, lab.RaftFoundLeader) {
		if !all.has(l.id, l.Term, "") {
			all = append(all, l)
		}
	}

	names := map[string]string{}
	var unlogged []polledStatus
	for _, st := range listStatuses(members) {
		names[st.ID] = st.Name
		if !st.isLogged {
			unlogged = append(unlogged, st)
		}
	}
	delete(names, "")
	all = all.addAppliedTerms(unlogged).addUncommitted(unlogged)

	for i, l := range all {
		all[i].Member = cmp.Or(l.Member, names[l.id])
	}
	all.sort()
	return all
}

func (all leaderships) sort() {
	slices.SortStableFunc(all, func(a, b Leadership) int { return cmp.Compare(a.T, b.T) })
}

// listLogged returns the leaders that the lines of one kind name, in order.
func listLogged(members []*memberRecord, kind lab.RaftKind) leaderships {
	var all leaderships
	for _, m := range members {
		for _, state := range m.states {
			if state.Kind != kind {
				continue
			}
			l := Leadership{T: state.at, Term: state.Term, id: state.leader}
			if state.leader == state.Member {
				l.Member = m.name
			}
			all = append(all, l)
		}
	}
	all.sort()
	return all
}

// addAppliedTerms adds the terms in which an entry was applied, since only a leader makes entries. The first status with
// such a term names its leader. Later ones may name a successor that has not committed anything yet.
func (all leaderships) addAppliedTerms(statuses []polledStatus) leaderships {
	for _, st := range statuses {
		isKnown := slices.ContainsFunc(all, func(l Leadership) bool { return l.Term == st.Term && l.isIn(st.Cluster) })
		isPast := slices.ContainsFunc(all, func(l Leadership) bool { return l.Term > st.Term && l.cluster == st.Cluster })
		if isKnown || isPast || st.Term <= bootstrapTerm {
			continue
		}
		l := Leadership{T: st.T, Term: st.Term, cluster: st.Cluster, isPolled: true}
		if !st.isStale {
			l.id = st.Leader
		}
		all = append(all, l)
	}
	return all
}

// addUncommitted adds the leaders that were seen, but never with an entry of their own term.
func (all leaderships) addUncommitted(statuses []polledStatus) leaderships {
	for _, st := range statuses {
		mayBeSame := func(l Leadership) bool {
			fitsMember := l.id == st.Leader || l.id == ""
			fitsTerm := l.Term >= st.Term || l.Term == 0
			return fitsMember && fitsTerm && l.isIn(st.Cluster)
		}
		if st.Leader != "" && !slices.ContainsFunc(all, mayBeSame) {
			all = append(all, Leadership{T: st.T, id: st.Leader, cluster: st.Cluster, isPolled: true})
		}
	}
	return all
}

// countElections is exact if the logs are complete. Otherwise each term that has passed may have had a leader.
func countElections(members []*memberRecord, leaders leaderships) *lab.ElectionCount {
	if len(leaders) == 0 {
		return nil
	}
	count := &lab.ElectionCount{AtLeast: len(leaders) - 1}
	if hasCompleteLogs(members) {
		count.AtMost = new(count.AtLeast)
	} else if terms, ok := countTerms(members, leaders); ok && terms >= count.AtLeast {
		count.AtMost = &terms
	}
	return count
}

func hasCompleteLogs(members []*memberRecord) bool {
	hasLines := false
	for _, m := range members {
		wasMember := slices.ContainsFunc(m.statuses, func(st polledStatus) bool { return !st.Absent })
		if wasMember && m.hasLogGap {
			return false
		}
		hasLines = hasLines || len(m.states) > 0
	}
	return hasLines
}

// countTerms returns by how much the term has grown. That is known if the terms never began again, and the last
// leader was still in office at the end.
func countTerms(members []*memberRecord, leaders leaderships) (terms int, ok bool) {
	first, last := leaders[0], leaders[len(leaders)-1]
	for _, m := range members {
		if m.mayBeRestored(first.cluster) {
			return 0, false
		}
		if n := len(m.statuses); n > 0 {
			end := m.statuses[n-1]
			ok = ok || end.Up && end.Role == "leader" && end.ID == last.id && end.Term == last.Term
		}
	}
	return int(last.Term) - int(first.Term), ok
}

// mayBeRestored tells whether the member has changed its cluster, or has led with less than it once had.
func (m *memberRecord) mayBeRestored(cluster string) bool {
	var term, index uint64
	for _, st := range m.statuses {
		if !st.Up {
			continue
		}
		hasGoneBack := st.Term < term || st.Index < index
		if st.Cluster != cluster || st.Role == "leader" && hasGoneBack && !st.isStale {
			return true
		}
		term, index = max(term, st.Term), max(index, st.Index)
	}
	return false
}

func (c *evaluation) measureElections(_ lab.Quantity, p period) lab.Measurement {
	count := c.countElectionsIn(p)
	if count == nil {
		return notMeasured("no leader was ever seen")
	}
	m := boundElections(*count)
	if m.AtMost == nil || *m.AtMost > m.AtLeast {
		m.Doubt = "an exact count needs each member's whole log, at log level info"
	}
	return m
}

func boundElections(count lab.ElectionCount) lab.Measurement {
	m := lab.Measurement{AtLeast: float64(count.AtLeast)}
	if count.AtMost != nil {
		m.AtMost = new(float64(*count.AtMost))
	}
	return m
}

// addRoles gives the members their terms. failedAt is the time of s.atFailure.
func (s *story) addRoles(roles Roles, failedAt float64) {
	s.roles = roles
	s.elections = roles.Elections
	for i := range s.members {
		m := &s.members[i]
		for _, l := range roles.Leaders {
			if l.Member == m.Name && l.Term > 0 {
				m.Terms = append(m.Terms, l.Term)
			}
		}
	}
	s.atFailure = slices.Clone(s.atFailure)
	for i, st := range s.atFailure {
		s.atFailure[i].Term = roles.findTerm(st, failedAt)
	}
}
