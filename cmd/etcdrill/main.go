// Command etcdrill rehearses the worst day of etcd and of the control plane
// that stands on it. Started under the name etcd, etcdctl or etcdutl it is
// that tool.
//
// The commands are in the folder internal, and what they do is in package lab.
package main

import (
	"os"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/root"
	"github.com/etcdrill/etcdrill/drivers/local/tools"
	"github.com/etcdrill/etcdrill/lab/kube/kubeapi"
)

func main() {
	if handled, code := tools.Main(os.Args); handled {
		os.Exit(code)
	}
	kubeapi.DiscardLogs()
	os.Exit(root.Run(os.Args[1:], os.Stdout, os.Stderr))
}
