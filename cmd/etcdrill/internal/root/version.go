package root

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"
	etcd "go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
)

func versionCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the versions of etcdrill and of its etcd",
		Args:  cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			v := map[string]string{"etcdrill": cli.Version(), "commit": cli.Commit(), "etcd": etcd.Version, "go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH}
			return a.Print(v, func() {
				fmt.Fprintf(a.Out, "etcdrill %s\n", v["etcdrill"])
				if v["commit"] != "" {
					fmt.Fprintf(a.Out, "commit %s\n", v["commit"])
				}
				fmt.Fprintf(a.Out, "etcd %s\n%s %s\n", v["etcd"], v["go"], v["platform"])
			})
		},
	}
}
