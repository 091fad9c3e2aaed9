package operate

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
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
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.CheckFlags(r); err != nil {
			return err
		}
		var changes []backup.Change
		err := a.OnLab(cmd.Context(), *name, "restore-prefix", func(ctx context.Context, e *lab.Env) (err error) {
			if !*dry {
				if err := a.ConfirmChange(e, "restore-prefix"); err != nil {
					return err
				}
			}
			changes, err = r.Do(ctx, e, *dry)
			return err
		})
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
