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
	switch l := s.findLeader(); {
	case l.Name == "" && s.since < 0 && s.leader.Name != "":
		s.since = e.T
		s.detail(e.T, "the cluster has no leader")
	case l.Name != "" && (l.Name != s.leader.Name || l.Term != s.leader.Term) && (l.Term >= s.leader.Term || l.Cluster != s.leader.Cluster): // a restored cluster begins with term 1
		text := fmt.Sprintf("%s is leader, term %d", l.Name, l.Term)
		if s.since >= 0 {
			text += fmt.Sprintf(", after %s without one", formatDuration(e.T-s.since))
		}
		s.leader, s.since = l, -1
		s.detail(e.T, "%s", text)
	case l.Name != "":
		s.since = -1
	}
	if known && before.Up != st.Up {
		s.detail(e.T, "%s %s", st.Name, map[bool]string{true: "answers again", false: "doesn't answer"}[st.Up])
	}
	if known && before.Absent != st.Absent {
		s.detail(e.T, "%s %s", st.Name, map[bool]string{true: "is no longer a member", false: "is now a member"}[st.Absent])
	}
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
