package drills

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/reports"
)

func (a commands) report() *cobra.Command {
	return &cobra.Command{
		Use:   "report [RUN-DIRECTORY]",
		Short: "Regenerate the report of a saved run",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			dir := filepath.Join("etcdrill-runs", "latest")
			if len(args) == 1 {
				dir = args[0]
			}
			if _, err := os.Stat(filepath.Join(dir, "events.ndjson")); errors.Is(err, fs.ErrNotExist) {
				return exit.Usagef("%s is not a saved run: it has no events.ndjson", dir)
			}
			run := a.Parts.ReadRun(dir)
			r, err := run.Judge(cmd.Context())
			if err != nil {
				return err
			}
			if err := reports.Draw(dir, run, r); err != nil {
				return err
			}
			asJSON, err := a.JSON()
			if err != nil {
				return err
			}
			if asJSON {
				if err := reports.JSON(a.Out, []*lab.Report{r}); err != nil {
					return err
				}
			} else {
				if err := reports.Text(a.Out, r, dir, reports.Terminal(os.Stdout, os.Getenv)); err != nil {
					return err
				}
			}
			if code := ExitCode([]*lab.Report{r}); code != exit.Pass {
				return &exit.Error{Code: code}
			}
			return nil
		},
	}
}
