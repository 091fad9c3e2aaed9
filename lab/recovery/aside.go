package recovery

import (
	"context"
	"fmt"
	"path"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Replaced data is kept under a name that tells where it comes from.
const (
	before = "before" // from a host, before it joined
	undone = "undone" // from a host that had joined, when the rollback removed it again
	left   = "left"   // from a member that was removed
	back   = "back"   // the same data, when the rollback adds the member again
)

// memberDir is the directory with all data of a member. It is moved, and not the data
// directory around it, which may be a mount point.
func memberDir(m *lab.Node) string { return path.Join(m.Etcd.DataDir, "member") }

func (s ClusterState) dataAside(m *lab.Node, why string) string {
	return path.Join(m.Etcd.DataDir, why+"-"+s.Token)
}

func (c *stepBuilder) configAside(m *lab.Node, why string) string {
	return m.Etcd.Config + "." + why + "-" + c.was.Token
}

// moveAside moves a member's data and configuration under other names.
func (c *stepBuilder) moveAside(ctx context.Context, e *lab.Env, m *lab.Node, why string) error {
	if err := c.moveDataAside(ctx, e, m, why); err != nil {
		return err
	}
	return etcd.Rename(ctx, e, m, m.Etcd.Config, c.configAside(m, why))
}

func (c *stepBuilder) moveDataAside(ctx context.Context, e *lab.Env, m *lab.Node, why string) error {
	st, err := m.Etcd.State(ctx)
	if err != nil {
		return err
	}
	if st.Running {
		return &lab.Failure{What: "process of " + m.Name, Want: "stopped, before its data is moved", Got: fmt.Sprintf("pid %d", st.PID)}
	}
	return etcd.Rename(ctx, e, m, memberDir(m), c.was.dataAside(m, why))
}

// moveBack undoes moveAside.
func (c *stepBuilder) moveBack(ctx context.Context, e *lab.Env, m *lab.Node, why string) error {
	if err := etcd.Rename(ctx, e, m, c.was.dataAside(m, why), memberDir(m)); err != nil {
		return err
	}
	return etcd.Rename(ctx, e, m, c.configAside(m, why), m.Etcd.Config)
}

// verifyCleared verifies that a host has no process, data or configuration of a member.
func verifyCleared(ctx context.Context, m *lab.Node) error {
	st, err := m.Etcd.State(ctx)
	if err != nil {
		return err
	}
	if st.Running {
		return &lab.Failure{What: "process of " + m.Name, Want: "none", Got: fmt.Sprintf("pid %d", st.PID)}
	}
	for _, p := range []string{memberDir(m), m.Etcd.Config} {
		there, err := etcd.Exists(ctx, m, p)
		if err != nil {
			return err
		}
		if there {
			return lab.Failf("%s: %s still exists", m.Name, p)
		}
	}
	return nil
}
