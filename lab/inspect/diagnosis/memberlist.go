package diagnosis

import (
	"fmt"
	"maps"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// explainNames finds members that share a name. etcd runs like that, but initial-cluster can't tell them apart.
func (c *cluster) explainNames() (out []Finding) {
	hosts := map[string][]string{}
	for _, m := range slices.Concat(c.voters, c.learners) {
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
		fix := []string{"# give each member a name of its own, in the settings name and initial-cluster, and restart the renamed one"}
		if c.count(isServing) == len(c.voters) {
			out = append(out, newFinding(Soon, "", what, fix, later))
			continue
		}
		f := newFinding(Now, "", what, fix, stoppedUnits)
		f.Remedy = Remedy{Member: hosts[name][0], Before: fix}
		for _, m := range c.voters {
			if !isServing(m.record) {
				f.Remedy.Member = m.name // the one that would get new data
			}
		}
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
			out = append(out, m.on.newFinding(Unknown, what, "# name the voting members too"))
		case c.serves && isLeaderless(m.record):
			out = append(out, m.on.newFinding(Now, "it is a learner, and has no leader", "# check its links to the others, and its log"))
		}
	}
	return out
}
