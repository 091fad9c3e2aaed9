package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// DefragRequest says which members to defragment.
type DefragRequest struct {
	Members []string
	Gain    lab.Bytes // the least that a member must gain
	// OnlyIfWorthwhile also leaves out members whose gain is small beside their size and their quota.
	OnlyIfWorthwhile bool
	// Force includes members that the quorum needs.
	Force bool
}

// Omission is a member that is left out although it is due, or may be.
type Omission struct {
	Member, Why string
	IsDue       bool `json:",omitempty"` // If false, that is unknown.
	NeedsForce  bool `json:",omitempty"`
}

// Omissions are those of one plan.
type Omissions []Omission

// Err is a *lab.Failure if a member is known to be due, and nil if none was left out.
func (all Omissions) Err() error {
	if len(all) == 0 {
		return nil
	}
	var lines []lab.Message
	for _, o := range all {
		line := lab.Messagef("%s was not defragmented: %s", o.Member, o.Why)
		if o.NeedsForce {
			line = lab.Messagef("%s. `%s` accepts that", line, lab.Etcdrill("member", "defrag-all", "--member", o.Member, "--force"))
		}
		lines = append(lines, line)
	}
	text := lab.JoinMessage(lines, "\n")
	if slices.ContainsFunc(all, func(o Omission) bool { return o.IsDue }) {
		return lab.Failf("%s", text)
	}
	return lab.Errorf("%s", text)
}

// MembershipForCare is Membership for work that neither a learner nor a member that has never started hinders.
func (p *Planner) MembershipForCare() (state.Cluster, error) {
	return p.Membership(ToStart, p.Records.Names()...)
}

// Defragment plans the defragmentation of the members that are due.
func (p *Planner) Defragment(r DefragRequest) (d MemberOrder, err error) {
	d.Was, err = p.MembershipForCare()
	if err := cmp.Or(err, checkMembers(d.Was, r.Members...)); err != nil {
		return d, err
	}
	if err := cmp.Or(p.refuseOtherAlarms(), p.Require(survey.Room, p.Records.Named(d.Was.Members.Up()...)...)); err != nil {
		return d, err
	}
	meanwhile := d.Was.Members.Forecast()
	meanwhile.Up--
	mayPause := r.Force || meanwhile.Quorate() || meanwhile.Voters == 1 // A single member can't be defragmented without a pause.
	omit := func(o Omission) {
		p.note(o.Member, "skipped: %s", o.Why)
		d.Omissions = append(d.Omissions, o)
	}

	for _, x := range d.Was.Members {
		space := p.Records.Find(x.Name).Space
		switch {
		case !slices.Contains(r.Members, x.Name), !p.hasStarted(x):
		case x.Down:
			omit(Omission{Member: x.Name, Why: "it does not answer"})
		case !r.isDue(space):
			p.note(x.Name, "skipped: only %s of %s are free", lab.Bytes(space.Size-space.Used).Rounded(), lab.Bytes(space.Size).Rounded())
		case x.Learner:
			omit(Omission{Member: x.Name, Why: LearnerRefusesDefrag, IsDue: true})
		case !mayPause:
			omit(omitForQuorum(x.Name, d.Was.Members))
		default:
			d.Order = append(d.Order, x.Name)
		}
	}
	d.Was.SortForChange(d.Order)
	if len(d.Order) == 0 && len(d.Omissions) == 0 {
		p.note("", "no member needs defragmentation: nothing to do")
	}
	return d, nil
}

// omitForQuorum advises force only to a cluster that has no better way.
func omitForQuorum(name string, members state.MemberList) Omission {
	now := members.Forecast()
	o := Omission{Member: name, Why: fmt.Sprintf("the cluster would lose quorum meanwhile (%s)", now), IsDue: true}
	if o.NeedsForce = now.Up == now.Voters; !o.NeedsForce {
		o.Why += ". Bring back the members that are down first"
	}
	return o
}

// LearnerRefusesDefrag explains a learner whose database is too large.
const LearnerRefusesDefrag = "it is a learner, and etcd refuses to defragment those. Promote it, or remove it"

func (p *Planner) hasStarted(x state.Member) bool {
	for _, m := range p.List.Members {
		if m.HexID() == x.ID {
			return m.Started()
		}
	}
	return false
}

// isDue weighs the gain against the pause of a member and the change of the leader. Free pages are reused, so they only matter if
// they are a large part of the file, or if the file is close to the quota, which counts them.
func (r DefragRequest) isDue(s survey.Space) bool {
	free := s.Size - s.Used
	if free < int64(r.Gain) {
		return false
	}
	isNoticeable := free >= 8<<20
	isFragmented := isNoticeable && free >= s.Size/3
	relievesQuota := s.Percent() >= 80 && free >= s.Quota/20
	if s.NoQuota != "" { // It may be just above the size.
		relievesQuota = isNoticeable && free >= s.Size/20
	}
	return !r.OnlyIfWorthwhile || isFragmented || relievesQuota
}

// refuseOtherAlarms keeps corrupt data as it is.
func (p *Planner) refuseOtherAlarms() error {
	if err := p.Require(survey.Alarms); err != nil || len(p.listAlarms("NOSPACE")) == len(p.Alarms) {
		return err
	}
	return lab.Failf("the cluster has an alarm other than NOSPACE: %s", join(p.Alarms))
}
