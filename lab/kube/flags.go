package kube

import (
	"fmt"
	"maps"
	"net"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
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
	serverPair   = "apiserver"
	accountsPair = "service-accounts"
	etcdPair     = "apiserver-etcd-client"
	caFile       = "ca.crt"
	etcdCAFile   = "etcd-ca.crt"
)

// pkiDir is where a node has the certificates of Kubernetes.
func pkiDir(m *lab.Node) string { return path.Join(m.Host.Dir(), "kubernetes") }

// ConfigPath is the kubeconfig of a program on its host.
func ConfigPath(p *lab.Process) string { return path.Join(pkiDir(p.Node), p.Name+".conf") }

// newServingFlags say where a program listens, and what it shows there.
func newServingFlags(p *lab.Process) (Flags, error) {
	u, err := url.Parse(p.URLs[0])
	if err != nil {
		return nil, err
	}
	address, port, err := net.SplitHostPort(u.Host)
	if len(p.URLs) > 1 {
		address = "0.0.0.0"
	}
	pki := pkiDir(p.Node)
	return Flags{
		"bind-address":         address,
		"secure-port":          port,
		"tls-cert-file":        path.Join(pki, serverPair+".crt"),
		"tls-private-key-file": path.Join(pki, serverPair+".key"),
	}, err
}

// newControllerFlags are those of a controller manager or a scheduler.
func newControllerFlags(p *lab.Process) (Flags, error) {
	f, err := newServingFlags(p)
	if err != nil {
		return nil, err
	}
	pki, config := pkiDir(p.Node), ConfigPath(p)
	maps.Copy(f, Flags{
		"kubeconfig":                config,
		"authentication-kubeconfig": config,
		"authorization-kubeconfig":  config,
		"leader-elect":              "true",
	})
	if p.Name == lab.ProgramControllers {
		f["root-ca-file"] = path.Join(pki, caFile)
		f["service-account-private-key-file"] = path.Join(pki, accountsPair+".key")
		f["use-service-account-credentials"] = "true"
	}
	return f, nil
}

// findMembers lists the URLs of etcd that an API server uses: of the member on its own
// node, as kubeadm does, or of all members.
func findMembers(c *lab.Cluster, m *lab.Node) []string {
	if m.Etcd.Service != nil {
		return []string{settings.LoopbackURL(m)} // a gateway can take its place there
	}
	var out []string
	for _, n := range c.Nodes[:c.Spec.Members] {
		out = append(out, n.Etcd.ClientURL)
	}
	return out
}

// newFlags are those of an API server: of the lab, then those that the spec adds or
// changes.
func newFlags(c *lab.Cluster, p *lab.Process) (Flags, error) {
	f, err := newServingFlags(p)
	if err != nil {
		return nil, err
	}
	pki := pkiDir(p.Node)
	maps.Copy(f, Flags{
		"advertise-address":                p.Node.Host.Addr(),
		"client-ca-file":                   path.Join(pki, caFile),
		"service-account-issuer":           "https://kubernetes.default.svc",
		"service-account-key-file":         path.Join(pki, accountsPair+".crt"),
		"service-account-signing-key-file": path.Join(pki, accountsPair+".key"),
		"service-cluster-ip-range":         serviceSubnet,
		"authorization-mode":               "Node,RBAC",
		"etcd-servers":                     strings.Join(findMembers(c, p.Node), ","),
	})
	if c.TLS != nil {
		f["etcd-cafile"] = path.Join(pki, etcdCAFile)
		f["etcd-certfile"] = path.Join(pki, etcdPair+".crt")
		f["etcd-keyfile"] = path.Join(pki, etcdPair+".key")
	}
	if c.Spec.Kube.Isolated {
		f["egress-selector-config-file"] = path.Join(pki, egressFile)
	}
	maps.Copy(f, addedFlags(c, p.Node))
	return f, nil
}

// addedFlags are those that a lab gives its API servers, whichever way they are set up.
func addedFlags(c *lab.Cluster, m *lab.Node) Flags {
	f := Flags{"storage-media-type": "application/json"} // readable by etcdctl, and by our load
	if c.Spec.Kube.Encrypt {
		f[encryptionFlag] = encryptionPath(c, m)
	}
	maps.Copy(f, c.Spec.Kube.APIFlags)
	return f
}
