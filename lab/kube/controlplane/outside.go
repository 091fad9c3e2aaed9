package controlplane

import (
	"context"
	"net/url"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// FindOutsideServers lists the API servers that use the etcd of an adopted cluster and are on no host of
// the lab. They would not notice that its members move. Each that runs has a lease in etcd, and
// Kubernetes also knows the control planes that don't run now.
func FindOutsideServers(ctx context.Context, c *lab.Cluster) ([]string, error) {
	leased, err := listLeasedServers(ctx, c)
	if err != nil {
		return nil, err
	}
	var nodes nodeList
	if len(kube.Servers(c)) > 0 {
		server, err := kube.FindReady(ctx, c)
		if err != nil {
			return nil, err
		}
		if err := kube.GetObject(ctx, server, "/api/v1/nodes", &nodes); err != nil {
			return nil, err
		}
	}
	return nodes.findOutside(c, leased), nil
}

// listLeasedServers lists the addresses at which the service kubernetes finds API servers.
func listLeasedServers(ctx context.Context, c *lab.Cluster) (out []string, err error) {
	cli, err := etcd.Client(c)
	if err != nil {
		return nil, err
	}
	defer cli.Close()
	for _, prefix := range []string{"/registry/masterleases/", "/kubernetes.io/masterleases/"} { // the second is that of OpenShift
		r, err := cli.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil {
			return nil, err
		}
		for _, kv := range r.Kvs {
			out = append(out, strings.TrimPrefix(string(kv.Key), prefix))
		}
	}
	return out, nil
}

// nodeList is what the API tells about nodes.
type nodeList struct {
	Items []struct {
		Metadata struct {
			Name   string
			Labels map[string]string
		}
		Status struct{ Addresses []struct{ Address string } }
	}
}

func (l nodeList) findOutside(c *lab.Cluster, leased []string) (out []string) {
	var known []string // addresses of nodes that were looked at
	for _, n := range l.Items {
		var addresses []string
		for _, a := range n.Status.Addresses {
			addresses = append(addresses, a.Address)
		}
		ours := isServerInLab(c, n.Metadata.Name, addresses)
		_, controls := n.Metadata.Labels["node-role.kubernetes.io/control-plane"]
		if controls && !ours {
			out = append(out, n.Metadata.Name)
		}
		if controls || ours {
			known = append(known, addresses...)
		}
	}
	for _, address := range leased {
		if !slices.Contains(known, address) && !isServerInLab(c, "", []string{address}) {
			out = append(out, address)
		}
	}
	return out
}

// isServerInLab tells whether a node with an API server has this name in Kubernetes, or one of the
// addresses.
func isServerInLab(c *lab.Cluster, name string, addresses []string) bool {
	return slices.ContainsFunc(kube.Servers(c), func(p *lab.Process) bool {
		own := []string{p.Node.Host.Addr()}
		for _, raw := range p.URLs {
			if u, err := url.Parse(raw); err == nil {
				own = append(own, u.Hostname())
			}
		}
		return strings.EqualFold(name, kube.NodeName(p.Node)) || slices.ContainsFunc(addresses, func(a string) bool {
			return slices.ContainsFunc(own, func(b string) bool { return isSameHost(a, b) })
		})
	})
}
