package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Purpose is what an operation does to a cluster that serves. Each needs all that those before it need.
type Purpose int

// The purposes.
const (
	ToStart    Purpose = iota // needs a quorum, and no member that is elsewhere or has never started
	ToMaintain                // and no learner
	ToRestart                 // and no alarm
	ToMoveData                // and WALs that can be moved
)

// Membership is the cluster as the plan of a member operation records it. A node that is leaving need not have started.
func (p *Planner) Membership(purpose Purpose, leaving ...string) (was state.Cluster, err error) {
	if p.RunningSplit.Separate {
		return was, refuseSplit(p.RunningSplit)
	}
	if err := cmp.Or(p.Require(survey.RunningSides), p.Require(survey.List), p.Unlisted); err != nil {
		return was, err
	}
	was.Members, err = p.listMembers(purpose, leaving)
	if err != nil {
		return was, err
	}

	leader, found := lab.FindLeader(p.Look())
	if !found {
		return was, errors.New("the cluster has a quorum but no leader was found")
	}
	was.Cluster = etcd.HexID(p.List.Cluster)
	was.Leader = leader.Name
	was.Version = leader.Version
	was.Token = p.Token
	for i, x := range was.Members {
		was.Members[i].Stays = p.mustStay(x.ID, p.Records.Find(leader.Name))
	}

	if purpose >= ToRestart {
		err = p.refuseAlarms()
	}
	if purpose >= ToMoveData && err == nil {
		err = p.refuseUnmovable()
	}
	return was, err
}

// listMembers has the order of the nodes.
func (p *Planner) listMembers(purpose Purpose, leaving []string) (list state.MemberList, err error) {
	for _, m := range p.List.Members {
		if m.Node == nil && !m.Started() {
			return nil, lab.Failf("member %s was added at %s and never started, and no etcd on these hosts has that peer URL. Remove it first",
				m.HexID(), join(m.PeerURLs))
		}
		if m.Node == nil {
			return nil, lab.Failf("member %s (%s) is not on any of these hosts: %s", m.Name, m.HexID(), join(m.PeerURLs))
		}
		name := m.Node.Name
		switch other, isTwice := list.Find(name); {
		case !m.Started() && !slices.Contains(leaving, name):
			return nil, lab.Failf("%s was added as member %s but never started. Remove it first (`%s`)",
				name, m.HexID(), lab.StepCommand("do", "member-remove"))
		case m.Started() && m.Learner && purpose >= ToMaintain:
			return nil, lab.Failf("%s is a learner, and etcd allows only one at a time. "+
				"Promote or remove it first (`%s`, `%s`)", name, lab.StepCommand("do", "member-promote"), lab.StepCommand("do", "member-remove"))
		case isTwice:
			return nil, lab.Failf("%s is in the member list twice, as %s and %s", name, other.ID, m.HexID())
		}
		status := p.Records.Find(name).Answer.Status
		list = append(list, state.Member{Name: name, ID: m.HexID(), Learner: m.Learner, Down: !status.Up, Version: status.Version})
	}
	order := p.Records.Names()
	slices.SortFunc(list, func(a, b state.Member) int { return slices.Index(order, a.Name) - slices.Index(order, b.Name) })
	return list, nil
}

func (p *Planner) refuseAlarms() error {
	if err := p.Require(survey.Alarms); err != nil || len(p.Alarms) == 0 {
		return err
	}
	return lab.Failf("the cluster has an alarm: %s. `%s` clears NOSPACE, `%s` clears CORRUPT",
		join(p.Alarms), lab.StepCommand("member", "free-space"), lab.StepCommand("member", "repair"))
}

// keepsLearners tells whether a release may fail to start after a member that joined as a learner is removed (FE64).
func keepsLearners(version string) bool {
	n, err := versions.Parse(version)
	return err == nil && n[0] == 3 && n[1] == 6 && n[2] < 4
}

// mustStay tells that the member with an ID can't be removed for that reason, according to the log of a witness.
func (p *Planner) mustStay(id string, witness *survey.Record) bool {
	isAffected := slices.ContainsFunc(p.Records, func(r *survey.Record) bool { return keepsLearners(r.Answer.Status.Version) })
	return isAffected && p.Require(survey.Joined, witness) == nil && slices.Contains(witness.Joined, id)
}

func checkMembers(was state.Cluster, names ...string) error {
	for _, name := range names {
		if _, in := was.Members.Find(name); !in {
			return lab.Failf("%s is not a member. Members: %s", name, was.Members)
		}
	}
	return nil
}

// CheckRemoved refuses to stop a member that a quorum may need.
func (p *Planner) CheckRemoved(names []string) error {
	members := p.Records.Named(names...)
	if err := cmp.Or(p.Require(survey.Host, members...), p.Require(survey.List), p.Unlisted); err != nil {
		return err
	}
	for _, r := range members {
		if r.Answer.Serves() || r.Membership(p.List) != survey.Removed {
			return lab.Failf("%s is not stopped, because it may be a member", r.Name)
		}
	}
	return nil
}

// CheckJoining refuses hosts that can't become members. They must be reachable and run no etcd. It notes what happens to old data.
func (p *Planner) CheckJoining(was state.Cluster, names []string) error {
	for i, name := range names {
		r := p.Records.Find(name)
		switch {
		case r == nil:
			return &lab.UnknownNodeError{Name: name, Nodes: p.Records.Names()}
		case slices.Contains(names[:i], name):
			return lab.Failf("%s is given twice", name)
		}
		if err := cmp.Or(p.Require(survey.Steadiness, r), p.checkVacant(was, r)); err != nil {
			return err
		}
	}
	return cmp.Or(refuseEqualNames(p.Records.Named(slices.Concat(was.Members.Up(), names)...)), p.refuseForced(was.Members.Up()))
}

// refuseForced refuses to add members beside one whose owner has left force-new-cluster on. Alone, it has nobody to throw out.
func (p *Planner) refuseForced(members []string) error {
	if !p.WantsAll || len(members) != 1 {
		return nil
	}
	r := p.Records.Find(members[0])
	if err := p.Require(survey.Host, r); err != nil || !r.Config.IsOn(settings.ForceNewCluster) {
		return err
	}
	return lab.Failf("force-new-cluster is set on %s, so its next start would throw the new members out. Remove that setting first", r.Name)
}

func (p *Planner) checkVacant(was state.Cluster, r *survey.Record) error {
	data := p.describeOldData(r)
	switch {
	case r.Unread != nil:
		return fmt.Errorf("host of %s: %s", r.Name, r.Unread.Why)
	case r.Runs():
		return refuseOccupied(r, data)
	case data == "":
		return nil
	}

	isGivenUp := p.IsChosen || p.FindRebuild(was.Cluster, r) != nil
	isOfOriginal := p.Split.Separate && p.Split.SideOf(r.Name) == 0
	if isOfOriginal && !isGivenUp && isWholeButForStrays(p.Split.Sides[0]) {
		return refuseSplit(p.Split) // The cluster that would grow is the one that has left.
	}
	p.note(r.Name, "has %s. The new member does not use it: it is kept in %s/before-%s", data, r.AsideDir, was.Token)
	return p.Require(survey.Sides)
}

func refuseOccupied(r *survey.Record, data string) error {
	text := r.Name + " runs an etcd that is not a member of this cluster"
	if status := r.Answer.Status; status.Up {
		text += fmt.Sprintf(". It serves cluster %s at revision %d", status.Cluster, status.Revision)
	}
	if data != "" {
		text += ". It has " + data
	}
	return lab.Failf("%s. Stop it first, if nothing needs it", text)
}

// describeOldData says whose data a new host has, or nothing if it has none.
func (p *Planner) describeOldData(r *survey.Record) string {
	switch {
	case !r.Identity.HasData():
		return ""
	case !r.Identity.IsKnown():
		return "unreadable etcd data"
	case r.Membership(p.List) == survey.Removed:
		return "the data of member " + r.Identity.Member + ", which was removed from this cluster"
	}
	return "the data of another cluster (" + r.Identity.String() + ")"
}
