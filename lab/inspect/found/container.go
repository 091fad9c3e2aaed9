package found

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// cutRun finds the command of etcd in the arguments of `docker run`, and keeps the mounts and variables of its
// container. The command must be there: without it, only the image knows what runs.
func (s *start) cutRun(args []string) ([]string, error) {
	inner := start{dir: "/", contained: true, files: s.files}
	image := false
	for i := 0; i < len(args); i++ {
		option, value, whole := strings.Cut(args[i], "=")
		switch {
		case image && isEtcdName(path.Base(args[i])):
			*s = inner
			return slices.DeleteFunc(slices.Clone(args[i:]), func(word string) bool { return word == "" }), nil
		case image:
			return nil, errNoEtcd
		case !strings.HasPrefix(option, "-"):
			image = true
		case !whole && i+1 < len(args) && !slices.Contains([]string{"--rm", "-d", "--detach", "-i", "-t", "-it", "--init", "--privileged", "--read-only", "--replace"}, option):
			i++
			value = args[i]
		}
		switch option {
		case "-v", "--volume", "--mount", "--tmpfs":
			inner.mounts = append(inner.mounts, parseMountOption(option, value))
		case "-e", "--env":
			if !strings.Contains(value, "=") {
				value += "=" + s.variable(value)
			}
			inner.env = append(inner.env, value)
		case "--env-file":
			inner.envFiles = append(inner.envFiles, value)
		}
	}
	return nil, errNoEtcd
}

// parseMountOption reads a mount of `docker run`. Only the engine knows where the host has a volume.
func parseMountOption(option, value string) (m mount) {
	switch f := strings.Split(value, ":"); {
	case option == "--mount":
		for field := range strings.SplitSeq(value, ",") {
			switch key, dir, _ := strings.Cut(field, "="); strings.ToLower(key) {
			case "source", "src":
				m.host = dir
			case "target", "destination", "dst":
				m.inside = dir
			}
		}
	case option == "--tmpfs" || len(f) == 1 || !path.IsAbs(f[1]):
		m.inside = f[0]
	default:
		m.host, m.inside = f[0], f[1]
	}
	if !path.IsAbs(m.host) {
		m.host = ""
	}
	m.inside = path.Clean(m.inside)
	return m
}

// inspected is what `docker inspect` says of a container.
type inspected struct {
	ID, Name, Path string
	Args           []string
	Config         struct {
		Env        []string
		Image      string
		WorkingDir string
		Labels     map[string]string
	}
	State      struct{ Running, Restarting bool }
	HostConfig struct {
		AutoRemove  bool
		NetworkMode string
		Tmpfs       map[string]string
	}
	Mounts []struct{ Source, Destination string }
}

// addDockerServers asks Docker for its containers with an etcd, also for those that don't run. If it does not answer,
// only their processes are known.
func (r *reader) addDockerServers() error {
	if !r.findUnit("docker.service").runs() {
		return nil // a question would start it
	}
	const script = `must timeout 10 docker ps -aq | xargs -r timeout 10 docker inspect`
	out, err := r.host.Run(r.ctx, hostfs.Read(script))
	var all []inspected
	if json.Unmarshal(out.Stdout, &all) != nil { // otherwise an error is only about a container that has just gone
		return err
	}
	for _, c := range all { // the newest is the first one
		if c.Config.Labels["io.kubernetes.pod.uid"] == "" && !c.HostConfig.AutoRemove {
			r.addContainer(c)
		}
	}
	return nil
}

func (r *reader) addContainer(c inspected) {
	var s *Server
	if at := slices.IndexFunc(r.out.Servers, func(s *Server) bool { return s.Container == c.ID }); at >= 0 {
		s = r.out.Servers[at]
	} else {
		s = r.readStoppedContainer(c)
		if s == nil {
			return
		}
		r.out.Servers = append(r.out.Servers, s)
	}

	s.Docker = path.Base(c.Name)
	s.OwnNetwork = c.hasOwnNetwork()
	s.Files = append(s.Files, c.listComposeFiles()...)
}

func (c inspected) hasOwnNetwork() bool {
	mode := c.HostConfig.NetworkMode
	return mode != "" && mode != "host" && !strings.HasPrefix(mode, "container:")
}

// readStoppedContainer returns nil unless the container has an etcd with lasting data that is not known yet.
func (r *reader) readStoppedContainer(c inspected) *Server {
	began := start{env: c.Config.Env, dir: cmp.Or(c.Config.WorkingDir, "/")}
	for _, m := range c.Mounts {
		began.mounts = append(began.mounts, mount{host: m.Source, inside: m.Destination})
	}
	for dir := range c.HostConfig.Tmpfs {
		began.mounts = append(began.mounts, mount{inside: path.Clean(dir)})
	}

	began.argv, _ = began.findEtcd(append([]string{c.Path}, c.Args...))
	if began.argv == nil {
		r.readBehindScript(c, &began)
	}
	if began.argv == nil || !isServer(began.argv) {
		return nil
	}

	restarts := c.State.Restarting || c.State.Running // then its script has not come to etcd yet
	s := &Server{Container: c.ID, Source: "container " + path.Base(c.Name), mounts: began.mounts,
		Record: survey.Record{Wanted: restarts, Starting: restarts, Restarting: restarts}}
	r.readSettings(s, began)

	isKnown := findSame(r.out.Servers, s) != nil
	if c.hasOwnNetwork() { // many have the same name and URLs
		isKnown = slices.ContainsFunc(r.out.Servers, func(other *Server) bool { return other.DataDir == s.DataDir })
	}
	if isKnown || !s.isMounted(s.Settings.DataDir) {
		return nil
	}
	return s
}

// listComposeFiles lists the files from which Compose makes the container again.
func (c inspected) listComposeFiles() (out []string) {
	dir := c.Config.Labels["com.docker.compose.project.working_dir"]
	if dir == "" {
		return nil
	}
	for _, file := range append(strings.Split(c.Config.Labels["com.docker.compose.project.config_files"], ","), ".env") {
		if !path.IsAbs(file) {
			file = path.Join(dir, file)
		}
		out = append(out, file)
	}
	return out
}

// InContainer tells whether a container engine runs the server, without a kubelet.
func (s *Server) InContainer() bool { return !s.InPod && (s.Container != "" || s.RunsContainer) }

// whyFixed says why the container of the server can't be stopped and made again. It is empty if it can.
func (s *Server) whyFixed() string {
	switch {
	case s.Unit != "" && !s.RunsContainer:
		return fmt.Sprintf("its unit %s starts a container, but doesn't show how", s.Unit)
	case s.Unit == "" && s.Docker == "":
		return "it runs in a container that neither systemd nor Docker is known to restart"
	}
	for _, file := range s.Settings.ListPaths() {
		if !s.isMounted(file) {
			return file + " may exist only in its container, and would be lost with it"
		}
	}
	return ""
}
