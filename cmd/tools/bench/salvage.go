package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// salvage measures the command on an old database and the WAL since then. The floor is etcdutl snapshot restore, and
// the start of an etcd that applies the same WAL. With a million -keys, the database has 1 GB and the WAL 300 MB.
func (b *bench) salvage(ctx context.Context) error {
	spec := newSpec(1)
	spec.Quota = 8 << 30
	spec.Flags = map[string]string{"snapshot-count": "100000000"}
	e, down, err := b.upFilled(ctx, "bench-salvage", spec, 1, 1024)
	if err != nil {
		return err
	}
	defer down()
	m, dir := e.Nodes[0], filepath.Join(b.dir, "salvage")
	file, wreck, wal := dir+"/snapshot.db", dir+"/wreck", filepath.Join(m.Etcd.DataDir, "member", "wal")
	defer func() { _ = os.RemoveAll(dir) }()
	restore := func() error { return restoreMember(ctx, e, m, file) }
	start := func() error { return errors.Join(etcd.Start(ctx, e, m), etcd.WaitReady(ctx, e.Cluster, m)) }
	remove := func() error { return errors.Join(etcd.Stop(ctx, e, m), os.RemoveAll(m.Etcd.DataDir)) }
	duplicate := func(from, to string) error { return exec.CommandContext(ctx, "cp", "-R", from, to).Run() }
	err = inOrder(
		func() error { return os.Mkdir(dir, 0o700) },
		func() error { _, err := etcd.Tool(ctx, e, m, "etcdctl", "snapshot", "save", file); return err },
		remove, func() error { return addKeys(file, b.keys*73/100) },
		func() error { e.ExpectFile(file); return restore() },
		func() error { return duplicate(m.Etcd.DataDir, wreck) },
		start, func() error { return overwrite(ctx, e, b.keys*27/100) },
		func() error {
			return errors.Join(etcd.Stop(ctx, e, m), os.RemoveAll(wreck+"/member/wal"), os.Rename(wal, wreck+"/member/wal"))
		},
		remove)
	var ours, floor, heap []float64
	for i := 0; i < 3 && err == nil; i++ {
		began := time.Now()
		err = restore()
		restored := since(began)
		err = errors.Join(err, os.RemoveAll(wal), duplicate(wreck+"/member/wal", wal))
		began = time.Now()
		err = errors.Join(err, start())
		floor = append(floor, restored+since(began))
		if err = errors.Join(err, remove(), os.RemoveAll(dir+"/saved.db")); err == nil {
			began = time.Now()
			var most float64
			most, err = b.runSalvage(ctx, wreck, dir+"/saved.db")
			ours, heap = append(ours, since(began)), append(heap, most)
		}
	}
	if err != nil {
		return err
	}
	info, err := os.Stat(datadir.DatabasePath(wreck))
	if err == nil {
		row(fmt.Sprintf("salvage %d MB and %s puts of 1 KiB (etcdutl, start)", info.Size()/1e6, lab.FormatCount(b.keys*27/100)), ours, floor, "s")
		fmt.Printf("  its heap: at most %.0f MiB\n", slices.Max(heap))
	}
	return err
}

func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// overwrite changes keys of addKeys, each with a request of its own.
func overwrite(ctx context.Context, e *lab.Env, keys int) error {
	client, err := etcd.Local(e.Cluster, e.Nodes[0])
	if err != nil {
		return err
	}
	var writers errgroup.Group
	writers.SetLimit(200)
	for i := range keys {
		writers.Go(func() error {
			_, err := client.Put(ctx, fmt.Sprintf("bench/%08d", 2*i), strings.Repeat(fmt.Sprintf("%08d", i), 128))
			return err
		})
	}
	return errors.Join(writers.Wait(), client.Close())
}

// runSalvage returns the largest heap that the garbage collector has seen, in MiB. The resident size would count the
// mapped database.
func (b *bench) runSalvage(ctx context.Context, dir, file string) (most float64, err error) {
	cmd := exec.CommandContext(ctx, b.binary, "salvage", dir, "--save", file)
	cmd.Env = append(os.Environ(), "GODEBUG=gctrace=1")
	out, err := cmd.CombinedOutput()
	// 4: no second copy confirms the old values.
	if err != nil && cmd.ProcessState.ExitCode() != 4 || !strings.Contains(string(out), "WAL entries after it") {
		return 0, fmt.Errorf("salvage: %w: %s", err, out[max(0, len(out)-2000):])
	}
	for _, m := range regexp.MustCompile(`\d+->(\d+)->\d+ MB`).FindAllSubmatch(out, -1) {
		size, _ := strconv.ParseFloat(string(m[1]), 64)
		most = max(most, size)
	}
	return most, nil
}
