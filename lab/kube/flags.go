package kube

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// Flags are those of a program, by their names without dashes.
type Flags map[string]string

// String is the file that a program is started with: an argument a line.
func (f Flags) String() string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(f)) {
		fmt.Fprintf(&b, "--%s=%s\n", name, f[name])
	}
	return b.String()
}

// The files of an API server on its host, below PKIDir. Its client certificate for
// etcd is its own, as with kubeadm.
const (
	ServerPair   = "apiserver"
	AccountsPair = "service-accounts"
	EtcdPair     = "apiserver-etcd-client"
	CaFile       = "ca.crt"
	EtcdCAFile   = "etcd-ca.crt"
)

// PkiDir is where a node has the certificates of Kubernetes.
func PkiDir(m *lab.Node) string { return path.Join(m.Host.Dir(), "kubernetes") }

// ConfigPath is the kubeconfig of a program on its host.
func ConfigPath(p *lab.Process) string { return path.Join(PkiDir(p.Node), p.Name+".conf") }
