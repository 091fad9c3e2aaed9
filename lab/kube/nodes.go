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
	"path"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// KubeletPort is where other hosts reach a kubelet.
const KubeletPort = "10250"

// ReadNodes reads from a snapshot which nodes the cluster had, with their addresses. Encrypted nodes have none.
func (s *Saved) ReadNodes(snapshot string) (map[string][]string, error) {
	prefix := path.Join("/", cmp.Or(s.flags["etcd-prefix"], "registry"), "minions") + "/"
	records, err := datadir.ReadRecords(snapshot, prefix)
	out := map[string][]string{}
	for key, r := range records {
		out[strings.TrimPrefix(key, prefix)] = parseNodeAddresses(r.Value)
	}
	return out, err
}

// nodeAddresses is a node as JSON, as far as it has addresses.
type nodeAddresses struct {
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Status struct{ Addresses []struct{ Address string } }
}

// list leaves out the names of the node.
func (n nodeAddresses) list() (out []string) {
	for _, a := range n.Status.Addresses {
		if net.ParseIP(a.Address) != nil {
			out = append(out, a.Address)
		}
	}
	return out
}

// parseNodeAddresses reads a node as it is in etcd.
func parseNodeAddresses(data []byte) []string {
	var n nodeAddresses
	stored, found := bytes.CutPrefix(data, protoMagic)
	if !found {
		if json.Unmarshal(data, &n) != nil {
			return nil
		}
		return n.list()
	}
	fields := [][]byte{stored}
	for _, number := range []protowire.Number{2, 3, 5, 2} { // the object, its status, its addresses, their values
		var inner [][]byte
		for _, f := range fields {
			inner = append(inner, findFields(f, number)...)
		}
		fields = inner
	}
	for _, f := range fields {
		n.Status.Addresses = append(n.Status.Addresses, struct{ Address string }{string(f)})
	}
	return n.list()
}

func nodePath(name string) string { return "/api/v1/nodes/" + url.PathEscape(name) }

// RegisterNode tells Kubernetes of a new node, with what kubeadm has noted on an old one. A control plane also gets
// the labels and taints of that one, except those about its machine. It may be called again.
func RegisterNode(ctx context.Context, server *lab.Process, name, like string, controls bool) error {
	var old struct {
		Metadata struct{ Labels, Annotations map[string]string }
		Spec     struct{ Taints []object }
	}
	if err := getObject(ctx, server, nodePath(like), &old); err != nil && !IsNotFound(err) {
		return err
	}
	notes, labels := map[string]string{}, map[string]string{"node-role.kubernetes.io/control-plane": ""}
	for key, value := range old.Metadata.Annotations {
		if strings.HasPrefix(key, "kubeadm.") {
			notes[key] = value
		}
	}
	node := object{"metadata": object{"name": name, "annotations": notes}}
	if controls {
		maps.Copy(labels, old.Metadata.Labels)
		maps.DeleteFunc(labels, func(key, _ string) bool { return isOfMachine(key) })
		taints := slices.DeleteFunc(old.Spec.Taints, func(t object) bool { return isOfMachine(fmt.Sprint(t["key"])) })
		node = object{"metadata": object{"name": name, "annotations": notes, "labels": labels}, "spec": object{"taints": taints}}
	}
	return lab.Until(ctx, "Kubernetes to take node "+name, func(ctx context.Context) error { // its kubelet may be faster
		if err := merge(ctx, server, nodePath(name), node); !IsNotFound(err) {
			return err
		}
		data, err := json.Marshal(node)
		if err == nil {
			_, err = request(ctx, server, http.MethodPost, "/api/v1/nodes", "application/json", string(data))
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
	paths := []string{nodePath(name)}
	for _, p := range pods {
		paths = append(paths, podPath(p.Name)+"?gracePeriodSeconds=0")
	}
	for _, p := range paths {
		if _, err := request(ctx, server, http.MethodDelete, p, "", ""); err != nil && !IsNotFound(err) {
			return err
		}
	}
	return nil
}

// WaitForKubelets waits until all kubelets work, and their nodes are Ready. Ready alone proves nothing, because it
// may be stored from before. An open connection may also use a way that new ones don't have.
func WaitForKubelets(ctx context.Context, c *lab.Cluster) error {
	err := lab.Each(PodNodes(c), func(_ int, m *lab.Node) error {
		config, err := lab.ReadFile(ctx, m.Host, kubeletKubeconfig)
		if err != nil {
			return err
		}
		way := &lab.Process{Node: m, Name: lab.ProgramKubelet, URLs: []string{"https://" + readServer(config)}, TLS: Servers(c)[0].TLS}
		if err := waitForRenewal(ctx, way, "kube-node-lease", NodeName(m)); err != nil {
			return fmt.Errorf("the kubelet of %s does not work with the API at %s. Lead that to the control planes: %w", m.Name, way.URLs[0], err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return WaitAllReady(ctx, c)
}
