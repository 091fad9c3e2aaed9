// Package supervisors is the wiring: the only package that knows all ways to run etcd on a machine. A new way is a package beside
// this one, a line in list, and a row in the test suite here.
package supervisors

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/bare"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/containerunit"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/docker"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/managed"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/movable"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/staticpod"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/systemd"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// entry is one way to run etcd on a machine.
type entry interface {
	found.Supervisor
	supervisor.Keeper
}

// list has the supervisors in the order in which they search. A later one refines what earlier ones have found.
func list() []entry {
	return []entry{
		bare.Supervisor{},
		staticpod.Supervisor{},
		systemd.Supervisor{},
		containerunit.Supervisor{},
		docker.Supervisor{},
	}
}

// All lists the reading parts of the supervisors.
func All() (all []found.Supervisor) {
	for _, e := range list() {
		all = append(all, e)
	}
	return all
}

// Read reads what there is on a host. It changes nothing. units are those of etcd that have no etcd in their names.
func Read(ctx context.Context, h lab.Host, units ...string) found.Host {
	return found.Read(ctx, h, All(), managed.Products{}, units...)
}

// IsRunByEngine tells that nothing but a container engine starts the server.
func IsRunByEngine(s *found.Server) bool { return docker.Supervisor{}.Runs(s) }

// FindManager finds a manager by its name. It returns nil if there is none.
func FindManager(name string) *found.Manager { return managed.Named(name) }

// Adopt describes a server for the record of an opened cluster. Its settings have the paths that it sees itself, unless etcdrill
// never writes them. All other paths are those of its host.
func Adopt(s *found.Server) (m supervisor.Member, unit string, err error) {
	m = supervisor.Member{Start: s.Settings, Supervisor: s.Supervision.Supervisor, Restriction: s.Restriction(),
		PID: s.PID, Stopped: s.PID == 0 && !s.Starting, WALDir: s.SeparateWAL(), Files: s.Files}
	m.DataDir = s.DataDir
	if m.Restriction.NoReconfigure {
		m.All = m.ChangePaths(s.HostPath)
	} else {
		m.Binary = s.Binary
		m.User = s.User
	}
	for _, file := range []*string{&m.Config, &m.CA, &m.Cert, &m.Key} {
		*file = s.HostPath(*file)
	}
	unit, err = findSupervisor(m.Supervisor, s.Unit).Adopt(s, &m)
	return m, unit, err
}

// findSupervisor goes by the unit if there is no name, as for spares and for the programs of labs and of Kubernetes. A name
// from a newer etcdrill gets the supervisor that touches nothing.
func findSupervisor(name, unit string) supervisor.Keeper {
	for _, e := range list() {
		if e.Name() == name {
			return e
		}
	}
	switch {
	case name != "":
		return bare.Supervisor{}
	case unit != "":
		return systemd.Supervisor{}
	}
	return staticpod.Supervisor{}
}

// Of returns the supervisor of a program.
func Of(p supervisor.Program) supervisor.Keeper {
	if p.Member == nil {
		return findSupervisor("", p.Unit)
	}
	owner := findSupervisor(p.Member.Supervisor, p.Unit)
	switch {
	case p.Member.Restriction.NoRestart:
		return bare.Watch(owner)
	case p.Movable:
		return movable.From(owner)
	}
	return owner
}

// NewService returns the service of a member that may be changed. inAgent leads to its Process.
func NewService(c *lab.Cluster, h lab.Host, p supervisor.Program, inAgent lab.Service) lab.Service {
	if remote, is := Of(p).(supervisor.RemoteKeeper); is {
		return remote.NewService(c, h, p.Member, inAgent)
	}
	return inAgent
}

// NewSource returns nil for a member whose supervisor has no lab.SettingsSource.
func NewSource(h lab.Host, p supervisor.Program) lab.SettingsSource { return systemd.NewSource(h, p) }

// ResetterOf is for a member in the record of a game day, which has only its unit.
func ResetterOf(unit string) supervisor.Resetter {
	if unit == "" {
		return supervisor.Resetter{Unit: lab.ProgramKubelet, Definitions: []string{kube.ManifestPath(lab.ProgramEtcd)},
			ParkedAt: []string{kube.ParkedManifest}}
	}
	return supervisor.Resetter{Unit: unit}
}

// NewHeld says what Release will have to do for the etcd of a host, if it has one.
func NewHeld(p supervisor.Program) supervisor.Held {
	held := supervisor.Held{Lab: p.Lab}
	switch {
	case p.Member == nil:
	case p.Member.Restriction.NoRestart:
		held.Supervisor = bare.Supervisor{}.Name()
	default:
		held.Supervisor = p.Member.Supervisor
		held.Config = p.Config
		held.Unit = p.Unit
		held.Enabled = p.Member.Enabled
		held.Container = p.Member.Container
		held.Volume = p.Member.Volume
		_, held.Kubelet = findSupervisor(held.Supervisor, p.Unit).(staticpod.Supervisor) // it may have joined no cluster
	}
	return held
}

// Release gives the programs of a host back to their supervisors.
func Release(ctx context.Context, h lab.Host, held supervisor.Held) (err error) {
	if held.Supervisor == "" && held.Container != "" { // an older version has written it
		held.Supervisor = docker.Supervisor{}.Name()
	}
	if held.Kubelet {
		held, err = movable.ReleaseKubelet(ctx, h, held)
	}
	if err != nil {
		return err
	}
	return findSupervisor(held.Supervisor, held.Unit).Release(ctx, h, held)
}

// Migrate completes a member from a record that an older version has written.
func Migrate(m *supervisor.Member) {
	switch {
	case m.Supervisor != "":
	case m.Container != "":
		m.Supervisor = docker.Supervisor{}.Name()
		m.Restriction = docker.Restriction()
		m.Restriction.CanRejoin = false // Nothing is known of its start script.
		m.OwnFiles = []string{docker.ContainerFile}
	case m.Contained:
		m.Supervisor = containerunit.Supervisor{}.Name()
		m.Restriction = containerunit.Restriction()
	}
}
