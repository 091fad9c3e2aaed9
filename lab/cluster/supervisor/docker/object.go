package docker

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
)

// object is a container as the engine has described it at one moment.
type object struct {
	container.InspectResponse
	engine client.APIClient
}

func readObject(ctx context.Context, engine client.APIClient, name string) (object, error) {
	result, err := engine.ContainerInspect(ctx, name, client.ContainerInspectOptions{})
	return object{InspectResponse: result.Container, engine: engine}, err
}

func (o object) name() string { return path.Base(o.Name) }

// runs is false in the pauses of a restart loop, in which Docker still calls a container running.
func (o object) runs() bool { return o.State.Running && !o.State.Restarting }

func (o object) isActive() bool { return o.State.Running || o.State.Restarting || o.State.Paused }

// run tells one start from all others, also from those of a new container with the same name.
func (o object) run() string { return o.ID + o.State.StartedAt }

func (o object) started() time.Time {
	at, _ := time.Parse(time.RFC3339Nano, o.State.StartedAt) // It may never have run.
	return at
}

// awaitShortRun watches a container that Docker has just restarted, so that a crash loop looks the same at any moment.
func (o object) awaitShortRun(ctx context.Context) (object, error) {
	const shortLife = 5 * time.Second
	for o.runs() && o.RestartCount > 0 && time.Since(o.started()).Abs() < shortLife {
		_ = lab.Sleep(ctx, 500*time.Millisecond) // The next request fails for the same reason.
		now, err := readObject(ctx, o.engine, o.ID)
		if err != nil {
			return o, err
		}
		now.State.Restarting = now.State.Restarting || now.RestartCount > o.RestartCount
		o = now
	}
	return o, nil
}

// address is that of loopback if the container has no other of its own.
func (o object) address() string {
	networks := o.NetworkSettings.Networks
	for _, name := range slices.Sorted(maps.Keys(networks)) {
		switch end := networks[name]; {
		case end.IPAddress.IsValid():
			return end.IPAddress.String()
		case end.IPAMConfig != nil && end.IPAMConfig.IPv4Address.IsValid():
			return end.IPAMConfig.IPv4Address.String()
		}
	}
	return "127.0.0.1"
}

func (o object) command() found.Command {
	return found.Command{
		Argv:   append([]string{o.Path}, o.Args...),
		Env:    append([]string{"HOSTNAME=" + o.Config.Hostname}, o.Config.Env...),
		Dir:    cmp.Or(o.Config.WorkingDir, "/"),
		Mounts: o.listMounts(o.placeInTool),
		Image:  o.Config.Image,
	}
}

// readLog returns the first bytes of a part of the log.
func (o object) readLog(ctx context.Context, part client.ContainerLogsOptions, limit int64) ([]byte, error) {
	part.ShowStdout = true
	part.ShowStderr = true
	stream, err := o.engine.ContainerLogs(ctx, o.ID, part)
	if err != nil {
		return nil, err
	}
	defer func() { _ = stream.Close() }()
	if o.Config.Tty {
		return io.ReadAll(io.LimitReader(stream, limit))
	}
	var log bytes.Buffer
	_, err = stdcopy.StdCopy(&log, &log, io.LimitReader(stream, limit))
	return log.Bytes(), err
}

func (o object) readTail(ctx context.Context, lines int) ([]byte, error) {
	return o.readLog(ctx, client.ContainerLogsOptions{Tail: strconv.Itoa(lines)}, 64<<20)
}

// readStartLog is for a start script. If the last run has not come to etcd, an earlier one may have. Some log drivers can't be read.
func (o object) readStartLog(ctx context.Context) string {
	if !o.command().HasStartScript() {
		return ""
	}
	since := o.started().Add(-2 * time.Second) // The engine notes a start when it is over.
	log, _ := o.readLog(ctx, client.ContainerLogsOptions{Since: since.Format(time.RFC3339)}, 256<<10)
	if !bytes.Contains(log, []byte(found.LogsArguments)) {
		log, _ = o.readTail(ctx, 5000)
	}
	return string(log)
}

// readFile is for small files. The container need not run.
func (o object) readFile(ctx context.Context, file string) ([]byte, error) {
	copied, err := o.engine.CopyFromContainer(ctx, o.ID, client.CopyFromContainerOptions{SourcePath: file})
	if target := copied.Stat.LinkTarget; err == nil && target != "" && target != file {
		_ = copied.Content.Close()
		copied, err = o.engine.CopyFromContainer(ctx, o.ID, client.CopyFromContainerOptions{SourcePath: target})
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = copied.Content.Close() }()
	archive := tar.NewReader(copied.Content)
	if _, err := archive.Next(); err != nil {
		return nil, err
	}
	return io.ReadAll(archive)
}

// readUser returns the numeric ID with which the container starts. It is empty for root.
func (o object) readUser(ctx context.Context) (string, error) {
	user, _, _ := strings.Cut(o.Config.User, ":")
	if slices.Contains([]string{"", "0", "root"}, user) {
		return "", nil
	}
	if _, err := strconv.Atoi(user); err == nil {
		return user, nil
	}
	users, err := o.readFile(ctx, "/etc/passwd")
	if err != nil {
		return "", fmt.Errorf("can't look up its user %s: %w", user, err)
	}
	for line := range strings.Lines(string(users)) {
		if fields := strings.Split(line, ":"); len(fields) > 2 && fields[0] == user {
			return fields[2], nil
		}
	}
	return "", fmt.Errorf("its user %s is not in its /etc/passwd", user)
}
