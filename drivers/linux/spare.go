package linux

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// unitText is supervisor.InstalledUnit for the user of the members, and the processor of the hosts.
func (f *Found) unitText(arch string) string {
	service := "[Service]\n"
	if f.User != "" {
		service += "User=" + f.User + "\n"
	}
	for _, variable := range etcd.ArchVariables(arch) {
		service += "Environment=" + variable + "\n"
	}
	return strings.Replace(supervisor.InstalledUnit, "[Service]\n", service, 1)
}

// readSpare refuses a host that has an etcd.
func (n *Node) readSpare(ctx context.Context, h lab.Host, unit string) error {
	if unit == "kubelet.service" { // that stands for static Pods
		unit = "etcd.service"
	}
	script := `hostname; grep -qs "^$1" "$2" && shift 3 || shift; for f; do [ -e "$f" ] && echo "$f"; done; :`
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", script, "sh", settings.InstalledMark, path.Join(supervisor.UnitDir,
		unit), supervisor.InstalledBinary, supervisor.InstalledConfig, path.Join(settings.InstalledData, "member")}})
	if err != nil {
		return err
	}
	name, there, _ := strings.Cut(strings.TrimSpace(string(out.Stdout)), "\n")
	if there != "" {
		return fmt.Errorf("%s: a spare host must not have etcd, but it has %s", h.Name(), strings.ReplaceAll(there, "\n", ", "))
	}
	n.Units = map[string]string{lab.ProgramEtcd: unit}
	n.Found = &Found{Member: supervisor.Member{Spare: true, Enabled: true, Start: settings.Start{Name: strings.ToLower(name)}}}
	return nil
}

// readStopped reads how the etcd of a control plane was started before its cluster moved to other
// hosts. nil where there was none.
func readStopped(ctx context.Context, h lab.Host) (*Found, error) {
	data, err := lab.ReadFile(ctx, h, path.Join(kube.StoppedDir, lab.ProgramEtcd+".yaml"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	argv, err := controlplane.ReadArgs(data)
	if err != nil {
		return nil, err
	}
	settings, err := settings.ReadStart(ctx, h, argv, nil, "/")
	return &Found{Member: supervisor.Member{Spare: true, Start: settings}}, err
}

// planSpares decides with which settings the etcd of each spare host will start. They are those of
// the first member, except what is about its host.
func (r *Record) planSpares(ctx context.Context, hosts []lab.Host) error {
	model, names := r.Nodes[0].Found, map[string]string{}
	for _, n := range r.Nodes[:r.Spec.Members] {
		names[n.Found.Name] = n.Name
	}
	for i := range r.Nodes {
		n := &r.Nodes[i]
		f := n.Found
		if f == nil || !f.Spare {
			continue
		}
		if model.Restriction.NoReconfigure {
			return fmt.Errorf("etcdrill can't add members, so leave out the spare hosts. %s: %s", r.Nodes[0].Name, model.Restriction.Why)
		}
		own := settings.Names{Member: f.Name, Host: f.Name}
		if n.Units[lab.ProgramEtcd] != "" {
			f.Name = r.nameSpare(own.Host, slices.Collect(maps.Keys(names)))
			own.Member = f.Name
		}
		if other := names[f.Name]; other != "" {
			return fmt.Errorf("%s would get the member name %q, which the member on %s already has: rename its host", n.Name, f.Name, other)
		}
		names[f.Name] = n.Name
		if n.Units[lab.ProgramEtcd] != "" {
			if err := n.planSettings(ctx, hosts[i], r.Nodes[0]); err != nil {
				return err
			}
			advertised := address.Host(f.All["initial-advertise-peer-urls"])
			if err := r.planLayout(ctx, hosts[0], hosts[i], n, own, advertised); errors.Is(err, errOwnLayout) {
				f.Remark = err.Error()
			} else if err != nil {
				return err
			}
		}
		if err := n.planURLs(); err != nil {
			return err
		}
	}
	return nil
}

// planSettings gives a spare host the settings of a member. If the host has several networks, it uses the one that the
// member is on. If its address is one of NAT, it advertises that and listens on its own.
func (n *Node) planSettings(ctx context.Context, h lab.Host, model Node) error {
	source, direct, err := address.FindSource(ctx, h, model.Addr)
	if err != nil {
		return err
	}
	has, err := address.Has(ctx, h, n.Addr)
	if err != nil && source != "" {
		return err
	}
	advertised := n.Addr
	if has && direct {
		advertised = source
	}
	f := n.Found
	f.User, f.Start = model.Found.User, settings.NewStart(model.Found.Start, f.Name, advertised, settings.InstalledData, settings.InstalledPKI)
	if n.Addr = advertised; !has && source != "" {
		f.Start = f.ListenAt(advertised, source)
		n.Addr, f.Address, f.Routed = source, source, true
	}
	return nil
}

// planURLs takes the URLs of an etcd that is no member yet from its settings.
func (n *Node) planURLs() error {
	f := n.Found
	f.ClientURL, _, _ = strings.Cut(f.All["advertise-client-urls"], ",")
	f.PeerURL, _, _ = strings.Cut(f.All["initial-advertise-peer-urls"], ",")
	near := settings.FindReachableURLs(f.ClientURLs, n.Addr)
	if len(near) == 0 || f.ClientURL == "" || f.PeerURL == "" {
		return fmt.Errorf("%s: its etcd settings have no client URL or no peer URL", n.Name)
	}
	if f.LocalURL = near[0]; !f.Routed {
		n.Addr = address.Host(f.PeerURL)
	}
	f.listPorts([]string{f.ClientURL}, []string{f.PeerURL})
	if ip := net.ParseIP(n.Addr); ip != nil && ip.IsLoopback() {
		return fmt.Errorf("%s: the other hosts can't reach it at %s: set its address with `internal`", n.Name, n.Addr)
	}
	return nil
}

// isInstalled tells whether the node's etcd is one that the lab installs on a spare host.
func (n Node) isInstalled() bool {
	return n.Found != nil && n.Found.Spare && n.Units[lab.ProgramEtcd] != ""
}

// installSpares installs etcd on the spare hosts: the program that the first member runs, and
// certificates of the CA of the cluster.
func (l *linuxLab) installSpares(ctx context.Context) error {
	var spares []int
	for i, n := range l.record.Nodes {
		if n.isInstalled() {
			spares = append(spares, i)
		}
	}
	if len(spares) == 0 {
		return nil
	}
	binary, err := os.Create(filepath.Join(l.Dir, "etcd"))
	if err != nil {
		return err
	}
	defer os.Remove(binary.Name())
	model := l.record.Nodes[0].Found
	program := fmt.Sprintf("/proc/%d/exe", model.PID)
	if model.PID == 0 {
		program = model.Binary
	}
	if err := errors.Join(l.raw[0].Get(ctx, program, binary), binary.Close()); err != nil {
		return err
	}
	return lab.Each(spares, func(_, i int) error {
		h, n := l.raw[i], l.record.Nodes[i]
		putCertificates := func() error { return errors.Join(l.issuePairs(ctx, h, n), l.copyCommonFiles(ctx, h, n)) }
		var err error
		if n.Found.layout != nil {
			err = l.installLikePeer(ctx, h, n, binary.Name(), putCertificates)
		} else {
			err = n.installEtcd(ctx, h, l.record.Arch, func() error {
				return errors.Join(lab.UploadFile(ctx, h, supervisor.InstalledBinary, 0o755, binary.Name()), putCertificates())
			})
		}
		if err != nil {
			return err
		}
		return l.copyTools(ctx, h, n)
	})
}

// installEtcd installs the unit of an etcd. putFiles brings its program and its certificates.
func (n Node) installEtcd(ctx context.Context, h lab.Host, arch string, putFiles func() error) error {
	unit := path.Join(supervisor.UnitDir, n.Units[lab.ProgramEtcd])
	text := settings.InstalledMark + supervisor.InstalledBinary + "\n"
	own := `[ ! -e "$1" ] || grep -qs "^$2$1" "$3"` // else an administrator has put certificates there
	_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", own, "sh", settings.InstalledPKI, settings.InstalledMark, unit}})
	if exit := (*lab.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		return err
	} else if err == nil {
		text += settings.InstalledMark + settings.InstalledPKI + "\n"
	}
	// The unit comes first, because it says what is to be removed.
	if err := lab.WriteFile(ctx, h, unit, 0o644, []byte(text+n.Found.unitText(arch))); err != nil {
		return err
	}
	if err := putFiles(); err != nil {
		return err
	}
	_, err = h.Run(ctx, lab.Cmd{Dir: "/",
		Argv: []string{"sh", "-euc", `ln -sfn "$1" "$2"; systemctl daemon-reload; systemctl enable -q "$3"`, "sh", supervisor.InstalledBinary,
			path.Join(n.bin(), "etcd"), n.Units[lab.ProgramEtcd]}})
	return err
}

// copyCommonFiles gives a spare host the files that all members need, see etcd.ListCommonFiles.
func (l *linuxLab) copyCommonFiles(ctx context.Context, h lab.Host, n Node) error {
	to := settings.ListCommonFiles(n.Found.All)
	for i, from := range settings.ListCommonFiles(l.record.Nodes[0].Found.All) {
		data, err := lab.ReadFile(ctx, l.raw[0], from)
		if err != nil {
			return fmt.Errorf("%s needs a file that all members have: %w", n.Name, err)
		}
		if err := lab.WriteFile(ctx, h, to[i], 0o600, data); err != nil {
			return err
		}
	}
	return nil
}

// sortNodes puts the nodes with an etcd first, members before spare ones. Their hosts move along.
func (r *Record) sortNodes(hosts []lab.Host) []lab.Host {
	rank := func(n Node) int {
		switch {
		case n.Found == nil:
			return 2
		case n.Found.Spare:
			return 1
		}
		return 0
	}
	by := map[string]lab.Host{}
	for i, h := range hosts {
		by[r.Nodes[i].Name] = h
	}
	slices.SortStableFunc(r.Nodes, func(a, b Node) int { return rank(a) - rank(b) })
	var out []lab.Host
	for _, n := range r.Nodes {
		out = append(out, by[n.Name])
	}
	return out
}

// listPorts finds out at which ports others reach an etcd. Its cluster has these URLs of it.
func (f *Found) listPorts(clients, peers []string) {
	f.Clients = ports(append(slices.Clone(f.ClientURLs), clients...))
	f.Listens = ports(slices.Concat(f.ClientURLs, clients, f.PeerURLs, peers))
}
