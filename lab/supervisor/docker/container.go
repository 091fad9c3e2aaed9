package docker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/supervisor"
)

// dockerEtcd is an adopted etcd in a container that Docker starts. The settings of a container can't change, so the
// lab has them in a file. If that differs at a start, the container is made again, with the same image and volumes.
type dockerEtcd struct {
	name  string
	dir   string // of the lab
	found *supervisor.Member
}

// ContainerFile, in the lab's directory on the host, has what `docker inspect` said of the container.
const ContainerFile = "container.json"

// nextSuffix is behind the name of a new container until the old one is removed. So one of them always exists.
const nextSuffix = "-etcdrill-next"

// with calls do with the container as it is.
func (d *dockerEtcd) with(ctx context.Context, do func(*client.Client, container.InspectResponse) error) error {
	engine, err := client.New(client.FromEnv)
	if err != nil {
		return err
	}
	defer func() { _ = engine.Close() }()
	found, err := engine.ContainerInspect(ctx, d.name, client.ContainerInspectOptions{})
	if errdefs.IsNotFound(err) {
		found, err = engine.ContainerInspect(ctx, d.name+nextSuffix, client.ContainerInspectOptions{})
	}
	if err != nil {
		return err
	}
	return do(engine, found.Container)
}

func (d *dockerEtcd) Start(ctx context.Context) error {
	var want container.InspectResponse
	if err := lab.ReadJSON(filepath.Join(d.dir, ContainerFile), &want); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // it ends even if etcdrill dies
	defer cancel()
	return d.with(ctx, func(engine *client.Client, is container.InspectResponse) (err error) {
		id, named := is.ID, is.Name == "/"+d.name
		if !is.State.Running && named && !isSameContainer(is, want) {
			if id, err = d.replace(ctx, engine, is, want); err != nil {
				return err
			}
			named = false
		}
		if !named {
			if _, err := engine.ContainerRename(ctx, id, client.ContainerRenameOptions{NewName: d.name}); err != nil {
				return err
			}
		}
		if !is.State.Running {
			if err := d.giveData(ctx, is.Config.User); err != nil {
				return err
			}
		}
		_, err = engine.ContainerStart(ctx, id, client.ContainerStartOptions{})
		return errors.Join(err, os.RemoveAll(filepath.Join(d.dir, supervisor.StoppedFile)))
	})
}

// giveDataScript gives what an operation has written as root to the owner of the data directory. If that is root, as in a
// volume that a group may write to, it is for the container's user. A user with a name has the owner of the parent directory.
//
// $1 the container's user  $2 data directory  $3 WAL directory, if it is separate
const giveDataScript = `[ -e "$2/member" ] && [ "$(stat -Lc %u -- "$2/member")" = 0 ] || exit 0
owner=$(stat -Lc %u:%g -- "$2")
case $owner,$1 in 0:*,[1-9]*) owner=${1%:*} ;; 0:*, | 0:*,0* | 0:*,root*) exit 0 ;; 0:*) owner=$(stat -Lc %u:%g -- "$2/..") ;; esac
chown -hRH -- "$owner" "$2" ${3:+"$3"}`

func (d *dockerEtcd) giveData(ctx context.Context, user string) error {
	out, err := exec.CommandContext(ctx, "sh", "-c", giveDataScript, "sh", user, d.found.DataDir, d.found.WALDir).CombinedOutput()
	if err != nil {
		return fmt.Errorf("can't give the data to the user of container %s: %w: %s", d.name, err, bytes.TrimSpace(out))
	}
	return nil
}

// isSameContainer compares what may have an address in it.
func isSameContainer(a, b container.InspectResponse) bool {
	describe := func(c container.InspectResponse) string {
		return fmt.Sprint(c.Config.Entrypoint, c.Config.Cmd, c.Config.Env, c.Config.Healthcheck,
			c.HostConfig.PortBindings, c.HostConfig.ExtraHosts)
	}
	return describe(a) == describe(b)
}

// replace makes a new container, and removes the old one without its volumes.
func (d *dockerEtcd) replace(ctx context.Context, engine *client.Client, is, want container.InspectResponse) (id string, err error) {
	if image, err := engine.ImageInspect(ctx, want.Config.Image); err != nil || image.ID != is.Image {
		want.Config.Image = is.Image // its tag stands for another release now
	}
	want.HostConfig.Binds, want.HostConfig.Mounts = keepMounts(is)
	networks := map[string]*network.EndpointSettings{}
	for name, e := range is.NetworkSettings.Networks {
		networks[name] = &network.EndpointSettings{IPAMConfig: e.IPAMConfig, Links: e.Links, Aliases: e.Aliases}
	}
	_, err = engine.ContainerRemove(ctx, d.name+nextSuffix, client.ContainerRemoveOptions{})
	if err != nil && !errdefs.IsNotFound(err) {
		return "", err
	}
	made, err := engine.ContainerCreate(ctx, client.ContainerCreateOptions{Name: d.name + nextSuffix, Config: want.Config,
		HostConfig:       want.HostConfig,
		NetworkingConfig: &network.NetworkingConfig{EndpointsConfig: networks}})
	if err == nil {
		_, err = engine.ContainerRemove(ctx, is.ID, client.ContainerRemoveOptions{})
	}
	return made.ID, err
}

// keepMounts are the mounts of a container with a name for each volume. Without one, Docker would make an empty volume.
func keepMounts(c container.InspectResponse) (binds []string, mounts []mount.Mount) {
	binds, mounts = slices.Clone(c.HostConfig.Binds), slices.Clone(c.HostConfig.Mounts)
	for _, m := range c.Mounts {
		at := slices.IndexFunc(mounts, func(x mount.Mount) bool { return path.Clean(x.Target) == m.Destination })
		switch {
		case m.Type != mount.TypeVolume:
		case at >= 0:
			mounts[at].Source = m.Name
		case !slices.ContainsFunc(binds, func(b string) bool { return strings.HasPrefix(b, m.Name+":") }):
			mounts = append(mounts, mount.Mount{Type: mount.TypeVolume, Source: m.Name, Target: m.Destination, ReadOnly: !m.RW})
		}
	}
	return binds, mounts
}

func (d *dockerEtcd) Stop(ctx context.Context) error {
	return d.with(ctx, func(engine *client.Client, is container.InspectResponse) error {
		_, err := engine.ContainerStop(ctx, is.ID, client.ContainerStopOptions{})
		return err
	})
}

func (d *dockerEtcd) State(ctx context.Context) (out lab.ServiceState, err error) {
	err = d.with(ctx, func(_ *client.Client, is container.InspectResponse) error {
		out = lab.ServiceState{Running: is.State.Pid != 0, Paused: is.State.Paused, PID: is.State.Pid, Started: is.State.StartedAt}
		if !out.Running {
			out.Exit = fmt.Sprintf("exit %d", is.State.ExitCode)
		}
		if is.State.Restarting {
			out.Restarts = "Docker"
		}
		return nil
	})
	return out, err
}

func (d *dockerEtcd) Signal(ctx context.Context, name string) error {
	_, err := supervisor.SendSignal(ctx, d, name)
	return err
}

func (d *dockerEtcd) Kill(ctx context.Context) error { return d.Stop(ctx) }

func (d *dockerEtcd) Revive(ctx context.Context) error {
	if _, err := os.Stat(filepath.Join(d.dir, supervisor.StoppedFile)); err == nil {
		return nil
	}
	return d.Start(ctx)
}
