package diagnosis

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/harm"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Group is the servers whose data a plan must weigh against each other: those of one cluster, or of all sides of a split brain.
type Group struct {
	harm.Cluster

	cluster *cluster
}

// ListGroups lists the groups that the findings are about.
func (d Diagnosis) ListGroups() (groups []Group) {
	for _, c := range d.clusters {
		g := c.asGroup()
		g.HasNewerCopy = slices.ContainsFunc(d.Findings, func(f Finding) bool { return f.Remedy.Kind == RestoreCopy && g.Has(f) })
		groups = append(groups, g)
	}
	return groups
}

func (c *cluster) asGroup() Group {
	g := Group{Serves: c.serves, Split: c.survey.findHistories(), cluster: c}
	for _, s := range c.servers {
		g.Members = append(g.Members, c.asMember(s))
		if s.Split != nil && (g.Split == nil || s.isApart()) {
			g.Split = s.Split
		}
	}
	for _, m := range c.voters {
		if m.on == nil {
			absent := harm.Member{Record: m.record, Host: m.name, ID: m.HexID(), Role: survey.Voter, Down: isDown(m.record), Absent: true}
			g.Members = append(g.Members, absent)
		}
	}
	for _, h := range c.survey.Hosts {
		if h.Problem != "" {
			g.Unread = append(g.Unread, h.Name)
		}
	}
	return g
}

func (c *cluster) asMember(s server) harm.Member {
	m := harm.Member{Record: &s.Record, Host: s.host.Name, ID: s.Member, Unmounted: s.Unmounted}
	keepsPeersApart := func(x found.Certificate) bool { return x.ForPeers && c.hasExpired(x) }
	isRefused := !isServing(m.Record) && slices.ContainsFunc(s.host.Certificates, keepsPeersApart)
	m.Down = isDown(m.Record) || isLeaderless(m.Record) || isRefused
	m.IsUncompared = c.survey.Uncompared[s.key()] != ""
	// The start script of a platform, like that setting, joins a cluster and founds none.
	m.OnlyJoins = s.Supervision.NoShell || s.Settings.All["initial-cluster-state"] == settings.StateExisting

	listed, isListed := s.FindListed(c.members)
	isListed = isListed && c.findServer(listed).Server == s.Server // Its settings may have the URL of another member.
	switch {
	case slices.ContainsFunc(c.voters, func(voter member) bool { return voter.record == &s.Record }):
		m.Role = survey.Voter
	case !isListed && len(c.members) > 0:
		m.Role = survey.Removed
	}

	if s.Runs() && s.NextStart.Problem != "" {
		m.NextStart = "fail: " + s.NextStart.Problem
	}
	if s.NextStart.WALDamage != "" {
		m.NextStart = "fail (" + s.NextStart.WALDamage + ")"
	}
	for _, h := range slices.DeleteFunc(s.FindHazards(), isAboutMissingData) {
		m.NextStart = h.What
		m.DropsMembers = m.DropsMembers || h.Effect == settings.DropsMembers
	}
	return m
}

func isAboutMissingData(h found.Hazard) bool { return h.Effect == settings.FoundsCluster }

// Has tells whether a finding is about the group, or about one of its hosts.
func (g Group) Has(f Finding) bool {
	return slices.ContainsFunc(g.cluster.servers, func(s server) bool {
		return slices.Contains(f.servers, s) || f.servers == nil && f.Host == s.host.Name
	})
}

// CanRecover tells whether recover could give all servers the data that a person chooses.
func (g Group) CanRecover() bool {
	return !slices.ContainsFunc(g.cluster.servers, func(s server) bool { return s.adviseRecoverAll() == nil })
}

// NewStop returns a finding that asks a person to stop the server of a host. If that would destroy data, it has no command.
func (g Group) NewStop(host, what string, destroysData bool) Finding {
	f := newFinding(Now, host, what, []lab.Advice{lab.Propose("", lab.NewAct(lab.VerbStop, host))}, splitBrain).with(Stop)
	f.servers = g.cluster.servers
	switch all := g.cluster.survey; {
	case destroysData:
		f.Fix = lab.Comments("a stop destroys its data, so save that first, as shown above")
		f.Remedy.Waits = true
	case all.Access == ByNodes && !all.Adopted:
		f.Fix = f.Remedy.Commands()
		return f
	}
	f.Remedy.Before = f.Fix
	return f
}
