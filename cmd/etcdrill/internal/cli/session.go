package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/operation"
)

// OnLab opens a lab, does something to it, and turns how it ended into what a
// command says.
func (a *App) OnLab(ctx context.Context, name, what string, do func(context.Context, *lab.Env) error) error {
	c, err := a.openForChange(ctx, name)
	if err != nil {
		return err
	}
	// New addresses need no other data and no other members, so members in containers can get them.
	moves := c.Spec.IsAdopted() && !c.Spec.Adopt.ReadOnly() && slices.Contains([]string{"readdress", "resume", "rollback"}, what)
	if why := c.Capabilities[lab.CapChange]; why != "" && !moves {
		return exit.Usagef("%s is not possible with %s: %s", what, c.Title(), why)
	}
	h, done, err := a.OpenSession(c, AnySeed())
	if err != nil {
		return err
	}
	resumable := Interruption{Changes: true, Left: what + " may be unfinished.", Next: fmt.Sprintf("`etcdrill resume %s` continues it, and `etcdrill rollback %[1]s` undoes it.", c.TargetFlag())}
	a.Interrupts.Set(resumable)
	err = do(ctx, h.NewEnv("hand"+h.OwnerSuffix))
	if err == nil {
		if herr := h.HealEnded(ctx, "crash"); herr != nil {
			a.Say("crash: %s", herr) // the operation is done all the same
		}
	}
	err = errors.Join(err, done())
	if err == nil || ctx.Err() == nil {
		return Judged(what, err)
	}
	// Only the journal tells whether the interrupt came between the first step and the last one.
	switch open, oerr := operation.Unfinished(c); {
	case oerr != nil:
		return errors.Join(err, oerr)
	case open != nil && open.Back:
		return (&exit.Error{Code: exit.Interrupted, Text: fmt.Sprintf("%s was interrupted: %s", what, open), Err: err}).Advise("`etcdrill rollback %s` continues it", c.TargetFlag())
	case open != nil:
		return (&exit.Error{Code: exit.Interrupted, Text: fmt.Sprintf("%s was interrupted: %s", what, open), Err: err}).Advise("%s", resumable.Next)
	}
	a.Interrupts.Set(Interruption{Changes: true})
	return err
}

// openForChange opens a lab, or an existing cluster once a change of it was confirmed.
func (a *App) openForChange(ctx context.Context, name string) (*lab.Cluster, error) {
	switch site, err := a.Site(ctx, name); {
	case err != nil:
		return nil, err
	case site == nil:
		return a.Cluster(ctx, name)
	case !a.Existing.confirmed:
		return nil, errors.New("no change of the cluster was confirmed")
	default:
		a.Interrupts.Set(Interruption{Changes: true, Cleans: "removing etcdrill's agent from the hosts"})
		a.Say("journals and backups: %s", site.Bare().HistoryDir())
		return site.Change(ctx)
	}
}

// LabEnv opens a lab for what is no step of a drill. It tells on standard error
// what it does and keeps that in the lab's directory, as steps do.
func (a *App) LabEnv(ctx context.Context, name string) (*lab.Env, func() error, error) {
	c, err := a.Cluster(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	h, done, err := a.OpenSession(c, AnySeed())
	if err != nil {
		return nil, nil, err
	}
	a.Interrupts.Set(Temporary)
	return h.NewEnv("hand" + h.OwnerSuffix), done, nil
}

// ActiveFaults names the faults of a lab that are to be healed, the last one first.
func ActiveFaults(c *lab.Cluster) ([]string, error) {
	pending, err := engine.OpenCleanupLog(c.Dir).Pending()
	var names []string
	for _, f := range pending {
		names = append(names, f.Name)
	}
	return names, err
}

// SessionFile has what single steps did, in the directory of their lab.
const SessionFile = "session.ndjson"

// OpenSession opens a lab for single steps. What they do is told on standard error
// and kept in the lab's directory.
func (a *App) OpenSession(c *lab.Cluster, seed uint64) (*engine.Session, func() error, error) {
	f, err := os.OpenFile(filepath.Join(c.HistoryDir(), SessionFile), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, nil, err
	}
	j := lab.NewJournal(f, time.Now(), a.Tell)
	return &engine.Session{Cluster: c, Parts: a.Parts, Journal: j, Cleanups: engine.OpenCleanupLog(c.Dir), Seed: seed,
		OwnerSuffix: time.Now().UTC().Format("-150405.000")}, j.Close, nil
}
