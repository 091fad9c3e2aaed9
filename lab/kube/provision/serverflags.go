package provision

import (
	"maps"
	"net"
	"net/url"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// newServingFlags say where a program listens, and what it shows there.
func newServingFlags(p *lab.Process) (kube.Flags, error) {
	u, err := url.Parse(p.URLs[0])
	if err != nil {
		return nil, err
	}
	address, port, err := net.SplitHostPort(u.Host)
	if len(p.URLs) > 1 {
		address = "0.0.0.0"
	}
	pki := kube.PkiDir(p.Node)
	return kube.Flags{
		"bind-address":         address,
		"secure-port":          port,
		"tls-cert-file":        path.Join(pki, kube.ServerPair+".crt"),
		"tls-private-key-file": path.Join(pki, kube.ServerPair+".key"),
	}, err
}

// newControllerFlags are those of a controller manager or a scheduler.
func newControllerFlags(p *lab.Process) (kube.Flags, error) {
	f, err := newServingFlags(p)
	if err != nil {
		return nil, err
	}
	pki, config := kube.PkiDir(p.Node), kube.ConfigPath(p)
	maps.Copy(f, kube.Flags{
		"kubeconfig":                config,
		"authentication-kubeconfig": config,
		"authorization-kubeconfig":  config,
		"leader-elect":              "true",
	})
	if p.Name == lab.ProgramControllers {
		f["root-ca-file"] = path.Join(pki, kube.CaFile)
		f["service-account-private-key-file"] = path.Join(pki, kube.AccountsPair+".key")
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
func newFlags(c *lab.Cluster, p *lab.Process) (kube.Flags, error) {
	f, err := newServingFlags(p)
	if err != nil {
		return nil, err
	}
	pki := kube.PkiDir(p.Node)
	maps.Copy(f, kube.Flags{
		"advertise-address":                p.Node.Host.Addr(),
		"client-ca-file":                   path.Join(pki, kube.CaFile),
		"service-account-issuer":           "https://kubernetes.default.svc",
		"service-account-key-file":         path.Join(pki, kube.AccountsPair+".crt"),
		"service-account-signing-key-file": path.Join(pki, kube.AccountsPair+".key"),
		"service-cluster-ip-range":         serviceSubnet,
		"authorization-mode":               "Node,RBAC",
		"etcd-servers":                     strings.Join(findMembers(c, p.Node), ","),
	})
	if c.TLS != nil {
		f["etcd-cafile"] = path.Join(pki, kube.EtcdCAFile)
		f["etcd-certfile"] = path.Join(pki, kube.EtcdPair+".crt")
		f["etcd-keyfile"] = path.Join(pki, kube.EtcdPair+".key")
	}
	if c.Spec.Kube.Isolated {
		f["egress-selector-config-file"] = path.Join(pki, egressFile)
	}
	maps.Copy(f, addedFlags(c, p.Node))
	return f, nil
}

// addedFlags are those that a lab gives its API servers, whichever way they are set up.
func addedFlags(c *lab.Cluster, m *lab.Node) kube.Flags {
	f := kube.Flags{"storage-media-type": "application/json"} // readable by etcdctl, and by our load
	if c.Spec.Kube.Encrypt {
		f[controlplane.EncryptionFlag] = controlplane.EncryptionPath(c, m)
	}
	maps.Copy(f, c.Spec.Kube.APIFlags)
	return f
}
