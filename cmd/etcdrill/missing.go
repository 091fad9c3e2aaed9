package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// makeLab makes a lab. If an interrupt ends that, what the lab still waited for is no cause.
func (a *app) makeLab(ctx context.Context, drv lab.Driver, id string, spec lab.Spec) (*lab.Cluster, error) {
	a.interrupts.set(interruption{changes: true, cleans: "removing the lab", left: "The lab may be left.", next: fmt.Sprintf("`%s` removes it.", a.onDriver("etcdrill down "+id))})
	c, err := drv.Up(ctx, id, spec)
	if err != nil && ctx.Err() != nil {
		if _, gone := drv.Open(context.WithoutCancel(ctx), id); errors.Is(gone, fs.ErrNotExist) {
			return nil, ctx.Err()
		}
	}
	return c, err
}

// errNoLab says that there is no lab of a name, and nothing of it either.
var errNoLab = errors.New("no lab")

// explainLab says why a lab can't be opened. err is the driver's. A lab may be removed in part, or
// its directory deleted by hand. On hosts of others etcdrill does not advise to remove it.
func explainLab(ctx context.Context, drv lab.Driver, id string, err error) error {
	if err := lifecycle.CheckID(id); err != nil {
		return usage("%s", err)
	}
	left, _ := drv.ListLabs(ctx)
	i := slices.IndexFunc(left, func(l lab.FoundLab) bool { return l.ID == id })
	gone := errors.Is(err, fs.ErrNotExist)
	if gone && i < 0 {
		return noLab(left, []string{id})
	}
	out := &exit{code: exitError, text: err.Error(), err: err}
	var syntax *json.SyntaxError
	switch {
	case i < 0 || !gone && !errors.As(err, &syntax) && !errors.Is(err, io.ErrUnexpectedEOF):
		return out
	case gone:
		out.text = fmt.Sprintf("lab %s was removed in part, its record is missing. What is left: %s", id, shorten(left[i].What, 3))
	}
	switch {
	case drv.Name() == ssh.Name:
	case gone:
		out.hint = fmt.Sprintf("`etcdrill down %s` removes the rest", id)
	default:
		out.hint = fmt.Sprintf("`etcdrill down %s` removes the lab with its data", id)
	}
	return out
}

// shorten lists the first things of many.
func shorten(all []string, most int) string {
	if len(all) <= most {
		return strings.Join(all, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(all[:most], ", "), len(all)-most)
}

// writeDown prints why members are down, as far as their hosts tell, and what to do.
func (a *app) writeDown(ctx context.Context, c *lab.Cluster, look []lab.Status, advice []state.Advice) {
	ctx, cancel := context.WithTimeout(ctx, c.Spec.Long(2*time.Second))
	defer cancel()
	why := make([]string, len(c.Nodes))
	lab.Each(c.Nodes, func(i int, n *lab.Node) error {
		if look[i].Up || look[i].Absent || slices.ContainsFunc(advice, func(x state.Advice) bool { return x.Member == n.Name }) {
			return nil
		}
		if s, err := n.Etcd.State(ctx); err == nil && !s.Running && s.Exit != "" {
			why[i] = fmt.Sprintf("%s does not run: %s", n.Name, s.Exit)
			if said := cause.Ask(ctx, n, s); said.IsFound() && len(advice) == 0 { // a fault is active, so there is no advice
				why[i] = fmt.Sprintf("%s: %s", why[i], said)
			}
		}
		return nil
	})
	for _, w := range why {
		if w != "" {
			fmt.Fprintln(a.out, w)
		}
	}
	for _, x := range advice {
		fmt.Fprintln(a.out, x.What)
		for _, line := range x.Fix {
			fmt.Fprintf(a.out, "  on %s: %s\n", x.Member, line)
		}
		if x.Command != "" {
			if allow := takeOver(c); allow != "" && x.Changes() {
				fmt.Fprintf(a.out, "  first: %s\n", allow)
			}
			fmt.Fprintf(a.out, "  next: %s\n", x.Command)
		}
	}
}
