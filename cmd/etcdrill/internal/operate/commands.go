// Package operate has the commands that examine, back up and change clusters.
package operate

import (
	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
)

// Add adds the commands that examine, save and change clusters.
func Add(app *cli.App, root *cobra.Command) {
	a := commands{app}
	root.AddCommand(a.snapshot(), a.backup())
	root.AddCommand(a.recoverCluster(), a.salvage(), a.member(), a.restorePrefix(), a.resume(), a.rollback(), a.operations())
	root.AddCommand(cli.AllowEndpoints(cli.AllowLogin(cli.AllowExisting(a.doctor(), false, false))))
	root.AddCommand(cli.AllowExisting(a.knownBugs(), true, false))
	root.AddCommand(a.undelete(), a.revert(), a.history())
	a.addOperations(root)
}

// commands makes the commands of this package.
type commands struct{ *cli.App }
