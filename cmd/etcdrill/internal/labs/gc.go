package labs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

func (a commands) gc() *cobra.Command {
	var all, dry bool
	cmd := &cobra.Command{
		Use:   "gc",
		Short: "Clean up after killed runs",
		Long: `gc finds labs whose etcdrill process was killed, heals their faults and removes their
processes, network rules and files, and the temporary files of killed commands. It leaves kept labs and running drills alone.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			a.Interrupts.Set(cli.Interruption{Changes: true, Left: "The rest is still there.", Next: fmt.Sprintf("`%s` removes it.", a.OnDriver("etcdrill gc"))})
			drv, err := a.Open()
			if err := cmp.Or(err, a.RefuseRemovalElsewhere()); err != nil {
				return err
			}
			// What was found is removed, also when some hosts could not be looked at.
			left, err := drv.ListLabs(ctx)
			errs := []error{err}
			found := []collected{}
			for _, l := range left {
				if !all && (l.Keep || l.Owned) {
					a.unfinished(ctx, drv, l)
					continue
				}
				if !dry {
					a.healFirst(ctx, drv, l.ID)
					if err := drv.Down(ctx, l.ID); err != nil {
						errs = append(errs, fmt.Errorf("%s: %w", l.ID, err))
						continue
					}
				}
				found = append(found, collected{Lab: l.ID, What: l.What, Removed: !dry})
			}
			files, filesErr := a.removeLeftovers(dry)
			if len(found)+len(errs)+files == 1 && err == nil {
				a.Say("nothing left behind on driver %s%s", drv.Name(), describeSpared(left))
			}
			errs = append(errs, filesErr, a.Print(found, func() {
				for _, f := range found {
					fmt.Fprintf(a.Out, "%s %s: %s\n", map[bool]string{true: "removed", false: "would remove"}[f.Removed], f.Lab, strings.Join(f.What, ", "))
				}
			}))
			if err := errors.Join(errs...); err != nil {
				return &exit.Error{Code: exit.Left, Text: err.Error(), Err: err}
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "also remove kept labs and running drills")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "print what would be removed without removing it")
	return cmd
}

// removeLeftovers removes the temporary files of killed commands, and counts them.
func (a commands) removeLeftovers(dry bool) (count int, _ error) {
	root, err := lifecycle.FindRoot(a.Options().Root)
	if err != nil {
		return 0, err
	}
	for _, file := range backup.ListLeftovers(root) {
		verb := "would remove"
		if !dry {
			verb, err = "removed", os.RemoveAll(file)
		}
		if errors.Is(err, fs.ErrPermission) { // It belongs to another user.
			continue
		}
		if err != nil {
			return count, err
		}
		a.Say("%s the temporary file %s", verb, file)
		count++
	}
	return count, nil
}

// describeSpared names the labs that gc doesn't touch.
func describeSpared(labs []lab.FoundLab) string {
	if len(labs) == 0 {
		return ""
	}
	return ", apart from kept labs and running drills: " + lab.JoinFirst(cli.LabNames(labs), 5)
}

// collected is a lab that gc found.
type collected struct {
	Lab     string   `json:"lab"`
	What    []string `json:"what"`
	Removed bool     `json:"removed"` // false: it would be
}

// unfinished describes a lab that is kept because an operation on it has not
// ended.
func (a commands) unfinished(ctx context.Context, drv lab.Driver, l lab.FoundLab) {
	if l.Owned {
		return
	}
	c, err := drv.Open(ctx, l.ID)
	if err != nil {
		return // the command that needs the lab will say that it can't be opened
	}
	if s, err := operation.Unfinished(c); err != nil {
		fmt.Fprintf(a.Err, "%s: %s\n", l.ID, err)
	} else if s != nil {
		_, _ = fmt.Fprintf(a.Err, "%s: unfinished operation: %s. %s\n", l.ID, s, s.AdviseEnd(c.Etcdrill("resume"), c.Etcdrill("rollback")))
	}
}

// healFirst heals the faults of a lab on hosts, which outlive its processes. Faults of
// a local lab end with it. What can't be healed is removed with the lab, so errors are
// only printed.
func (a commands) healFirst(ctx context.Context, drv lab.Driver, id string) {
	if drv.Name() == local.Name {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c, err := drv.Open(ctx, id)
	if err != nil {
		return
	}
	h, done, err := a.OpenSession(c, 0)
	if err != nil {
		return
	}
	defer func() { _ = done() }()
	if err := h.HealAll(ctx); err != nil {
		fmt.Fprintf(a.Err, "%s: %s\n", id, err)
	}
}
