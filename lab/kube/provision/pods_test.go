package provision

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

func TestInspect(t *testing.T) {
	for _, c := range []struct {
		text string
		code int
		want found
		says string
	}{
		{"/usr/lib/cni\n/opt/kube\n2\n", 0, found{"/usr/lib/cni", "/opt/kube", true}, ""},
		{"/opt/cni/bin\n/opt/kube\n1\n", 0, found{"/opt/cni/bin", "/opt/kube", false}, ""},
		{"it has no containerd CNI-plugins\n", 41, found{}, "m1 can't run Pods: it has no containerd CNI-plugins. Install it with `apt-get install containerd"},
		{"/var/lib/kubelet is in use\n", 42, found{}, "m1 has another Kubernetes installation: /var/lib/kubelet is in use"},
		{"", 0, found{}, "expected three lines"},
	} {
		h := &ruletest.Host{Prints: map[string]string{"kubeadm": c.text}}
		if c.code != 0 {
			h.Broken = &lab.ExitError{Code: c.code, Output: lab.Output{Stderr: []byte(c.text)}}
		}
		got, err := inspect(t.Context(), &lab.Node{Name: "m1", Host: h}, "/lab/bin")
		if got != c.want || c.says == "" && err != nil || c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%q: %+v, %v, want %+v, %q", c.text, got, err, c.want, c.says)
		}
	}
}

// The archive is one that a runtime can import: each image names its configuration and
// its layer, and the layer has the program that the image starts.
func TestImages(t *testing.T) {
	names := []string{"registry.k8s.io/kube-apiserver:v1.37.0", kube.PauseImage}
	archive, err := NewImages(names, []byte("pause"), "arm64", kube.ProgramsDir)
	if err != nil {
		t.Fatal(err)
	}
	files := unpackAll(t, archive)
	var manifest []struct {
		Config           string
		RepoTags, Layers []string
	}
	if err := json.Unmarshal(files["manifest.json"], &manifest); err != nil || len(manifest) != len(names) {
		t.Fatalf("manifest: %s, %v", files["manifest.json"], err)
	}
	for i, m := range manifest {
		var config struct {
			Architecture string
			Config       struct{ Entrypoint []string }
		}
		if err := json.Unmarshal(files[m.Config], &config); err != nil || config.Architecture != "arm64" || m.RepoTags[0] != names[i] {
			t.Errorf("image %d: %+v, %+v, %v", i, m, config, err)
		}
		layer := unpackAll(t, files[m.Layers[0]])
		if string(layer["pause"]) != "pause" || layer["bin/"+lab.ProgramAPIServer] == nil {
			t.Errorf("layer of %s: %q", names[i], layer)
		}
		if isPause := names[i] == kube.PauseImage; isPause != (len(config.Config.Entrypoint) > 0) {
			t.Errorf("%s starts %q", names[i], config.Config.Entrypoint)
		}
	}
}

func unpackAll(t *testing.T, archive []byte) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		files[h.Name] = append([]byte{}, data...)
	}
}

// API servers use the member of their own node, or all members.
func TestKubeadmConfig(t *testing.T) {
	newLab := func(k lab.Kubernetes) *lab.Cluster {
		spec := lab.Spec{Members: 3, Kube: k}
		c := &lab.Cluster{Spec: spec}
		for _, n := range spec.PlanNodes() {
			m := &lab.Node{Name: n.Name, Host: &ruletest.Host{}}
			place := kube.Place{Inner: "127.0.0.1", Public: "192.0.2.1", Port: apiPort, Args: func(program string) string { return "/lab/" + program }}
			kube.AddProcesses(spec, m, n.Programs, place, func(string) lab.Service { return nil })
			if n.HasEtcd() {
				m.Etcd = lab.Etcd{Service: idleService{}, LocalURL: "https://192.0.2.1:2382", ClientURL: "https://" + n.Name + ":2379"}
				c.Nodes = append(c.Nodes, m)
			} else {
				c.Others = append(c.Others, m)
			}
		}
		return c
	}
	for _, x := range []struct {
		about    lab.Kubernetes
		members  string
		entrance string
		taints   bool
	}{
		{lab.Kubernetes{ControlPlanes: 1, Kubeadm: true}, "https://127.0.0.1:2382", "192.0.2.1:6443", false},
		{lab.Kubernetes{ControlPlanes: 3, Workers: 1}, "https://127.0.0.1:2382", "192.0.2.1:6443", true},
		{lab.Kubernetes{ControlPlanes: 2, Workers: 1, ExternalEtcd: true}, "https://m1:2379,https://m2:2379,https://m3:2379", "192.0.2.1:6443", true},
		{lab.Kubernetes{ControlPlanes: 2, Workers: 1, Balancer: lab.ProgramHAProxy, VirtualIP: "192.0.2.9"}, "https://127.0.0.1:2382", "192.0.2.9:6443", true},
	} {
		c := newLab(x.about)
		cluster := newInitConfig(c, found{})[1].(kube.Object)
		external := cluster["etcd"].(kube.Object)["external"].(kube.Object)
		if got := strings.Join(external["endpoints"].([]string), ","); got != x.members || cluster["controlPlaneEndpoint"] != x.entrance {
			t.Errorf("%+v: etcd %s, entrance %v, want %s and %s", x.about, got, cluster["controlPlaneEndpoint"], x.members, x.entrance)
		}
		if _, none := newRegistration(c, kube.PodNodes(c)[0])["taints"]; none == x.taints {
			t.Errorf("%+v: control planes run Pods: %v", x.about, none)
		}
		for _, m := range kube.PodNodes(c) {
			config := newJoinConfig(c, m)[0].(kube.Object)
			if _, joins := config["controlPlane"]; joins != kube.IsControlPlane(m) {
				t.Errorf("%+v: %s joins as a control plane: %v", x.about, m.Name, joins)
			}
		}
	}
}
