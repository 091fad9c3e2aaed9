package incident

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/renew"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Assessment says what is wrong with a cluster, and what could be done.
type Assessment struct {
	// Verdict is pass for a healthy cluster, and inconclusive if it is not known whether anything is wrong.
	Verdict  lab.Verdict         `json:"verdict"`
	Findings []diagnosis.Finding `json:"findings"`
	diagnosis.Evidence
	// Plans has several if only people can choose, and none if etcdrill can't help.
	Plans   []*Plan `json:"plans,omitempty"`
	Refusal string  `json:"refusal,omitempty"` // why there is no plan
}

// Assess changes nothing.
func (r *Recovery) Assess(ctx context.Context) (*Assessment, error) {
	bare := r.Target.Bare()
	open, err := operation.Unfinished(bare)
	if err != nil {
		return nil, err
	}
	if open != nil {
		return r.assessInterrupted(ctx, bare, *open)
	}
	a, p := &Assessment{}, &planner{Recovery: r}
	if bare.Spec.IsDirect() {
		p.seen, a.Findings, a.Evidence = diagnosis.Examine(ctx, bare.Hosts(), *bare.Spec.Adopt)
		r.Target.Remember(p.seen)
		if a.Verdict = Judge(a.Findings); a.Verdict == lab.Pass || ctx.Err() != nil {
			return a, ctx.Err()
		}
		if plan, err := p.planRenewal(ctx, bare); plan != nil || err != nil {
			return a.with([]*Plan{plan}, err), ctx.Err()
		}
	}
	c, err := r.Target.Read(ctx)
	if err != nil {
		return a.with(nil, err), ctx.Err()
	}
	p.e = r.lookEnv(c)
	look := p.e.Look(ctx)
	p.advice, p.members = state.Advise(ctx, c, look), len(slices.DeleteFunc(slices.Clone(look), func(s lab.Status) bool { return s.Absent }))
	if !bare.Spec.IsDirect() {
		a.Findings = a.Prove(ctx, c, look, describeLab(look, p.advice))
		a.Verdict = Judge(a.Findings)
	}
	if a.Disagree {
		p.advice = append(p.advice, state.Advice{Remedy: state.Repair})
	}
	if a.Stalls {
		p.explainStall(ctx, a, look)
	}
	return a.with(p.plan(ctx)), ctx.Err()
}

// explainStall looks for a member with another history. It follows the leader, but can't apply its log.
func (p *planner) explainStall(ctx context.Context, a *Assessment, look []lab.Status) {
	if what, sides := state.AdviseSides(ctx, p.e.Cluster, look); len(sides) > 0 {
		a.Findings = slices.Insert(a.Findings, 0, diagnosis.Finding{Urgency: diagnosis.Now, What: what})
		p.advice = sides
	}
}

func (a *Assessment) with(plans []*Plan, refusal error) *Assessment {
	if refusal != nil {
		a.Refusal = causeOf(refusal).Error()
	} else {
		a.Plans = plans
	}
	return a
}

// Judge says whether findings, the most urgent first, show a healthy cluster.
func Judge(findings []diagnosis.Finding) lab.Verdict {
	switch {
	case len(findings) > 0 && findings[0].Urgency == diagnosis.Now:
		return lab.Fail
	case len(findings) > 0 && findings[0].Urgency == diagnosis.Unknown:
		return lab.Inconclusive
	}
	return lab.Pass
}

// ExamineLab is diagnosis.Examine for a lab whose hosts are directories of this machine.
func ExamineLab(ctx context.Context, e *lab.Env) (findings []diagnosis.Finding, evidence diagnosis.Evidence) {
	look := e.Look(ctx)
	findings = evidence.Prove(ctx, e.Cluster, look, describeLab(look, state.Advise(ctx, e.Cluster, look)))
	return findings, evidence
}

func describeLab(look []lab.Status, advice []state.Advice) []diagnosis.Finding {
	out, unknown := []diagnosis.Finding{}, []diagnosis.Finding{}
	for _, x := range advice {
		f := diagnosis.Finding{Urgency: diagnosis.Now, What: x.What, Fix: x.Fix}
		if x.Command != "" {
			f.Fix = append(slices.Clone(f.Fix), x.Command)
		}
		switch x.Remedy {
		case state.KeepSide: // no finding, but a way out
		case state.Unknown:
			f.Urgency = diagnosis.Unknown
			unknown = append(unknown, f)
		default:
			out = append(out, f)
		}
	}
	members := slices.DeleteFunc(slices.Clone(look), func(s lab.Status) bool { return s.Absent })
	if err := lab.FollowOneLeader(members); err != nil && len(advice) == 0 {
		out = append(out, diagnosis.Finding{Urgency: diagnosis.Now, What: fmt.Sprintf("the cluster accepts writes, but not all members follow its leader: %s", err),
			Fix: []string{"# check the network between the members"}})
	}
	return append(out, unknown...)
}

// assessInterrupted offers to resume or to roll back. Resuming has the code with which the plan was confirmed, so
// the command that was interrupted can be repeated as it was.
func (r *Recovery) assessInterrupted(ctx context.Context, bare *lab.Cluster, open operation.State) (*Assessment, error) {
	log, err := openLog(bare)
	if err != nil {
		return nil, err
	}
	c, access := bare, gate.Files
	if open.Name != renew.Name {
		access = gate.Members
		if c, err = r.Target.Read(ctx); err != nil {
			return nil, err
		}
	}

	var plans []*Plan
	for _, direction := range []operation.Direction{operation.Forward, operation.Backward} {
		ending := &operation.Ending{Direction: direction, Table: recovery.Operations(), Access: access}
		ending.ConfirmLoss = r.ConfirmLoss
		offer, err := gate.Preview(ctx, r.lookEnv(c), ending)
		if err != nil {
			return nil, err
		}
		plan := newPlan(offer)
		plan.ends = &open
		plans = append(plans, plan)
	}
	plans[0].Summary = "Resume it"
	plans[1].Summary = "Roll it back, if it is not past its point of no return"
	plans[0].Code = cmp.Or(log.codeOf(open), plans[0].Code)
	if open.Back {
		plans = plans[1:]
		plans[0].Summary = "Finish the rollback"
	}
	return &Assessment{Verdict: lab.Fail, Plans: plans, Findings: []diagnosis.Finding{{Urgency: diagnosis.Now, What: "an operation was interrupted: " + open.String()}}}, nil
}
