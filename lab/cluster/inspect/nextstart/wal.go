package nextstart

import (
	"context"
	"errors"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// CheckWAL refuses to stop a member that works, and could not start again because its WAL is damaged. It is no part of Check,
// because the repair of such a member must stop it.
func CheckWAL(ctx context.Context, e *lab.Env, m *lab.Node) error {
	if !e.Spec.Target().HasOutsiders || !m.IsFound() {
		return nil
	}
	ctx, cancel := e.WithTimeout(ctx, readLimit)
	defer cancel()

	status, _, _, _ := etcd.AskNode(ctx, e.Cluster, m) // One that doesn't answer has no work that a stop could end.
	if !status.Up {
		return nil
	}
	return checkWALUpTo(ctx, e, m, status.Applied)
}

func checkWALUpTo(ctx context.Context, e *lab.Env, m *lab.Node, applied uint64) error {
	err := datadir.CheckLiveWAL(ctx, m, applied)
	if errors.Is(err, datadir.ErrDamagedWAL) {
		return lab.Failf("etcdrill won't stop %s: it could not start again (%s). Run %s", m.Name, err, e.Etcdrill("doctor"))
	}
	if err != nil {
		e.Note(m.Name, "its WAL was not read before the stop: %s", err)
	}
	return nil
}
