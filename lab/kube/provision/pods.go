package provision

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// A node that runs Pods needs a container runtime, images and a network before kubeadm
// can use it. The lab brings all three, so that no registry is needed.
//
// All containers see the directory of the lab's Kubernetes programs. So the images of
// the control plane hold nothing but links into it: they are made within a moment, and
// the programs are the ones that the lab was given.

// PodCommands are the programs that a node with Pods needs. etcdrill brings them.
var PodCommands = []string{lab.ProgramAPIServer, lab.ProgramControllers, lab.ProgramScheduler, lab.ProgramProxy, lab.ProgramKubelet, "kubeadm", "kubectl"}

// hostPackages are what a host must have, and the Debian packages that bring it.
const hostPackages = "containerd runc containernetworking-plugins catatonit conntrack ethtool iptables iproute2 mount"

// inspectScript finds out what a host has. It prints the directories of the CNI plugins
// and of the Kubernetes programs, and the version of cgroups.
//
//	$1 a link to one of the programs
//
//go:embed inspect.sh
var inspectScript string

// found is what inspectScript has found.
type found struct {
	plugins  string // directory of the CNI plugins
	programs string // directory of the Kubernetes programs
	cgroups2 bool
}

func inspect(ctx context.Context, m *lab.Node, bin string) (found, error) {
	out, err := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", inspectScript, "sh", path.Join(bin, "kubeadm")}})
	if exit := (*lab.ExitError)(nil); errors.As(err, &exit) {
		switch exit.Code {
		case 41:
			return found{}, fmt.Errorf("%s can't run Pods: %s. Install it with `apt-get install %s`", m.Name, exit.Output.LastLine(), hostPackages)
		case 42:
			return found{}, fmt.Errorf("%s has another Kubernetes installation: %s. Use a different host, or run `kubeadm reset` on this one", m.Name, exit.Output.LastLine())
		}
	}
	if err != nil {
		return found{}, err
	}
	lines := strings.Fields(string(out.Stdout))
	if len(lines) != 3 {
		return found{}, fmt.Errorf("%s: expected three lines about the host: %q", m.Name, out.Stdout)
	}
	return found{lines[0], lines[1], lines[2] == "2"}, nil
}

// startRuntime starts the container runtime of a node and gives it the images of the
// control plane. i is the number of the node among those that run Pods.
func startRuntime(ctx context.Context, c *lab.Cluster, i int, bin string, f found) error {
	m := kube.PodNodes(c)[i]
	p, err := m.Process(lab.ProgramRuntime)
	if err != nil {
		return err
	}
	if err := writeRuntimeFiles(ctx, kube.PodNodes(c), i, p.Config, f); err != nil {
		return err
	}
	if err := p.Start(ctx); err != nil {
		return err
	}
	if err := kube.WaitAlive(ctx, p); err != nil {
		return err
	}
	return importImages(ctx, m, bin, kube.ProgramsDir)
}

// writeRuntimeFiles writes the configuration of the container runtime and its network on the i-th node.
func writeRuntimeFiles(ctx context.Context, nodes []*lab.Node, i int, config string, f found) error {
	m := nodes[i]
	spec, err := newContainerSpec(ctx, m.Host, f.programs)
	if err != nil {
		return err
	}
	dir := path.Dir(config)
	specFile := path.Join(dir, "container.json")
	files := map[string][]byte{
		specFile: spec,
		config: fmt.Appendf(nil, runtimeConfig, path.Join(dir, "containerd"), path.Dir(kube.Runtime), kube.Runtime,
			kube.RuntimePort, kube.PauseImage, f.plugins, path.Dir(kube.NetworkFile), specFile, f.cgroups2),
		kube.NetworkFile:           fmt.Appendf(nil, networkConfig, podSubnet(i)),
		path.Join(dir, routesFile): newRoutes(nodes, i),
	}
	for file, data := range files {
		if err := lab.WriteFile(ctx, m.Host, file, 0o600, data); err != nil {
			return err
		}
	}
	return nil
}

// runtimeConfig is that of containerd 1.6 and later.
const runtimeConfig = `version = 2
root = %q
state = %q
[grpc]
  address = %q
[metrics]
  address = "127.0.0.1:%d"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = %q
  restrict_oom_score_adj = true
  disable_apparmor = true
  tolerate_missing_hugetlb_controller = true
[plugins."io.containerd.grpc.v1.cri".cni]
  bin_dir = %q
  conf_dir = %q
[plugins."io.containerd.grpc.v1.cri".containerd]
  default_runtime_name = "runc"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
  base_runtime_spec = %q
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
  SystemdCgroup = %t
`

// networkConfig gives each node a range of addresses for its Pods.
const networkConfig = `{"cniVersion": "0.4.0", "name": "etcdrill", "plugins": [
  {"type": "bridge", "bridge": "cni0", "isGateway": true, "ipMasq": true, "hairpinMode": true,
   "ipam": {"type": "host-local", "ranges": [[{"subnet": %q}]], "routes": [{"dst": "0.0.0.0/0"}]}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
`

// podSubnet is the range of the i-th node that runs Pods.
func podSubnet(i int) string { return fmt.Sprintf("10.244.%d.0/24", i) }

// routesFile has the routes of a node, as `ip -batch` reads them. They are set again
// whenever the container runtime starts, because a host loses them when it boots.
const routesFile = "routes"

// newRoutes are those that lead from the i-th node to the Pods of all others.
func newRoutes(nodes []*lab.Node, i int) []byte {
	var out bytes.Buffer
	for k, other := range nodes {
		if k != i {
			fmt.Fprintf(&out, "route replace %s via %s proto %s\n", podSubnet(k), other.Host.Addr(), kube.RouteProtocol)
		}
	}
	return out.Bytes()
}

// newContainerSpec is what all containers of a host begin with: the default of
// containerd, and the Kubernetes programs.
func newContainerSpec(ctx context.Context, h lab.Host, programs string) ([]byte, error) {
	releases := path.Join(h.Dir(), "releases")
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", `mkdir -p "$1" && ctr oci spec`, "sh", releases}})
	if err != nil {
		return nil, err
	}
	var spec map[string]any
	if err := json.Unmarshal(out.Stdout, &spec); err != nil {
		return nil, fmt.Errorf("%s: ctr oci spec: %w", h.Name(), err)
	}
	if process, ok := spec["process"].(map[string]any); ok {
		delete(process, "rlimits") // 1024 open files are too few for an API server
	}
	mounts, _ := spec["mounts"].([]any)
	for to, from := range map[string]string{kube.ProgramsDir: programs, kube.ReleasesDir: releases} {
		mounts = append(mounts, kube.Object{"destination": to, "type": "bind", "source": from, "options": []string{"rbind", "ro"}})
	}
	spec["mounts"] = mounts
	return json.Marshal(spec)
}

// importImages gives the runtime the images that the kubeadm in a directory asks for.
// programs is where containers have the programs of that release.
func importImages(ctx context.Context, m *lab.Node, bin, programs string) error {
	out, err := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", `uname -m; command -v catatonit; "$1" config images list --kubernetes-version "$("$1" version -o short)"`, "sh", path.Join(bin, "kubeadm")}})
	if err != nil {
		return err
	}
	lines := strings.Fields(string(out.Stdout))
	if len(lines) < 3 {
		return fmt.Errorf("%s: expected the names of images: %q", m.Name, out.Stdout)
	}
	arch := lab.ParsePlatform("Linux " + lines[0]).Arch
	pause, err := lab.ReadFile(ctx, m.Host, lines[1])
	if err != nil {
		return err
	}
	archive, err := NewImages(append(lines[2:], kube.PauseImage), pause, arch, programs)
	if err != nil {
		return err
	}
	_, err = m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"ctr", "-a", kube.Runtime, "-n", "k8s.io", "images", "import", "-"}, Stdin: bytes.NewReader(archive)})
	return err
}

// NewImages makes an archive of images as `docker save` does. All have one layer: the
// program that keeps a Pod alive, and links to etcd and the programs of Kubernetes, which
// are in the directory programs.
func NewImages(names []string, pause []byte, arch, programs string) ([]byte, error) {
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	add := func(h tar.Header, data []byte) error {
		h.Size = int64(len(data))
		if err := w.WriteHeader(&h); err != nil {
			return err
		}
		_, err := w.Write(data)
		return err
	}
	var errs []error
	for _, dir := range []string{"bin/", "etc/", "tmp/", kube.ProgramsDir[1:] + "/", kube.ReleasesDir[1:] + "/"} {
		errs = append(errs, add(tar.Header{Name: dir, Typeflag: tar.TypeDir, Mode: 0o755}, nil))
	}
	errs = append(errs, add(tar.Header{Name: "pause", Typeflag: tar.TypeReg, Mode: 0o755}, pause))
	for _, program := range append([]string{lab.ProgramEtcd}, PodCommands...) {
		errs = append(errs, add(tar.Header{Name: "bin/" + program, Typeflag: tar.TypeSymlink, Linkname: path.Join(programs, program)}, nil))
	}
	if err := errors.Join(append(errs, w.Close())...); err != nil {
		return nil, err
	}
	sum := sha256.Sum256(layer.Bytes())
	id := hex.EncodeToString(sum[:])

	var archive bytes.Buffer
	w = tar.NewWriter(&archive)
	errs = []error{add(tar.Header{Name: id + ".tar", Mode: 0o644}, layer.Bytes())}
	var manifest []kube.Object
	for _, name := range names {
		settings := kube.Object{"Env": []string{"PATH=/bin"}}
		if strings.Contains(name, "/pause:") {
			settings["Entrypoint"] = []string{"/pause", "-P"}
		}
		config, err := json.Marshal(kube.Object{"architecture": arch, "os": "linux", "config": settings,
			"rootfs": kube.Object{"type": "layers", "diff_ids": []string{"sha256:" + id}}, "history": []kube.Object{{}}})
		if err != nil {
			return nil, err
		}
		sum := sha256.Sum256(config)
		file := hex.EncodeToString(sum[:]) + ".json"
		errs = append(errs, add(tar.Header{Name: file, Mode: 0o644}, config))
		manifest = append(manifest, kube.Object{"Config": file, "RepoTags": []string{name}, "Layers": []string{id + ".tar"}})
	}
	list, err := json.Marshal(manifest)
	if err != nil {
		return nil, err
	}
	errs = append(errs, add(tar.Header{Name: "manifest.json", Mode: 0o644}, list))
	return archive.Bytes(), errors.Join(append(errs, w.Close())...)
}
