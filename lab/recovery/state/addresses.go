package state

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// ListPorts lists the ports at which the etcd of a node listens, but not at its new address.
func ListPorts(m *lab.Node) (out []string) {
	if m.Etcd.Service == nil {
		return nil
	}
	urls := settings.ListClientURLs(m)
	for _, key := range []string{"listen-peer-urls", "listen-metrics-urls"} {
		for raw := range strings.SplitSeq(m.Etcd.Started[key], ",") {
			urls = append(urls, address.ParseURL(raw))
		}
	}
	urls = append(urls, address.ParseURL(m.Etcd.PeerURL))
	for _, u := range urls {
		_, port, err := net.SplitHostPort(u.Host)
		if _, nerr := strconv.Atoi(port); err == nil && nerr == nil && !slices.Contains(out, port) {
			out = append(out, port)
		}
	}
	for _, u := range urls {
		if u.Hostname() == m.Host.Addr() {
			out = slices.DeleteFunc(out, func(port string) bool { return port == u.Port() })
		}
	}
	slices.Sort(out)
	return out
}

// TellAddresses changes the addresses by which nodes and tools find the control plane.
func TellAddresses(ctx context.Context, e *lab.Env, changes []address.Change) error {
	return lab.Until(ctx, "an API server to take the new addresses", func(ctx context.Context) error {
		server, err := kube.FindReady(ctx, e.Cluster)
		if err != nil {
			return err
		}
		changed, err := controlplane.ChangeAddresses(ctx, server, func(text string) string { return address.Replace(text, changes) })
		for _, name := range changed {
			e.Note("", "changed %s", name)
		}
		return err
	})
}
