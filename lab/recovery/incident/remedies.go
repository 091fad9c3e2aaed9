package incident

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/split"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// planStart starts members of a cluster that has a quorum.
func (p *planner) planStart(ctx context.Context) (*Plan, error) {
	names, owners, _ := p.findStartable(ctx, p.remedies(diagnosis.Start))
	if len(names) == 0 || len(p.remedies(diagnosis.RecoverQuorum)) > 0 {
		return nil, nil
	}
	plan, _, err := p.preview(ctx, "unsuspend", 10, func() operation.Operation {
		return &members.Unsuspend{Member: lab.Selector{Text: strings.Join(names, ",")}}
	})
	if plan != nil {
		plan.Summary = "Start " + strings.Join(names, ", ") + owners
	}
	return plan, err
}

// findStartable sorts stopped members into those that can start and those whose hosts need a fix first. A wrong owner of
// the data needs none, because a start mends it. owners continues the summary of a plan with that.
func (p *planner) findStartable(ctx context.Context, remedies []diagnosis.Remedy) (names []string, owners string, blocked []string) {
	for _, a := range remedies {
		switch user := p.findRightOwner(ctx, a); {
		case user != "":
			owners += fmt.Sprintf(". First give the data of %s back to user %s", a.Member, user)
			fallthrough
		case a.Before == nil:
			names = append(names, a.Member)
		case !slices.Contains(blocked, a.Member):
			blocked = append(blocked, a.Member)
		}
	}
	return names, owners, blocked
}

// findRightOwner finds the user of a member that can't start because files in its data directory belong to another one.
func (p *planner) findRightOwner(ctx context.Context, a diagnosis.Remedy) string {
	at := slices.IndexFunc(p.seen, func(h found.Host) bool { return h.Name == a.Member })
	m, err := p.e.Node(a.Member)
	if a.Cause != cause.Permission || at < 0 || err != nil {
		return ""
	}
	for _, s := range p.seen[at].Servers {
		if s.DataDir != m.Etcd.DataDir || s.User == "" || s.InContainer() {
			continue
		}
		if out, err := m.Host.Run(ctx, lab.Cmd{Dir: "/",
			Argv: []string{"find", "-H", s.DataDir, "!", "-user", s.User, "-print", "-quit"}}); err == nil && len(out.Stdout) > 0 {
			return s.User
		}
	}
	return ""
}

// planQuorum starts a majority, or else rebuilds the cluster from one member. If each choice loses writes, there
// is a plan for each.
func (p *planner) planQuorum(ctx context.Context) ([]*Plan, error) {
	_, owners, blocked := p.findStartable(ctx, p.remedies(diagnosis.Start))
	if len(blocked) > lab.Tolerates(p.countMembers()) {
		return nil, lab.Failf("the members have their data, but the hosts of %s need a fix first", strings.Join(blocked, ", "))
	}
	plan, err := p.previewQuorum(ctx, "")
	var choice *quorum.ChoiceError
	if !errors.As(err, &choice) {
		if plan != nil {
			plan.Summary += owners
		}
		return asList(plan, err)
	}

	var plans []*Plan
	for _, name := range choice.Members {
		if plan, err = p.previewQuorum(ctx, name); err != nil {
			return nil, err
		}
		plans = append(plans, plan)
	}
	return plans, nil
}

func (p *planner) previewQuorum(ctx context.Context, member string) (*Plan, error) {
	plan, op, err := p.preview(ctx, "recover-quorum", 10, func() operation.Operation {
		return &quorum.RecoverQuorum{Member: lab.Selector{Text: member}}
	})
	if plan == nil {
		return nil, err
	}

	var survivor *quorum.SaveSurvivor
	switch first := op.(*quorum.RecoverQuorum).Parts()[0].Operation.(type) {
	case *quorum.SaveSurvivor:
		survivor = first
	case *quorum.StartMajority:
		plan.Summary = "Start the stopped members. A majority still has its data"
		plan.replacesAll = false
		return plan, p.refuseVainStart(ctx, first.Decided)
	default:
		plan.Summary = "Salvage the members' files, and restore that on all members"
		return plan, cmp.Or(p.refuseUnread(ctx), p.refuseReplacing(ctx, ""))
	}

	d := survivor.Decided
	plan.Summary = "Rebuild the cluster from the data of " + d.Survivor
	plan.Seconds = p.estimate(20)
	if member != "" { // the findings don't compare the members
		plan.Summary += ". " + survivor.Describe()
	}

	if plan.GivesUp == "" {
		plan.Caveat = "A write that never reached " + d.Survivor + " was lost with the data of the others."
	}
	return plan, cmp.Or(p.refuseUnread(ctx), p.refuseReplacing(ctx, ""))
}

func (p *planner) countMembers() (n int) {
	for _, h := range p.seen {
		n += min(1, len(h.Servers))
	}
	return n
}

// refuseVainStart refuses to start a majority that needs members whose last start has failed, for a reason that still holds.
func (p *planner) refuseVainStart(ctx context.Context, majority quorum.MajorityPlan) error {
	_, _, failing := p.findStartable(ctx, p.remedies(diagnosis.Start))
	for _, f := range p.findings {
		if f.Remedy.Failed {
			failing = append(failing, f.Remedy.Member)
		}
	}
	able := slices.DeleteFunc(slices.Clone(majority.Nodes), func(n state.Node) bool { return slices.Contains(failing, n.Name) })
	switch {
	case len(able) < len(majority.First):
		return lab.Failf("a majority has its data, but needs %s, whose last start has failed. Fix that, and start etcd there",
			strings.Join(failing, " or "))
	case !slices.ContainsFunc(able, func(n state.Node) bool { return !n.Ran }):
		return lab.Failf("a majority has its data and is running, so no data is replaced. If its members have just started, try again")
	}
	return nil
}

// refuseUnread refuses to replace data while a host that may have newer data can't be read.
func (p *planner) refuseUnread(ctx context.Context) error {
	for _, h := range p.seen {
		if h.Problem != "" || h.HasUnknownSettings() {
			return fmt.Errorf("%s can't be read, and may have the newest data. Try again when it is back. "+
				"If it is gone for good, leave it out of the hosts", h.Name)
		}
	}

	skipped := p.Target.Skipped()
	if len(skipped) == 0 {
		return nil
	}

	for _, m := range p.e.Nodes {
		if _, err := m.Etcd.State(ctx); errors.Is(err, lab.ErrNoHost) {
			return fmt.Errorf("%s was not read because of ansible_connection=local, and may be member %s with the newest data. "+
				"Remove that variable, so that it is reached over ssh. If it is no member, leave it out", strings.Join(skipped, ", "), m.Name)
		}
	}
	return nil
}

// planSides has a plan for each side of a split brain.
func (p *planner) planSides(ctx context.Context) ([]*Plan, error) {
	var plans []*Plan
	var ways []state.Way
	p.sides, ways = state.FindWays(ctx, p.e.Cluster, p.e.Look(ctx))
	for _, way := range ways {
		plan, err := p.planSide(ctx, way)
		switch {
		case err == nil:
		case lab.VerdictOf(err) == lab.Fail && !slices.ContainsFunc(way.Keep, p.canStart):
			continue // nothing can be made of its files
		default:
			return nil, err // the other sides alone would be no fair choice
		}
		plans = append(plans, plan)
	}
	return plans, p.refuseUnread(ctx)
}

func (p *planner) planSide(ctx context.Context, way state.Way) (*Plan, error) {
	if !slices.ContainsFunc(way.Keep, p.canStart) {
		return p.planPartialSalvage(ctx, "the salvaged data of "+strings.Join(way.Keep, ", "), way.Keep, datadir.Place{})
	}
	change := &split.KeepSide{Way: way}
	change.Backup = p.backup(change.Operation())
	offer, err := gate.Preview(ctx, p.e, change)
	if err != nil {
		return nil, err
	}

	plan := newPlan(offer)
	plan.Seconds = p.estimate(35)
	plan.Steps = slices.Clone(offer.Steps)
	if change.Backup != nil {
		plan.Steps = slices.Insert(plan.Steps, len(plan.Steps)-1, backupStep)
	}

	how := fmt.Sprintf("Stop %s, and let it join again", strings.Join(way.Others, ", "))
	if way.Rebuild {
		how = "Stop all members, and rebuild them from that data"
	}
	plan.Summary = fmt.Sprintf("Keep the data of %s. %s", strings.Join(way.Keep, ", "), how)
	return plan, nil
}

// planSalvage is for members that have only damaged files. A snapshot is one more source. Unless the result is
// exact, people may also choose the snapshot alone.
func (p *planner) planSalvage(ctx context.Context, sources []string) ([]*Plan, error) {
	given := p.Restore
	plan, op, err := p.preview(ctx, "restore", 30, func() operation.Operation {
		op := restore.OfRemains()
		op.Sources = sources
		op.File = given.File
		op.Store = given.Store
		op.Identity = given.Identity
		op.Inexact = true
		op.Foreign = given.File == ""
		return op
	})
	var plans []*Plan
	switch {
	case plan != nil:
		d := op.(*restore.Restore).Decided
		plan.Summary = fmt.Sprintf("Salvage the members' files (revision %d, %s), and restore that on all members", d.Revision,
			lab.Counted(int(d.Keys), "key"))
		plans = append(plans, plan)
		if d.Exact || given.File == "" {
			return plans, p.refuseUnread(ctx)
		}
	case lab.VerdictOf(err) != lab.Fail:
		return nil, err
	}
	restored, err := asList(p.planRestore(ctx, fmt.Sprint("the files can't be salvaged: ", err)))
	return append(plans, restored...), err
}

// planCopy restores a copy that somebody has set aside, with all that its WAL has.
func (p *planner) planCopy(ctx context.Context, remedy diagnosis.Remedy) (*Plan, error) {
	return p.planPartialSalvage(ctx, "the copy "+remedy.Member+":"+remedy.Copy.Member, []string{remedy.Member}, remedy.Copy.Place)
}

// planPartialSalvage restores what some files have, and gives up what the other members have.
func (p *planner) planPartialSalvage(ctx context.Context, what string, sources []string, place datadir.Place) (*Plan, error) {
	plan, op, err := p.preview(ctx, "restore", 30, func() operation.Operation {
		op := restore.OfRemains()
		op.Inexact = true
		op.Hosts = p.listWithRemoved()
		op.Sources = sources
		op.Instead = &place
		return op
	})
	if err != nil {
		return nil, err
	}

	d := op.(*restore.Restore).Decided
	if d.Keys == 0 {
		return nil, lab.Failf("no key can be read from %s", what)
	}
	plan.Summary = fmt.Sprintf("Restore %s (revision %d, %s) on all members", what, d.Revision, lab.Counted(int(d.Keys), "key"))
	return plan, p.refuseUnread(ctx)
}

// canStart is false if the survey has found that etcd can't read the data of a host.
func (p *planner) canStart(host string) bool {
	return !slices.ContainsFunc(p.seen, func(h found.Host) bool {
		return h.Name == host && len(h.Servers) == 1 && h.Servers[0].Cause.IsDamage()
	})
}

// listWithRemoved names all hosts if some should join again, because a restore would fence those. Otherwise it is nil.
func (p *planner) listWithRemoved() (hosts []string) {
	if len(p.remedies(diagnosis.Join))+len(p.remedies(diagnosis.KeepSide)) == 0 {
		return nil
	}
	for _, h := range p.seen {
		if _, err := p.e.Node(h.Name); err == nil && len(h.Servers) > 0 {
			hosts = append(hosts, h.Name)
		}
	}
	return hosts
}

// planRestore is for a cluster in which no member can start with its data.
func (p *planner) planRestore(ctx context.Context, why string) (*Plan, error) {
	if p.Restore.File == "" {
		return nil, lab.Failf("%s. To restore a snapshot, add --snapshot FILE", why)
	}
	args := p.Restore
	args.Hosts = p.listWithRemoved()
	newRestore := func() operation.Operation {
		op := args
		return &op
	}
	plan, op, err := p.preview(ctx, "restore", 25, newRestore)
	if err != nil && op.(*restore.Restore).Refusal() != nil { // damaged files have newer writes, which the plan then gives up
		args.Force = true
		plan, op, err = p.preview(ctx, "restore", 25, newRestore)
	}

	if plan == nil {
		return nil, err
	}
	d := op.(*restore.Restore).Decided
	plan.Summary = fmt.Sprintf("Restore %s (revision %d, %s) on all members", args.File, d.Revision, lab.Counted(int(d.Keys), "key"))
	plan.Caveat = "The cluster goes back to the time of the snapshot."
	if plan.GivesUp == "" {
		plan.Caveat = "Writes after the snapshot were lost with the members' data."
	}
	return plan, p.refuseUnread(ctx)
}
