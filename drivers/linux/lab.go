package linux

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/drivers/agent"
	"github.com/etcdrill/etcdrill/drivers/internal/rpc"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
)

// deadMan is how long a lab's owner may be silent before its hosts undo
// everything, alive how often it says that it is there.
const (
	deadMan = 15 * time.Second
	alive   = 2 * time.Second
)

// one lab on Linux hosts.
type linuxLab struct {
	*lab.Cluster
	record Record
	raw    []lab.Host // as the driver made them
	agents agent.Clients
	fell   chan string // a host whose dead man's switch fell
}

// ToolHost stands beside one member, and is no machine. It gets no agent, and makes the node of that member itself.
type ToolHost interface {
	// NewNode gets no server from a stored record.
	NewNode(c *lab.Cluster, e lab.Etcd, seen *found.Server) *lab.Node
}

// assemble puts a cluster together from its record.
func assemble(r Record, hosts []lab.Host) (*linuxLab, error) {
	l := &linuxLab{record: r, raw: hosts, agents: agent.Clients{}, fell: make(chan string, 1)}
	l.Cluster = &lab.Cluster{ID: r.ID, Driver: r.Driver, Spec: r.Spec, Dir: r.Dir}
	scheme := "http"
	if r.Spec.TLS == "mutual" {
		var err error
		if l.TLS, err = pki.ClientTLS(filepath.Join(r.Dir, "pki")); err != nil {
			return nil, err
		}
		scheme = "https"
	}
	admin, err := provision.AdminTLS(r.Dir, r.Spec)
	if err != nil {
		return nil, err
	}
	for i, h := range hosts {
		n := r.Nodes[i]
		if tool, is := h.(ToolHost); is {
			l.Nodes = append(l.Nodes, tool.NewNode(l.Cluster, n.Found.newEtcd(l.Cluster, n.Addr), n.Found.server))
			continue
		}
		if n.Found != nil {
			h = n.Found.Network.Enter(h)
		}
		h := &host{Host: h, node: n, record: r}
		newService := func(program string) lab.Service { return &readOnlyService{h, n.program(r.ID, program, true)} }
		if !r.ReadOnly() {
			client := rpc.NewClient("the agent on "+n.Name, r.Token, true, func(ctx context.Context) (net.Conn, error) {
				return h.Dial(ctx, join(r.inner(n), n.Agent))
			})
			l.agents[n.Name] = client
			newService = func(program string) lab.Service {
				return &service{Service: agent.Service{Agent: client, Host: n.Name, Name: program}, host: h,
					program: n.program(r.ID, program, r.Spec.Kube.HasPods()), restarts: r.restarts(program)}
			}
		}
		programs := r.programs(i)
		m := &lab.Node{Name: n.Name, KubeName: n.KubeName, Leased: n.Leased, Host: h}
		if own, ok := hosts[i].(lab.Power); ok {
			h.power = &power{Power: own}
			m.Power = h.power
		}
		if slices.Contains(programs, lab.ProgramEtcd) {
			m.Etcd = lab.Etcd{
				Service:   newService(lab.ProgramEtcd),
				ClientURL: scheme + "://" + join(n.Addr, n.Front),
				LocalURL:  scheme + "://" + join(r.inner(n), n.Client),
				PeerURL:   scheme + "://" + join(cmp.Or(n.Listed, n.Addr), n.Peer),
				HealthURL: "http://" + join(r.inner(n), n.Health),
				DataDir:   n.data(),
				WALDir:    r.Spec.Flags["wal-dir"],
				Config:    n.config(),
				Bin:       n.bin(),
			}
		}
		if n.Found != nil {
			m.Etcd = n.Found.newEtcd(l.Cluster, n.Addr)
			m.Etcd.Service = l.newService(n, m, newService(lab.ProgramEtcd))
			m.Etcd.Bin = n.bin()
			for _, file := range n.Found.OwnFiles {
				m.Etcd.Files = append([]string{path.Join(n.Dir, file)}, m.Etcd.Files...)
			}
			if n.Found.Spare {
				m.Etcd.Config = n.config()
			}
			if !r.Spec.IsGameDay() { // Its agents start a unit as it is.
				m.Etcd.Source = supervisors.NewSource(h, n.program(r.ID, lab.ProgramEtcd, true))
			}
			if n.isMovable() && n.Units[lab.ProgramEtcd] == "" && !n.Found.Spare {
				m.Etcd.Manifest = kube.ManifestPath(lab.ProgramEtcd)
			}
		}
		if r.isChangeable(n) {
			m.Etcd.Config = n.config()
			if n.isMovable() {
				m.Etcd.Runner = runner{l.agents[n.Name], n.Name}
			}
		}
		if n.Units != nil {
			l.Found = append(l.Found, n.describe())
		}
		if scheme == "https" && m.Etcd.Service != nil {
			m.Etcd.PKI = n.pki()
		}
		if r.ReadOnly() {
			m.Etcd.Bin, m.Etcd.PKI = "", "" // nothing is put on its host
		}
		if r.Spec.ByDNS() {
			settings.ByName(m)
		}
		place := kube.Place{Inner: r.inner(n), Public: n.Addr, Port: n.API, Args: n.args, Admin: admin, Found: n.Units != nil}
		if place.Found {
			place.Inner = n.Addr // the only address that its certificate names for sure
		}
		kube.AddProcesses(r.Spec, m, programs, place, newService)
		if m.Etcd.Service == nil {
			l.Others = append(l.Others, m)
		} else {
			l.Nodes = append(l.Nodes, m)
		}
	}
	for _, lost := range r.Lost {
		l.Nodes, l.Found = append(l.Nodes, lost.newNode()), append(l.Found, lost.describe())
	}
	l.Relocate = l.relocate
	if len(l.agents) == 0 {
		return l, nil
	}
	l.Links, l.LinksBy, l.DeadMan = agent.Links{Clients: l.agents}, r.Links.String(), agent.DeadMan{Clients: l.agents}
	if r.isFound() && r.Links.Filter == "" || r.Spec.Leased {
		l.Links, l.LinksBy = nil, ""
	}
	if r.Spec.ByDNS() {
		l.DNS = agent.DNS{Clients: l.agents}
	}
	return l, nil
}

// restarts names what starts a program again when it has ended, see lab.ServiceState. The agent
// knows which one the kubelet runs.
func (r Record) restarts(program string) string {
	if program == lab.ProgramKubelet || program == lab.ProgramRuntime || r.Spec.Revive {
		return "systemd"
	}
	return ""
}

func (l *linuxLab) setCaps(caps lab.Capabilities) {
	l.Capabilities = caps
	if caps[lab.CapTrace] == "" && len(l.agents) > 0 {
		l.Tracer = agent.Tracer{Clients: l.agents}
	}
}

// reportAlive tells the hosts that the lab's owner is alive. A host that does not
// answer is not waited for.
func (l *linuxLab) reportAlive(ctx context.Context) {
	tick := time.NewTicker(alive)
	defer tick.Stop()
	for ctx.Err() == nil {
		for host, client := range l.agents {
			go func() {
				ctx, cancel := context.WithTimeout(ctx, deadMan/2)
				defer cancel()
				fell := false
				if client.Do(ctx, rpc.MethodAlive, rpc.Params{}, &fell); fell {
					select {
					case l.fell <- host:
					default: // one is enough
					}
				}
			}()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// waitForDeadMan waits for a host whose dead man's switch fell though the owner is
// alive; see Cluster.Halts.
func (l *linuxLab) waitForDeadMan(ctx context.Context) error {
	select {
	case host := <-l.fell:
		if l.Spec.IsGameDay() {
			return fmt.Errorf("%s had not heard from etcdrill for %s, so it has ended its part of the game day", host, deadMan)
		}
		return fmt.Errorf("%s had not heard from etcdrill for %s: it undid all changes and %s its member. Check the load on this machine and the network between them", host, deadMan, map[bool]string{true: "started", false: "stopped"}[l.record.isFound()])
	case <-ctx.Done():
		return nil
	}
}
