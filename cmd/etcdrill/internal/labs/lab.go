package labs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

// The commands for a lab that stays. They take the lab's name as --lab, and
// need none when there is just one.

func (a commands) up() *cobra.Command {
	spec := lab.Spec{}
	var adopts cli.Adoption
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
			if err := adopts.Spec(&spec); err != nil {
				return err
			}
			if err := completeSpec(&spec); err != nil {
				return err
			}
			drv, err := a.OpenNew()
			if err != nil {
				return err
			}
			drv, done, err := like.driver(cmd.Context(), a.App, drv, &spec)
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, done()) }()
			if needs := spec.Needs(); needs != nil {
				if lacks := drv.Capabilities(cmd.Context()).Lacks(needs); lacks != nil {
					return exit.Usagef("--driver %s: %s", drv.Name(), lacks[0])
				}
			}
			var forecasts map[string][]byte
			aside := ""
			defer func() {
				if aside != "" {
					a.Say("the snapshots and backups of %s are kept in %s", id, aside)
				}
			}()
			if old, err := drv.Open(cmd.Context(), id); err == nil && takesOver(old, spec) {
				if forecasts, err = rehearsal.ReadForecasts(old); err != nil {
					return err
				}
				root, err := lifecycle.FindRoot(a.Options().Root)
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
				return exit.Usagef("a lab named %q already exists", id).Advise("choose another name with `etcdrill up NAME`, or remove the lab with `etcdrill down %s`", id)
			} else if err := cli.ExplainLab(cmd.Context(), drv, id, err); !errors.Is(err, cli.ErrNoLab) {
				return err
			}
			start := time.Now()
			c, err := a.makeVerifiedLab(cmd.Context(), drv, id, spec)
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
			a.Interrupts.Set(cli.Interruption{}) // the lab stays
			for name, data := range forecasts {
				if err := os.WriteFile(filepath.Join(c.Dir, name), data, 0o600); err != nil {
					return err
				}
			}
			for _, line := range c.Found {
				fmt.Fprintln(a.Err, line)
			}
			try := [2]string{"etcdrill break crash leader", "break it"}
			switch target := spec.Target(); {
			case !target.CanWrite:
				try = [2]string{"etcdrill up copy --like " + id + " --driver local", "a copy, to break and repair"}
			case !target.CanDestroy:
				try = [2]string{"etcdrill help moving", "restore, move, upgrade, replace"}
			}
			clients := "use etcdctl"
			if len(kube.Servers(c)) > 0 {
				clients = "use etcdctl and kubectl"
			}
			fmt.Fprintf(a.Err, `Started lab %q in %s. Next:
  eval "$(etcdrill env)"                    %s
  %-40s  %s
  etcdrill down %s

`, id, time.Since(start).Round(time.Millisecond), clients, try[0], try[1], id)
			return a.printStatus(cmd.Context(), c, "")
		},
	}
	specFlags(cmd, &spec)
	like.flags(cmd)
	adopts.Flags(cmd)
	return cmd
}

// makeVerifiedLab makes a lab, and says which settings its etcd ignores.
func (a commands) makeVerifiedLab(ctx context.Context, drv lab.Driver, id string, spec lab.Spec) (*lab.Cluster, error) {
	c, err := a.MakeLab(ctx, drv, id, spec)
	if err != nil {
		return nil, err
	}
	warnings, err := settings.VerifyLab(ctx, c)
	if err != nil {
		return nil, errors.Join(err, drv.Down(context.WithoutCancel(ctx), id))
	}
	for _, text := range warnings {
		a.Say("warning: %s", text)
	}
	return c, nil
}

// takesOver tells whether a new lab is of the same cluster as one that was adopted read-only, and
// allows changes. Then it takes the place of the other one.
func takesOver(old *lab.Cluster, spec lab.Spec) bool {
	was := old.Spec.Target()
	now := spec.Target()
	return was.Adopt.Name == now.Adopt.Name && !was.CanWrite && now.CanWrite
}

func (a commands) down() *cobra.Command {
	var all, yes, abandon, dry bool
	cmd := &cobra.Command{
		Use:               "down [NAME]",
		Short:             "Remove a lab",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: a.CompleteLabs,
		RunE: func(cmd *cobra.Command, args []string) error {
			drv, err := a.OpenFor(strings.Join(args, ""))
			if err != nil {
				return err
			}
			if err := a.RefuseRemovalElsewhere(); err != nil && (all || len(args) == 0) {
				return err
			}
			left, err := drv.ListLabs(cmd.Context())
			// The inventory may have lost hosts beside those of the lab that is named.
			if err != nil && (all || len(args) == 0 || !slices.Contains(cli.LabNames(left), args[0])) {
				return err
			}
			chosen, err := chooseRemoved(left, args, all)
			if err != nil {
				return err
			}
			if dry {
				a.Say("would remove %s; nothing was changed", lab.Counted(len(chosen), "lab"))
				return a.printNames(chosen)
			}
			if len(chosen) > 1 && a.CanAsk() {
				if err := a.Consent(fmt.Sprintf("Remove %d labs and their data?", len(left)), "--yes", yes); err != nil {
					return err
				}
			}
			a.Interrupts.Set(cli.Interruption{Changes: true, Left: "The rest of the lab is still there.", Next: fmt.Sprintf("`%s` removes it.", a.OnDriver(strings.Join(append([]string{"etcdrill down"}, args...), " ")))})
			removed, errs := []string{}, []error{}
			for _, id := range chosen {
				err := a.removeLab(cmd.Context(), drv, id, abandon)
				errs = append(errs, err)
				if err == nil {
					removed = append(removed, id)
				}
			}
			if slices.Contains(removed, os.Getenv("ETCDRILL_LAB")) {
				a.Say("this shell still points at that lab: eval \"$(etcdrill env --unset)\"")
			}
			return errors.Join(errors.Join(errs...), a.printNames(removed))
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "remove all labs on this driver, including other users' labs")
	cmd.Flags().BoolVar(&yes, "yes", false, "skip the confirmation for --all")
	cmd.Flags().BoolVar(&abandon, "abandon", false, "release an existing cluster even if it has an unfinished operation")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "print what would be removed without removing it")
	return cmd
}

// isInUse tells whether a running command has made a lab, and will remove it at its end.
func isInUse(l lab.FoundLab) bool { return l.Owned && !l.Keep }

func chooseRemoved(labs []lab.FoundLab, args []string, all bool) ([]string, error) {
	isOnlyOne := len(args) == 0 && len(labs) == 1
	if isOnlyOne && !all && isInUse(labs[0]) {
		return nil, exit.Usagef("the only lab, %s, belongs to a command that is still running", labs[0].ID).
			Advise("stop that command, or remove its lab anyway with `etcdrill down %s`", labs[0].ID)
	}

	chosen := []string{}
	for _, l := range labs {
		if all || isOnlyOne || slices.Contains(args, l.ID) {
			chosen = append(chosen, l.ID)
		}
	}
	if len(chosen) == 0 && !all {
		return nil, cli.NoLab(labs, args)
	}
	return chosen, nil
}

func (a commands) printNames(names []string) error {
	return a.Print(names, func() {
		for _, name := range names {
			fmt.Fprintln(a.Out, name)
		}
	})
}

// removeLab removes a lab. An unfinished operation on an existing cluster prevents that, unless it is abandoned.
func (a commands) removeLab(ctx context.Context, drv lab.Driver, id string, abandon bool) error {
	err := drv.Down(ctx, id)
	var open *operation.UnfinishedError
	switch {
	case !errors.As(err, &open):
		return err
	case !abandon:
		refused := &exit.Error{Code: exit.Fail, Text: "nothing was removed, because members would start on half-changed data: " + open.State.String(), Err: err}
		if open.NoReturn != "" {
			return refused.Advise("run `etcdrill resume --lab %s` first. If that can't succeed, give up on the operation with --abandon", id)
		}
		return refused.Advise("run `etcdrill resume --lab %s` or `etcdrill rollback --lab %[1]s` first. If neither can succeed, give up on the operation with --abandon", id)
	}
	a.Say("abandoning %s. Check the members' data directories before you rely on the cluster", open.State)
	if err := open.Abandon("abandoned by down"); err != nil {
		return err
	}
	return drv.Down(ctx, id)
}
