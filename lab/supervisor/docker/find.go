// Package docker supervises an etcd in a container that Docker keeps and restarts, as with Compose.
package docker

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// Supervisor is Docker.
type Supervisor struct{}

// Name implements found.Supervisor.
func (Supervisor) Name() string { return "docker" }

// Runs implements found.Supervisor.
func (Supervisor) Runs(s *found.Server) bool { return s.Container != "" && s.Unit == "" && !s.InPod }

// Describe implements found.Supervisor.
func (Supervisor) Describe(s *found.Server) found.Supervision {
	d := found.Supervision{Title: "container " + s.Docker, Service: s.Docker, Definition: s.Docker, Restriction: Restriction(),
		Immutable: s.Docker != "", HiddenSettings: true, OwnAddresses: true, ControlGroup: s.Container}
	if s.Docker == "" {
		d.Title = fmt.Sprintf("container %.12s", s.Container)
		d.Restriction = found.RequestsOnly("it runs in a container that neither systemd nor Docker is known to restart")
	} else if why := s.WhyNotRecreated(); why != "" {
		d.Restriction = found.RequestsOnly(why)
	} else if s.SharesHost {
		d.Restriction.NoRestore = true
		d.RecoverOnHost = lab.Quote([]string{"etcdrill", "recover", "localhost", "--unit", s.Docker})
		d.Restriction.Why = "other members are containers of the same machine. Run there: " + d.RecoverOnHost
	}
	return d
}

// Restriction is that of a container whose files are all on lasting mounts.
func Restriction() lab.Restriction {
	return lab.Restriction{NoReconfigure: true,
		Why: "etcdrill leaves the settings of containers as they are. It can restore all members, but can't add one"}
}

// ReadLog implements found.Supervisor.
func (Supervisor) ReadLog(ctx context.Context, h lab.Host, s *found.Server) ([]byte, error) {
	return readLog(ctx, h, s.Docker, 2000)
}

func readLog(ctx context.Context, h lab.Host, name string, lines int) ([]byte, error) {
	if name == "" {
		return nil, nil
	}
	const script = `docker logs --tail "$2" -- "$1" 2>&1; :`
	out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", script, "sh", name, strconv.Itoa(lines)}})
	return out.Stdout, err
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

// Find asks Docker for its containers with an etcd, also for those that don't run. If it does not answer,
// only their processes are known.
func (Supervisor) Find(ctx context.Context, h lab.Host, r *found.Reader) error {
	if !r.FindUnit("docker.service").Runs() && !slices.Contains(r.Paths, found.DockerPIDFile) {
		return nil // a question would start it
	}
	const script = `must timeout 10 docker ps -aq | xargs -r timeout 10 docker inspect`
	out, err := h.Run(ctx, hostfs.Read(script))
	var all []inspected
	if json.Unmarshal(out.Stdout, &all) != nil { // otherwise an error is only about a container that has just gone
		if err != nil {
			return fmt.Errorf("its containers are unknown: %w", err)
		}
		return nil
	}
	for _, c := range all { // the newest is the first one
		if c.Config.Labels["io.kubernetes.pod.uid"] == "" && !c.HostConfig.AutoRemove {
			addContainer(ctx, h, r, c)
		}
	}
	markSharedHost(r.Host)
	return nil
}

func addContainer(ctx context.Context, h lab.Host, r *found.Reader, c inspected) {
	var s *found.Server
	if at := slices.IndexFunc(r.Host.Servers, func(s *found.Server) bool { return s.Container == c.ID }); at >= 0 {
		s = r.Host.Servers[at]
	} else {
		s = readStoppedContainer(ctx, h, r, c)
		if s == nil {
			return
		}
		r.Host.Servers = append(r.Host.Servers, s)
	}

	s.Docker = path.Base(c.Name)
	s.OwnNetwork = c.hasOwnNetwork()
	if dir, files := FindComposeFiles(c.Config.Labels); dir != "" {
		s.Files = slices.Concat(s.Files, files, []string{path.Join(dir, ".env")})
	}
}

func (c inspected) hasOwnNetwork() bool {
	mode := c.HostConfig.NetworkMode
	return mode != "" && mode != "host" && !strings.HasPrefix(mode, "container:")
}

// readStoppedContainer returns nil unless the container has an etcd with lasting data that is not known yet.
func readStoppedContainer(ctx context.Context, h lab.Host, r *found.Reader, c inspected) *found.Server {
	began := found.Command{Env: c.Config.Env, Dir: cmp.Or(c.Config.WorkingDir, "/")}
	for _, m := range c.Mounts {
		began.Mounts = append(began.Mounts, found.Mount{Host: m.Source, Inside: m.Destination})
	}
	for dir := range c.HostConfig.Tmpfs {
		began.Mounts = append(began.Mounts, found.Mount{Inside: path.Clean(dir)})
	}

	began.Argv, _ = began.FindEtcd(append([]string{c.Path}, c.Args...))
	if began.Argv == nil {
		readBehindScript(ctx, h, c, &began)
	}
	if began.Argv == nil || !found.IsServer(began.Argv) {
		return nil
	}

	restarts := c.State.Restarting || c.State.Running // then its script has not come to etcd yet
	s := &found.Server{Container: c.ID, Source: "container " + path.Base(c.Name), Mounts: began.Mounts,
		Record: survey.Record{Wanted: restarts, Starting: restarts, Restarting: restarts}}
	r.ReadSettings(s, began)

	isKnown := found.FindSame(r.Host.Servers, s) != nil
	if c.hasOwnNetwork() { // many have the same name and URLs
		isKnown = slices.ContainsFunc(r.Host.Servers, func(other *found.Server) bool { return other.DataDir == s.DataDir })
	}
	if isKnown || !s.IsMounted(s.Settings.DataDir) {
		return nil
	}
	return s
}

// FindComposeFiles finds the directory and the files from which Compose has made a container with these labels.
func FindComposeFiles(labels map[string]string) (dir string, files []string) {
	dir = labels["com.docker.compose.project.working_dir"]
	if dir == "" {
		return "", nil
	}
	for file := range strings.SplitSeq(labels["com.docker.compose.project.config_files"], ",") {
		if !path.IsAbs(file) {
			file = path.Join(dir, file)
		}
		files = append(files, file)
	}
	return dir, files
}
