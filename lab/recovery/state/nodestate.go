package state

import (
	"context"
	"errors"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
)

// Node is the state of a node when an operation was planned.
type Node struct {
	Name   string           // of the node
	Target bool             `json:",omitempty"` // it becomes a member of the restored cluster
	Ran    bool             `json:",omitempty"` // its etcd ran
	Config bool             `json:",omitempty"` // it had a configuration
	Dir    bool             `json:",omitempty"` // it had a data directory
	Away   bool             `json:",omitempty"` // it could not be reached, and is no target
	Old    datadir.Identity `json:",omitzero"`  // the identity in its data
	New    datadir.Identity `json:",omitzero"`  // the identity that the restored data will have
	// End is the index at which its log ended, if the plan relies on the cluster accepting no more writes.
	End uint64 `json:",omitempty"`
	// Problem says why it is Away, if its host has answered.
	Problem string `json:"-"`
}

// InspectNode reads the state of a node. It returns a *lab.Failure if the WAL is
// where it can't be moved from (see settings.VerifyWALDir), and another error if the node
// can't be read.
func InspectNode(ctx context.Context, m *lab.Node) (Node, error) {
	p := Node{Name: m.Name}
	st, err := m.Etcd.State(ctx)
	if err != nil {
		return p, fmt.Errorf("process of %s: %w", m.Name, err)
	}
	p.Ran = st.Running
	if p.Config, err = settings.Configured(ctx, m); err != nil {
		return p, err
	}
	if err := settings.VerifyWALDir(ctx, m); err != nil {
		return p, err
	}
	if p.Dir, err = etcd.Exists(ctx, m, m.Etcd.DataDir); err != nil {
		return p, err
	}
	ids, err := datadir.StoredIdentities(ctx, m, m.Etcd.DataDir)
	if err != nil {
		return p, err
	}
	p.Old = ids[0]
	return p, nil
}

// AskTwice asks a host again after an error, because one lost connection doesn't show that the host is gone.
func AskTwice[T any](ctx context.Context, e *lab.Env, ask func(context.Context) (T, error)) (answer T, err error) {
	for range 2 {
		limited, cancel := context.WithTimeout(ctx, e.Spec.Long(2*control.AgreeWithin))
		answer, err = ask(limited)
		cancel()
		if lab.VerdictOf(err) != lab.Error || errors.Is(err, lab.ErrNoHost) {
			break
		}
	}
	return answer, err
}
