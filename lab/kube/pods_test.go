package kube

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// scripted is a host that answers commands with what a test says.
type scripted struct {
	host
	answer func(argv []string) (string, error)
}

func (s scripted) Run(_ context.Context, c lab.Cmd) (lab.Output, error) {
	text, err := s.answer(c.Argv)
	if exit := (*lab.ExitError)(nil); errors.As(err, &exit) {
		exit.Output = lab.Output{Stderr: []byte(text)}
	}
	return lab.Output{Stdout: []byte(text)}, err
}

func TestInspect(t *testing.T) {
	for _, c := range []struct {
		text string
		code int
		want found
		says string
	}{
		{"/usr/lib/cni\n/opt/kube\n2\n", 0, found{"/usr/lib/cni", "/opt/kube", true}, ""},
		{"/opt/cni/bin\n/opt/kube\n1\n", 0, found{"/opt/cni/bin", "/opt/kube", false}, ""},
		{"it has no containerd CNI-plugins\n", 41, found{}, "m1 can't run Pods: it has no containerd CNI-plugins. `apt-get install containerd"},
		{"/var/lib/kubelet is in use\n", 42, found{}, "m1 has another Kubernetes: /var/lib/kubelet is in use"},
		{"", 0, found{}, "expected three lines"},
	} {
		m := &lab.Node{Name: "m1", Host: scripted{answer: func([]string) (string, error) {
			if c.code != 0 {
				return c.text, &lab.ExitError{Host: "m1", Code: c.code}
			}
			return c.text, nil
		}}}
		got, err := inspect(t.Context(), m, "/lab/bin")
		if got != c.want || c.says == "" && err != nil || c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%q: %+v, %v, want %+v, %q", c.text, got, err, c.want, c.says)
		}
	}
}

// The archive is one that a runtime can import: each image names its configuration and
// its layer, and the layer has the program that the image starts.
func TestImages(t *testing.T) {
	names := []string{"registry.k8s.io/kube-apiserver:v1.37.0", pauseImage}
	archive, err := NewImages(names, []byte("pause"), "arm64", ProgramsDir)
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
		if isPause := names[i] == pauseImage; isPause != (len(config.Config.Entrypoint) > 0) {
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

// All but the annotation stays, in its order.
func TestAnnotateManifest(t *testing.T) {
	for _, c := range []struct{ manifest, want string }{
		{"apiVersion: v1\nkind: Pod\nmetadata:\n  annotations:\n    a: \"1\"\n  name: x\nspec: {}\n", "apiVersion: v1\nkind: Pod\nmetadata:\n  annotations:\n    a: \"1\"\n    b: \"2\"\n  name: x\nspec: {}\n"},
		{"kind: Pod\nmetadata:\n  annotations:\n    b: \"1\"\n", "kind: Pod\nmetadata:\n  annotations:\n    b: \"2\"\n"},
		{"kind: Pod\n", "kind: Pod\nmetadata:\n  annotations:\n    b: \"2\"\n"},
	} {
		if got, err := AnnotateManifest([]byte(c.manifest), "b", "2"); err != nil || string(got) != c.want {
			t.Errorf("%q: got %q, %v, want %q", c.manifest, got, err, c.want)
		}
	}
	if _, err := AnnotateManifest([]byte("kind: [\n"), "b", "2"); err == nil {
		t.Error("a manifest that can't be read was taken")
	}
}

func TestReadPodLog(t *testing.T) {
	h := scripted{answer: func([]string) (string, error) {
		return "2026-12-17T19:38:55.5Z stderr F E1217 19:38:55 \"it failed\"\n2026-12-17T19:38:55.6Z stdout P half \n19:38 of a line\n", nil
	}}
	got, err := ReadPodLog(t.Context(), h, lab.ProgramAPIServer, 100)
	if want := "E1217 19:38:55 \"it failed\"\nhalf \n19:38 of a line\n"; err != nil || string(got) != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

// API servers use the member of their own node, or all members.
func TestKubeadmConfig(t *testing.T) {
	newLab := func(k lab.Kubernetes) *lab.Cluster {
		spec := lab.Spec{Members: 3, Kube: k}
		c := &lab.Cluster{Spec: spec}
		for _, n := range spec.PlanNodes() {
			m := &lab.Node{Name: n.Name, Host: host{}}
			place := Place{Inner: "127.0.0.1", Public: "192.0.2.1", Port: apiPort, Args: func(program string) string { return "/lab/" + program }}
			AddProcesses(spec, m, n.Programs, place, func(string) lab.Service { return nil })
			if n.HasEtcd() {
				m.Etcd = lab.Etcd{Service: noService{}, LocalURL: "https://192.0.2.1:2382", ClientURL: "https://" + n.Name + ":2379"}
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
		cluster := newInitConfig(c, found{})[1].(object)
		external := cluster["etcd"].(object)["external"].(object)
		if got := strings.Join(external["endpoints"].([]string), ","); got != x.members || cluster["controlPlaneEndpoint"] != x.entrance {
			t.Errorf("%+v: etcd %s, entrance %v, want %s and %s", x.about, got, cluster["controlPlaneEndpoint"], x.members, x.entrance)
		}
		if _, none := newRegistration(c, PodNodes(c)[0])["taints"]; none == x.taints {
			t.Errorf("%+v: control planes run Pods: %v", x.about, none)
		}
		for _, m := range PodNodes(c) {
			config := newJoinConfig(c, m)[0].(object)
			if _, joins := config["controlPlane"]; joins != IsControlPlane(m) {
				t.Errorf("%+v: %s joins as a control plane: %v", x.about, m.Name, joins)
			}
		}
	}
}
