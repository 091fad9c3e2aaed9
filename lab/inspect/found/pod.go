package found

import (
	"fmt"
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
}

// parseManifest reads a manifest. The kubelet takes every file in its directory for one.
func parseManifest(file string, data []byte) (Manifest, error) {
	m := Manifest{File: file, volumes: map[string]string{}}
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

var podVariable = regexp.MustCompile(`\$\([A-Za-z_][A-Za-z0-9_.-]*\)`)

// start is what the kubelet starts a container with.
func (m Manifest) start(c container) start {
	s := start{dir: "/"}
	if c.Dir != "" {
		s.dir = c.Dir
	}
	replace := func(text string) string {
		return podVariable.ReplaceAllStringFunc(text, func(v string) string {
			name := strings.Trim(v, "$()")
			if !slices.ContainsFunc(s.env, func(e string) bool { return strings.HasPrefix(e, name+"=") }) {
				return v
			}
			return s.variable(name)
		})
	}
	for _, e := range c.Env {
		value := replace(e.Value)
		if e.From != nil {
			value = unknownMark // such as the address of the Pod
		}
		s.env = append(s.env, e.Name+"="+value)
	}
	for _, word := range slices.Concat(c.Command, c.Args) {
		s.argv = append(s.argv, replace(word))
	}
	for _, v := range c.Mounts {
		if dir := m.volumes[v.Name]; dir != "" {
			s.mounts = append(s.mounts, mount{host: path.Join(dir, v.Sub), inside: path.Clean(v.Path)})
		}
	}
	return s
}

// findEtcd finds the container that runs an etcd, and how that is started.
func (m Manifest) findEtcd() (start, bool) {
	var out start
	ok := false
	for _, c := range m.containers {
		s := m.start(c)
		if len(c.Command) == 0 && isEtcdName(path.Base(strings.SplitN(c.Image, ":", 2)[0])) && (len(c.Args) == 0 || strings.HasPrefix(c.Args[0], "-")) {
			s.argv = append([]string{"etcd"}, s.argv...) // the image knows its program
		}
		argv, err := s.findEtcd(s.argv)
		if err != nil || !isServer(argv) || ok && c.Name != "etcd" {
			continue
		}
		s.argv = argv
		out, ok = s, true
	}
	return out, ok
}

// findProgram finds the container that runs a program of Kubernetes, and how that is started.
func (m Manifest) findProgram(name string) (start, bool) {
	for _, c := range m.containers {
		s := m.start(c)
		if at := slices.IndexFunc(s.argv, func(a string) bool { return path.Base(a) == name }); at >= 0 {
			s.argv = s.argv[at:]
			return s, true
		}
		if c.Name == name {
			return s, true
		}
	}
	return start{}, false
}
