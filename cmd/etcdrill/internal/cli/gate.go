package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/gameday"
)

// Request is a change that a command passes through the gate. On an existing cluster it needs the code of its plan.
type Request struct {
	Name   string // for messages
	Lab    string // see Target
	Change gate.Change
	Needs  lab.Need // if it changes members
	// Bare says that the change is planned on the hosts alone, whatever state etcd is in.
	Bare bool
	// DryRun prints the plan and the command that confirms it, and changes nothing.
	DryRun bool
	// Unattended says that the command line is the consent, as for cron. It is only for changes that give up no write.
	Unattended bool
	// Show prints a plan before it is confirmed. If it is nil, the plan's own text is printed.
	Show func()
	// OnLab asks for consent on a lab. If it is nil, nothing is asked there.
	OnLab     func(gate.Plan) error
	OnAdopted AdoptedConsent
	// Done is called after the change has succeeded, while the cluster is still open. It may be nil.
	Done func(context.Context, *lab.Env)
}

// AdoptedConsent says what a change needs on a cluster that was adopted as a lab, with --confirm NAME.
type AdoptedConsent int

// The kinds of consent.
const (
	AsOnLab       AdoptedConsent = iota
	YesAtTerminal                // scripts are not asked
	CodeOfPlan
)

// Pass passes a change through the gate, and turns how it ended into what a command says.
func (a *App) Pass(ctx context.Context, r Request) error {
	target, err := a.Target(ctx, r.Lab)
	if err != nil {
		return err
	}
	p := &passage{App: a, Request: r, target: target, seed: AnySeed()}

	err = p.pass(ctx)
	if err == nil && p.env != nil {
		if r.Done != nil {
			r.Done(ctx, p.env)
		}
		a.healEnded(ctx, p.session)
	}
	if p.session != nil {
		err = errors.Join(err, p.session.Journal.Close())
	}

	var outdated *gate.OutdatedError
	switch {
	case errors.As(err, &outdated):
		return p.showOutdated(outdated)
	case err != nil && ctx.Err() != nil:
		return p.explainInterrupt(err)
	}
	return Judged(r.Name, err)
}

// passage is one request on its way.
type passage struct {
	*App
	Request
	target Target
	seed   uint64 // so that a selector such as `follower` means the same member in both plans

	session *engine.Session // nil until the cluster is open for the change
	env     *lab.Env
}

func (p *passage) pass(ctx context.Context) error {
	if p.DryRun {
		return p.printPlan(ctx)
	}
	spec := p.target.Bare().Spec
	consent := p.chooseConsent(spec)
	if consent == nil {
		return p.passUnasked(ctx)
	}

	offer, err := p.preview(ctx)
	if err != nil || len(offer.Steps) == 0 {
		return err
	}
	ask := func([]gate.Offer) (int, error) {
		p.show(offer.Plan)
		return 0, consent(offer.Plan)
	}
	return gate.Gate{Ask: ask, Open: p.open}.Pass(ctx, offer)
}

func (p *passage) printPlan(ctx context.Context) error {
	offer, err := p.preview(ctx)
	if err != nil {
		return err
	}
	text := p.formatPlan(offer.Plan)
	return p.Print(map[string]string{"operation": p.Name, "plan": text, "code": offer.Code()}, func() {
		if !p.isOnHosts() { // a lab takes no code
			fmt.Fprintf(p.Out, "%s\nNothing was changed.\n", text)
			return
		}
		fmt.Fprintf(p.Out, "%s\nNothing was changed. To go ahead:\n  %s\n", text, p.Confirming(offerOf(offer.Plan)))
	})
}

// chooseConsent returns nil if nobody is asked.
func (p *passage) chooseConsent(spec lab.Spec) func(gate.Plan) error {
	switch {
	case p.Unattended && spec.IsDirect():
		return func(gate.Plan) error { return nil }
	case p.Unattended:
		return nil
	case spec.IsDirect():
		return p.askForCode
	case spec.IsReadOnly():
		return nil // no answer would help, and open says why
	case !spec.IsAdopted(), p.OnAdopted == AsOnLab:
		return p.OnLab
	case p.OnAdopted == CodeOfPlan:
		return p.askForCode
	case !p.CanAsk():
		return nil
	}
	return func(gate.Plan) error {
		return p.Consent(fmt.Sprintf("%s changes the cluster %s for good. Continue?", p.Name, spec.Adopt.Name), "", false)
	}
}

func (p *passage) askForCode(plan gate.Plan) error {
	_, err := p.ConfirmCode(offerOf(plan))
	return err
}

func offerOf(plan gate.Plan) Offer { return Offer{Code: plan.Code(), GivesUp: plan.Loss.String()} }

func (p *passage) passUnasked(ctx context.Context) error {
	e, err := p.open(ctx, gate.Members)
	if err != nil {
		return err
	}
	if e.Spec.IsAdopted() && !p.Quiet {
		return gate.PassUnasked(ctx, e, announced{Change: p.Change, show: p.show})
	}
	return gate.PassUnasked(ctx, e, p.Change)
}

// announced is a change whose plan is shown although nobody is asked.
type announced struct {
	gate.Change
	show func(gate.Plan)
}

func (c announced) Apply(ctx context.Context, permit gate.Permit) error {
	c.show(permit.Plan())
	return c.Change.Apply(ctx, permit)
}

func (p *passage) preview(ctx context.Context) (gate.Offer, error) {
	p.Interrupts.Set(Temporary)
	c := p.target.Bare()
	if !p.Bare {
		var err error
		if c, err = p.target.Read(ctx); err != nil {
			return gate.Offer{}, err
		}
	}
	if _, isOperation := p.Change.(*operation.Change); isOperation && c.IsRestricted() { // its plan might fail for a lesser reason
		if err := p.refuseUnable(c, gate.Members); err != nil {
			return gate.Offer{}, err
		}
	}
	session, done, err := p.OpenSession(c, p.seed)
	if err != nil {
		return gate.Offer{}, err
	}
	offer, err := gate.Preview(ctx, p.newEnv(session), p.Change)
	if err == nil && len(offer.Steps) > 0 && offer.Access == gate.Members {
		err = cmp.Or(p.refuseUnable(c, offer.Access), p.CheckHosts(ctx))
	}
	return offer, errors.Join(err, done())
}

func (p *passage) newEnv(session *engine.Session) *lab.Env {
	e := session.NewEnv("hand") // its random choices depend on that name
	e.Owner += session.OwnerSuffix
	return e
}

func (p *passage) show(plan gate.Plan) {
	if p.Unattended && p.Quiet {
		return
	}
	if title := p.target.Bare().Spec.Target().Direct.Title; title != "" {
		_, _ = fmt.Fprintln(p.Err, "On", title+":")
	}
	if p.Show != nil {
		p.Show()
		return
	}
	fmt.Fprint(p.Err, p.formatPlan(plan))
}

func (p *passage) formatPlan(plan gate.Plan) string {
	return p.Wording(cmp.Or(p.Command, p.Root)).OfPlan(plan.Text, plan.Advice)
}

func (p *passage) open(ctx context.Context, access gate.Access) (*lab.Env, error) {
	bare := p.target.Bare()
	if err := p.refuseUnable(bare, access); err != nil {
		return nil, err
	}
	if bare.Spec.IsDirect() && access == gate.Members {
		p.Interrupts.Set(Interruption{Changes: true, Cleans: "removing etcdrill's agent from the hosts"})
		p.Say("journals and backups: %s", bare.HistoryDir())
	}
	c, err := p.target.Change(ctx, access)
	if err != nil {
		return nil, err
	}
	if err := p.refuseUnable(c, access); err != nil {
		return nil, err
	}

	if p.session, _, err = p.OpenSession(c, p.seed); err != nil {
		return nil, err
	}
	p.env = p.newEnv(p.session)
	next := "Run the command again."
	if p.hasJournal() {
		next = p.sayHowToEnd(c)
	}
	p.Interrupts.Set(Interruption{Changes: true, Left: p.Name + " may be unfinished.", Next: next})
	return p.env, nil
}

func (p *passage) hasJournal() bool {
	switch p.Change.(type) {
	case *operation.Change, *operation.Ending, *gameday.Undo, *gameday.UndoEnding:
		return true
	}
	return false
}

// refuseUnable refuses a cluster whose members etcdrill can't change.
func (p *passage) refuseUnable(c *lab.Cluster, access gate.Access) error {
	why := c.Capabilities[lab.CapChange]
	if c.Spec.IsReadOnly() && c.Spec.IsDirect() { // it is open for the preview
		why = ""
	}
	if c.IsRestricted() {
		why = ""
		if err := c.RefuseUnmet(p.Needs); err != nil {
			why = err.Error()
		}
	}
	if why == "" || access != gate.Members {
		return nil
	}
	return exit.Usagef("%s is not possible with %s: %s", p.Name, c.Title(), why)
}

// CheckHosts finds before the question what would keep etcdrill's agent from running on the hosts of an existing cluster.
func (a *App) CheckHosts(ctx context.Context) error {
	if !a.isOnHosts() || a.flag("confirm") != "" {
		return nil
	}
	return a.Existing.site.CheckHosts(ctx)
}

func (a *App) sayHowToEnd(c *lab.Cluster) string {
	return fmt.Sprintf("`%s` continues it. Until its point of no return, `%s` undoes it.",
		a.Aim(c.Etcdrill("resume")), a.Aim(c.Etcdrill("rollback")))
}

func (p *passage) showOutdated(outdated *gate.OutdatedError) error {
	refusal := &exit.Error{Code: exit.Fail, Text: p.Name + ": " + outdated.Error(), Err: outdated}
	if len(outdated.Now.Steps) == 0 {
		return refusal.Advise("there is nothing left to do")
	}

	fmt.Fprintln(p.Err, "\nThe plan is now:")
	p.show(outdated.Now)
	if !p.env.Spec.IsDirect() {
		return refusal.Advise("run the command again to confirm the new plan")
	}
	return refusal.Advise("%s", p.sayHowToConfirm([]Offer{offerOf(outdated.Now)}))
}

// explainInterrupt reads the journal, which alone tells whether the interrupt came between the first step and the last one.
func (p *passage) explainInterrupt(err error) error {
	if p.env == nil {
		return err
	}
	open, unreadable := operation.Unfinished(p.env.Cluster)
	if undo, _ := gameday.FindInterruptedUndo(p.env.Cluster); undo != nil {
		open = &undo.State
	}
	if open == nil {
		if unreadable == nil && p.hasJournal() {
			p.Interrupts.Set(Interruption{Changes: true})
		}
		return errors.Join(err, unreadable)
	}

	interrupted := &exit.Error{Code: exit.Interrupted, Text: fmt.Sprintf("%s was interrupted: %s", p.Name, open), Err: err}
	if open.Back {
		return interrupted.Advise("`%s` continues it", p.env.Etcdrill("rollback"))
	}
	return interrupted.Advise("%s", open.AdviseEnd(p.env.Etcdrill("resume"), p.env.Etcdrill("rollback")))
}

// HealEnded ends the crashes of a lab whose members a repair has started or replaced.
func (a *App) HealEnded(ctx context.Context, c *lab.Cluster) error {
	session, done, err := a.OpenSession(c, AnySeed())
	if err != nil {
		return err
	}
	a.healEnded(ctx, session)
	return done()
}

func (a *App) healEnded(ctx context.Context, session *engine.Session) {
	if err := session.HealEnded(ctx, "crash"); err != nil {
		a.Say("crash: %s", err) // the change is done all the same
	}
}
