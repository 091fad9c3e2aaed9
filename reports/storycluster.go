package reports

import (
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
)

func (s *Story) see(st lab.Status) {
	if _, ok := s.members[st.Name]; !ok {
		s.names = append(s.names, st.Name)
	}
	s.members[st.Name] = st
}

// findLeader finds the leader by what was seen last of each member.
func (s *Story) findLeader() lab.Status {
	var look []lab.Status
	for _, n := range s.names {
		look = append(look, s.members[n])
	}
	leader, _ := lab.FindLeader(look)
	return leader
}

func (s *Story) status(e lab.Event) {
	if e.Status == nil || s.ended {
		return
	}
	st := *e.Status
	if st.Name == "" {
		st.Name = e.Host
	}
	before, known := s.members[st.Name]
	s.see(st)
	s.followLeader(e.T)
	if !known {
		return
	}
	switch {
	case st.Up && !before.Up:
		s.detail(e.T, "%s answers again", st.Name)
	case !st.Up && before.Up:
		s.detail(e.T, "%s doesn't answer", st.Name)
	}
	switch {
	case st.Absent && !before.Absent:
		s.detail(e.T, "%s is no longer a member", st.Name)
	case !st.Absent && before.Absent:
		s.detail(e.T, "%s is now a member", st.Name)
	}
}

func (s *Story) followLeader(now float64) {
	l := s.findLeader()
	if l.Name == "" {
		if s.since < 0 && s.leader.Name != "" {
			s.since = now
			s.detail(now, "the cluster has no leader")
		}
		return
	}
	isOther := l.Name != s.leader.Name || l.Term != s.leader.Term
	isDeposed := l.Term < s.leader.Term && l.Cluster == s.leader.Cluster // a restored cluster begins with term 1
	if isOther && !isDeposed {
		text := l.Name + " is leader"
		// Until a new leader has committed an entry, its status has an older term.
		if l.Term > s.leader.Term || l.Cluster != s.leader.Cluster && l.Term > 1 {
			text += fmt.Sprintf(", term %d", l.Term)
		}
		if s.since >= 0 {
			text += fmt.Sprintf(", after %s without one", formatDuration(now-s.since))
		}
		s.leader = l
		s.detail(now, "%s", text)
	}
	s.since = -1
}

func (s *Story) lease(e lab.Event) {
	switch leaseState(e) {
	case held:
		s.detail(e.T, "%s holds the lease %s", e.Host, e.Name)
	case notRenewed:
		s.detail(e.T, "%s is not renewing the lease %s", e.Host, e.Name)
	case noHolder:
		s.detail(e.T, "the lease %s has no holder", e.Name)
	default:
		s.detail(e.T, "no API server can read the lease %s", e.Name)
	}
}

func (s *Story) load(e lab.Event) {
	if e.Text != "" {
		s.detail(e.T, "%s", e.Text)
		if e.Rate == 0 {
			return // a remark, not a measurement
		}
	}
	switch s.rate = e.Rate; {
	case s.ended:
	case e.Rate > 0:
		if s.silent >= 0 {
			s.detail(e.T, "load is back at %.0f ops/s after about %.0fs", e.Rate, e.T-s.silent-1)
		}
		s.loaded, s.silent = true, -1
	case s.loaded && s.silent < 0:
		s.silent = max(0, e.T-1)
	}
}
