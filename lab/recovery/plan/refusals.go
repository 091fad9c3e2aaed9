package plan

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/harm"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
)

// RefuseMoved refuses to replace the data of members only because they can't find each other. They can, if their
// hosts keep the old addresses working.
func (p *Planner) RefuseMoved() error {
	if err := p.Require(survey.Addresses); err != nil || !p.Stranded {
		return err
	}
	return lab.Failf("the hosts have new addresses: %s. The members can't find each other. Use `%s`. %s",
		address.DescribeMoves(p.Moves), lab.StepCommand("readdress"), address.UnlessRouted)
}

// refuseUnmovable refuses members whose WAL no operation can move.
func (p *Planner) refuseUnmovable() error {
	for _, r := range p.Records {
		if r.Unmovable != "" {
			return lab.Failf("%s", r.Unmovable)
		}
	}
	return p.Require(survey.Host, p.Records...)
}

// refuseUnstoppable refuses a new cluster beside a member that is known to run, and that the plan would leave as it is.
func (p *Planner) refuseUnstoppable() error {
	for _, r := range p.Records.Where(isUnread) {
		if r.Unread.Running || r.IsReachable() {
			return fmt.Errorf("etcd runs on %s, whose data is unknown: %s. It would go on answering clients beside the new cluster. "+
				"Fix that, or stop its etcd", r.Name, r.Unread.Why)
		}
	}
	return nil
}

// refuseEqualNames refuses members that initial-cluster can't tell apart.
func refuseEqualNames(members survey.Records) error {
	for _, r := range members {
		same := members.Where(func(other *survey.Record) bool { return other.MemberName == r.MemberName })
		if len(same) > 1 {
			return lab.Failf("%s have the same member name, %q. Give each its own in the setting name", lab.JoinAll(same.Names()), r.MemberName)
		}
	}
	return nil
}

// VolatileError refuses to stop a member whose process has the only copy of its data.
type VolatileError struct{ Member, Why string }

func (e *VolatileError) Error() string {
	return fmt.Sprintf("a stop of %s would destroy its data, because %s. Save it first", e.Member, e.Why)
}

// Unwrap makes it a refusal.
func (e *VolatileError) Unwrap() error { return lab.Failf("%s", e.Error()) }

// refuseVolatile refuses a plan that stops all members, if that would destroy data.
func (p *Planner) refuseVolatile() error {
	harms := harm.Find(harm.Of(p.Cluster), lab.NewAct(lab.VerbStop, p.Records.Names()...)).Of(harm.DestroysOnlyCopy)
	if len(harms) == 0 {
		return nil
	}
	r := p.Records.Find(harms[0].Members[0])
	return &VolatileError{Member: r.Name, Why: r.Volatile.Why}
}

// refuseSplit is the refusal of an operation on hosts that have become several clusters.
func refuseSplit(split survey.Split) error {
	return lab.Failf("%s. `%s` asks which side to keep, and rejoins them into one cluster", split, lab.Etcdrill("recover"))
}

// servesError refuses an operation because the cluster has a quorum.
type servesError struct{}

func (servesError) Error() string { return "the cluster is serving requests, so it has a quorum" }

func (e servesError) Unwrap() error { return lab.Failf("%s", e.Error()) }

// Serves tells whether an operation was refused because the cluster has a quorum.
func Serves(err error) bool { return errors.Is(err, servesError{}) }

// requireDown refuses a cluster that serves, or may. Otherwise it requires all that the members have.
func (p *Planner) requireDown() error {
	switch err := p.Require(survey.Quorum); {
	case err != nil:
		return err
	case p.Serves:
		return servesError{}
	case p.MayBeSlow:
		return errors.New("most members have a leader, so the cluster may only be slow. Try again")
	}
	return cmp.Or(p.refuseUnmovable(), p.Require(survey.Overlaps), refuseChanged(p.Records))
}

// ErrChanged says that parts of a survey contradict each other. A new survey may have a plan.
var ErrChanged = errors.New("the cluster has changed while it was being read")

// refuseChanged notices a member whose log has new commits since it said that it had no leader. Beside that log, those
// that were read earlier would look like outdated disks.
func refuseChanged(members survey.Records) error {
	for _, r := range members {
		if said := r.Answer.Status; said.Up && said.Leader == "" && said.Index > 0 && r.Log.Commit > said.Index {
			return fmt.Errorf("%w: %s had no leader, and has committed entries since. Try again", ErrChanged, r.Name)
		}
	}
	return nil
}

// DescribeEnd says why a member doesn't answer. It requires survey.Files.
func DescribeEnd(r *survey.Record) string {
	switch {
	case r.Unread != nil:
		return fmt.Sprintf("the host of %s can't be reached (%s)", r.Name, r.Unread.Why)
	case r.Runs():
		return r.Name + " runs, but does not answer"
	case r.Cause.IsFound():
		return fmt.Sprintf("%s is not running: %s", r.Name, r.Cause)
	}
	return fmt.Sprintf("%s is not running (%s)", r.Name, r.Exit)
}
