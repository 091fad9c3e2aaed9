package state

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// FindMoved finds members that are listed at another address than that of their host.
func FindMoved(ctx context.Context, c *lab.Cluster) (out []address.Change) {
	for _, m := range c.Nodes {
		if !c.Spec.IsAdopted() && m.Leased == "" {
			continue
		}
		old, now := FindMemberAddress(m), net.ParseIP(m.Host.Addr())
		if old == nil || now == nil || old.IsLoopback() || now.IsLoopback() || old.Equal(now) {
			continue
		}
		if has, err := address.Has(ctx, m.Host, old.String()); !has && (err == nil || m.Leased == "") { // an adoption has looked before
			out = append(out, address.Change{Node: m.Name, Old: old.String(), New: now.String()})
		}
	}
	return out
}

// FindMemberAddress finds the address that a member has for the others. It is nil if only a name shows it.
func FindMemberAddress(m *lab.Node) net.IP {
	if ip := net.ParseIP(m.Etcd.Address); ip != nil {
		return ip
	}
	return AddressOf(m.Etcd.PeerURL)
}

// unlessRouted is for clusters that are down, where an address of a router looks like an old one.
const unlessRouted = "If a router forwards the old addresses to the hosts, they have not moved: set these addresses in the inventory (`internal`) and try again (if you used `etcdrill up --adopt`, redo that first)"

// RefuseMoved refuses to replace the data of members only because they can't find each other. They can, if their
// hosts keep the old addresses working.
func RefuseMoved(ctx context.Context, c *lab.Cluster) error {
	moved := FindMoved(ctx, c)
	for _, change := range moved {
		m, err := c.Node(change.Node)
		if err != nil {
			return err
		}
		if kept, err := address.ListKept(ctx, m.Host); err != nil || !slices.Contains(kept, change.Old) {
			return lab.Failf("the hosts have new addresses: %s. The members can't find each other. Use `readdress`. %s", DescribeMoves(moved), unlessRouted)
		}
	}
	return nil
}

func DescribeMoves(changes []address.Change) string {
	var out []string
	for _, c := range changes {
		out = append(out, fmt.Sprintf("%s was at %s, and is now at %s", Whose(c), c.Old, c.New))
	}
	return strings.Join(out, ", ")
}

// AddressOf is the address in a URL; nil if there is a name.
func AddressOf(raw string) net.IP { return net.ParseIP(address.Host(raw)) }

// ListPorts lists the ports at which the etcd of a node listens, but not at its new address.
func ListPorts(m *lab.Node) (out []string) {
	if m.Etcd.Service == nil {
		return nil
	}
	urls := settings.ListClientURLs(m)
	for _, key := range []string{"listen-peer-urls", "listen-metrics-urls"} {
		for _, raw := range strings.Split(m.Etcd.Started[key], ",") {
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

func Whose(c address.Change) string { return cmp.Or(c.Node, "something else") }
