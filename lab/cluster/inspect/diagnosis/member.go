package diagnosis

import (
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// member is a line of the member list with its record.
type member struct {
	etcd.Listed
	name   string  // of its host, or of the member if that is on none of the hosts
	on     *server // nil if it is on none of the hosts
	record *survey.Record
	// vacated is its host, if that was read and has no etcd.
	vacated *found.Host
}

// findLeftData finds the newest data on a vacated host that lists the member.
func (m member) findLeftData() (found.Copy, bool) {
	if m.vacated == nil {
		return found.Copy{}, false
	}
	for _, x := range m.vacated.OtherCopies {
		if !x.IsKept() && address.SharePort(x.Files.PeerURLs, m.PeerURLs) {
			return x, true
		}
	}
	return found.Copy{}, false
}

func isServing(r *survey.Record) bool { return r.Process() == survey.Serving }

func isLeaderless(r *survey.Record) bool {
	return r.Process() == survey.Running && (r.Answer.Status.Up || r.Answer.Health == survey.NoLeader)
}

// isDown tells that a member was seen not to work.
func isDown(r *survey.Record) bool {
	switch r.Process() {
	case survey.Stopped, survey.RestartLoop:
		return true
	case survey.Running:
		// Silence counts only where the process itself was seen. Otherwise the way to it may be slow.
		isSilent := r.Answer.Refusal == etcd.NoAnswer && r.PID != survey.SomePID
		return !isLeaderless(r) && (isSilent || r.Answer.Refusal == etcd.ClosedPort)
	}
	return r.Lost
}

func isUnknown(r *survey.Record) bool { return !isServing(r) && !isLeaderless(r) && !isDown(r) }

// hasNoKeys tells that a server has no data, or only what it has made by starting without any.
func (s server) hasNoKeys() bool {
	return s.DataState() == survey.NoData || s.DataState() == survey.Blank
}

// isServingVoter leaves out learners, which never stand for election and so keep naming a leader that is long gone.
func (c *cluster) isServingVoter(s server) bool {
	return c.serves && isServing(&s.Record) && !c.isLearner(s)
}

// names lists the voters for which something holds.
func (c *cluster) names(holds func(*survey.Record) bool) (names []string) {
	for _, m := range c.voters {
		if holds(m.record) {
			names = append(names, m.name)
		}
	}
	return names
}

func (c *cluster) count(holds func(*survey.Record) bool) int { return len(c.names(holds)) }

// listMembers fills voters and learners. Without a member list, they are the servers on the hosts.
func (c *cluster) listMembers() {
	var all []member
	for _, listed := range c.members {
		all = append(all, c.locate(listed))
	}
	slices.SortFunc(all, func(a, b member) int { return strings.Compare(a.name, b.name) })
	if len(all) == 0 {
		for i, s := range c.servers {
			all = append(all, member{Listed: etcd.Listed{Learner: c.isLearner(s)}, name: s.host.Name, on: &c.servers[i], record: &s.Record})
		}
	}

	for _, m := range all {
		if m.Learner {
			c.learners = append(c.learners, m)
		} else {
			c.voters = append(c.voters, m)
		}
	}
}

func (c *cluster) locate(listed etcd.Listed) member {
	if s := c.findServer(listed); s != nil {
		return member{Listed: listed, name: s.host.Name, on: s, record: &s.Record}
	}
	m := member{Listed: listed, name: listed.Name}
	m.record = &survey.Record{PID: survey.SomePID, Problem: "it is on none of the hosts", Lost: c.isUnreached(listed)}
	h := c.findHost(c.survey.Hosts, listed)
	if h != nil && h.IsVacant() && listed.Started() {
		m.vacated = h
	}
	switch {
	case h != nil && (listed.Started() || len(h.Servers) == 0):
		m.name = h.Name
	case m.name == "":
		m.name = strings.Join(listed.PeerURLs, ",")
	}
	return m
}

// isUnreached tells that hosts have tried to connect to a member, and none could.
func (c *cluster) isUnreached(m etcd.Listed) bool {
	tried := false
	for _, s := range c.servers {
		for _, u := range m.PeerURLs {
			switch s.host.Reached[u] {
			case found.Open:
				return false
			case found.Closed, found.Silent:
				tried = true
			}
		}
	}
	return tried
}
