package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Majority is the plan to start the members that still have their data. Then nothing is lost (FE18).
type Majority struct {
	Nodes []state.Node // the members to start
	First []string     `json:",omitempty"` // a quorum of those with the longest logs, which start before the others
	Found []string     `json:",omitempty"` // what each has
}

// Names lists the members to start.
func (m Majority) Names() (names []string) {
	for _, node := range m.Nodes {
		names = append(names, node.Name)
	}
	return names
}

// StartMajority plans that start, if these members are a majority.
func (p *Planner) StartMajority() (m Majority, err error) {
	if err := p.requireDown(); err != nil {
		return m, err
	}
	candidates := p.Records.WithData()
	if len(candidates) == 0 && len(p.Records.Where(isUnread)) == 0 { // a new cluster, whose members have not met yet
		candidates = p.Records.Where(is(survey.Blank))
	}
	have, voters, err := findMajority(candidates)
	if err != nil {
		return m, err
	}
	if len(have) == 0 {
		return m, lab.Failf("too few of the %d members can start with their data", voters)
	}
	for _, r := range candidates {
		if r.Identity.IsKnown() && r.Identity.Cluster != have[0].Identity.Cluster {
			return m, lab.Failf("%s has data from a different cluster than %s, and either may be newer", r.Name, have)
		}
	}

	loss := "so nothing is lost"
	if silent := p.Records.Where(isSilent); len(silent) > 0 {
		loss += " unless their disks are older than that of " + silent.String()
	}
	p.note("", "%s, %s", describeMajority(have, voters), loss)

	for _, r := range have {
		m.Nodes = append(m.Nodes, newNode(r))
	}
	m.First = have.SortByLog()[:lab.Quorum(voters)].Names()
	m.Found = candidates.DescribeEach()
	return m, nil
}

// findMajority finds the members that can start, if they are more than half of the voters of one cluster. The voters are those of
// the longest log, because a configuration only lists the members of the time when its member joined.
func findMajority(members survey.Records) (have survey.Records, voters int, err error) {
	known := members.Where(func(r *survey.Record) bool { return r.Identity.IsKnown() })
	for _, one := range known {
		peers := known.Where(func(r *survey.Record) bool { return r.Identity.Cluster == one.Identity.Cluster })
		longest := peers.SortByLog()[0].Log
		able := peers.Where(func(r *survey.Record) bool { return r.Votes(longest) && len(r.Log.Voters) > 0 && r.CanStart() })
		switch {
		case len(able) >= lab.Quorum(len(longest.Voters)) && len(able) > len(have):
			have = able
			voters = len(longest.Voters)
		case len(have) == 0:
			voters = max(voters, len(longest.Voters))
		}
	}
	return have, voters, cmp.Or(refuseParted(have), refuseOutdated(have, voters))
}

// refuseParted refuses members that know different entries at one place to be committed.
func refuseParted(members survey.Records) error {
	for i, r := range members {
		for _, other := range members[:i] {
			committed := min(r.Log.Commit, other.Log.Commit)
			if overlap := r.Overlaps[other.Name]; overlap.Known && overlap.Shared < committed {
				return lab.Failf("%s and %s have different histories. Both have committed entries up to %d, but only those up to %d are the same",
					other.Name, r.Name, committed, overlap.Shared)
			}
		}
	}
	return nil
}

// refuseOutdated refuses members of which some could elect a leader without entries that one of them knows to be committed. A
// quorum had these entries once, so disks were replaced by older ones.
func refuseOutdated(members survey.Records, voters int) error {
	if len(members) == 0 {
		return nil
	}
	best := slices.MaxFunc(members, func(a, b *survey.Record) int { return cmp.Compare(a.Log.Commit, b.Log.Commit) })
	lacking := members.Where(func(r *survey.Record) bool {
		overlap := best.Overlaps[r.Name]
		return r.Log.End.Index < best.Log.Commit || overlap.Known && overlap.Shared < best.Log.Commit
	})
	if len(lacking) < lab.Quorum(voters) {
		return nil
	}
	return lab.Failf("%s lack writes that %s knows to be committed, so their disks are out of date. "+
		"Started together, they would delete these writes on %[2]s", lacking, best.Name)
}

func describeMajority(have survey.Records, voters int) string {
	if voters == 1 {
		return have[0].Name + ", the only member, still has its data"
	}
	return fmt.Sprintf("%s still have their data. They are a majority of the %d members", have, voters)
}

// refusePartition refuses to start members if the network would keep them from electing a leader.
func (p *Planner) refusePartition(m Majority) error {
	members := p.Records.Named(m.Names()...)
	if err := p.Require(survey.Links, members...); err != nil {
		return err
	}
	for _, r := range members {
		reached := members.Where(func(other *survey.Record) bool { return !isCut(r, other) && !isCut(other, r) })
		if len(reached) >= len(m.First) {
			return nil
		}
	}
	return ExplainPartition(members)
}

func isCut(from, to *survey.Record) bool {
	return slices.ContainsFunc(from.BrokenLinks(), func(l survey.Link) bool { return l.To == to.Name })
}

// ExplainPartition names the links that fail. It returns nil if there are none.
func ExplainPartition(members survey.Records) error {
	var lines []string
	for _, r := range members {
		for _, l := range r.BrokenLinks() {
			lines = append(lines, l.Describe(r.Name))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return lab.Failf("the members have their data, but the network is partitioned:\n  %s\n"+
		"Fix the network or the firewall. The members then elect a leader on their own, and nothing is lost", strings.Join(lines, "\n  "))
}
