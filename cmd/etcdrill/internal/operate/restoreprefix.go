package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/existing"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
)

func (a commands) restorePrefix() *cobra.Command {
	r := &backup.RestorePrefix{Ask: a.AskAboutPrefix}
	cmd := &cobra.Command{
		Use:   "restore-prefix",
		Short: "Restore the keys under a prefix, without downtime",
		Long: `restore-prefix writes the keys under a prefix as the snapshot has them, and deletes
those that it doesn't have. Nothing else is changed. A snapshot with the label
` + backup.Before + ` is saved first: restore the prefix from that to go back.

End the prefix with a slash: /shop also matches /shop2, and restore-prefix asks
before it changes such neighbours.`,
		Args: cobra.NoArgs,
	}
	name := cli.LabFlag(cmd)
	dry := cmd.Flags().Bool("dry-run", false, "print what would change, and change nothing")
	cli.FieldFlags(cmd, r)
	cli.AllowExisting(cmd, true, true)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.CheckFlags(r); err != nil {
			return err
		}
		var changes []backup.Change
		plan := func() error {
			e, done, err := a.LabEnv(cmd.Context(), *name)
			if err != nil {
				return err
			}
			changes, err = r.Do(cmd.Context(), e, true)
			return cli.Judged("restore-prefix", errors.Join(err, done()))
		}
		var err error
		if *dry {
			err = plan()
		} else if err = a.confirmOther(cmd.Context(), *name, func(*existing.Site) ([]string, string, error) {
			if err := plan(); err != nil {
				return nil, "", err
			}
			return a.describePrefix(r, changes)
		}); err == nil {
			err = a.OnLab(cmd.Context(), *name, "restore-prefix", func(ctx context.Context, e *lab.Env) (err error) {
				if err := a.ConfirmChange(e, "restore-prefix"); err != nil {
					return err
				}
				changes, err = r.Do(ctx, e, false)
				return err
			})
		}
		if err != nil {
			return err
		}
		return a.Print(changes, func() {
			for _, c := range changes {
				fmt.Fprintln(a.Out, c)
			}
			fmt.Fprintf(a.Err, "%s: %s\n", map[bool]string{true: "would change", false: "changed"}[*dry], lab.Counted(len(changes), "key"))
		})
	}
	return cmd
}

// describePrefix prints what would change on an existing cluster. The code is for the prefix and the snapshot, because
// clients may keep changing single keys.
func (a commands) describePrefix(r *backup.RestorePrefix, changes []backup.Change) (what []string, givesUp string, err error) {
	const most = 20
	for _, c := range changes[:min(most, len(changes))] {
		fmt.Fprintln(a.Err, c)
	}
	fmt.Fprintf(a.Err, "restore-prefix changes %s. --dry-run lists all\n", lab.Counted(len(changes), "key"))
	if slices.ContainsFunc(changes, func(c backup.Change) bool { return c.What != "added" }) {
		givesUp = "the current values of keys that the snapshot lacks or has differently"
	}
	return []string{"restore-prefix", r.Snapshot, r.Store, r.Prefix, fmt.Sprint(r.Exact), givesUp}, givesUp, nil
}
