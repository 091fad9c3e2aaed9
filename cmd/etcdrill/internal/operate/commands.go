// Package operate has the commands that examine, back up and change clusters.
package operate

import (
	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
)

// Add adds the commands that examine, save and change clusters.
func Add(app *cli.App, root *cobra.Command) {
	a := commands{app}
	root.AddCommand(a.snapshot(), a.backup(), a.salvage(), a.member())
	doctor := cli.AllowEndpoints(cli.AllowExisting(a.doctor(), true, false))
	knownBugs := cli.AllowExisting(a.knownBugs(), true, false)
	for _, cmd := range []*cobra.Command{a.recoverCluster(), a.restorePrefix(), a.resume(), a.rollback(), a.operations(),
		doctor, knownBugs, a.undelete(), a.revert(), a.history()} {
		root.AddCommand(cli.AllowContainers(cmd))
	}
	a.addOperations(root)
}

// commands makes the commands of this package.
type commands struct{ *cli.App }
