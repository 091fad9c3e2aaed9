package kube

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// KubeletPort is where other hosts reach a kubelet.
const KubeletPort = "10250"

// NodeAddresses is a node as JSON, as far as it has addresses.
type NodeAddresses struct {
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Status struct{ Addresses []struct{ Address string } }
}

// List leaves out the names of the node.
func (n NodeAddresses) List() (out []string) {
	for _, a := range n.Status.Addresses {
		if net.ParseIP(a.Address) != nil {
			out = append(out, a.Address)
		}
	}
	return out
}

// ParseNodeAddresses reads a node as it is in etcd.
func ParseNodeAddresses(data []byte) []string {
	var n NodeAddresses
	stored, found := bytes.CutPrefix(data, ProtoMagic)
	if !found {
		if json.Unmarshal(data, &n) != nil {
			return nil
		}
		return n.List()
	}
	status := descend(stored, 2, 3) // of the object in the envelope
	for _, entry := range findFields(status, 5) {
		n.Status.Addresses = append(n.Status.Addresses, struct{ Address string }{string(descend(entry, 2))})
	}
	return n.List()
}

func NodePath(name string) string { return "/api/v1/nodes/" + url.PathEscape(name) }

// RegisterNode tells Kubernetes of a new node, with what kubeadm has noted on an old one. A control plane also gets
// the labels and taints of that one, except those about its machine. It may be called again.
func RegisterNode(ctx context.Context, server *lab.Process, name, like string, controls bool) error {
	var old struct {
		Metadata struct{ Labels, Annotations map[string]string }
		Spec     struct{ Taints []Object }
	}
	if err := GetObject(ctx, server, NodePath(like), &old); err != nil && !IsNotFound(err) {
		return err
	}
	notes, labels := map[string]string{}, map[string]string{"node-role.kubernetes.io/control-plane": ""}
	for key, value := range old.Metadata.Annotations {
		if strings.HasPrefix(key, "kubeadm.") {
			notes[key] = value
		}
	}
	node := Object{"metadata": Object{"name": name, "annotations": notes}}
	if controls {
		maps.Copy(labels, old.Metadata.Labels)
		maps.DeleteFunc(labels, func(key, _ string) bool { return isOfMachine(key) })
		taints := slices.DeleteFunc(old.Spec.Taints, func(t Object) bool { return isOfMachine(fmt.Sprint(t["key"])) })
		node = Object{"metadata": Object{"name": name, "annotations": notes, "labels": labels}, "spec": Object{"taints": taints}}
	}
	return lab.Until(ctx, "Kubernetes to take node "+name, func(ctx context.Context) error { // its kubelet may be faster
		if err := MergeObject(ctx, server, NodePath(name), node); !IsNotFound(err) {
			return err
		}
		data, err := json.Marshal(node)
		if err == nil {
			_, err = Request(ctx, server, http.MethodPost, "/api/v1/nodes", "application/json", string(data))
		}
		return err
	})
}

// isOfMachine tells whether Kubernetes sets a label or a taint by itself, from what a machine is or does.
func isOfMachine(key string) bool {
	return strings.Contains(key, "kubernetes.io/") && !strings.HasPrefix(key, "node-role.") && key != "node.kubernetes.io/exclude-from-external-load-balancers"
}

// DeleteNode deletes a node whose machine is gone, and its Pods, so that they start elsewhere at once. It may be
// called again.
func DeleteNode(ctx context.Context, c *lab.Cluster, server *lab.Process, name string) error {
	pods, err := ListPods(ctx, c, server, "fieldSelector", "spec.nodeName="+name)
	if err != nil {
		return err
	}
	paths := []string{NodePath(name)}
	for _, p := range pods {
		paths = append(paths, podPath(p.Name)+"?gracePeriodSeconds=0")
	}
	for _, p := range paths {
		if _, err := Request(ctx, server, http.MethodDelete, p, "", ""); err != nil && !IsNotFound(err) {
			return err
		}
	}
	return nil
}

// WaitForKubelets waits until all kubelets work, and their nodes are Ready. Ready alone proves nothing, because it
// may be stored from before. An open connection may also use a way that new ones don't have.
func WaitForKubelets(ctx context.Context, c *lab.Cluster) error {
	err := lab.Each(PodNodes(c), func(_ int, m *lab.Node) error {
		config, err := lab.ReadFile(ctx, m.Host, KubeletKubeconfig)
		if err != nil {
			return err
		}
		way := &lab.Process{Node: m, Name: lab.ProgramKubelet, URLs: []string{"https://" + ReadServer(config)}, TLS: Servers(c)[0].TLS}
		if err := waitForRenewal(ctx, way, "kube-node-lease", NodeName(m)); err != nil {
			return fmt.Errorf("the kubelet of %s does not work with the API at %s. Point that address at the control planes: %w", m.Name, way.URLs[0], err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return WaitAllReady(ctx, c)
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
	answer, err := Request(ctx, server, http.MethodGet, "/api/v1/nodes", "", "")
	if err != nil {
		return nil, err
	}
	var list struct {
		Items []struct {
			Metadata struct{ Name string }
			Status   struct{ Conditions []Condition }
		}
	}
	if err := json.Unmarshal([]byte(answer), &list); err != nil {
		return nil, err
	}
	out := map[string]bool{}
	for _, n := range list.Items {
		out[nameInLab(c, n.Metadata.Name)] = IsReady(n.Status.Conditions)
	}
	return out, nil
}

// PodNodes lists the nodes that run Pods.
func PodNodes(c *lab.Cluster) []*lab.Node {
	var out []*lab.Node
	for _, p := range FindProcesses(c, lab.ProgramKubelet) {
		out = append(out, p.Node)
	}
	return out
}

// CheckOwnNodes refuses labs whose nodes etcdrill has not set up with kubeadm.
func CheckOwnNodes(c *lab.Cluster) error {
	nodes := PodNodes(c)
	if len(nodes) == 0 {
		return lab.Failf("this lab has no nodes set up by kubeadm. Start a lab with --workers 1 or --kubeadm to get them")
	}
	if p, err := nodes[0].Process(lab.ProgramRuntime); err != nil || p.Config == foundRuntimeConfig {
		return lab.Failf("this Kubernetes cluster was not set up by etcdrill. Use its own tools to upgrade it")
	}
	return nil
}
