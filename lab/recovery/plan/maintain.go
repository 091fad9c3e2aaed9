package plan

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// MemberOrder is the plan of an operation that works on one member after the other.
type MemberOrder struct {
	Was   state.Cluster
	Order []string // nodes, the leader last
	// Omissions are only those of a defragmentation.
	Omissions Omissions `json:",omitempty"`
}

// Order plans work on those of the named members that answer.
func (p *Planner) Order(named []string) (d MemberOrder, err error) {
	d.Was, err = p.Membership(ToMaintain)
	if err := cmp.Or(err, checkMembers(d.Was, named...)); err != nil {
		return d, err
	}
	for _, x := range d.Was.Members {
		switch {
		case !slices.Contains(named, x.Name):
		case x.Down:
			p.note(x.Name, "skipped: it does not answer")
		default:
			d.Order = append(d.Order, x.Name)
		}
	}
	d.Was.SortForChange(d.Order)
	return d, nil
}

// Unsuspend plans the start of those of the named members that don't answer.
func (p *Planner) Unsuspend(named []string) (d MemberOrder, err error) {
	d.Was, err = p.Membership(ToStart)
	if err := cmp.Or(err, checkMembers(d.Was, named...)); err != nil {
		return d, err
	}
	for _, r := range p.Records.Named(named...) {
		if r.Answer.Status.Up {
			p.note(r.Name, "runs already")
			continue
		}
		switch err := p.Require(survey.Host, r); {
		case err != nil:
			return d, err
		case r.Unread != nil:
			return d, errors.New(r.Unread.Why)
		case !r.Identity.HasData() && r.Unmovable == "":
			return d, lab.Failf("%s has lost its data, so it can't rejoin as the same member. Use `%s` or `%s`",
				r.Name, lab.StepCommand("member", "replace"), lab.StepCommand("member", "repair"))
		}
		d.Order = append(d.Order, r.Name)
	}
	return d, nil
}

// FreeSpace is what is decided about freeing space.
type FreeSpace struct {
	Was       state.Cluster
	Revision  int64     // the history below it is compacted; 0 if there is nothing to do
	Order     []string  // nodes, the leader last
	Omissions Omissions `json:",omitempty"`
}

// FreeSpace plans the end of a NOSPACE alarm. Unless onlyOnAlarm is set, it also prevents one that is about to come.
func (p *Planner) FreeSpace(onlyOnAlarm bool) (FreeSpace, error) {
	was, err := p.MembershipForCare()
	if err != nil {
		return FreeSpace{}, err
	}
	if err := p.refuseOtherAlarms(); err != nil {
		return FreeSpace{}, err
	}
	hasAlarm := len(p.Alarms) > 0
	if !hasAlarm && onlyOnAlarm {
		p.note("", "the cluster has no NOSPACE alarm: nothing to do")
		return FreeSpace{}, nil
	}
	if !hasAlarm {
		fullest, err := p.FindFullest(p.Records.Named(was.Members.Up()...))
		if err != nil {
			return FreeSpace{}, err
		}
		if !fullest.Space.IsCrowded() {
			p.note("", "the cluster has no alarm and enough room: nothing to do")
			return FreeSpace{}, nil
		}
		p.note("", "the cluster has no alarm, but %s", fullest.Space.Describe(fullest.Name))
	}

	// With an alarm the cluster refuses writes already, so a pause of a member costs little.
	defragmented, err := p.Defragment(DefragRequest{Members: was.Members.Voters().Names(), Force: hasAlarm})
	d := FreeSpace{Was: was, Order: defragmented.Order, Omissions: defragmented.Omissions}
	for _, r := range p.Records.Named(was.Members.Names()...) {
		d.Revision = max(d.Revision, r.Answer.Status.Revision)
	}
	return d, err
}

func (p *Planner) listAlarms(kind string) []string {
	return slices.DeleteFunc(slices.Clone(p.Alarms), func(alarm string) bool { return !strings.HasPrefix(alarm, kind) })
}
