package incident

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/readdress"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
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
	ends         *operation.State // the interrupted operation that it ends; nil for other plans
	describeKept func() string    // says where old files are, if that isn't beside the data; may be nil
}

func newPlan(offer gate.Offer) *Plan {
	return &Plan{Operation: offer.Name, GivesUp: offer.Loss.String(), Code: offer.Code(), offer: offer}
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

// planner turns advice into plans.
type planner struct {
	*Recovery
	e       *lab.Env
	seen    []found.Host // nil for a lab
	advice  []state.Advice
	members int
}

// plan finds the gentlest remedy that isn't refused. Each remedy is for a symptom of its own, so a refusal never
// leads to a harsher remedy for the same one.
func (p *planner) plan(ctx context.Context) ([]*Plan, error) {
	var refusals []error
	for remedy := state.Start; remedy <= state.Restore; remedy++ {
		advice := p.adviceFor(remedy)
		if len(advice) == 0 {
			continue
		}
		plans, err := p.planRemedy(ctx, remedy, advice)
		if needsChoice(advice[0], err) {
			plans, err = p.planHistories(ctx, plans, err)
		}
		if plans = slices.DeleteFunc(plans, func(p *Plan) bool { return p == nil }); err == nil && len(plans) > 0 {
			return plans, nil
		}
		refusals = append(refusals, causeOf(err))
	}
	for _, unknown := range p.adviceFor(state.Unknown) {
		if p.seen != nil { // of a lab, it is among the findings
			refusals = append(refusals, errors.New(unknown.What))
		}
	}
	return nil, errors.Join(refusals...)
}

// needsChoice tells that members of one cluster have different histories. The majority may well have the wrong one.
func needsChoice(advice state.Advice, refusal error) bool {
	return advice.Alone || errors.As(refusal, new(*members.HistoriesError))
}

// planHistories has a plan for each history, if they can be told apart. Otherwise it returns what it was given.
func (p *planner) planHistories(ctx context.Context, plans []*Plan, refusal error) ([]*Plan, error) {
	_, sides := state.AdviseSides(ctx, p.e.Cluster, p.e.Look(ctx))
	if len(sides) == 0 {
		return plans, refusal
	}
	return p.planRemedy(ctx, state.KeepSide, sides)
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

func (p *planner) adviceFor(remedy state.Remedy) []state.Advice {
	return slices.DeleteFunc(slices.Clone(p.advice), func(a state.Advice) bool { return a.Remedy != remedy })
}

func (p *planner) planRemedy(ctx context.Context, remedy state.Remedy, advice []state.Advice) (_ []*Plan, err error) {
	if remedy != state.Start && remedy != state.Readdress && remedy != state.RecoverQuorum {
		if err := p.refuseContainers(); err != nil {
			return nil, err
		}
	}
	if remedy >= state.Rebuild && remedy != state.RecoverQuorum {
		if err := p.refuseUnmounted(); err != nil {
			return nil, err
		}
	}
	var plan *Plan
	switch first := advice[0]; remedy {
	case state.Start:
		plan, err = p.planStart(ctx, advice)
	case state.FreeSpace:
		var op operation.Operation
		plan, op, err = p.preview(ctx, "free-space", 15, func() operation.Operation { return &members.FreeSpace{} })
		if plan != nil {
			plan.Summary, plan.Caveat = "Compact the history, defragment the members and disarm the alarm", "Old revisions are gone afterwards, so watchers that are behind must list again."
			err = op.(*members.FreeSpace).CheckLiveKeys(ctx, p.e)
		}
	case state.Readdress:
		if plan, _, err = p.preview(ctx, "readdress", 45, func() operation.Operation { return &readdress.Readdress{} }); plan != nil {
			plan.Summary = "Move the cluster to the new addresses: " + state.DescribeMoves(state.FindMoved(ctx, p.e.Cluster))
			plan.Caveat = "If the old addresses are those of a router or NAT, the hosts have not moved: don't confirm."
		}
	case state.Rebuild:
		one := lab.Selector{Text: first.Member}
		if plan, _, err = p.preview(ctx, "replace", 20, func() operation.Operation {
			return &members.Replace{Member: one, With: one, CatchUp: catchUp, Force: first.Alone}
		}); plan != nil {
			plan.Summary = "Set the data of " + first.Member + " aside, and let it join again with that of the others"
		}
	case state.Repair:
		if plan, _, err = p.preview(ctx, "repair", 25, func() operation.Operation { return &members.Repair{CatchUp: catchUp, StayAway: 3 * time.Second} }); plan != nil {
			plan.Summary = "Rebuild the members whose data differs from that of the majority"
		}
	case state.RecoverQuorum:
		return p.planQuorum(ctx)
	case state.Salvage:
		return p.planSalvage(ctx, first)
	case state.KeepSide:
		return p.planSides(ctx, advice)
	default:
		plan, err = p.planRestore(ctx, first)
	}
	return []*Plan{plan}, err
}

// catchUp is the default of the operations that add a member.
const catchUp = 5 * time.Minute

// preview makes the plan of an operation, which takes about so many seconds with little data. It also returns the
// decided operation. The plan is nil if there is nothing to do.
func (p *planner) preview(ctx context.Context, name string, seconds int, newOperation func() operation.Operation) (*Plan, operation.Operation, error) {
	change := &operation.Change{Name: name, New: newOperation, Options: operation.Options{Backup: p.backup(name)}}
	offer, err := gate.Preview(ctx, p.e, change)
	if err != nil || len(offer.Steps) == 0 {
		return nil, change.Decided(), causeOf(err)
	}

	plan := newPlan(offer)
	plan.Seconds = p.estimate(seconds)
	if change.Backup != nil {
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

// refuseContainers refuses to replace the data or the settings of members that run in containers.
func (p *planner) refuseContainers() error {
	why := p.e.Capabilities[lab.CapChange]
	if p.e.Spec.IsReadOnly() { // it has no capability at all
		why = ""
	}
	for _, h := range p.seen {
		if slices.ContainsFunc(h.Servers, (*found.Server).InContainer) {
			why = "its members run in containers, which etcdrill can only start and give new addresses"
		}
	}
	if why == "" {
		return nil
	}
	return lab.Failf("etcdrill can't rebuild this cluster: %s", why)
}
