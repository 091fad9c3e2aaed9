package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

// WithDriverOf is the app with the driver of a lab, while --driver is for the copy.
func (a *App) WithDriverOf(lab string) (*App, error) {
	found, err := drivers.FindDriver(a.Options(), cmp.Or(lab, os.Getenv("ETCDRILL_LAB")))
	from := *a
	from.Driver = cmp.Or(found, from.Driver)
	return &from, err
}

// CopyLab copies a lab for labs of a driver, and says on standard error what it has copied. No
// name means the only lab that there is.
func (a *App) CopyLab(ctx context.Context, name string, to lab.Driver, o rehearsal.Options) (*rehearsal.Copy, error) {
	return a.CopyLabIf(ctx, name, to, o, func(*lab.Env) error { return nil })
}

// CopyLabIf is CopyLab after a check of the original.
func (a *App) CopyLabIf(
	ctx context.Context, name string, to lab.Driver, o rehearsal.Options, check func(*lab.Env) error,
) (*rehearsal.Copy, error) {
	if _, err := a.Site(ctx, name); err != nil { // while --driver is still that of the copy
		return nil, err
	}
	from, err := a.WithDriverOf(name)
	if err != nil {
		return nil, err
	}
	e, done, err := from.LabEnv(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := check(e); err != nil {
		return nil, errors.Join(err, done())
	}
	c, err := rehearsal.Take(ctx, e, o)
	if err = errors.Join(err, done()); err != nil {
		return nil, Judged("copy of "+e.Title(), err)
	}
	c.Fit(ctx, to)
	a.Say("copied %s: %s", e.Title(), c.Describe())
	for _, n := range c.Notes {
		a.Say("%s", n)
	}
	if faults, _ := ActiveFaults(c.From); len(faults) > 0 { // The copy is usable without this list.
		a.Say("%s has active faults, which are not injected into the copy: %s", e.Title(), lab.JoinAll(faults))
	}
	return c, nil
}

// CompleteLabs completes the names of labs.
func (a *App) CompleteLabs(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	drv, err := a.OpenFor("")
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	left, _ := drv.ListLabs(cmd.Context())
	return LabNames(left), cobra.ShellCompDirectiveNoFileComp
}

// CompleteNodes completes the names of a lab's nodes.
func (a *App) CompleteNodes(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	c, err := a.Cluster(cmd.Context(), "")
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveDefault
	}
	return c.Names(), cobra.ShellCompDirectiveNoFileComp
}

func LabNames(labs []lab.FoundLab) []string {
	var ids []string
	for _, l := range labs {
		ids = append(ids, l.ID)
	}
	return ids
}

// NoLab says why no lab, or more than one, fits the arguments.
func NoLab(left []lab.FoundLab, args []string) error {
	ids := LabNames(left)
	switch {
	case len(ids) == 0:
		return (&exit.Error{Code: exit.Usage, Text: "there is no lab", Err: ErrNoLab}).Advise("`etcdrill up` makes one. " +
			"For an existing cluster, add --inventory FILE. To use `do`, `break` or `check` on it, adopt it first: `etcdrill help drivers`")
	case len(args) > 0:
		return &exit.Error{Code: exit.Usage, Text: fmt.Sprintf("there is no lab %q%s: there is %s", args[0], drill.SuggestWord(args[0], ids), strings.Join(ids, ", ")), Err: ErrNoLab}
	}
	return exit.Usagef("which lab? there is %s", strings.Join(ids, ", ")).Advise("name one, by --lab where the command takes other names")
}

// openLab opens the lab that is meant: by name, by $ETCDRILL_LAB, or the only
// one that stays, or the only one there is.
func (a *App) openLab(ctx context.Context, name string) (*lab.Cluster, error) {
	drv, err := a.OpenFor(name)
	if err != nil {
		return nil, err
	}
	name = cmp.Or(name, os.Getenv("ETCDRILL_LAB"))
	if name == "" {
		// A host that does not answer hides no lab that is known here.
		left, err := drv.ListLabs(ctx)
		if err != nil && len(left) == 0 {
			return nil, err
		}
		if stays := KeptLabs(left); len(stays) == 1 {
			left = stays
		}
		if len(left) != 1 {
			return nil, NoLab(left, nil)
		}
		name = left[0].ID
	}
	c, err := drv.Open(ctx, name)
	if err != nil {
		return nil, ExplainLab(ctx, drv, name, err)
	}
	return c, cmp.Or(a.refuseUnusedInventory(c), a.refuseUnusedAccess(c))
}

// KeptLabs are the labs that stay, without those of drills that run.
func KeptLabs(left []lab.FoundLab) []lab.FoundLab {
	return slices.DeleteFunc(slices.Clone(left), func(l lab.FoundLab) bool { return !l.Keep })
}

func LabFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("lab", "", "name of the lab (default $ETCDRILL_LAB, or the only one)")
}

// MakeLab makes a lab. If an interrupt ends that, what the lab still waited for is no cause.
func (a *App) MakeLab(ctx context.Context, drv lab.Driver, id string, spec lab.Spec) (*lab.Cluster, error) {
	a.Interrupts.Set(Interruption{Changes: true, Cleans: "removing the lab", Left: "The lab may be left.", Next: fmt.Sprintf("`%s` removes it.", a.OnDriver("etcdrill down "+id))})
	c, err := drv.Up(ctx, id, spec)
	if err != nil && ctx.Err() != nil {
		if _, gone := drv.Open(context.WithoutCancel(ctx), id); errors.Is(gone, fs.ErrNotExist) {
			return nil, ctx.Err()
		}
	}
	return c, err
}

// ErrNoLab says that there is no lab of a name, and nothing of it either.
var ErrNoLab = errors.New("no lab")

// ExplainLab says why a lab can't be opened. err is the driver's. A lab may be removed in part, or
// its directory deleted by hand. On hosts of others etcdrill does not advise to remove it.
func ExplainLab(ctx context.Context, drv lab.Driver, id string, err error) error {
	if err := lifecycle.CheckID(id); err != nil {
		return exit.Usagef("%s", err)
	}
	left, _ := drv.ListLabs(ctx)
	i := slices.IndexFunc(left, func(l lab.FoundLab) bool { return l.ID == id })
	gone := errors.Is(err, fs.ErrNotExist)
	if gone && i < 0 {
		return NoLab(left, []string{id})
	}
	out := &exit.Error{Code: exit.Trouble, Text: err.Error(), Err: err}
	var syntax *json.SyntaxError
	switch {
	case i < 0 || !gone && !errors.As(err, &syntax) && !errors.Is(err, io.ErrUnexpectedEOF):
		return out
	case gone:
		out.Text = fmt.Sprintf("lab %s has no record here: it is of another user or ETCDRILL_HOME, or was removed in part. It has %s",
			id, lab.JoinFirst(left[i].What, 3))
	}
	down := (&App{Driver: drv.Name()}).OnDriver("etcdrill down " + id)
	switch {
	case drv.Name() == ssh.Name:
	case gone:
		out.Hint = lab.Messagef("if nobody needs it, `%s` removes it with its data", down)
	default:
		out.Hint = lab.Messagef("`%s` removes the lab with its data", down)
	}
	return out
}

// AlsoByFlag lets a command that takes the name of a lab take it by --lab too, as others do.
func AlsoByFlag(c *cobra.Command) *cobra.Command {
	name, run := LabFlag(c), c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if *name != "" {
			if len(args) > 0 && args[0] != *name {
				return exit.Usagef("%s: the lab is given twice, as %s and by --lab %s", CommandName(c), args[0], *name)
			}
			args = []string{*name}
		}
		return run(c, args)
	}
	return c
}
