package incident

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/renew"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/split"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// planStart starts members of a cluster that has a quorum.
func (p *planner) planStart(ctx context.Context, advice []state.Advice) (*Plan, error) {
	names, owners, _ := p.findStartable(ctx, advice)
	if len(names) == 0 || len(p.adviceFor(state.RecoverQuorum))+len(p.adviceFor(state.Salvage))+len(p.adviceFor(state.Restore)) > 0 {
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
func (p *planner) findStartable(ctx context.Context, advice []state.Advice) (names []string, owners string, blocked []string) {
	for _, a := range advice {
		switch user := p.findRightOwner(ctx, a); {
		case user != "":
			owners += fmt.Sprintf(". First give the data of %s back to user %s", a.Member, user)
			fallthrough
		case a.Fix == nil:
			names = append(names, a.Member)
		default:
			blocked = append(blocked, a.Member)
		}
	}
	return names, owners, blocked
}

// findRightOwner finds the user of a member that can't start because files in its data directory belong to another one.
func (p *planner) findRightOwner(ctx context.Context, a state.Advice) string {
	at := slices.IndexFunc(p.seen, func(h found.Host) bool { return h.Name == a.Member })
	m, err := p.e.Node(a.Member)
	if a.Cause != cause.Permission || at < 0 || err != nil {
		return ""
	}
	for _, s := range p.seen[at].Servers {
		if s.DataDir != m.Etcd.DataDir || s.User == "" || s.InContainer() {
			continue
		}
		if out, err := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"find", "-H", s.DataDir, "!", "-user", s.User, "-print", "-quit"}}); err == nil && len(out.Stdout) > 0 {
			return s.User
		}
	}
	return ""
}

// planQuorum starts a majority, or else rebuilds the cluster from one member. If each choice loses writes, there
// is a plan for each.
func (p *planner) planQuorum(ctx context.Context) ([]*Plan, error) {
	_, owners, blocked := p.findStartable(ctx, slices.DeleteFunc(slices.Clone(p.advice), func(a state.Advice) bool { return a.Fix == nil }))
	if len(blocked) > lab.Tolerates(p.members) {
		return nil, lab.Failf("the members have their data, but the hosts of %s need a fix first", strings.Join(blocked, ", "))
	}
	plan, err := p.previewQuorum(ctx, "")
	var choice *quorum.ChoiceError
	if !errors.As(err, &choice) {
		if plan != nil {
			plan.Summary += owners
		}
		return []*Plan{plan}, err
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
	plan, op, err := p.preview(ctx, "recover-quorum", 10, func() operation.Operation { return &quorum.RecoverQuorum{Member: lab.Selector{Text: member}} })
	if plan == nil {
		return nil, err
	}
	survivor, rebuilds := op.(*quorum.RecoverQuorum).Parts()[0].Operation.(*quorum.SaveSurvivor)
	if !rebuilds {
		plan.Summary = "Start the stopped members. A majority still has its data"
		return plan, nil
	}
	d := survivor.Decided
	plan.Summary, plan.Seconds = "Rebuild the cluster from the data of "+d.Survivor, p.estimate(35)
	if member != "" { // the findings don't compare the members
		plan.Summary += ". " + survivor.Describe()
	}
	if plan.GivesUp == "" {
		plan.Caveat = "A write that never reached " + d.Survivor + " was lost with the data of the others."
	}
	return plan, cmp.Or(p.refuseUnread(ctx), p.refuseUnmounted(), p.refuseContainers())
}

// refuseUnread refuses to replace data while a host that may have newer data can't be read.
func (p *planner) refuseUnread(ctx context.Context) error {
	for _, h := range p.seen {
		if h.Problem != "" {
			return fmt.Errorf("%s can't be read, and may have the newest data. Try again when it is back. If it is gone for good, leave it out of the hosts", h.Name)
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
func (p *planner) planSides(ctx context.Context, advice []state.Advice) ([]*Plan, error) {
	var plans []*Plan
	for _, a := range advice {
		change := &split.KeepSide{Way: a.Way}
		change.Backup = p.backup(change.Operation())
		offer, err := gate.Preview(ctx, p.e, change)
		if err != nil {
			return nil, err // the other sides alone would be no fair choice
		}

		plan := newPlan(offer)
		plan.Seconds = p.estimate(35)
		plan.Steps = slices.Clone(offer.Steps)
		if change.Backup != nil {
			plan.Steps = slices.Insert(plan.Steps, len(plan.Steps)-1, backupStep)
		}
		how := fmt.Sprintf("Stop %s, and let it join again", strings.Join(a.Way.Others, ", "))
		if a.Way.Rebuild {
			how = "Stop all members, and rebuild them from that data"
		}
		plan.Summary = fmt.Sprintf("Keep the data of %s. %s", strings.Join(a.Way.Keep, ", "), how)
		plans = append(plans, plan)
	}
	return plans, p.refuseUnread(ctx)
}

// planSalvage is for members that have only damaged files. A snapshot is one more source. Unless the result is
// exact, people may also choose the snapshot alone.
func (p *planner) planSalvage(ctx context.Context, advice state.Advice) ([]*Plan, error) {
	given := p.Restore
	plan, op, err := p.preview(ctx, "restore", 30, func() operation.Operation {
		op := restore.OfRemains()
		op.File, op.Store, op.Identity, op.Inexact, op.Foreign = given.File, given.Store, given.Identity, true, given.File == ""
		return op
	})
	var plans []*Plan
	switch {
	case plan != nil:
		d := op.(*restore.Restore).Decided
		plan.Summary = fmt.Sprintf("Salvage the members' files (revision %d, %s), and restore that on all members", d.Revision, lab.Counted(int(d.Keys), "key"))
		if plans = append(plans, plan); d.Exact || given.File == "" {
			return plans, p.refuseUnread(ctx)
		}
	case lab.VerdictOf(err) != lab.Fail:
		return nil, err
	default:
		advice.What = fmt.Sprintf("the files can't be salvaged: %s", err)
	}
	plan, err = p.planRestore(ctx, advice)
	return append(plans, plan), err
}

// planRestore is for a cluster in which no member can start with its data.
func (p *planner) planRestore(ctx context.Context, advice state.Advice) (*Plan, error) {
	if p.Restore.File == "" {
		return nil, lab.Failf("%s. To restore a snapshot, add --snapshot FILE", advice.What)
	}
	args := p.Restore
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

// renewWithin is how soon other certificates may expire to be renewed with those that have.
const renewWithin = 30 * 24 * time.Hour

// planRenewal comes before all others, because no member can be asked or started with expired certificates. It
// returns nothing if none has expired.
func (p *planner) planRenewal(ctx context.Context, bare *lab.Cluster) (*Plan, error) {
	op, expired := &renew.Certificates{}, false
	for _, h := range p.seen {
		for _, c := range h.Certificates {
			file, left := renew.File{Node: h.Name, Path: c.File}, time.Until(c.Until)-h.Ahead
			switch {
			case c.Problem != "", c.Fix != nil:
			case c.Renew == "":
				op.CAs = append(op.CAs, file)
			case left < 0 && c.Manager != nil && c.Manager.Adopt == found.AdoptNothing:
				return nil, lab.Failf("%s manages these certificates, so renew them with its commands", c.Manager.Name)
			case left < renewWithin:
				op.Files, expired = append(op.Files, file), expired || left < 0
			}
		}
	}
	if !expired {
		return nil, nil
	}
	change := &operation.Change{Name: renew.Name, Access: gate.Files, New: func() operation.Operation {
		return &renew.Certificates{Files: op.Files, CAs: op.CAs}
	}}
	offer, err := gate.Preview(ctx, p.lookEnv(bare), change)
	if err != nil {
		return nil, err
	}
	plan := newPlan(offer)
	plan.Summary = fmt.Sprintf("Renew %s with the cluster's CA, and keep the old files", lab.Counted(len(op.Files), "certificate"))
	plan.Seconds = 10
	plan.Steps = offer.Steps
	if slices.ContainsFunc(op.Files, func(f renew.File) bool { return path.Base(f.Path) == "admin.conf" }) {
		plan.Caveat = "Afterwards, copy admin.conf to ~/.kube/config again."
	}
	plan.describeKept = func() string {
		example := renew.Renewal{File: renew.File{Path: "FILE"}}
		return "beside each renewed certificate, as " + change.Decided().(*renew.Certificates).Kept(example)
	}
	return plan, nil
}
