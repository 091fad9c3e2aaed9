package lab

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"
)

// Process is one service of a node, with what faults, checks and the record need
// to know of it, whichever program it is.
type Process struct {
	Service
	Node   *Node
	Name   string      // of the program, such as "kube-apiserver"
	URLs   []string    // where it listens, as seen from its host; requests go to the first
	Alive  string      // path that it answers as soon as it serves, whatever else fails
	TLS    *tls.Config // for requests; nil where they are plain
	Config string      // absolute path on the host of the file it is started with

	kept *http.Transport // see KeepConnections
}

// The programs of nodes.
const (
	ProgramEtcd        = "etcd"
	ProgramAPIServer   = "kube-apiserver"
	ProgramControllers = "kube-controller-manager"
	ProgramScheduler   = "kube-scheduler"
	ProgramKubelet     = "kubelet"
	ProgramRuntime     = "containerd"
	ProgramProxy       = "kube-proxy"
	ProgramHAProxy     = "haproxy"
	ProgramNginx       = "nginx"
	ProgramEnvoy       = "envoy"
	ProgramKeepalived  = "keepalived"
	ProgramGateway     = "etcd-gateway" // see Node.Gateway
)

// Programs lists all programs that a node may run, with what a step needs that is
// about one.
var Programs = []struct {
	Name string
	Need Capability
}{
	{ProgramEtcd, ""},
	{ProgramAPIServer, CapKube}, {ProgramControllers, CapKube}, {ProgramScheduler, CapKube},
	{ProgramKubelet, CapPods}, {ProgramRuntime, CapPods}, {ProgramProxy, CapPods},
	{ProgramHAProxy, CapHAProxy}, {ProgramNginx, CapNginx}, {ProgramEnvoy, CapEnvoy}, {ProgramKeepalived, CapKeepalived},
}

// NeedsOf lists what a step needs that is about a program.
func NeedsOf(program string) []Capability {
	for _, p := range Programs {
		if p.Name == program && p.Need != "" {
			return []Capability{p.Need}
		}
	}
	return nil
}

// PlannedNode is a node that a lab will have.
type PlannedNode struct {
	Name     string
	Programs []string // etcd first, if it has one
}

// HasEtcd tells whether the node has an etcd. Spare nodes have one that does not run.
func (n PlannedNode) HasEtcd() bool { return slices.Contains(n.Programs, ProgramEtcd) }

// PlanNodes lists the nodes of a lab: m1, m2 … with an etcd, then control planes of
// their own (cp1 …), workers (w1 …) and balancers (lb1 …).
func (s *Spec) PlanNodes() []PlannedNode {
	var out []PlannedNode
	add := func(prefix string, n int, programs func(i int) []string) {
		for i := range n {
			out = append(out, PlannedNode{fmt.Sprintf("%s%d", prefix, i+1), programs(i)})
		}
	}
	k := s.Kube
	var controlPlane, worker []string
	if k.HasPods() {
		worker = []string{ProgramKubelet, ProgramRuntime, ProgramProxy}
	}
	if controlPlane = []string{ProgramAPIServer}; k.Controllers || k.HasPods() {
		controlPlane = append(controlPlane, ProgramControllers, ProgramScheduler)
	}
	controlPlane = append(controlPlane, worker...)
	add("m", s.Members+s.Spares, func(i int) []string {
		if i < k.ControlPlanes && !k.ExternalEtcd {
			return slices.Concat([]string{ProgramEtcd}, controlPlane, []string{ProgramGateway})
		}
		if i >= s.Members && k.OnSpares {
			return append([]string{ProgramEtcd}, controlPlane...)
		}
		return []string{ProgramEtcd}
	})
	if k.ExternalEtcd {
		add("cp", k.ControlPlanes, func(int) []string { return controlPlane })
	}
	add("w", k.Workers, func(int) []string { return worker })
	add("lb", k.countBalancers(), func(int) []string {
		if k.VirtualIP != "" {
			return []string{k.Balancer, ProgramKeepalived}
		}
		return []string{k.Balancer}
	})
	return out
}

// NodeNames lists the names of a lab's nodes, in order.
func (s *Spec) NodeNames() []string {
	var out []string
	for _, n := range s.PlanNodes() {
		out = append(out, n.Name)
	}
	return out
}

// EtcdProcess is the node's etcd as one of its processes.
func (n *Node) EtcdProcess() *Process {
	return &Process{Service: n.Etcd.Service, Node: n, Name: ProgramEtcd, URLs: []string{n.Etcd.HealthURL, n.Etcd.LocalURL},
		Alive: "/metrics", TLS: n.Etcd.HealthTLS, Config: n.Etcd.Config}
}

// Processes lists what runs on the node, etcd first if it has one.
func (n *Node) Processes() []*Process {
	if n.Etcd.Service == nil {
		return n.Others
	}
	return append([]*Process{n.EtcdProcess()}, n.Others...)
}

// Process finds a process by the name of its program. Empty means the first one: etcd,
// the kubelet of a worker, or the balancer.
func (n *Node) Process(name string) (*Process, error) {
	var names []string
	for _, p := range n.Processes() {
		if name == "" || p.Name == name {
			return p, nil
		}
		names = append(names, p.Name)
	}
	return nil, fmt.Errorf("%s does not run %s. It runs %s", n.Name, name, strings.Join(names, ", "))
}

// String names the process for people: that of etcd by its node alone.
func (p *Process) String() string {
	if p.Name == ProgramEtcd {
		return p.Node.Name
	}
	return p.Name + " of " + p.Node.Name
}

// KeepConnections returns the same process with a Send that uses connections again,
// for many requests. At most n are kept, and only for some seconds.
func (p *Process) KeepConnections(n int) *Process {
	kept := *p
	kept.kept = p.newTransport()
	kept.kept.MaxIdleConnsPerHost, kept.kept.IdleConnTimeout = n, 5*time.Second
	return &kept
}

func (p *Process) newTransport() *http.Transport {
	return &http.Transport{
		DialContext:     func(ctx context.Context, _, addr string) (net.Conn, error) { return p.Node.Host.Dial(ctx, addr) },
		TLSClientConfig: p.TLS,
	}
}

// Get sends a GET request; see Send.
func (p *Process) Get(ctx context.Context, path string) (int, string, error) {
	return p.Send(ctx, http.MethodGet, path, "", "")
}

// Send sends a request from the host of the process, with a body of the given
// content type, and returns the HTTP status and the body. No answer is an error.
func (p *Process) Send(ctx context.Context, method, path, contentType, body string) (int, string, error) {
	t := p.kept
	if t == nil {
		t = p.newTransport()
		t.DisableKeepAlives = true
		defer t.CloseIdleConnections()
	}
	req, err := http.NewRequestWithContext(ctx, method, p.URLs[0]+path, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	resp, err := t.RoundTrip(req)
	if err != nil {
		return 0, "", fmt.Errorf("%s: %s: %w", p, path, err)
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, 64<<20))
	if err != nil {
		return resp.StatusCode, string(answer), fmt.Errorf("%s: %s: %w", p, path, err)
	}
	return resp.StatusCode, string(answer), nil
}
