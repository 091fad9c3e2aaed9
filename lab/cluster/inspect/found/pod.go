package found

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// Manifest is a file from which a kubelet runs a static Pod.
type Manifest struct {
	File      string
	Pod       string // its name; empty if the file is no manifest
	Namespace string
	Checksum  uint32 `json:",omitempty"` // of the file
	// MatchesProcess says that a running process has its command and its data. It is set only if another manifest has the same Pod.
	MatchesProcess bool `json:",omitempty"`

	containers []container
	volumes    map[string]string // directories of the host
}

// container is one of a Pod, as far as it matters here.
type container struct {
	Name    string
	Image   string
	Command []string
	Args    []string
	Dir     string `yaml:"workingDir"`
	Env     []struct {
		Name  string
		Value string
		From  any `yaml:"valueFrom"`
	}
	Mounts []struct {
		Name string
		Path string `yaml:"mountPath"`
		Sub  string `yaml:"subPath"`
	} `yaml:"volumeMounts"`
	Resources struct{ Limits map[string]any } // A quantity may be a number or text.
}

// parseManifest reads a manifest. The kubelet takes every file in its directory for one.
func parseManifest(file string, data []byte) (Manifest, error) {
	m := Manifest{File: file, Checksum: crc32.ChecksumIEEE(data), volumes: map[string]string{}}
	var pod struct {
		Metadata struct{ Name, Namespace string }
		Spec     struct {
			Containers []container
			Volumes    []struct {
				Name     string
				HostPath struct{ Path string } `yaml:"hostPath"`
			}
		}
	}
	if err := lab.DecodeYAML(data, &pod); err != nil {
		return m, fmt.Errorf("%s: %w", file, err)
	}
	m.Pod, m.Namespace, m.containers = pod.Metadata.Name, pod.Metadata.Namespace, pod.Spec.Containers
	for _, v := range pod.Spec.Volumes {
		if v.HostPath.Path != "" {
			m.volumes[v.Name] = v.HostPath.Path
		}
	}
	return m, nil
}

var podVariable = regexp.MustCompile(`\$\$|\$\([A-Za-z_][A-Za-z0-9_.-]*\)`)

// ExpandAsKubelet replaces each $(NAME) that is a variable of the command, and $$ by $.
func (s Command) ExpandAsKubelet(text string) string {
	return podVariable.ReplaceAllStringFunc(text, func(v string) string {
		name := strings.Trim(v, "$()")
		switch {
		case v == "$$":
			return "$"
		case hasVariable(s.Env, name):
			return s.Variable(name)
		}
		return v
	})
}

// start is what the kubelet starts a container with.
func (m Manifest) start(c container) Command {
	s := Command{Dir: cmp.Or(c.Dir, "/"), Image: c.Image}
	for _, e := range c.Env {
		value := s.ExpandAsKubelet(e.Value)
		if e.From != nil {
			value = unknownMark // such as the address of the Pod
		}
		s.Env = append(s.Env, e.Name+"="+value)
	}
	for _, word := range slices.Concat(c.Command, c.Args) {
		s.Argv = append(s.Argv, s.ExpandAsKubelet(word))
	}
	for _, v := range c.Mounts {
		if dir := m.volumes[v.Name]; dir != "" {
			s.Mounts = append(s.Mounts, Mount{Host: path.Join(dir, v.Sub), Inside: path.Clean(v.Path)})
		}
	}
	return s
}

// FindEtcd finds the container that runs an etcd, and how that is started.
func (m Manifest) FindEtcd() (out Command, ok bool) {
	for _, c := range m.containers {
		s := m.start(c)
		if len(c.Command) == 0 && IsEtcdName(path.Base(strings.SplitN(c.Image, ":", 2)[0])) &&
			(len(c.Args) == 0 || strings.HasPrefix(c.Args[0], "-")) {
			s.Argv = append([]string{"etcd"}, s.Argv...) // the image knows its program
		}
		argv, err := s.FindEtcd(s.Argv)
		if err != nil || !IsServer(argv) || ok && c.Name != "etcd" {
			continue
		}
		s.Argv = argv
		out, ok = s, true
	}
	return out, ok
}

// FindProgram finds the container that runs a program of Kubernetes, and how that is started.
func (m Manifest) FindProgram(name string) (Command, bool) {
	for _, c := range m.containers {
		s := m.start(c)
		if at := slices.IndexFunc(s.Argv, func(a string) bool { return path.Base(a) == name }); at >= 0 {
			s.Argv = s.Argv[at:]
			return s, true
		}
		if c.Name == name {
			return s, true
		}
	}
	return Command{}, false
}
