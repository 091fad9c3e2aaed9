// Package drills has the commands that find, check and run drills.
package drills

import (
	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
)

// Commands makes the commands for drills.
func Commands(app *cli.App) []*cobra.Command {
	a := commands{app}
	return []*cobra.Command{
		a.newRunCommand().cmd, a.test(), a.list(), a.lessons(), a.show(), a.plan(), a.validate(), a.report(), a.rehearse(), a.schema(),
	}
}

// commands makes the commands of this package.
type commands struct{ *cli.App }
