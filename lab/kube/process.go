package kube

import (
	"crypto/tls"
	"net"
	"slices"
	"strconv"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Place says where the programs of a node listen.
type Place struct {
	Inner  string // address for the lab alone
	Public string // address for clients outside of the hosts
	Port   int    // of the API server or the balancer; the others follow it
	// Args is the file on the host with the arguments of a program.
	Args func(program string) string
	// Admin is of AdminTLS.
	Admin *tls.Config
	Found bool // the programs were there before the lab
}

// The ports and files of programs that kubeadm sets up.
const (
	controllersPort = 10257
	schedulerPort   = 10259
	kubeletPort     = 10248
	RuntimePort     = 10247
	ProxyPort       = 10256
	ManifestDir     = "/etc/kubernetes/manifests"
)

// foundRuntimeConfig is the configuration file of a container runtime that the lab did not
// start.
const foundRuntimeConfig = "/etc/containerd/config.toml"

// alive is the path that a program answers as soon as it serves.
var alive = map[string]string{
	lab.ProgramAPIServer: "/livez/ping", // it answers that without etcd too
	lab.ProgramRuntime:   "/v1/metrics",
}

// AddProcesses gives a node its programs beside etcd, which it has already. service returns
// the service of one.
func AddProcesses(spec lab.Spec, m *lab.Node, programs []string, at Place, service func(program string) lab.Service) {
	port := at.Port
	for _, program := range programs {
		switch program {
		case lab.ProgramEtcd:
			continue
		case lab.ProgramGateway:
			m.Gateway = &lab.Process{Service: service(program), Node: m, Name: program, Config: at.Args(program)}
			m.Etcd.Service = &memberService{m.Etcd.Service, m}
			continue
		}
		p := &lab.Process{Service: service(program), Node: m, Name: program, Alive: alive[program], Config: at.Args(program)}
		if p.Alive == "" {
			p.Alive = "/healthz"
		}
		listen := func(scheme, address string, port int) {
			p.URLs = append(p.URLs, scheme+"://"+net.JoinHostPort(address, strconv.Itoa(port)))
		}
		switch {
		case program == lab.ProgramKeepalived:
			p.Alive = "" // it has no port
		case program == lab.ProgramKubelet:
			listen("http", "127.0.0.1", kubeletPort)
			p.Config = KubeletConfig
		case program == lab.ProgramRuntime && at.Found:
			p.Alive, p.Config = "", foundRuntimeConfig // it may have no port
		case program == lab.ProgramRuntime:
			listen("http", "127.0.0.1", RuntimePort)
		case program == lab.ProgramProxy:
			listen("http", "127.0.0.1", ProxyPort)
		case spec.Kube.HasPods() && program != lab.ProgramAPIServer && program != spec.Kube.Balancer:
			listen("https", "127.0.0.1", map[string]int{lab.ProgramControllers: controllersPort, lab.ProgramScheduler: schedulerPort}[program])
			p.TLS = &tls.Config{InsecureSkipVerify: true} // it signs for itself, and is asked on its own host
			p.Config = ManifestPath(program)
		case program == spec.Kube.Balancer:
			listen("http", at.Inner, port+1)
			listen("https", at.Public, port)
		default:
			listen("https", at.Inner, port)
			if program == lab.ProgramAPIServer && at.Inner != at.Public {
				listen("https", at.Public, port)
			}
			if p.TLS = at.Admin; spec.Kube.HasPods() {
				p.Config = ManifestPath(program)
			}
			port++
		}
		m.Others = append(m.Others, p)
	}
}

// Servers lists the API servers of a lab.
func Servers(c *lab.Cluster) []*lab.Process { return FindProcesses(c, lab.ProgramAPIServer) }

// FindProcesses lists all processes of a program.
func FindProcesses(c *lab.Cluster, program string) []*lab.Process {
	var out []*lab.Process
	for _, m := range c.AllNodes() {
		for _, p := range m.Others {
			if p.Name == program {
				out = append(out, p)
			}
		}
	}
	return out
}

// SelectServers finds the API servers on the nodes of a selector; an empty one
// means all that the lab has.
func SelectServers(c *lab.Cluster, t lab.Selector) ([]*lab.Process, error) {
	if len(t.Names) == 0 {
		all := Servers(c)
		if len(all) == 0 {
			return nil, lab.Errorf("this lab has no API server: set `%s` in `cluster`, or --control-planes 1",
				lab.Etcdrill("up", "--control-planes=1").InDrills("kubernetes: {control-planes: 1}"))
		}
		return all, nil
	}
	return etcd.SelectProcesses(c, t, lab.ProgramAPIServer)
}

// PublicURL is where clients outside of the hosts reach an API server or a balancer.
func PublicURL(p *lab.Process) string { return p.URLs[len(p.URLs)-1] }

// WithControlPlanes lists the nodes with an etcd, and then the control planes without one.
func WithControlPlanes(c *lab.Cluster) []*lab.Node {
	return slices.Concat(c.Nodes, slices.DeleteFunc(slices.Clone(c.Others), func(m *lab.Node) bool { return !IsControlPlane(m) }))
}

// IsControlPlane tells whether a node has an API server.
func IsControlPlane(m *lab.Node) bool {
	return slices.ContainsFunc(m.Others, func(p *lab.Process) bool { return p.Name == lab.ProgramAPIServer })
}

// IsBalancer tells whether a program is a balancer, or keeps the address of one.
func IsBalancer(program string) bool {
	return slices.Contains([]string{lab.ProgramHAProxy, lab.ProgramNginx, lab.ProgramEnvoy, lab.ProgramKeepalived}, program)
}
