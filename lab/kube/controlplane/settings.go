package controlplane

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// SettingsFile is a file with which the control plane of a node was set up. A backup has it.
type SettingsFile struct {
	Path   string
	Secret bool // it has private keys, or could have them
	Data   []byte
}

// otherFiles are the flags that name files with settings.
var otherFiles = []string{EncryptionFlag, "admission-control-config-file", "audit-policy-file", "authentication-config", "authorization-config"}

// ReadSettings reads the settings of the control plane on a node. A node without an API server
// has none.
func ReadSettings(ctx context.Context, m *lab.Node) ([]SettingsFile, error) {
	if !kube.IsControlPlane(m) {
		return nil, nil
	}
	var plain, secret []string
	dirs := []string{kube.PkiDir(m)}
	for _, p := range m.Others {
		if !kube.IsStaticPod(p.Name) {
			continue
		}
		plain = append(plain, p.Config)
		files, pki, err := findOtherFiles(ctx, p)
		if err != nil {
			return nil, err
		}
		secret = append(secret, files...)
		if p.Config != kube.ManifestPath(p.Name) {
			continue
		}
		if dirs[0] != kube.KubeadmDir {
			dirs = []string{kube.KubeadmDir, kube.KubeadmPKI, path.Join(kube.KubeadmPKI, "etcd")}
		}
		if pki != "" && pki != kube.KubeadmPKI {
			dirs = append(dirs, pki, path.Join(pki, "etcd"))
		}
	}
	if dirs[0] == kube.KubeadmDir { // not on this machine, which may have a kubelet of its own
		plain = append(plain, kube.KubeletConfig, kube.KubeletDir+"/kubeadm-flags.env")
	}
	const list = `for d; do for f in "$d"/*.conf "$d"/*.crt "$d"/*.key "$d"/*.pub; do [ ! -f "$f" ] || echo "$f"; done; done`
	said, err := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: append([]string{"sh", "-c", list, "sh"}, dirs...)})
	if err != nil {
		return nil, err
	}
	secret = append(secret, strings.Fields(string(said.Stdout))...)
	slices.Sort(secret)
	var out []SettingsFile
	for i, file := range slices.Concat(plain, slices.Compact(secret)) {
		data, err := lab.ReadFile(ctx, m.Host, file)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		default:
			out = append(out, SettingsFile{file, i >= len(plain), data})
		}
	}
	return out, nil
}

// ListSetupFiles lists what a control plane of kubeadm reads, whether ReadSettings has it or not: all manifests, the
// settings of the kubelet, and the files that flags name.
func ListSetupFiles(ctx context.Context, m *lab.Node) ([]string, error) {
	if p, err := m.Process(lab.ProgramAPIServer); err != nil || p.Config != kube.ManifestPath(p.Name) {
		return nil, nil
	}
	const list = `for f in "$@" ` + kube.ManifestDir + `/*.y*ml ` + kube.KubeletDir + `/*.yaml; do [ ! -f "$f" ] || echo "$f"; done`
	argv := []string{"sh", "-c", list, "sh"}
	for _, p := range m.Others {
		if !kube.IsStaticPod(p.Name) {
			continue
		}
		flags, err := readFlags(ctx, p)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for flag, file := range flags {
			if path.IsAbs(file) && flag != "audit-log-path" && flag != "log-file" {
				argv = append(argv, file)
			}
		}
	}
	out, err := m.Host.Run(ctx, lab.Cmd{Dir: "/", Argv: argv})
	return strings.FieldsFunc(string(out.Stdout), func(r rune) bool { return r == '\n' }), err
}

// findOtherFiles finds the files that the flags of a program name: settings, certificates and keys. pki
// is the directory with the CA of the cluster, which is certificatesDir of kubeadm. It is empty if no flag names one.
func findOtherFiles(ctx context.Context, program *lab.Process) (files []string, pki string, err error) {
	flags, err := readFlags(ctx, program)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, "", nil // it is lost, or the program is stopped
	}
	if err != nil {
		return nil, "", err
	}
	for flag, file := range flags {
		certificate := slices.Contains([]string{".crt", ".key", ".pub", ".pem"}, path.Ext(file))
		if path.IsAbs(file) && (certificate || slices.Contains(otherFiles, flag)) {
			files = append(files, file)
		}
	}
	for _, flag := range []string{"client-ca-file", "root-ca-file"} {
		if file := flags[flag]; path.IsAbs(file) {
			return files, path.Dir(file), nil
		}
	}
	return files, "", nil
}

// The keys of ParseProgram that a restore leaves as they are now: it changes no release, and
// leads API servers to the members of etcd that there are now.
const (
	imageKey   = "image"
	membersKey = "--" + EtcdServers
)

// Present are the settings that stay when others are brought back, see WriteSettings.
var Present = []string{imageKey, membersKey}

// ParseProgram reads with what a program of the control plane is started: its flags and, for a
// static Pod, its image and its volumes. It returns nil for another file.
func ParseProgram(file string, data []byte) (map[string]string, error) {
	program := strings.TrimSuffix(path.Base(file), path.Ext(file))
	if !kube.IsStaticPod(program) {
		return nil, nil
	}
	flags, err := ParseProgramFile(data)
	if err != nil {
		return nil, err
	}
	out := map[string]string{}
	for name, value := range flags {
		out["--"+name] = value
	}
	if path.Dir(file) != kube.ManifestDir {
		return out, nil
	}
	_, spec, first, err := FindContainer(data)
	if err != nil {
		return nil, err
	}
	out[imageKey] = fmt.Sprint(kube.FindItem(first, "image"))
	for key, list := range map[string]any{"volumes": kube.FindItem(spec, "volumes"), "volumeMounts": kube.FindItem(first, "volumeMounts")} {
		text, err := yaml.MarshalWithOptions(list, yaml.Flow(true))
		if err != nil {
			return nil, err
		}
		out[key] = strings.TrimSpace(string(text))
	}
	return out, nil
}

// ParseProgramFile reads the flags of a file with arguments, or of a manifest.
func ParseProgramFile(data []byte) (kube.Flags, error) {
	args := splitArgs(data)
	if !hasArgs(data) {
		_, _, first, err := FindContainer(data)
		if err != nil {
			return nil, err
		}
		args = readCommand(first)
	}
	out := kube.Flags{}
	for i := 0; i < len(args); {
		name, value, words := readFlag(args[i:])
		if name != "" {
			out[name] = value
		}
		i += words
	}
	return out, nil
}

// WriteSettings writes settings of the control plane of a node, and restarts its programs, so
// that they use them. It returns when its API server is ready. Releases and members of etcd
// stay as they are, see Present.
func WriteSettings(ctx context.Context, e *lab.Env, m *lab.Node, files []SettingsFile) error {
	kubelet := false
	manifest := map[string][]byte{}
	for _, f := range files {
		e.Note(m.Name, "write %s", f.Path)
		program := slices.IndexFunc(m.Others, func(p *lab.Process) bool { return p.Config == f.Path && kube.IsStaticPod(p.Name) })
		if program >= 0 {
			now, err := lab.ReadFile(ctx, m.Host, f.Path)
			if err == nil {
				f.Data, err = keepPresent(f.Data, now)
			}
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
			if f.Path == kube.ManifestPath(m.Others[program].Name) {
				manifest[f.Path] = f.Data
				continue
			}
		}
		kubelet = kubelet || path.Dir(f.Path) == kube.KubeletDir || f.Path == kube.KubeadmDir+"/kubelet.conf"
		if err := lab.WriteFile(ctx, m.Host, f.Path, 0o600, f.Data); err != nil {
			return err
		}
	}
	if kubelet {
		p, err := m.Process(lab.ProgramKubelet)
		if err == nil {
			err = etcd.RestartProcess(ctx, e, p)
		}
		if err != nil {
			return err
		}
	}
	for _, p := range m.Others {
		if !kube.IsStaticPod(p.Name) {
			continue
		}
		if err := restartProgram(ctx, e, p, manifest[p.Config]); err != nil {
			return err
		}
		if p.Name != lab.ProgramAPIServer {
			continue
		}
		if err := kube.WaitReady(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// RestartServer restarts an API server, and returns when it serves. It may not be ready yet, see
// WaitReady.
func RestartServer(ctx context.Context, e *lab.Env, server *lab.Process) error {
	if err := restartProgram(ctx, e, server, nil); err != nil {
		return err
	}
	return kube.WaitAlive(ctx, server)
}

// restartProgram restarts a program of the control plane, with another manifest if there is
// one. The kubelet restarts a static Pod whose manifest changes.
func restartProgram(ctx context.Context, e *lab.Env, p *lab.Process, manifest []byte) error {
	if p.Config != kube.ManifestPath(p.Name) {
		return etcd.RestartProcess(ctx, e, p)
	}
	before, err := p.State(ctx)
	if err != nil {
		return err
	}
	if manifest == nil {
		if manifest, err = lab.ReadFile(ctx, p.Node.Host, p.Config); err != nil {
			return err
		}
	}
	if manifest, err = kube.AnnotateManifest(manifest, "etcdrill/restarted", time.Now().UTC().Format(time.RFC3339Nano)); err != nil {
		return err
	}
	e.Note(p.Node.Name, "restart %s", p.Name)
	if err := writeManifest(ctx, p, manifest); err != nil {
		return err
	}
	return waitForRestart(ctx, p, before)
}

// keepPresent changes the settings of a program so that what Present lists is as it is now.
func keepPresent(then, now []byte) ([]byte, error) {
	flags, err := ParseProgramFile(now)
	if err != nil {
		return nil, err
	}
	keep := map[string]string{}
	if urls := flags[EtcdServers]; urls != "" {
		keep[EtcdServers] = urls
	}
	if hasArgs(then) {
		return joinArgs(changeArgs(splitArgs(then), keep)), nil
	}
	_, _, present, err := FindContainer(now)
	if err != nil {
		return nil, err
	}
	return changeContainer(then, func(first yaml.MapSlice) yaml.MapSlice {
		return kube.SetItem(changeCommand(first, keep), "image", kube.FindItem(present, "image"))
	})
}

// hasArgs tells a file with an argument on each line from a manifest.
func hasArgs(data []byte) bool { return strings.HasPrefix(string(data), "--") }

// readFlags reads the flags with which a program of the control plane is started.
func readFlags(ctx context.Context, p *lab.Process) (kube.Flags, error) {
	data, err := lab.ReadFile(ctx, p.Node.Host, p.Config)
	if err != nil {
		return nil, err
	}
	flags, err := ParseProgramFile(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", p, p.Config, err)
	}
	return flags, nil
}
