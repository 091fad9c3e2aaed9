package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/data/undelete"
)

func (a commands) restorePrefix() *cobra.Command {
	r := &undelete.RestorePrefix{Ask: a.AskAboutPrefix}
	cmd := &cobra.Command{
		Use:   "restore-prefix",
		Short: "Restore the keys under a prefix, without downtime",
		Long: `restore-prefix writes the keys under a prefix as the snapshot has them, and deletes
those that it doesn't have. Nothing else is changed. A snapshot with the label
` + undelete.BeforePrefix + ` is saved first: restore the prefix from that to go back.

End the prefix with a slash: /shop also matches /shop2, and restore-prefix asks
before it changes such neighbours.

It treats locks, leases and Kubernetes objects as revert does, and lists what it
leaves out. The exit code is 4 if such a key won't return by itself.`,
		Args: cobra.NoArgs,
	}
	name := cli.LabFlag(cmd)
	dry := cmd.Flags().Bool("dry-run", false, "print what would change, and change nothing")
	cli.FieldFlags(cmd, r)
	cli.AllowEndpoints(cli.AllowExisting(cmd, true, true))
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.CheckFlags(r); err != nil {
			return err
		}
		changes, err := a.changePrefix(cmd.Context(), *name, r, *dry)
		incomplete, isIncomplete := errors.AsType[*lab.InconclusiveError](err)
		if err != nil && !isIncomplete {
			return err
		}
		err = a.Print(changes, func() {
			for _, c := range changes {
				fmt.Fprintln(a.Out, c)
			}
			fmt.Fprintf(a.Err, "%s: %s\n", map[bool]string{true: "would change", false: "changed"}[*dry], lab.Counted(len(changes), "key"))
		})
		if err == nil && isIncomplete {
			return &exit.Error{Code: exit.Unknown, Text: "restore-prefix: " + incomplete.What}
		}
		return err
	}
	return cmd
}

func (a commands) changePrefix(ctx context.Context, labName string, r *undelete.RestorePrefix, dry bool) ([]backup.Change, error) {
	const name = "restore-prefix"
	if !dry {
		change := &undelete.PrefixChange{RestorePrefix: *r}
		err := a.Pass(ctx, cli.Request{Name: name, Lab: labName, Change: change, OnAdopted: cli.YesAtTerminal})
		if err := cmp.Or(err, change.Close()); err != nil {
			return nil, err
		}
		for _, line := range change.ListRemarks() {
			fmt.Fprintln(a.Err, line)
		}
		return change.Outcome()
	}

	e, done, err := a.LabEnv(ctx, labName)
	if err != nil {
		return nil, err
	}
	changes, err := r.Do(ctx, e, true)
	err = errors.Join(err, done())
	if lab.VerdictOf(err) == lab.Inconclusive {
		return changes, err
	}
	return changes, cli.Judged(name, err)
}
