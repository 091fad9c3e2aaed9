package docker

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
)

type (
	inspected     = container.InspectResponse
	createOptions = client.ContainerCreateOptions
)

// fakeEngine has no registry, no shell in its images, and no /usr/lib64 on its host. Requests that it doesn't know panic.
type fakeEngine struct {
	client.APIClient
	containers []*inspected
	volumes    map[string]bool

	mu    sync.Mutex
	tools map[string]createOptions
}

func newEngine(containers ...*inspected) *fakeEngine {
	return &fakeEngine{containers: containers, volumes: map[string]bool{}, tools: map[string]createOptions{}}
}

// newMember makes a running container that Compose would call PROJECT-SERVICE.
func newMember(project, service string, peers ...string) *inspected {
	var initial []string
	for _, peer := range peers {
		initial = append(initial, fmt.Sprintf("%s=http://%[1]s:2380", peer))
	}
	name := project + "-" + service
	return &inspected{ID: name, Name: "/" + name, Image: "sha256:etcd", Path: "etcd",
		Args: []string{"--name=" + service, "--data-dir=/data", "--initial-advertise-peer-urls=http://" + service + ":2380",
			"--initial-cluster=" + strings.Join(initial, ",")},
		Config:          &container.Config{Labels: map[string]string{projectLabel: project, serviceLabel: service}},
		HostConfig:      &container.HostConfig{},
		State:           &container.State{Running: true, StartedAt: "2020-01-01T00:00:00Z"},
		Mounts:          []container.MountPoint{{Type: mount.TypeBind, Source: "/srv/" + name, Destination: "/data", RW: true}},
		NetworkSettings: &container.NetworkSettings{Networks: map[string]*network.EndpointSettings{project: {}}},
	}
}

func newProject(name string) (all []*inspected) {
	services := []string{"a", "b", "c"}
	for _, service := range services {
		all = append(all, newMember(name, service, services...))
	}
	return all
}

func stopped(c *inspected) *inspected {
	c.State.Running = false
	return c
}

// withFile gives the containers the Compose file of newProject.
func withFile(t *testing.T, containers ...*inspected) []*inspected {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "compose.yaml"), []byte("services: {a: {}, b: {}, c: {}}"), 0o600))
	for _, c := range containers {
		c.Config.Labels[projectLabel+".working_dir"] = dir
		c.Config.Labels[projectLabel+".config_files"] = "compose.yaml"
	}
	return containers
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (e *fakeEngine) open(t *testing.T, unit string) *Cluster {
	t.Helper()
	c, err := Open(t.Context(), Options{Engine: e, Unit: unit, Say: func(string) {}})
	must(t, err)
	return c
}

func (e *fakeEngine) find(id string) *inspected {
	return e.containers[slices.IndexFunc(e.containers, func(c *inspected) bool { return c.ID == id })]
}

func (*fakeEngine) DaemonHost() string { return "unix:///fake.sock" }

func (e *fakeEngine) ContainerList(_ context.Context, o client.ContainerListOptions) (r client.ContainerListResult, _ error) {
	for _, c := range e.containers {
		if len(o.Filters) == 0 {
			r.Items = append(r.Items, container.Summary{ID: c.ID, Image: c.Image, Labels: c.Config.Labels})
		}
	}
	return r, nil
}

func (e *fakeEngine) ContainerInspect(_ context.Context, id string, _ client.ContainerInspectOptions,
) (r client.ContainerInspectResult, _ error) {
	r.Container = *e.find(id)
	r.Container.State = new(*r.Container.State)
	return r, nil
}

func (*fakeEngine) ContainerLogs(context.Context, string, client.ContainerLogsOptions) (client.ContainerLogsResult, error) {
	return io.NopCloser(&bytes.Buffer{}), nil
}

func (e *fakeEngine) ContainerStop(_ context.Context, id string, _ client.ContainerStopOptions) (r client.ContainerStopResult, _ error) {
	stopped(e.find(id))
	return r, nil
}

func (e *fakeEngine) ContainerStart(_ context.Context, id string, _ client.ContainerStartOptions) (r client.ContainerStartResult, _ error) {
	tool, isTool := e.tools[id]
	switch {
	case !isTool:
		restart(e.find(id))
	case !slices.ContainsFunc(tool.HostConfig.Mounts, func(m mount.Mount) bool { return m.Target == "/bin" }):
		return r, errors.New(`exec: "/bin/sh": no such file or directory`)
	}
	return r, nil
}

func restart(c *inspected) {
	c.State.Running = true
	c.State.StartedAt = object{InspectResponse: *c}.started().Add(time.Hour).Format(time.RFC3339)
}

func (*fakeEngine) ContainerWait(context.Context, string, client.ContainerWaitOptions) client.ContainerWaitResult {
	timedOut := make(chan error, 1)
	timedOut <- context.DeadlineExceeded
	return client.ContainerWaitResult{Error: timedOut}
}

func (e *fakeEngine) ContainerUpdate(_ context.Context, id string, o client.ContainerUpdateOptions,
) (r client.ContainerUpdateResult, _ error) {
	e.find(id).HostConfig.RestartPolicy = *o.RestartPolicy
	return r, nil
}

func (e *fakeEngine) ContainerCreate(_ context.Context, o createOptions) (r client.ContainerCreateResult, _ error) {
	if slices.ContainsFunc(o.HostConfig.Mounts, func(m mount.Mount) bool { return m.Source == "/usr/lib64" }) {
		return r, errors.New("bind source path does not exist: /usr/lib64")
	}
	e.tools[o.Name] = o
	r.ID = o.Name
	return r, nil
}

func (*fakeEngine) ContainerAttach(context.Context, string, client.ContainerAttachOptions) (client.ContainerAttachResult, error) {
	near, far := net.Pipe()
	const line = toolReady + "\n"
	header := binary.BigEndian.AppendUint32([]byte{1, 0, 0, 0}, uint32(len(line)))
	go func() { _, _ = far.Write(append(header, line...)) }()
	return client.ContainerAttachResult{HijackedResponse: client.NewHijackedResponse(near, "")}, nil
}

func (e *fakeEngine) ContainerRemove(_ context.Context, id string, o client.ContainerRemoveOptions,
) (r client.ContainerRemoveResult, _ error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if _, isTool := e.tools[id]; !isTool || o.RemoveVolumes {
		panic("the removal of " + id + " may delete data")
	}
	delete(e.tools, id)
	return r, nil
}

func (*fakeEngine) ImageInspect(_ context.Context, name string, _ ...client.ImageInspectOption) (r client.ImageInspectResult, _ error) {
	if name != "sha256:etcd" {
		return r, errdefs.ErrNotFound
	}
	return r, nil
}

func (*fakeEngine) ImagePull(context.Context, string, client.ImagePullOptions) (client.ImagePullResponse, error) {
	return nil, errors.New("no registry")
}

func (e *fakeEngine) VolumeCreate(_ context.Context, o client.VolumeCreateOptions) (r client.VolumeCreateResult, _ error) {
	e.volumes[o.Name] = true
	return r, nil
}

func (e *fakeEngine) VolumeInspect(_ context.Context, name string, _ client.VolumeInspectOptions) (r client.VolumeInspectResult, _ error) {
	if !e.volumes[name] {
		return r, errdefs.ErrNotFound
	}
	return r, nil
}

func (e *fakeEngine) VolumeRemove(_ context.Context, name string, _ client.VolumeRemoveOptions) (r client.VolumeRemoveResult, _ error) {
	delete(e.volumes, name)
	return r, nil
}

func (*fakeEngine) VolumeList(context.Context, client.VolumeListOptions) (r client.VolumeListResult, _ error) {
	return r, nil
}

func (*fakeEngine) ServerVersion(context.Context, client.ServerVersionOptions) (r client.ServerVersionResult, _ error) {
	return r, nil
}
