package provision

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/controlplane"
)

// MakeWorker makes the files of a new node that only runs Pods.
func (s *Saved) MakeWorker(n NewNode) (map[string][]byte, error) { return s.makeKubelet(n, n.Endpoint) }

// makeKubelet makes what `kubeadm join` would, which needs a control plane that works already.
func (s *Saved) makeKubelet(n NewNode, server string) (map[string][]byte, error) {
	user, err := s.ca.Sign(pki.Request{Name: "system:node:" + n.Name, Groups: []string{"system:nodes"}, Client: true, Until: time.Now().Add(validity)})
	if err != nil {
		return nil, err
	}
	config, err := yaml.Marshal(kube.Object{"apiVersion": "v1", "kind": "Config", "current-context": "node",
		"clusters": []kube.Object{{"name": "cluster", "cluster": kube.Object{"server": "https://" + server, "certificate-authority-data": base64.StdEncoding.EncodeToString(s.CA())}}},
		"contexts": []kube.Object{{"name": "node", "context": kube.Object{"cluster": "cluster", "user": "system:node:" + n.Name}}},
		"users":    []kube.Object{{"name": "system:node:" + n.Name, "user": kube.Object{"client-certificate": kube.KubeletPair, "client-key": kube.KubeletPair}}}})
	out := map[string][]byte{kube.KubeletKubeconfig: config, kube.KubeletFirstPair: slices.Concat(user.Cert, user.Key), s.flags["client-ca-file"]: s.CA()}
	ofHost := regexp.MustCompile(`--(hostname-override|node-ip|provider-id)=[^\s"']*|(?m)^providerID:.*\n`)
	for file, data := range s.files {
		if path.Dir(file) != kube.KubeletDir {
			continue
		}
		out[file] = ofHost.ReplaceAllFunc(n.changeResolver(s.replace(data, n)), func(setting []byte) []byte {
			flag, old, _ := strings.Cut(string(setting), "=")
			if flag == "--node-ip" && strings.Contains(old, ",") && n.Second != "" {
				pair := []string{n.Address, n.Second}
				if first, _, _ := strings.Cut(old, ","); strings.Contains(first, ":") != strings.Contains(n.Address, ":") {
					slices.Reverse(pair) // the first family is that of the cluster
				}
				return []byte(flag + "=" + strings.Join(pair, ","))
			}
			if value := map[string]string{"--hostname-override": n.Name, "--node-ip": n.Address}[flag]; value != "" {
				return []byte(flag + "=" + value)
			}
			return nil
		})
	}
	return out, err
}

// resolvedFile is what kubeadm gives the kubelet on a host with systemd-resolved. No Pod starts if the file is missing,
// and with /etc/resolv.conf of such a host CoreDNS asks itself.
const resolvedFile = "/run/systemd/resolve/resolv.conf"

// changeResolver gives settings of a kubelet the resolv.conf that kubeadm would choose on the host. A file that an
// administrator has chosen stays.
func (n NewNode) changeResolver(settings []byte) []byte {
	file := "/etc/resolv.conf"
	if n.Resolved {
		file = resolvedFile
	}
	usual := regexp.MustCompile(`(?m)(^resolvConf: *|--resolv-conf=)(/etc/resolv\.conf|` + resolvedFile + `)`)
	if n.Resolved && bytes.Contains(settings, []byte("kind: KubeletConfiguration")) && !bytes.Contains(settings, []byte("resolvConf:")) {
		return fmt.Appendf(nil, "%s\nresolvConf: %s\n", bytes.TrimRight(settings, "\n"), file)
	}
	return usual.ReplaceAll(settings, []byte("${1}"+file))
}

// ReadHost fills in what the settings of a kubelet need to know of its host.
func (n *NewNode) ReadHost(ctx context.Context, h lab.Host) error {
	const script = `[ ! -e ` + resolvedFile + ` ] || echo resolved
device=$(ip -o address show to "$1" | cut -d ' ' -f 2)
[ -z "$device" ] || ip -o "$2" address show dev "$device" scope global | awk '!/temporary/ { print $4; exit }'`
	other := "-6"
	if strings.Contains(n.Address, ":") {
		other = "-4"
	}
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", script, "sh", n.Address, other}})
	for word := range strings.FieldsSeq(string(out.Stdout)) {
		if n.Resolved = n.Resolved || word == "resolved"; word != "resolved" {
			n.Second, _, _ = strings.Cut(word, "/")
		}
	}
	return err
}

// IsSetUp tells whether a host is a node of some cluster.
func IsSetUp(ctx context.Context, m *lab.Node) (bool, error) {
	return etcd.Exists(ctx, m, kube.KubeletKubeconfig)
}

// checkNewScript prints the release of the kubelet, or what is wrong with the host.
//
//	$1 socket of the container runtime
//
//go:embed checknew.sh
var checkNewScript string

// CheckNewHost refuses a host that is not ready for `kubeadm join`.
func (s *Saved) CheckNewHost(ctx context.Context, h lab.Host, name string) error {
	settings := slices.Concat(s.files[kube.KubeletDir+"/kubeadm-flags.env"], s.files[kube.KubeletConfig], []byte("\nunix:///run/containerd/containerd.sock"))
	socket := regexp.MustCompile(`unix://(/[^\s"']+)`).FindSubmatch(settings)[1]
	script := hostfs.Define(map[string]string{"KUBEADM_DIR": kube.KubeadmDir, "MANIFEST_DIR": kube.ManifestDir, "STOPPED_DIR": kube.StoppedDir, "KUBEADM_PKI": kube.KubeadmPKI, "KUBELET_CONFIG": kube.KubeletConfig, "KUBELET_PAIR": kube.KubeletPair}) + checkNewScript
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", script, "sh", string(socket)}, Env: controlplane.AdminEnv(h)})
	if exit := (*lab.ExitError)(nil); errors.As(err, &exit) && exit.Code == 41 {
		return lab.Failf("%s can't become a node: %s", name, exit.Output.LastLine())
	}
	if err != nil {
		return err
	}
	var kubelet, server int
	_, kubeletErr := fmt.Sscanf(out.LastLine(), "Kubernetes v1.%d", &kubelet)
	_, serverErr := fmt.Sscanf(s.Release, "v1.%d", &server)
	if kubeletErr == nil && serverErr == nil && kubelet != server { // it gets the settings of the old one
		return lab.Failf("%s has kubelet %s, but the backup is from %s. Install that minor version", name, out.LastLine(), s.Release)
	}
	return nil
}

// WriteNode writes files of MakeControlPlane or MakeWorker. It may be called again.
func WriteNode(ctx context.Context, h lab.Host, files map[string][]byte) error {
	const script = `mkdir -p "$1" "${2%/*}" && ln -sfn "$2" "$3"`
	if _, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", script, "sh", kube.ManifestDir, kube.KubeletFirstPair, kube.KubeletPair}}); err != nil {
		return err
	}
	for _, file := range slices.Sorted(maps.Keys(files)) {
		if err := lab.WriteFile(ctx, h, file, 0o600, files[file]); err != nil {
			return err
		}
	}
	return nil
}

// RemoveNode stops the kubelet, and removes these files of WriteNode.
func RemoveNode(ctx context.Context, h lab.Host, files []string) error {
	const script = `systemctl stop kubelet.service && rm -f -- "$@" ` + kube.KubeletPair
	_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: append([]string{"sh", "-c", script, "sh"}, files...)})
	return err
}

// StartNode starts the kubelet of a new node, now and after each boot. A node of a lab also gets its kube-proxy.
func StartNode(ctx context.Context, c *lab.Cluster, m *lab.Node) error {
	if !c.Spec.Target().CanKeepPrograms {
		_, err := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"systemctl", "enable", "-q", "--now", "kubelet.service"}})
		return err
	}
	ca, err := pki.Load(filepath.Join(c.Dir, kube.Dir))
	if err != nil {
		return err
	}
	p, err := m.Process(lab.ProgramKubelet)
	if err != nil {
		return err
	}
	if err := p.Start(ctx); err != nil {
		return err
	}
	if server, err := m.Process(lab.ProgramAPIServer); err == nil {
		if err := kube.WaitReady(ctx, server); err != nil {
			return err
		}
	}
	return startProxy(ctx, c, m, ca)
}

// StartFirstPod gives the kubelet the manifest of a program that has never run here. Unlike a restart, that needs no
// annotation, which `kubeadm upgrade diff` would show. It may be called again.
func StartFirstPod(ctx context.Context, e *lab.Env, p *lab.Process) error {
	return etcd.Rename(ctx, e, p.Node, path.Join(kube.StoppedDir, path.Base(p.Config)), p.Config)
}
