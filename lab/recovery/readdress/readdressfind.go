package readdress

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
	"github.com/etcdrill/etcdrill/lab/recovery/rebuild"
)

// moves is what is known of the addresses of a cluster.
type moves struct {
	changes []address.Change
	staying []string // addresses that people have said to be right
	// unknown says why an address may have changed. Only people know what it became.
	unknown []unknownAddress
}

type unknownAddress struct{ ip, why string }

func (r *Readdress) parseGiven() (*moves, error) {
	out := &moves{}
	for _, text := range r.Addresses {
		left, right, _ := strings.Cut(text, "=")
		old, now := net.ParseIP(strings.TrimSpace(left)), net.ParseIP(strings.TrimSpace(right))
		switch {
		case old == nil || now == nil:
			return nil, lab.KeyErrorf("{addresses}: %q: expected OLD=NEW, such as 10.0.0.5=10.1.0.5", text)
		case out.isKnown(old.String()):
			return nil, lab.KeyErrorf("{addresses}: %s is named twice", old)
		case old.Equal(now):
			out.staying = append(out.staying, old.String())
		default:
			out.changes = append(out.changes, address.Change{Old: old.String(), New: now.String()})
		}
	}
	return out, nil
}

func (v *moves) findChange(old string) int {
	return slices.IndexFunc(v.changes, func(c address.Change) bool { return c.Old == old })
}

func (v *moves) isKnown(ip string) bool {
	return v.findChange(ip) >= 0 || slices.Contains(v.staying, ip) || slices.ContainsFunc(v.unknown, func(u unknownAddress) bool { return u.ip == ip })
}

// ownAddressFlag is where programs of a control plane are told the address of their host.
var ownAddressFlag = regexp.MustCompile(`--?(?:advertise-address|node-ip)[= ]"?([0-9a-fA-F.:]+)`)

// findMoves compares where members, API servers and kubelets were with the addresses of their hosts.
func (r *Readdress) findMoves(ctx context.Context, nodes []*lab.Node) (*moves, error) {
	v, err := r.parseGiven()
	if err != nil {
		return nil, err
	}
	for _, m := range nodes {
		if err := v.addNode(ctx, m); err != nil {
			return nil, fmt.Errorf("%s: %w", m.Name, err)
		}
	}
	return v, nil
}

func (v *moves) addNode(ctx context.Context, m *lab.Node) error {
	var main []net.IP // each of them may be the one that the inventory has the new address for
	if m.Etcd.Service != nil {
		main = append(main, address.FindMemberAddress(m))
	}
	if m.Etcd.Service != nil || len(m.Others) > 0 {
		text, err := m.Host.Run(ctx, hostfs.Read(`for file; do ! exists "$file" || must cat -- "$file"; done`,
			kube.ManifestPath(lab.ProgramAPIServer), "/var/lib/kubelet/kubeadm-flags.env", "/etc/default/kubelet", "/etc/sysconfig/kubelet"))
		if err != nil {
			return err
		}
		for _, found := range ownAddressFlag.FindAllStringSubmatch(string(text.Stdout), -1) {
			main = append(main, net.ParseIP(found[1]))
		}
	}
	all := slices.Clone(main)
	for _, key := range []string{"listen-peer-urls", "listen-client-urls", "listen-metrics-urls"} {
		for raw := range strings.SplitSeq(m.Etcd.Started[key], ",") {
			all = append(all, address.InURL(raw))
		}
	}
	for i, ip := range all {
		if err := v.addAddress(ctx, m, ip, i < len(main)); err != nil {
			return err
		}
	}
	return nil
}

// addAddress looks at an address that a program of a node takes for one of its host. The inventory has one new
// address for each host, so only the first main one that is gone becomes that.
func (v *moves) addAddress(ctx context.Context, m *lab.Node, ip net.IP, main bool) error {
	now := net.ParseIP(m.Host.Addr())
	if ip == nil || ip.IsLoopback() || ip.IsUnspecified() {
		return nil
	}
	old := ip.String()
	if i := v.findChange(old); i >= 0 {
		v.changes[i].Node = cmp.Or(v.changes[i].Node, m.Name)
	}
	if ip.Equal(now) || v.isKnown(old) {
		return nil
	}
	has, err := address.Has(ctx, m.Host, old)
	switch {
	case err != nil || has:
	case !main || slices.ContainsFunc(v.changes, func(c address.Change) bool { return c.Node == m.Name && c.New == now.String() }):
		v.unknown = append(v.unknown, unknownAddress{old, m.Name + " also uses " + old + ", which its host does not have"})
	case now == nil || now.IsLoopback():
		err = lab.Failf("its new address is unknown: %q. In the inventory, set the address that the other hosts use to reach it (`internal`)", m.Host.Addr())
	default:
		v.changes = append(v.changes, address.Change{Node: m.Name, Old: old, New: now.String()})
	}
	return err
}

// checkChanges refuses addresses that one host had and another one has now: nothing could lead to both.
func checkChanges(changes []address.Change, nodes []*lab.Node) error {
	present := slices.Clone(changes)
	for _, m := range nodes { // the old address of a worker is seldom known
		if !slices.ContainsFunc(changes, func(c address.Change) bool { return c.Node == m.Name }) {
			present = append(present, address.Change{Node: m.Name, New: m.Host.Addr()})
		}
	}
	for i, c := range changes {
		for j, o := range present {
			if c.Old == o.New {
				return lab.Failf("%s used to be the address of %s, and now belongs to %s. Give one of them an address that none of them "+
					"had before, and start over", c.Old, address.Whose(c), address.Whose(o))
			}
			if i != j && o.Old != "" && c.New == o.New {
				return lab.Failf("%s and %s both became %s. Correct the addresses in the inventory (`internal`)", c.Old, o.Old, c.New)
			}
		}
	}
	return nil
}

// checkOthers refuses a move that would end without a working cluster, because of something that the inventory does
// not show. While the old addresses work (serve), names may lead to them.
func (v *moves) checkOthers(ctx context.Context, nodes []*lab.Node, serve bool) error {
	var members []string
	for _, m := range nodes {
		if host := address.Host(m.Etcd.PeerURL); host != "" {
			members = append(members, host)
		}
	}
	for _, m := range nodes {
		entrances, err := controlplane.ListEntrances(ctx, m.Host)
		if err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
		names := slices.Clone(members)
		for _, place := range entrances {
			u := &url.URL{Host: place}
			names = append(names, u.Hostname())
			if err := v.addEntrance(ctx, m, u, nodes); err != nil {
				return fmt.Errorf("%s: %w", m.Name, err)
			}
		}
		if !serve {
			if err := v.checkNames(ctx, m, names); err != nil {
				return err
			}
		}
	}
	if len(v.unknown) == 0 {
		return nil
	}
	var lines []string
	for _, u := range v.unknown {
		lines = append(lines, u.why)
	}
	return lab.Failf("more addresses may have changed:\n  %s\nGive each new address with `addresses`, such as %s=NEW. If one is still correct, use %[2]s=%[2]s", strings.Join(lines, "\n  "), v.unknown[0].ip)
}

// addEntrance looks at a place where a node looks for the API. That of a balancer seems right if it is in the network
// of a node, or if it answers from elsewhere. keepalived takes its old address in any network.
func (v *moves) addEntrance(ctx context.Context, m *lab.Node, place *url.URL, nodes []*lab.Node) error {
	all, err := address.Resolve(ctx, m.Host, place.Hostname())
	if err != nil {
		return lab.Failf("it looks for the API at %s, and can't resolve that name. Add the name to DNS or /etc/hosts", place.Host)
	}
	ip, err := netip.ParseAddr(all[0])
	if err != nil || ip.IsLoopback() || v.isKnown(all[0]) {
		return err
	}
	held := false
	for _, o := range nodes {
		own, err := address.Find(ctx, o.Host, o.Host.Addr())
		if err != nil || own.Network.Contains(ip) || o.Host.Addr() == all[0] {
			return err
		}
		at, err := address.Find(ctx, o.Host, all[0])
		if err != nil {
			return err
		}
		held = held || at.Name != ""
	}
	if !held {
		answering, err := rebuild.FindAnswering(ctx, []rebuild.Dial{m.Host.Dial}, []string{net.JoinHostPort(all[0], cmp.Or(place.Port(), "443"))}, nil)
		if err != nil || len(answering) > 0 {
			return err
		}
	}
	v.unknown = append(v.unknown, unknownAddress{all[0], "nodes look for the API at " + all[0] + ", which is outside their network"})
	return nil
}

// checkNames refuses names that DNS leads to old addresses. Those in /etc/hosts are changed.
func (v *moves) checkNames(ctx context.Context, m *lab.Node, names []string) error {
	hosts, err := lab.ReadFile(ctx, m.Host, hostsFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", m.Name, err)
	}
	written := strings.Fields(strings.ToLower(regexp.MustCompile(`#.*`).ReplaceAllString(string(hosts), "")))
	for _, name := range names {
		if net.ParseIP(name) != nil || slices.Contains(written, strings.ToLower(name)) {
			continue
		}
		all, _ := address.Resolve(ctx, m.Host, name) // a container may know a name that its host does not
		for _, ip := range all {
			if i := v.findChange(ip); i >= 0 {
				return lab.Failf("on %s, DNS resolves %s to the old address %s. Change it to %s first. Until then, `serve-only` gets the cluster serving again", m.Name, name, ip, v.changes[i].New)
			}
		}
	}
	return nil
}

const hostsFile = "/etc/hosts"
