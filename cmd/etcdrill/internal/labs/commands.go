// Package labs has the commands that start, show, break and remove labs.
package labs

import (
	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
)

// Commands makes the commands for labs that stay, and for their hosts.
func Commands(app *cli.App) []*cobra.Command {
	a := commands{app}
	return []*cobra.Command{
		a.up(), cli.AlsoByFlag(a.down()), cli.AlsoByFlag(a.status()), a.live(), a.exec(), cli.AlsoByFlag(a.shell()), a.logs(), a.env(),
		a.do(), a.injectFault(), a.check(), a.heal(), a.with(), a.gc(), a.host(), a.vm(),
	}
}

// commands makes the commands of this package.
type commands struct{ *cli.App }
