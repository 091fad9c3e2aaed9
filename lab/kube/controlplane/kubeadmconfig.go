package controlplane

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/goccy/go-yaml"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// ReadUpgradeEndpoints asks kubeadm on a control plane which URLs of etcd an upgrade would give its API
// server. nil means those that it has. It changes nothing.
func ReadUpgradeEndpoints(ctx context.Context, h lab.Host) ([]string, error) {
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"kubeadm", "upgrade", "diff"}, Env: AdminEnv(h)})
	if exit := (*lab.ExitError)(nil); errors.As(err, &exit) {
		return nil, lab.Failf("kubeadm upgrade diff on %s: %s", h.Name(), FindReason(exit.Text()))
	}
	if err != nil {
		return nil, err
	}
	return findChangedEndpoints(string(out.Stdout)), nil
}

// ReadEtcdArgs asks the API on a control plane which settings of etcd kubeadm knows beside its own: flags by
// their names, and variables by theirs. It changes nothing.
func ReadEtcdArgs(ctx context.Context, h lab.Host) (map[string]string, error) {
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Env: AdminEnv(h), Argv: []string{"kubectl", "-n", "kube-system", "get", "configmap", "kubeadm-config", "--request-timeout", "3s", "-o", "jsonpath={.data." + clusterConfiguration + "}"}})
	if err != nil {
		return nil, err
	}
	return parseEtcdArgs(out.Stdout)
}

// parseEtcdArgs reads extraArgs, which are a map up to v1beta3 and a list since.
func parseEtcdArgs(config []byte) (map[string]string, error) {
	var c struct {
		Etcd struct {
			Local struct {
				Args any                            `yaml:"extraArgs"`
				Envs []struct{ Name, Value string } `yaml:"extraEnvs"`
			}
		}
	}
	if err := lab.DecodeYAML(config, &c); err != nil {
		return nil, err
	}
	known := map[string]string{}
	for _, e := range c.Etcd.Local.Envs {
		known[e.Name] = e.Value
	}
	switch args := c.Etcd.Local.Args.(type) {
	case map[string]any:
		for name, value := range args {
			known[name] = fmt.Sprint(value)
		}
	case []any:
		for _, a := range args {
			if a, ok := a.(map[string]any); ok {
				known[fmt.Sprint(a["name"])] = fmt.Sprint(a["value"])
			}
		}
	}
	return known, nil
}

// IsAPIDown asks the API on a control plane for its version. If it can't ask, as without
// kubectl, it returns false.
func IsAPIDown(ctx context.Context, h lab.Host) bool {
	_, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"kubectl", "get", "--raw", "/version", "--request-timeout", "3s"}, Env: AdminEnv(h)})
	exit := (*lab.ExitError)(nil)
	return errors.As(err, &exit) && exit.Code != 127 // which a shell returns if there is no such program
}

// AdminEnv makes programs on a control plane log in as the administrator.
func AdminEnv(h lab.Host) []string {
	return []string{SearchFirst(path.Join(h.Dir(), "bin")), "KUBECONFIG=" + kube.KubeadmDir + "/admin.conf"}
}

// findChangedEndpoints finds the new URLs of etcd in a difference of two manifests.
func findChangedEndpoints(diff string) []string {
	for line := range strings.Lines(diff) {
		if urls, ok := strings.CutPrefix(strings.TrimLeft(line, "+- "), EtcdServers+"="); ok && line[0] == '+' {
			return strings.Split(strings.TrimSpace(urls), ",")
		}
	}
	return nil
}

// keptConfigNote is the annotation with what kubeadm knew before ForgetEtcd.
const keptConfigNote = "etcdrill/kept-config-of-etcd"

// ForgetEtcd makes kubeadm believe that each control plane has its own member as a static Pod, as
// before etcd moved out. It may be called again.
func ForgetEtcd(ctx context.Context, server *lab.Process) error {
	return ChangeKubeadmConfig(ctx, server, func(c yaml.MapSlice, notes map[string]string) (yaml.MapSlice, error) {
		if notes[keptConfigNote] != "" {
			return c, nil
		}
		now, err := yaml.Marshal(kube.FindItem(c, "etcd"))
		if err != nil {
			return nil, err
		}
		notes[keptConfigNote] = string(now)
		return useLocalEtcd(c, notes)
	})
}

// RememberEtcd undoes ForgetEtcd. It may be called again.
func RememberEtcd(ctx context.Context, server *lab.Process) error {
	return ChangeKubeadmConfig(ctx, server, func(c yaml.MapSlice, notes map[string]string) (yaml.MapSlice, error) {
		if notes[keptConfigNote] == "" {
			return c, nil
		}
		var was yaml.MapSlice
		if err := lab.DecodeYAML([]byte(notes[keptConfigNote]), &was, yaml.UseOrderedMap()); err != nil {
			return nil, err
		}
		notes[keptConfigNote] = ""
		return kube.SetItem(c, "etcd", was), nil
	})
}

// ReadKubeadmEndpoints reads from kubeadm-config at which URLs kubeadm expects etcd. local means a
// static Pod on each control plane.
func ReadKubeadmEndpoints(ctx context.Context, server *lab.Process) (urls []string, local bool, err error) {
	var config struct {
		Etcd struct {
			Local    any
			External struct{ Endpoints []string }
		}
	}
	text, err := readKubeadmConfig(ctx, server)
	if err == nil {
		err = lab.DecodeYAML([]byte(text.Data[clusterConfiguration]), &config)
	}
	return config.Etcd.External.Endpoints, config.Etcd.Local != nil, err
}

// SearchFirst is the variable by which a program finds others in a directory of a host first.
func SearchFirst(dir string) string {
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
