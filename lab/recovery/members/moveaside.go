package members

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
)

// clear prepares a host for a new member. The unit or the manifest of a removed one may still start it again and again.
func (c *StepBuilder) clear(ctx context.Context, e *lab.Env, m *lab.Node) error {
	isActive, err := settings.Configured(ctx, m)
	if isActive {
		err = etcd.Stop(ctx, e, m)
	}
	if err != nil {
		return err
	}
	return c.moveAside(ctx, e, m, control.Before)
}

// moveAside moves a member's data and configuration under other names.
func (c *StepBuilder) moveAside(ctx context.Context, e *lab.Env, m *lab.Node, why string) error {
	if err := c.moveDataAside(ctx, e, m, why); err != nil || m.HasFixedConfig() {
		return err
	}
	return etcd.Rename(ctx, e, m, m.Etcd.Config, c.Was.ConfigAside(m, why))
}

func (c *StepBuilder) moveDataAside(ctx context.Context, e *lab.Env, m *lab.Node, why string) error {
	st, err := m.Etcd.State(ctx)
	if err != nil {
		return err
	}
	if st.Running {
		return &lab.Failure{What: "process of " + m.Name, Want: "stopped, before its data is moved", Got: fmt.Sprintf("pid %d", st.PID)}
	}
	if err := datadir.ParkWAL(ctx, e, m, ""); err != nil {
		return err
	}
	return etcd.Rename(ctx, e, m, control.MemberDir(m), c.Was.DataAside(m, why))
}

// moveBack undoes moveAside.
func (c *StepBuilder) moveBack(ctx context.Context, e *lab.Env, m *lab.Node, why string) error {
	if err := etcd.Rename(ctx, e, m, c.Was.DataAside(m, why), control.MemberDir(m)); err != nil {
		return err
	}
	if err := datadir.UnparkWAL(ctx, e, m); err != nil {
		return err
	}
	return etcd.Rename(ctx, e, m, c.Was.ConfigAside(m, why), m.Etcd.Config)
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
	moved := []string{control.MemberDir(m)}
	if !m.HasFixedConfig() {
		moved = append(moved, m.Etcd.Config)
	}
	for _, p := range moved {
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
