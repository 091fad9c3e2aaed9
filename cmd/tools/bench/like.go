package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// like measures `run leader-kill --like` until its first step, against etcdutl snapshot restore and the start of three members.
func (b *bench) like(ctx context.Context) error {
	spec := newSpec(3)
	spec.Quota = 8 << 30
	e, down, err := b.upFilled(ctx, "bench-like", spec, 1, 1024)
	if err != nil {
		return err
	}
	defer down()
	file := filepath.Join(b.dir, "like.db")
	defer func() { _ = os.Remove(file) }()
	for _, args := range [][]string{
		{"user", "add", "root", "--no-password"},
		{"user", "grant-role", "root", "root"},
		{"auth", "enable"},
		{"snapshot", "save", file},
	} {
		if _, err := etcd.Tool(ctx, e, e.Nodes[0], "etcdctl", args...); err != nil {
			return err
		}
	}
	if err := errors.Join(wipeMembers(ctx, e), addKeys(file, b.keys-1)); err != nil {
		return err
	}
	e.ExpectFile(file)

	var ours, floor []float64
	for range min(b.n, 3) {
		start := time.Now()
		err := restoreAndStart(ctx, e, file)
		floor = append(floor, since(start))
		if err := errors.Join(err, wipeMembers(ctx, e)); err != nil {
			return err
		}
		took, err := b.timeFirstStep(ctx, file)
		if err != nil {
			return err
		}
		ours = append(ours, took)
	}
	row(fmt.Sprintf("run --like, %s keys, auth: first step (etcdutl, start)", lab.FormatCount(b.keys)), ours, floor, "s")
	return nil
}

func (b *bench) timeFirstStep(ctx context.Context, file string) (seconds float64, err error) {
	out := filepath.Join(b.dir, "runs")
	start := time.Now()
	if err := (&largeRun{bench: b}).prepare(ctx, "run", "leader-kill", "--like", file, "--out", out); err != nil {
		return 0, err
	}
	events, err := lab.ReadEvents(filepath.Join(out, "latest", "events.ndjson"))
	first := slices.IndexFunc(events, func(e lab.Event) bool { return e.Kind == lab.EventStep && e.Step == "1" })
	if first < 0 {
		return 0, errors.Join(err, errors.New("the record has no first step"))
	}
	return events[first].Wall.Sub(start).Seconds(), nil
}

func wipeMembers(ctx context.Context, e *lab.Env) error {
	return lab.Each(e.Nodes, func(_ int, m *lab.Node) error {
		return errors.Join(m.Etcd.Signal(ctx, "KILL"), os.RemoveAll(m.Etcd.DataDir))
	})
}

// restoreMember makes the data of one member of a cluster of all nodes.
func restoreMember(ctx context.Context, e *lab.Env, m *lab.Node, file string) error {
	join := settings.Join{Cluster: map[string]string{}}
	for _, peer := range e.Nodes {
		join.Cluster[peer.Name] = peer.Etcd.PeerURL
	}
	_, err := etcd.Tool(ctx, e, m, "etcdutl", "snapshot", "restore", file, "--data-dir="+m.Etcd.DataDir,
		"--name="+m.Name, "--initial-cluster="+join.String(), "--initial-advertise-peer-urls="+m.Etcd.PeerURL)
	return err
}

// restoreAndStart does by hand, on all members at once, what etcd's manual says.
func restoreAndStart(ctx context.Context, e *lab.Env, file string) error {
	err := lab.Each(e.Nodes, func(_ int, m *lab.Node) error {
		if err := restoreMember(ctx, e, m, file); err != nil {
			return err
		}
		return etcd.Start(ctx, e, m)
	})
	if err != nil {
		return err
	}
	return etcd.WaitReady(ctx, e.Cluster, e.Nodes...)
}
