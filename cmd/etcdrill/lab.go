package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// The commands for a lab that stays. They take the lab's name as --lab, and
// need none when there is just one.

func (a *app) up() *cobra.Command {
	spec := lab.Spec{}
	var adopts adoption
	var like likeness
	cmd := &cobra.Command{
		Use:   "up [NAME]",
		Short: "Start a lab and keep it running",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			id := "lab"
			if len(args) == 1 {
				id = args[0]
			}
			if err := adopts.spec(&spec); err != nil {
				return err
			}
			if err := drill.Check(&spec); err != nil {
				return usage("%s", err)
			}
			drv, err := a.openNew()
			if err != nil {
				return err
			}
			drv, done, err := like.driver(cmd.Context(), a, drv, &spec)
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, done()) }()
			if needs := spec.Needs(); needs != nil {
				if lacks := drv.Capabilities(cmd.Context()).Lacks(needs); lacks != nil {
					return usage("--driver %s: %s", drv.Name(), lacks[0])
				}
			}
			var forecasts map[string][]byte
			aside := ""
			defer func() {
				if aside != "" {
					a.say("the snapshots and backups of %s are kept in %s", id, aside)
				}
			}()
			if old, err := drv.Open(cmd.Context(), id); err == nil && takesOver(old, spec) {
				if forecasts, err = readForecasts(old); err != nil {
					return err
				}
				root, err := lifecycle.FindRoot(a.options().Root)
				if err != nil {
					return err
				}
				if aside, err = lifecycle.SetBackupsAside(root, old.ID, old.Dir); err != nil {
					return err
				}
				if err := drv.Down(cmd.Context(), id); err != nil {
					return err
				}
			} else if err == nil {
				return usage("a lab named %q exists already", id).advise("`etcdrill up NAME` takes another name, `etcdrill down %s` removes the lab", id)
			} else if err := explainLab(cmd.Context(), drv, id, err); !errors.Is(err, errNoLab) {
				return err
			}
			start := time.Now()
			c, err := a.makeLab(cmd.Context(), drv, id, spec)
			if err != nil {
				return err
			}
			if aside != "" {
				if err := os.Rename(aside, filepath.Join(c.Dir, lab.BackupsDir)); err != nil {
					return err
				}
				aside = ""
			}
			if err := drv.Keep(cmd.Context(), id); err != nil {
				return errors.Join(err, drv.Down(context.WithoutCancel(cmd.Context()), id))
			}
			a.interrupts.set(interruption{}) // the lab stays
			for name, data := range forecasts {
				if err := os.WriteFile(filepath.Join(c.Dir, name), data, 0o600); err != nil {
					return err
				}
			}
			for _, line := range c.Found {
				fmt.Fprintln(a.err, line)
			}
			try := [2]string{"etcdrill break crash leader", "break it"}
			switch {
			case spec.Adopt != nil && spec.Adopt.ReadOnly():
				try = [2]string{"etcdrill up copy --like " + id + " --driver local", "a copy, to break and repair"}
			case spec.Adopt != nil:
				try = [2]string{"etcdrill help recovery", "restore, move, upgrade, replace"}
			}
			clients := "use etcdctl"
			if len(kube.Servers(c)) > 0 {
				clients = "use etcdctl and kubectl"
			}
			fmt.Fprintf(a.err, `Lab %s is up after %s. Next:
  eval "$(etcdrill env)"                    %s
  %-40s  %s
  etcdrill down %s

`, id, time.Since(start).Round(time.Millisecond), clients, try[0], try[1], id)
			return a.printStatus(cmd.Context(), c)
		},
	}
	fieldFlags(cmd, &spec)
	fieldFlags(cmd, &spec.Kube)
	for _, f := range drill.Fields(&spec.Kube) {
		groupFlag(cmd.Flags().Lookup(f.Key), kubeFlags)
	}
	like.flags(cmd)
	adopts.flags(cmd)
	return cmd
}

// takesOver tells whether a new lab is of the same cluster as one that was adopted read-only, and
// allows changes. Then it takes the place of the other one.
func takesOver(old *lab.Cluster, spec lab.Spec) bool {
	was, now := old.Spec.Adopt, spec.Adopt
	return was != nil && now != nil && was.Name == now.Name && was.ReadOnly() && !now.ReadOnly()
}

func (a *app) down() *cobra.Command {
	var all, yes, abandon bool
	cmd := &cobra.Command{
		Use:               "down [NAME]",
		Short:             "Remove a lab",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: a.completeLabs,
		RunE: func(cmd *cobra.Command, args []string) error {
			drv, err := a.openFor(strings.Join(args, ""))
			if err != nil {
				return err
			}
			left, err := drv.ListLabs(cmd.Context())
			// The inventory may have lost hosts beside those of the lab that is named.
			if err != nil && (all || len(args) == 0 || !slices.Contains(labNames(left), args[0])) {
				return err
			}
			if all && len(left) > 1 {
				if err := a.confirm(fmt.Sprintf("Remove %d labs with their data?", len(left)), yes); err != nil {
					return err
				}
			}
			a.interrupts.set(interruption{changes: true, left: "The rest of the lab is still there.", next: fmt.Sprintf("`%s` removes it.", a.onDriver(strings.Join(append([]string{"etcdrill down"}, args...), " ")))})
			removed, errs := []string{}, []error{}
			for _, l := range left {
				if all || len(args) == 1 && l.ID == args[0] || len(args) == 0 && len(left) == 1 {
					err := a.removeLab(cmd.Context(), drv, l.ID, abandon)
					errs = append(errs, err)
					if err == nil {
						removed = append(removed, l.ID)
					}
				}
			}
			if len(errs) == 0 && !all {
				return noLab(left, args)
			}
			if slices.Contains(removed, os.Getenv("ETCDRILL_LAB")) {
				a.say("this shell still has the settings of that lab: eval \"$(etcdrill env --unset)\"")
			}
			return errors.Join(errors.Join(errs...), a.print(removed, func() {
				for _, id := range removed {
					fmt.Fprintln(a.out, id)
				}
			}))
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "remove all labs of this driver, also those of other users")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask before --all")
	cmd.Flags().BoolVar(&abandon, "abandon", false, "release an existing cluster even though an operation on it is unfinished")
	return cmd
}

// removeLab removes a lab. An unfinished operation on an existing cluster prevents that, unless it is abandoned.
func (a *app) removeLab(ctx context.Context, drv lab.Driver, id string, abandon bool) error {
	err := drv.Down(ctx, id)
	var open *operation.UnfinishedError
	switch {
	case !errors.As(err, &open):
		return err
	case !abandon:
		refused := &exit{code: exitFail, text: "nothing was removed, because members would start on half-changed data: " + open.State.String(), err: err}
		return refused.advise("run `etcdrill resume --lab %s` or `etcdrill rollback --lab %[1]s` first. If neither can work any more, --abandon gives the operation up", id)
	}
	a.say("abandoning %s. Check the members' data directories before you rely on the cluster", open.State)
	if err := open.Abandon("abandoned by down"); err != nil {
		return err
	}
	return drv.Down(ctx, id)
}

// completeLabs completes the names of labs.
func (a *app) completeLabs(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	drv, err := a.openFor("")
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	left, _ := drv.ListLabs(cmd.Context())
	return labNames(left), cobra.ShellCompDirectiveNoFileComp
}

// completeNodes completes the names of a lab's nodes.
func (a *app) completeNodes(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	c, err := a.cluster(cmd.Context(), "")
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveDefault
	}
	return c.Names(), cobra.ShellCompDirectiveNoFileComp
}

func labNames(labs []lab.FoundLab) []string {
	var ids []string
	for _, l := range labs {
		ids = append(ids, l.ID)
	}
	return ids
}

// noLab says why no lab, or more than one, fits the arguments.
func noLab(left []lab.FoundLab, args []string) error {
	ids := labNames(left)
	switch {
	case len(ids) == 0:
		return (&exit{code: exitUsage, text: "there is no lab", err: errNoLab}).advise("`etcdrill up` makes one")
	case len(args) > 0:
		return &exit{code: exitUsage, text: fmt.Sprintf("there is no lab %q%s: there is %s", args[0], drill.SuggestWord(args[0], ids), strings.Join(ids, ", ")), err: errNoLab}
	}
	return usage("which lab? there is %s", strings.Join(ids, ", ")).advise("name one, by --lab where the command takes other names")
}

// cluster opens the lab that is meant: by name, by $ETCDRILL_LAB, or the only
// one that stays, or the only one there is.
func (a *app) cluster(ctx context.Context, name string) (*lab.Cluster, error) {
	if a.opened != nil {
		return a.opened, nil
	}
	drv, err := a.openFor(name)
	if err != nil {
		return nil, err
	}
	if name == "" {
		name = os.Getenv("ETCDRILL_LAB")
	}
	if name == "" {
		// A host that does not answer hides no lab that is known here.
		left, err := drv.ListLabs(ctx)
		if err != nil && len(left) == 0 {
			return nil, err
		}
		if stays := keptLabs(left); len(stays) == 1 {
			left = stays
		}
		if len(left) != 1 {
			return nil, noLab(left, nil)
		}
		name = left[0].ID
	}
	c, err := drv.Open(ctx, name)
	if err != nil {
		return nil, explainLab(ctx, drv, name, err)
	}
	return c, nil
}

// keptLabs are the labs that stay, without those of drills that run.
func keptLabs(left []lab.FoundLab) []lab.FoundLab {
	return slices.DeleteFunc(slices.Clone(left), func(l lab.FoundLab) bool { return !l.Keep })
}

func labFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("lab", "", "name of the lab (default $ETCDRILL_LAB, or the only one)")
}

func (a *app) status() *cobra.Command {
	cmd := &cobra.Command{
		Use:               "status [NAME]",
		Short:             "Show the members and active faults of a lab, or all labs",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: a.completeLabs,
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if a.opened != nil { // for an exercise, which doesn't say what was broken
			a.writeStatus(a.opened, a.parts.Look(cmd.Context(), a.opened), nil, nil, nil, nil)
			return nil
		}
		drv, err := a.openFor(strings.Join(args, ""))
		if err != nil {
			return err
		}
		left, err := drv.ListLabs(cmd.Context())
		if err != nil && len(left) == 0 {
			return err
		}
		if len(args) == 0 && len(left) != 1 && len(keptLabs(left)) != 1 {
			return errors.Join(a.printLabs(cmd.Context(), drv, left), err)
		}
		name := ""
		if len(args) == 1 {
			name = args[0]
		}
		c, err := a.cluster(cmd.Context(), name)
		if err != nil {
			return err
		}
		return a.printStatus(cmd.Context(), c)
	}
	return cmd
}

func (a *app) printLabs(ctx context.Context, drv lab.Driver, left []lab.FoundLab) error {
	return a.print(left, func() {
		if len(left) == 0 {
			fmt.Fprintln(a.out, "no labs; `etcdrill up` makes one")
			return
		}
		writeTable(a.out, "LAB\tMEMBERS\tAGE\tSTATE", left, func(l lab.FoundLab) []any {
			state := "left over: `etcdrill gc` removes it"
			if l.Keep {
				state = "kept"
			} else if l.Owned {
				state = "running a drill"
			}
			return []any{l.ID, a.countUp(ctx, drv, l.ID), time.Since(l.Created).Round(time.Second), state}
		})
	})
}

// countUp says how many members of a lab answer, such as "2 of 3 up".
func (a *app) countUp(ctx context.Context, drv lab.Driver, id string) string {
	c, err := drv.Open(ctx, id)
	if err != nil {
		return "unknown"
	}
	up, members := 0, 0
	for _, s := range a.parts.Look(ctx, c) {
		if s.Up {
			up++
		}
		if !s.Absent {
			members++
		}
	}
	return fmt.Sprintf("%d of %d up", up, members)
}

func (a *app) printStatus(ctx context.Context, c *lab.Cluster) error {
	look := a.parts.Look(ctx, c)
	open, err := engine.OpenCleanupLog(c.Dir).Pending()
	if err != nil {
		return err
	}
	unfinished, err := operation.Unfinished(c)
	if err != nil {
		return err
	}
	servers, balancers := kube.Look(ctx, c), provision.LookAtBalancers(ctx, c)
	out := map[string]any{"lab": c.ID, "driver": c.Driver, "members": look, "api_servers": servers, "balancers": balancers, "faults": append([]engine.Cleanup{}, open...), "unfinished": unfinished}
	var pods []kube.Pod
	if c.Spec.Kube.HasPods() {
		if pods, err = kube.ListSystemPods(ctx, c); err != nil {
			a.say("system Pods: %s", err)
		}
		out["system_pods"] = append([]kube.Pod{}, pods...)
	}
	advice := []state.Advice{}
	if unfinished == nil && len(open) == 0 {
		advice = append(advice, state.Advise(ctx, c, look)...)
	}
	out["advice"] = advice
	return a.print(out, func() {
		a.writeStatus(c, look, servers, balancers, open, unfinished)
		a.writeDown(ctx, c, look, advice)
		a.writeSystemPods(pods)
	})
}

func (a *app) writeStatus(c *lab.Cluster, look []lab.Status, servers []kube.Status, balancers []kube.Status, open []engine.Cleanup, unfinished *operation.State) {
	dash := func(v any) string {
		if t := fmt.Sprint(v); t != "" && t != "0" {
			return t
		}
		return "-"
	}
	writeTable(a.out, "MEMBER\tSTATE\tROLE\tTERM\tINDEX\tREVISION\tVERSION\tENDPOINT", c.Nodes, func(n *lab.Node) []any {
		s, _ := lab.FindStatus(look, n.Name)
		state := "up"
		switch {
		case s.Absent:
			state = "no member"
		case !s.Up:
			state = "down"
		}
		return []any{n.Name, state, dash(s.Role), dash(s.Term), dash(s.Index), dash(s.Revision), dash(s.Version), n.Etcd.ClientURL}
	})
	a.writeServers(servers)
	a.writeBalancers(balancers)
	if adopted := c.Spec.Adopt; adopted != nil {
		fmt.Fprintf(a.out, "adopted: %s%s\n", adopted.Name, map[bool]string{true: ", read-only", false: ", changes allowed"}[adopted.ReadOnly()])
	}
	for _, d := range open {
		fmt.Fprintf(a.out, "active fault: %s (%s). To heal it: etcdrill heal %s\n", d.Name, d.Fault, d.Name)
	}
	if unfinished != nil {
		fmt.Fprintf(a.out, "interrupted operation: %s. To continue: etcdrill resume. To undo it: etcdrill rollback\n", unfinished)
	}
}

// writeSystemPods prints how many Pods of the control plane work, and which don't.
func (a *app) writeSystemPods(pods []kube.Pod) {
	var broken []string
	for _, p := range pods {
		if !p.Works() {
			broken = append(broken, p.String())
		}
	}
	if len(pods) > 0 {
		fmt.Fprintf(a.out, "\nsystem Pods: %d of %d work\n", len(pods)-len(broken), len(pods))
	}
	for _, b := range broken {
		fmt.Fprintf(a.out, "  %s\n", b)
	}
}

// writeServers prints the state of the API servers, nothing if there is none.
func (a *app) writeServers(servers []kube.Status) {
	if len(servers) > 0 {
		fmt.Fprintln(a.out)
		writeTable(a.out, "API SERVER\tSTATE\tFAILING\tENDPOINT", servers, func(s kube.Status) []any {
			return []any{s.Node, s.State(), cmp.Or(strings.Join(s.Failing, ", "), "-"), s.URL}
		})
	}
}

// writeBalancers prints the state of the balancers, nothing if there is none.
func (a *app) writeBalancers(balancers []kube.Status) {
	if len(balancers) > 0 {
		fmt.Fprintln(a.out)
		writeTable(a.out, "BALANCER\tSTATE\tFAILING\tVIRTUAL IP\tENDPOINT", balancers, func(b kube.Status) []any {
			return []any{b.Node, b.State(), cmp.Or(strings.Join(b.Failing, ", "), "-"), cmp.Or(b.VirtualIP, "-"), b.URL}
		})
	}
}
