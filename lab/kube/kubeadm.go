package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/pki"
)

// The files that kubeadm uses on a host.
const (
	kubeadmDir    = "/etc/kubernetes"
	kubeadmPKI    = kubeadmDir + "/pki"
	kubeletConfig = kubeletDir + "/config.yaml"
)

// deployPods sets up a cluster with kubeadm: the first control plane, then all other
// nodes side by side. They can join at the same time because the lab gives them the
// authorities beforehand, and because etcd is there already. It may run beside
// etcd.Deploy, see deployServers.
func deployPods(ctx context.Context, c *lab.Cluster, etcdCA *pki.PKI) error {
	ca, err := pki.Load(filepath.Join(c.Dir, Dir))
	if err != nil {
		return err
	}
	if err := WriteConfig(c); err != nil {
		return err
	}
	shared, err := newSharedFiles(ca, etcdCA)
	if err != nil {
		return err
	}
	if encryption, err := newEncryptionFor(c); err != nil {
		return err
	} else if encryption != nil {
		shared[encryptionFile] = encryption
	}
	nodes := PodNodes(c)
	isSpare := func(m *lab.Node) bool { return slices.Contains(c.Nodes[c.Spec.Members:], m) }
	hosts := make([]found, len(nodes))
	err = lab.Each(nodes, func(i int, m *lab.Node) error {
		p, err := m.Process(lab.ProgramKubelet)
		if err != nil {
			return err
		}
		bin := path.Join(m.Host.Dir(), "bin")
		if hosts[i], err = inspect(ctx, m, bin); err != nil {
			return err
		}
		if IsControlPlane(m) && !isSpare(m) {
			for file, data := range shared {
				if err := lab.WriteFile(ctx, m.Host, path.Join(kubeadmPKI, file), 0o600, data); err != nil {
					return err
				}
			}
		}
		if err := startRuntime(ctx, c, i, bin, hosts[i]); err != nil {
			return fmt.Errorf("container runtime of %s: %w", m.Name, err)
		}
		if isSpare(m) {
			return nil
		}
		return p.Start(ctx) // it waits for its configuration
	})
	if err != nil {
		return err
	}
	return joinNodes(ctx, c.Only(func(m *lab.Node) bool { return !isSpare(m) }), ca, hosts[0])
}

// joinNodes runs kubeadm on nodes whose kubelets wait for it.
func joinNodes(ctx context.Context, c *lab.Cluster, ca *pki.PKI, first found) error {
	nodes := PodNodes(c)
	authority, admin, err := pki.ReadFound(filepath.Join(c.Dir, Dir))
	if err != nil {
		return err
	}
	config, err := newConfig(map[string]string{"join": "https://" + findEntrance(c)}, "join", authority, admin)
	if err != nil {
		return err
	}
	err = lab.Each(nodes[1:], func(_ int, m *lab.Node) error {
		return lab.WriteFile(ctx, m.Host, path.Join(m.Host.Dir(), joinFile), 0o600, config)
	})
	if err != nil {
		return err
	}
	if err := runKubeadm(ctx, nodes[0], "", []string{"init"}, newInitConfig(c, first), "--skip-token-print"); err != nil {
		return err
	}
	err = lab.Each(nodes, func(i int, m *lab.Node) error {
		if i > 0 {
			if err := runKubeadm(ctx, m, "", []string{"join"}, newJoinConfig(c, m)); err != nil {
				return err
			}
		}
		if err := startProxy(ctx, c, m, ca); err != nil || !IsControlPlane(m) {
			return err
		}
		p, err := m.Process(lab.ProgramAPIServer)
		if err != nil {
			return err
		}
		return WaitReady(ctx, p)
	})
	if err != nil {
		return err
	}
	return WaitAllReady(ctx, c)
}

// startProxy starts the program that makes the addresses of services work on a node. It
// runs on the host, because it needs the iptables of the host.
func startProxy(ctx context.Context, c *lab.Cluster, m *lab.Node, ca *pki.PKI) error {
	p, err := m.Process(lab.ProgramProxy)
	if err != nil {
		return err
	}
	user, err := ca.Sign(pki.Request{Name: "system:kube-proxy", Client: true})
	if err != nil {
		return err
	}
	flags := Flags{"kubeconfig": ConfigPath(p), "hostname-override": m.Name, "healthz-bind-address": fmt.Sprintf("127.0.0.1:%d", proxyPort),
		"conntrack-max-per-core": "0", "conntrack-tcp-timeout-established": "0", "conntrack-tcp-timeout-close-wait": "0"} // 0: leave what the kernel has
	return startClient(ctx, p, "https://"+findEntrance(c), ca, user, flags)
}

// WaitAllReady waits until Kubernetes can use all nodes that run Pods.
func WaitAllReady(ctx context.Context, c *lab.Cluster) error {
	return lab.Until(ctx, "all nodes to be Ready", func(ctx context.Context) error {
		p, err := FindReady(ctx, c)
		if err != nil {
			return err
		}
		ready, err := ListNodes(ctx, c, p)
		if err != nil {
			return err
		}
		for _, m := range PodNodes(c) {
			if !ready[m.Name] {
				return fmt.Errorf("%s is not Ready", m.Name)
			}
		}
		return nil
	})
}

// nameInLab is the name that a node of Kubernetes has in a lab.
func nameInLab(c *lab.Cluster, name string) string {
	for _, m := range c.AllNodes() {
		if m.KubeName == name && name != "" {
			return m.Name
		}
	}
	return name
}

// NameOf is the name that an object has in Kubernetes: a node may have another one in the lab.
func NameOf(c *lab.Cluster, kind, name string) string {
	if m, err := c.Node(name); err == nil && strings.EqualFold(strings.TrimSuffix(kind, "s"), "node") {
		return NodeName(m)
	}
	return name
}

// NodeName is the name that a node has in Kubernetes.
func NodeName(m *lab.Node) string { return cmp.Or(m.KubeName, m.Name) }

// ListNodes tells which nodes Kubernetes has, and whether they are Ready.
func ListNodes(ctx context.Context, c *lab.Cluster, server *lab.Process) (map[string]bool, error) {
	answer, err := request(ctx, server, http.MethodGet, "/api/v1/nodes", "", "")
	if err != nil {
		return nil, err
	}
	var list struct {
		Items []struct {
			Metadata struct{ Name string }
			Status   struct {
				Conditions []struct{ Type, Status string }
			}
		}
	}
	if err := json.Unmarshal([]byte(answer), &list); err != nil {
		return nil, err
	}
	out := map[string]bool{}
	for _, n := range list.Items {
		name := nameInLab(c, n.Metadata.Name)
		out[name] = false
		for _, c := range n.Status.Conditions {
			if c.Type == "Ready" {
				out[name] = c.Status == "True"
			}
		}
	}
	return out, nil
}

// validity of the authority of a lab's aggregated API servers: no lab lives that long.
const validity = 365 * 24 * time.Hour

// joinFile is the kubeconfig by which a node finds the cluster that it joins.
const joinFile = "join.conf"

// newSharedFiles are those below kubeadmPKI that are the same on all control planes.
func newSharedFiles(ca, etcdCA *pki.PKI) (map[string][]byte, error) {
	out := map[string][]byte{}
	front, err := pki.New(validity)
	if err != nil {
		return nil, err
	}
	for name, pki := range map[string]*pki.PKI{"ca": ca, "front-proxy-ca": front} {
		pair, err := pki.Pair()
		if err != nil {
			return nil, err
		}
		out[name+".crt"], out[name+".key"] = pair.Cert, pair.Key
	}
	accounts, err := ca.Sign(pki.Request{Name: accountsPair})
	if err != nil {
		return nil, err
	}
	out["sa.pub"], out["sa.key"] = accounts.Cert, accounts.Key
	if etcdCA != nil {
		client, err := etcdCA.IssueClient(etcdPair)
		if err != nil {
			return nil, err
		}
		out["etcd/ca.crt"], out[etcdPair+".crt"], out[etcdPair+".key"] = etcdCA.CA(), client.Cert, client.Key
	}
	return out, nil
}

type object = map[string]any

const kubeadmAPI = "kubeadm.k8s.io/v1beta4"

// newInitConfig is what `kubeadm init` is told.
func newInitConfig(c *lab.Cluster, f found) []any {
	first := PodNodes(c)[0]
	var names []string
	for _, m := range c.AllNodes() {
		names = append(names, slices.Compact([]string{m.Host.Addr(), m.FirstAddr()})...)
	}
	if ip := c.Spec.Kube.VirtualIP; ip != "" {
		names = append(names, ip)
	}
	flags := addedFlags(c, first)
	var args []object
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		args = append(args, object{"name": name, "value": flags[name]})
	}
	external := object{"endpoints": findMembers(c, first)} // the same for all, also if each has its own
	if c.TLS != nil {
		external["caFile"], external["certFile"], external["keyFile"] = kubeadmPKI+"/etcd/ca.crt", kubeadmPKI+"/"+etcdPair+".crt", kubeadmPKI+"/"+etcdPair+".key"
	}
	driver := "cgroupfs"
	if f.cgroups2 {
		driver = "systemd"
	}
	return []any{
		object{"apiVersion": kubeadmAPI, "kind": "InitConfiguration", "localAPIEndpoint": newEndpoint(first), "nodeRegistration": newRegistration(c, first), "timeouts": newTimeouts()},
		object{"apiVersion": kubeadmAPI, "kind": "ClusterConfiguration", "clusterName": c.ID, "controlPlaneEndpoint": findEntrance(c),
			"encryptionAlgorithm": "ECDSA-P256",
			"etcd":                object{"external": external},
			"networking":          object{"serviceSubnet": serviceSubnet},
			"dns":                 object{"disabled": true}, // its image can't be made here
			"proxy":               object{"disabled": true}, // it runs on the hosts, see startProxy
			"apiServer":           object{"certSANs": append(names, "127.0.0.1", "localhost"), "extraArgs": args},
		},
		object{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "cgroupDriver": driver,
			"failCgroupV1": false, "failSwapOn": false, "nodeStatusUpdateFrequency": "2s", "featureGates": object{"KubeletInUserNamespace": true}, // containers may not change the kernel
			// A full disk of this machine is no reason to delete images that can't be pulled.
			"imageGCHighThresholdPercent": 100, "evictionHard": object{"nodefs.available": "0%", "nodefs.inodesFree": "0%", "imagefs.available": "0%"},
		},
	}
}

// newJoinConfig is what `kubeadm join` is told.
func newJoinConfig(c *lab.Cluster, m *lab.Node) []any {
	config := object{"apiVersion": kubeadmAPI, "kind": "JoinConfiguration", "nodeRegistration": newRegistration(c, m), "timeouts": newTimeouts(),
		"discovery": object{"file": object{"kubeConfigPath": path.Join(m.Host.Dir(), joinFile)}}}
	if IsControlPlane(m) {
		config["controlPlane"] = object{"localAPIEndpoint": newEndpoint(m)}
	}
	return []any{config}
}

// newTimeouts are longer than those of kubeadm, for busy machines. The deadline of the lab
// ends it in any case.
func newTimeouts() object { return object{"kubernetesAPICall": "4m"} }

func newEndpoint(m *lab.Node) object {
	return object{"advertiseAddress": m.FirstAddr(), "bindPort": apiPort}
}

// ignoredErrors are about hosts that are small, or containers.
var ignoredErrors = []string{"SystemVerification", "Swap", "NumCPU", "Mem"}

// newRegistration says what kind of node it is. Control planes run other Pods only if
// there is no worker.
func newRegistration(c *lab.Cluster, m *lab.Node) object {
	out := object{"name": m.Name, "criSocket": "unix://" + Runtime, "imagePullPolicy": "Never",
		"kubeletExtraArgs":      []object{{"name": "node-ip", "value": m.FirstAddr()}},
		"ignorePreflightErrors": ignoredErrors}
	if c.Spec.Kube.Workers == 0 {
		out["taints"] = []any{}
	}
	return out
}

const (
	apiPort       = 6443 // of an API server that kubeadm sets up
	serviceSubnet = "10.96.0.0/16"
)

// findEntrance is the address at which nodes and clients find the control plane.
func findEntrance(c *lab.Cluster) string {
	p := Servers(c)[0]
	if b := findProcesses(c, c.Spec.Kube.Balancer); len(b) > 0 {
		p = b[0]
	}
	address := strings.TrimPrefix(publicURL(p), "https://")
	ip := c.Spec.Kube.VirtualIP
	if c.Spec.Kube.Balancer == "" {
		ip = p.Node.Leased
	}
	if ip != "" {
		_, port, _ := net.SplitHostPort(address)
		return net.JoinHostPort(ip, port)
	}
	return address
}

// runKubeadm runs kubeadm on a node, with some words as its command. It is the one in dir, or
// that of the node. config has the documents of its configuration.
func runKubeadm(ctx context.Context, m *lab.Node, dir string, words []string, config []any, more ...string) error {
	var text []string
	for _, document := range config {
		data, err := yaml.Marshal(document)
		if err != nil {
			return err
		}
		text = append(text, string(data))
	}
	bin := path.Join(m.Host.Dir(), "bin")
	file := path.Join(m.Host.Dir(), "kubeadm.yaml")
	if err := lab.WriteFile(ctx, m.Host, file, 0o600, []byte(strings.Join(text, "---\n"))); err != nil {
		return err
	}
	argv := slices.Concat([]string{path.Join(cmp.Or(dir, bin), "kubeadm")}, words, []string{"--config", file}, more)
	_, err := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: argv, Env: []string{searchFirst(bin)}})
	if exit := (*lab.ExitError)(nil); errors.As(err, &exit) {
		return fmt.Errorf("kubeadm %s on %s: %s", strings.Join(words, " "), m.Name, FindReason(exit.Text()))
	}
	return err
}

// searchFirst is the variable by which a program finds others in a directory of a host first.
func searchFirst(dir string) string {
	return "PATH=" + dir + ":/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
}

// FindReason finds what kubeadm says about a failure in all that it printed.
func FindReason(text string) string {
	if at := strings.LastIndex(text, "\nerror: "); at >= 0 { // warnings contain the word too
		text, _, _ = strings.Cut(text[at+1:], "\n\n")
		text, _, _ = strings.Cut(text, "\nk8s.io/kubernetes/") // the stack, which it prints with -v
		return text
	}
	return text[max(0, len(text)-1000):]
}
