package linux

import (
	"encoding/json"
	"net"
	"path"
	"slices"
	"strconv"

	"github.com/etcdrill/etcdrill/drivers/internal/dns"
	"github.com/etcdrill/etcdrill/drivers/internal/netfilter"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// Record is the record of a lab on Linux hosts: all that another process must
// know to use it. Nodes are in it before anything is put on their hosts, the
// rest once the hosts are ready.
type Record struct {
	lifecycle.Record
	Nodes []Node `json:"nodes,omitempty"`
	Lost  []Lost `json:"lost,omitempty"`
	// NoQuorum: the cluster had none when it was adopted.
	NoQuorum bool             `json:"noQuorum,omitempty"`
	Reach    json.RawMessage  `json:"reach,omitempty"` // the driver's own: how it gets to the hosts, where Nodes do not tell
	Tunnel   bool             `json:"tunnel"`          // the hosts' own listeners are on loopback and reached through Host.Dial
	Caps     lab.Capabilities `json:"caps,omitempty"`  // empty: the hosts are not ready yet
	Arch     string           `json:"arch,omitempty"`  // of the hosts
	Token    string           `json:"token,omitempty"` // of the agents
	Links    netfilter.Means  `json:"links"`           // what the hosts' kernels do for the links

	seen []found.Host // with the servers of the cluster only, while it is being adopted

	mayBeLockedOut bool // see Options
}

// Node is a node of the lab, with the ports on its host.
type Node struct {
	Name string `json:"name"`
	Addr string `json:"addr"` // under which the other hosts reach it
	Dir  string `json:"dir"`  // on the host
	// Leased is as in lab.Node. Listed is the address at which the other members look for its member: that one,
	// until the cluster gets new addresses.
	Leased string `json:"leased,omitempty"`
	Listed string `json:"listed,omitempty"`
	Ports
	// Units are the programs that were there already, each with the systemd unit that it runs
	// in. No unit means a static Pod. nil: all programs of the node are the lab's own.
	Units    map[string]string `json:"units,omitempty"`
	KubeName string            `json:"kubeName,omitempty"` // see lab.Node
	Found    *Found            `json:"found,omitempty"`    // the etcd among Units

	addresses []string // of its host, while it is adopted; empty if they are not known
	// simulatesCuts is set while a lab is made, if the host's page cache would survive the lab's power cuts.
	simulatesCuts bool
	logsByShell   bool // see prepareUnits
}

// programs lists what runs on the i-th node.
func (r Record) programs(i int) []string {
	units := r.Nodes[i].Units
	if units == nil {
		return r.Spec.PlanNodes()[i].Programs
	}
	var out []string
	for _, p := range lab.Programs {
		if _, there := units[p.Name]; there {
			out = append(out, p.Name)
		}
	}
	if _, there := units[lab.ProgramAPIServer]; there && r.isChangeable(r.Nodes[i]) && !r.Spec.IsGameDay() {
		out = append(out, lab.ProgramGateway)
	}
	return out
}

// isFound tells whether the cluster was there before the lab.
func (r Record) isFound() bool {
	return slices.ContainsFunc(r.Nodes, func(n Node) bool { return n.Units != nil })
}

// ReadOnly tells that nothing of the lab is on its hosts: it is a cluster that
// was adopted without leave to change it.
func (r Record) ReadOnly() bool { return r.Spec.IsReadOnly() }

// program describes a program of the node for its supervisor. pods says that the lab's own Kubernetes has static Pods.
func (n Node) program(id, name string, pods bool) supervisor.Program {
	p := supervisor.Program{Name: name, Lab: id, Dir: n.Dir, Unit: n.Units[name], Config: n.config()}
	isOwn := n.Units == nil || name == lab.ProgramGateway
	needsNoUnit := pods && kube.IsStaticPod(name)
	if isOwn && !needsNoUnit {
		p.Unit = supervisor.LabUnit(id, name)
		p.LogFile = n.log(name)
	}
	if name == lab.ProgramEtcd && n.Found != nil {
		p.Member = &n.Found.Member
		p.Parks = n.Found.Parked
		p.Movable = n.isMovable()
	}
	return p
}

// isMovable tells whether the node's etcd may be a static Pod or a service.
func (n Node) isMovable() bool {
	_, there := n.Units[lab.ProgramAPIServer]
	return there && n.Found != nil && !n.Found.Restriction.NoReconfigure
}

// end is the node's host as others see it.
func (n Node) end() netfilter.End {
	if n.Units != nil {
		end := netfilter.End{Name: n.Name, Addr: n.Addr, Ports: []int{n.Echo}, Clients: []int{n.Echo}}
		if f := n.Found; f != nil {
			end.Ports, end.Clients = append(end.Ports, f.Listens...), append(end.Clients, f.Clients...)
		}
		if _, there := n.Units[lab.ProgramAPIServer]; there {
			end.Ports, end.Clients = append(end.Ports, n.API), append(end.Clients, n.API)
		}
		return end
	}
	return netfilter.End{Name: n.Name, Addr: n.Addr, Ports: []int{n.Front, n.Peer, n.Echo, n.API}, Clients: []int{n.Front, n.Echo, n.API}}
}

// Ports of one host. Clients and peers use those of etcd, unless they are
// taken.
type Ports struct {
	Front  int `json:"front"`  // the agent's listener for clients, its member's client URL
	Peer   int `json:"peer"`   // etcd's listener for peers
	Client int `json:"client"` // etcd's own listener for clients
	Health int `json:"health"` // etcd's listener for health and metrics
	Agent  int `json:"agent"`
	Echo   int `json:"echo"`  // the agent's listener for probes of other hosts
	SOCKS  int `json:"socks"` // the agent's listener for what etcd says to other hosts, on loopback
	DNS    int `json:"dns"`   // the agent's DNS server, where the lab has one, on loopback
	API    int `json:"api"`   // the API server's listener, where the node has one; the others of Kubernetes follow
}

// PortsAt are the usual ports, all moved by the same distance; 0 where the host
// is the lab's alone.
func PortsAt(by int) Ports {
	return Ports{Front: 2379 + by, Peer: 2380 + by, Client: 2382 + by, Health: 2383 + by, Agent: 2384 + by, Echo: 2385 + by, SOCKS: 2386 + by, DNS: 2387 + by, API: 6443 + by}
}

func (p Ports) all() []int {
	return []int{p.Front, p.Peer, p.Client, p.Health, p.Agent, p.Echo, p.SOCKS, p.DNS, p.API, p.API + 1, p.API + 2}
}

// inner is the address of the host's own listeners, which are for the lab
// alone: loopback where the lab comes through a tunnel.
func (r Record) inner(n Node) string {
	if r.Tunnel {
		return "127.0.0.1"
	}
	return n.Addr
}

// toolEnv is the environment of etcd and its tools on a node, such as which DNS server to ask.
func (r Record) toolEnv(n Node) []string {
	env := etcd.ArchVariables(r.Arch)
	if r.Spec.ByDNS() {
		env = append(env, dns.Env+"="+join("127.0.0.1", n.DNS))
	}
	return env
}

func join(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

func (n Node) log(program string) string { return path.Join(n.Dir, program+".log") }

// args is the file of arguments, one a line, that a program other than etcd is
// started with.
func (n Node) args(program string) string { return path.Join(n.Dir, program+".args") }

// config is the file with the settings of the node's etcd. For one that was started with flags or
// variables, the lab has such a file, and they change when it starts.
func (n Node) config() string {
	switch {
	case n.isInstalled() && !n.Found.EditsFiles:
		return supervisor.InstalledConfig
	case n.Found != nil && n.Found.Config != "":
		return n.Found.Config
	}
	return path.Join(n.Dir, "etcd.yaml")
}
func (n Node) pki() string { return path.Join(n.Dir, "pki") }
func (n Node) data() string {
	if n.Found != nil {
		return n.Found.DataDir
	}
	return path.Join(n.Dir, "data")
}
func (n Node) bin() string   { return path.Join(n.Dir, "bin") }
func (n Node) agent() string { return path.Join(n.Dir, "agent.json") }
func (n Node) undos() string { return path.Join(n.Dir, "undo.json") }

// ReadRecord reads the record in a lab's directory on this machine.
func ReadRecord(dir string) (Record, error) {
	var r Record
	err := lifecycle.Read(dir, &r)
	r.Dir = dir
	return r, err
}

// Write replaces the record.
func (r Record) Write() error { return lifecycle.Write(r.Dir, r) }

func agentUnit(id string) string { return "etcdrill-" + id + "-agent.service" }
