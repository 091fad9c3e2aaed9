package docker

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
)

// member implements supervisor.Container and supervisor.Tool.
type member struct {
	cluster     *Cluster
	name        string
	isOnMachine bool // see memberOf

	held atomic.Pointer[string] // its last run, while this process holds it

	mu       sync.Mutex // guards the rest
	tool     *tool      // nil if there is none
	isClosed bool
}

// memberOf is for a container whose machine is its host. It gets no tool container.
func memberOf(engine client.APIClient, name string) *member {
	return &member{cluster: &Cluster{engine: engine}, name: name, isOnMachine: true}
}

// HasBackgroundEtcd is false, because a tool container doesn't see the member's processes.
func (*member) HasBackgroundEtcd(context.Context) bool { return false }

// read is an error if the container has escaped a hold, because etcd may then have run on files that an operation is moving.
func (m *member) read(ctx context.Context) (object, error) {
	held := m.held.Load()
	o, err := readObject(ctx, m.cluster.engine, m.name)
	if errdefs.IsNotFound(err) { // etcdrill may have been killed while it recreated the container.
		if next, unread := readObject(ctx, m.cluster.engine, m.name+nextSuffix); !errdefs.IsNotFound(unread) {
			o, err = next, unread
		}
	}
	if err == nil && m.cluster.isPodman && held == nil {
		o, err = o.awaitRestart(ctx)
	}
	wasHeldThroughout := held != nil && held == m.held.Load()
	if err == nil && wasHeldThroughout && o.run() != *held {
		return o, lab.Errorf("somebody has started or replaced container %s while etcdrill held it. Run `%s` again",
			m.name, lab.Etcdrill("recover"))
	}
	return o, err
}

func (m *member) State(ctx context.Context) (supervisor.ContainerState, error) {
	o, err := m.follow(ctx)
	if err != nil {
		return supervisor.ContainerState{}, err
	}
	state := supervisor.ContainerState{Running: o.runs(), Held: !o.isActive(), Restarts: o.RestartCount, Started: o.started()}
	state.Retries = o.isActive() && !o.HostConfig.RestartPolicy.IsNone()
	return state, nil
}

func (m *member) Log(ctx context.Context, lines int) ([]byte, error) {
	o, err := m.read(ctx)
	if err != nil {
		return nil, err
	}
	return o.readTail(ctx, lines)
}

func (m *member) Inspect(ctx context.Context) (supervisor.Inspection, error) {
	o, err := m.follow(ctx)
	if err != nil {
		return supervisor.Inspection{}, err
	}
	user, err := o.readUser(ctx)
	if err != nil {
		return supervisor.Inspection{}, err
	}

	definition := "the command that has created " + m.name
	if files := m.cluster.group[0].project.files; len(files) > 0 {
		definition = lab.JoinAll(files)
	}
	return supervisor.Inspection{
		Notes:          m.explain(o),
		Address:        o.address(),
		User:           user,
		Command:        o.command(),
		StartLog:       o.readStartLog(ctx),
		Supervision:    found.Supervision{Title: "container " + m.name, Definition: definition, Exec: m.cluster.docker("exec", "-it", m.name)},
		MemoryLimit:    o.HostConfig.Memory,
		Manager:        m.newManager(),
		ReleaseCommand: m.cluster.docker("start", m.name),
	}, nil
}

func (m *member) newManager() *found.Manager {
	return &found.Manager{
		Name:    found.Container,
		Adopt:   found.AdoptAll,
		Look:    []lab.Advice{lab.Here(m.cluster.docker("logs", "--tail", "50", m.name))},
		Start:   []lab.Advice{lab.Here(m.cluster.docker("start", m.name))},
		Save:    []lab.Advice{lab.Etcdrill("snapshot", "save")},
		Restore: []lab.Advice{lab.Etcdrill("restore", "FILE")},
		Rejoin:  lab.Comments("etcdrill can let it join again if every member has its data and its certificates on volumes"),
		Renew:   lab.Comments("renew the certificate with whatever has issued it, and restart the container"),
		Never:   "recreate the container before checking its mounts",
	}
}
