package survey

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// Inspector knows how a member will be started. Its methods only read, and may run at the same time.
type Inspector interface {
	DescribeSetup() Setup
	ReadBinary(ctx context.Context, h lab.Host) Binary
	// FindObstacle tests the cause that the messages of a stopped member give.
	FindObstacle(ctx context.Context, h lab.Host, said cause.Cause) Obstacle
}

// inspected is the service of a member whose driver has just read its host, or has planned its installation.
type inspected interface{ Inspector() Inspector }

// Setup says where a host has what its member needs to start.
type Setup struct {
	// Settings have the keys of a configuration file, and the paths of the host. Files that the host can't see are left out.
	Settings map[string]string
	// Hidden says why some files are left out.
	Hidden string
	// User runs etcd. It is empty for root, and if the host can't test what etcd may do.
	User string
	// HasScript says that a script runs before etcd, which may create files.
	HasScript bool
	// IsIsolated says that etcd may have another network than its host.
	IsIsolated bool
	// New is set if the host gets its etcd only once a change is confirmed.
	New *NewSetup
}

// NewSetup says where the files of a new member come from.
type NewSetup struct {
	Pairs []settings.IssuedPair
	// Members are the hosts that may have the CA key.
	Members []lab.Host
	// CommonFiles are copied from Model.
	Model       lab.Host
	CommonFiles []string
}

// findInspector falls back on what the node tells.
func (rd *Reader) findInspector(ctx context.Context, m *lab.Node) Inspector {
	if service, ok := m.Etcd.Service.(inspected); ok {
		return service.Inspector()
	}
	return nodeInspector{env: rd.env, node: m, isInImage: m.IsFound() && mayHaveImage(ctx, m)}
}

// mayHaveImage tells that the etcd of a node comes with a container image, or that this is unknown.
func mayHaveImage(ctx context.Context, m *lab.Node) bool {
	if m.Etcd.InContainer || m.Etcd.Restriction.CanRejoin {
		return true
	}
	if m.Etcd.Runner == nil {
		return m.Etcd.Bin == ""
	}
	isPod, err := m.Etcd.Runner.IsPod(ctx)
	return isPod || err != nil
}

// nodeInspector is for the members of a lab, and for the second look at an existing cluster. That look knows less than the preview
// just before it, so it doesn't repeat what is unknown.
type nodeInspector struct {
	env       *lab.Env
	node      *lab.Node
	isInImage bool
}

func (n nodeInspector) DescribeSetup() Setup {
	m := n.node
	switch {
	case !m.IsFound():
		return Setup{Settings: settings.New(n.env.Spec, m, settings.Join{}).Flat()}
	case n.env.Spec.IsDirect():
		return Setup{IsIsolated: true}
	case n.isInImage:
		return Setup{Hidden: "etcd may run in a container", IsIsolated: true}
	}
	return Setup{Settings: m.Etcd.Started, HasScript: len(m.Etcd.Files) > 0}
}

func (n nodeInspector) ReadBinary(ctx context.Context, h lab.Host) Binary {
	m := *n.node
	m.Host = h
	if !m.IsFound() {
		version, err := etcd.Release(ctx, n.env, &m, m.Etcd.Bin)
		return describeBinary(m.Etcd.Bin+"/etcd", version, err)
	}

	binary := Binary{Unknown: "it may come with a container image"}
	if !n.isInImage {
		binary = ReadBinary(ctx, h, m.Etcd.Bin+"/etcd", "")
	}
	if n.env.Spec.IsDirect() {
		binary.Unknown = ""
	}
	return binary
}

func (nodeInspector) FindObstacle(context.Context, lab.Host, cause.Cause) Obstacle { return Obstacle{} }
