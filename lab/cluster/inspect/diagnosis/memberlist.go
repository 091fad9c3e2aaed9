package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// listCandidates has the members, and the servers that would join again. The latter are left out while a member has no server,
// because one of them may be that member.
func (c *cluster) listCandidates() []member {
	all := slices.Concat(c.voters, c.learners)
	if slices.ContainsFunc(all, func(m member) bool { return m.on == nil }) {
		return all
	}
	for i, s := range c.servers {
		isMember := slices.ContainsFunc(all, func(m member) bool { return m.on.host == s.host })
		if s.Wanted && !isMember {
			all = append(all, member{name: s.host.Name, on: &c.servers[i], record: &s.Record})
		}
	}
	return all
}

// explainNames finds members that share a name. etcd runs like that, but initial-cluster can't tell them apart.
func (c *cluster) explainNames() (out []Finding) {
	hosts := map[string][]string{}
	var idle []string // they would get new data
	for _, m := range c.listCandidates() {
		if !m.Learner && !isServing(m.record) {
			idle = append(idle, m.name)
		}
		name := m.Name
		if m.on != nil && m.on.Settings.All["name"] != "" {
			name = m.on.Settings.All["name"]
		}
		hosts[name] = append(hosts[name], m.name)
	}
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		if name == "" || len(hosts[name]) < 2 {
			continue
		}
		what := fmt.Sprintf("the member name %s is used by %s, so no member can join or be restored", name, lab.JoinAll(hosts[name]))
		fix := unblock("", "give each member a name of its own, in the settings name and initial-cluster, and restart the renamed one")
		if len(idle) == 0 {
			out = append(out, newFinding(Soon, "", what, fix, later))
			continue
		}
		f := newFinding(Now, "", what, fix, stoppedUnits)
		f.Remedy = Remedy{Member: idle[len(idle)-1], Before: fix}
		out = append(out, f)
	}
	return out
}

// explainLearners is about learners that run. Those that don't are explained like any other server.
func (c *cluster) explainLearners() (out []Finding) {
	for _, m := range c.learners {
		switch {
		case m.on == nil:
		case !c.serves && !c.lacksQuorum() && m.record.IsReachable():
			what := "it is a learner, which can't tell whether the cluster has a quorum"
			out = append(out, m.on.newFinding(Unknown, what, lab.Comment("name the voting members too")))
		case c.serves && isLeaderless(m.record):
			out = append(out, m.on.newFinding(Now, "it is a learner, and has no leader",
				lab.Comment("check its links to the others, and its log")))
		}
	}
	return out
}

// explainCopiedURLs finds settings that were copied from another member. etcd ignores their peer URL until it joins again.
func (c *cluster) explainCopiedURLs() (out []Finding) {
	for _, s := range c.servers {
		advertised := s.Settings.AdvertisedPeerURLs()
		at := slices.IndexFunc(c.servers, func(other server) bool { return other.host != s.host && other.host.IsAt(advertised) })
		if at < 0 || s.host.IsAt(advertised) || s.Supervision.OwnAddresses {
			continue
		}
		what := fmt.Sprintf("its initial-advertise-peer-urls is %s, which is an address of %s", advertised[0], c.servers[at].host.Name)
		fix := unblock("", "set its own address there, in "+cmp.Or(s.Settings.Config, s.Supervision.Definition, "its settings"))
		isListed := slices.ContainsFunc(c.members, func(m etcd.Listed) bool { return m.HexID() == s.Member })
		if isListed || s.Answer.Serves() {
			out = append(out, newFinding(Soon, s.host.Name, what+". It could not join again", fix, later))
			continue
		}
		f := newFinding(Now, s.host.Name, what+", so it can't join", fix, stoppedUnits)
		f.Remedy = Remedy{Member: s.host.Name, Before: fix}
		out = append(out, f)
	}
	return out
}
