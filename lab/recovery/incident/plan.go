package incident

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

// Plan is one thing that can be done about an incident.
type Plan struct {
	Operation string   `json:"operation"`
	Summary   string   `json:"summary"`
	Steps     []string `json:"steps,omitempty"`
	GivesUp   string   `json:"gives_up,omitempty"` // the writes that clients lose by it
	Caveat    string   `json:"caveat,omitempty"`   // what else to know before it is confirmed
	Seconds   int      `json:"seconds,omitempty"`  // an estimate
	Code      string   `json:"code"`               // confirms it

	offer        gate.Offer
	replacesAll  bool             // the data of all members
	ends         *operation.State // the interrupted operation that it ends; nil for other plans
	describeKept func() string    // says where old files are, if that isn't beside the data; may be nil
}

func newPlan(offer gate.Offer) *Plan {
	return &Plan{Operation: offer.Name, GivesUp: offer.Loss.String(), Code: offer.Code(), offer: offer,
		replacesAll: offer.Name == "restore" || offer.Name == "recover-quorum"}
}

// giveUp adds a loss that the operation doesn't know of. The code covers it.
func (p *Plan) giveUp(writes string) {
	p.offer.Loss.Writes = append(p.offer.Loss.Writes, writes)
	p.GivesUp = p.offer.Loss.String()
	p.Code = p.offer.Code()
	p.Caveat = ""
}

// DescribeLoss says what the plan loses, in sentences.
func (p *Plan) DescribeLoss() string {
	loss := "None."
	switch {
	case p.ends != nil && p.GivesUp == "":
		return ""
	case p.GivesUp != "":
		loss = "Gives up " + p.GivesUp + ". The old data stays on the hosts."
	case p.Caveat != "":
		loss = "None by this plan."
	}
	return strings.TrimSpace(loss + " " + p.Caveat)
}

// planner turns the remedies of findings into plans. The operations look for themselves before they decide.
type planner struct {
	*Recovery
	e        *lab.Env
	seen     []found.Host
	findings []diagnosis.Finding
	sides    string // what each history has, if the plans choose among them
}

// plan offers newer copies of the data first. Any other plan that replaces all data gives them up.
func (p *planner) plan(ctx context.Context) ([]*Plan, error) {
	plans, refusal := p.planGentlest(ctx)
	var ofCopies []*Plan
	for _, newer := range p.remedies(diagnosis.RestoreCopy) {
		for _, plan := range plans {
			if plan.replacesAll {
				plan.giveUp("any writes that are only in " + newer.Member + ":" + newer.Copy.Member)
			}
		}
		restoring, err := p.planRemedy(ctx, newer)
		switch {
		case err == nil:
			ofCopies = append(ofCopies, restoring...)
		case len(plans) > 0:
			plans[0].Caveat += " A copy can't be restored: " + err.Error()
		case refusal == nil || refusal.Error() != err.Error():
			refusal = errors.Join(refusal, err)
		}
	}

	if len(ofCopies) > 0 {
		return append(ofCopies, plans...), nil
	}
	return plans, refusal
}

// planGentlest finds the gentlest remedy that isn't refused. Each remedy is for a symptom of its own, so a refusal never
// leads to a harsher remedy for the same one.
func (p *planner) planGentlest(ctx context.Context) ([]*Plan, error) {
	if moved := p.remedies(diagnosis.Readdress); len(moved) > 0 { // nothing else works before
		plans, err := p.planRemedy(ctx, moved[0])
		if err != nil {
			return nil, err
		}
		return plans, nil
	}

	var refusals []error
	for kind := diagnosis.Start; kind <= diagnosis.Restore; kind++ {
		remedies := p.remedies(kind)
		if len(remedies) == 0 {
			continue
		}
		plans, err := p.planRemedy(ctx, remedies[0])
		if needsChoice(remedies[0], err) {
			plans, err = p.planHistories(ctx, plans, err)
		}
		if err == nil && len(plans) > 0 {
			return plans, nil
		}
		refusals = append(refusals, causeOf(err))
	}
	return nil, errors.Join(refusals...)
}

// needsChoice tells that members of one cluster have different histories. The majority may well have the wrong one.
func needsChoice(remedy diagnosis.Remedy, refusal error) bool {
	return remedy.Alone || errors.As(refusal, new(*members.HistoriesError))
}

// planHistories has a plan for each history, if they can be told apart. Otherwise it returns what it was given.
func (p *planner) planHistories(ctx context.Context, plans []*Plan, refusal error) ([]*Plan, error) {
	sides, err := p.planRemedy(ctx, diagnosis.Remedy{Kind: diagnosis.KeepSide})
	if len(sides) == 0 && err == nil {
		return plans, refusal
	}
	return sides, err
}

// refuseReplacing refuses to give members new data on which they could not start. An empty member stands for all.
func (p *planner) refuseReplacing(ctx context.Context, member string) error {
	_, _, blocked := p.findStartable(ctx, p.listHostFixes())
	if member != "" {
		blocked = slices.DeleteFunc(blocked, func(name string) bool { return name != member })
	}
	if len(blocked) > 0 {
		return lab.Failf("fix what is named above on %s first, and then run this command again", strings.Join(blocked, ", "))
	}
	return cmp.Or(p.refuseUnable("restore"), p.refuseUnmounted())
}

func (p *planner) listHostFixes() (remedies []diagnosis.Remedy) {
	for _, f := range p.findings {
		if needsPerson(f) && f.Urgency == diagnosis.Now {
			remedies = append(remedies, f.Remedy)
		}
	}
	return remedies
}

// refuseUnmounted refuses to call data lost whose disk is not mounted.
func (p *planner) refuseUnmounted() error {
	for _, h := range p.seen {
		for _, s := range h.Servers {
			if s.Unmounted != "" {
				return nextstart.RefuseUnmounted(h.Name, s)
			}
		}
	}
	return nil
}

func (p *planner) remedies(kind diagnosis.RemedyKind) (remedies []diagnosis.Remedy) {
	for _, f := range p.findings {
		if f.Remedy.Kind == kind {
			remedies = append(remedies, f.Remedy)
		}
	}
	return remedies
}

// planRemedy returns no plans if there is nothing to do.
func (p *planner) planRemedy(ctx context.Context, remedy diagnosis.Remedy) ([]*Plan, error) {
	member := ""
	switch remedy.Kind {
	case diagnosis.Start:
		return asList(p.planStart(ctx))
	case diagnosis.FreeSpace:
		return asList(p.planFreeSpace(ctx))
	case diagnosis.Readdress:
		return asList(p.planReaddress(ctx))
	case diagnosis.RecoverQuorum:
		return p.planQuorum(ctx)
	case diagnosis.Rebuild:
		member = remedy.Member
	}

	if err := p.refuseReplacing(ctx, member); err != nil {
		return nil, err
	}
	addsMembers := []diagnosis.RemedyKind{diagnosis.Rebuild, diagnosis.Join, diagnosis.Repair, diagnosis.KeepSide}
	if err := p.refuseUnable("replace"); err != nil && slices.Contains(addsMembers, remedy.Kind) {
		return nil, err
	}

	switch remedy.Kind {
	case diagnosis.Rebuild:
		return asList(p.planRebuild(ctx, remedy))
	case diagnosis.Join:
		return asList(p.planJoin(ctx))
	case diagnosis.Repair:
		return asList(p.planRepair(ctx))
	case diagnosis.KeepSide:
		return p.planSides(ctx)
	case diagnosis.Salvage:
		return p.planSalvage(ctx, remedy.Sources)
	case diagnosis.RestoreCopy:
		return asList(p.planCopy(ctx, remedy))
	}
	return asList(p.planRestore(ctx, "no member has its data any more"))
}

func asList(plan *Plan, err error) ([]*Plan, error) {
	if plan == nil {
		return nil, err
	}
	return []*Plan{plan}, err
}

// catchUp is the default of the operations that add a member.
const catchUp = 5 * time.Minute

// preview makes the plan of an operation, which takes about so many seconds with little data. It also returns the
// decided operation. The plan is nil if there is nothing to do.
func (p *planner) preview(ctx context.Context, name string, seconds int,
	newOperation func() operation.Operation) (*Plan, operation.Operation, error) {
	change := &operation.Change{Name: name, New: newOperation, Options: operation.Options{Backup: p.backup(name), BackupMayFollow: true}}
	offer, err := gate.Preview(ctx, p.e, change)
	if err != nil || len(offer.Steps) == 0 {
		return nil, change.Decided(), causeOf(err)
	}

	plan := newPlan(offer)
	plan.Seconds = p.estimate(seconds)
	if change.BacksUpFirst() {
		plan.Steps = []string{backupStep}
	}

	for _, s := range change.Steps() {
		plan.Steps = append(plan.Steps, s.Name)
	}
	return plan, change.Decided(), nil
}

// causeOf leaves out that nothing was changed, which goes without saying for a plan.
func causeOf(err error) error {
	if refused, ok := err.(*operation.RefusedError); ok {
		return refused.Cause
	}
	return err
}

const backupStep = "save a backup on this machine"

// backup is nil if none is saved.
func (p *planner) backup(name string) func(context.Context, *lab.Env) error {
	if p.NoBackup || !backup.CanSaveBefore(name) {
		return nil
	}
	return backup.SaveBefore(name)
}

// estimate adds the time for the data, which is copied about four times as fast as timeouts assume, and for kubelets.
func (p *planner) estimate(seconds int) int {
	if p.e.Spec.Kube.HasPods() {
		seconds *= 3
	}
	return int((p.e.Spec.Long(time.Duration(seconds)*time.Second) + p.e.Timeout(0)/4).Seconds())
}

// refuseUnable refuses an operation that is not possible with these members.
func (p *planner) refuseUnable(operation string) error {
	if slices.ContainsFunc(p.e.Nodes, func(m *lab.Node) bool { return m.Etcd.InContainer }) {
		return recovery.RefuseContainers(p.e.Cluster, operation)
	}
	if why := p.e.Capabilities[lab.CapChange]; why != "" && !p.e.Spec.IsReadOnly() { // then it has no capability at all
		return lab.Failf("etcdrill can't rebuild this cluster: %s", why)
	}
	return nil
}

func nameContainers(c *lab.Cluster, plans []*Plan) {
	for _, plan := range plans {
		for _, m := range c.Nodes {
			if m.Etcd.Container != "" {
				plan.Summary += fmt.Sprintf(". On %s, etcd is container %s", m.Name, m.Etcd.Container)
			}
		}
	}
}
