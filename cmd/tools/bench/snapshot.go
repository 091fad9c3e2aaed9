package main

import (
	"context"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// upFilled brings up a lab with so many keys of so many bytes. down takes it down.
func (b *bench) upFilled(ctx context.Context, id string, spec lab.Spec, keys int, size lab.Bytes) (e *lab.Env, down func(), err error) {
	c, err := b.driver.Up(ctx, id, spec)
	if err != nil {
		return nil, nil, err
	}
	down = func() { b.driver.Down(context.WithoutCancel(ctx), id) }
	e = b.parts.NewEnv(c)
	e.Rand, e.Owner = rand.New(rand.NewPCG(1, 2)), id
	if err := (&action.Seed{Count: keys, Size: size, Prefix: "seed/"}).Do(ctx, e); err != nil {
		down()
		return nil, nil, err
	}
	return e, down, nil
}

// save takes a snapshot. It returns its file and how long that took.
func (b *bench) save(ctx context.Context, e *lab.Env) (file string, seconds float64, err error) {
	start, dir := time.Now(), filepath.Join(b.dir, "snapshots")
	name, _, err := (&backup.SaveSnapshot{Store: dir, NoBoot: true}).Do(ctx, e)
	return filepath.Join(dir, name+".db"), since(start), err
}

// snapshot measures, in turn, a save with its verification against etcdctl's, a backup
// of all hosts against a save of every member in a row, and the time from the loss of
// everything to the first write.
func (b *bench) snapshot(ctx context.Context) error {
	e, down, err := b.upFilled(ctx, "bench-snapshot", newSpec(3), 100_000, 1024)
	if err != nil {
		return err
	}
	defer down()
	cli, err := etcd.Client(e.Cluster)
	if err != nil {
		return err
	}
	defer cli.Close()
	var saved, bySave, backups, bySaves, restored []float64
	for range 3 {
		file, took, err := b.save(ctx, e)
		if err != nil {
			return err
		}
		saved = append(saved, took)
		start := time.Now()
		for i, m := range e.Nodes {
			if _, err := etcd.Tool(ctx, e, m, "etcdctl", "snapshot", "save", path.Join(m.Host.Dir(), "bench.db")); err != nil {
				return err
			}
			if i == 0 {
				bySave = append(bySave, since(start))
			}
		}
		bySaves = append(bySaves, since(start))
		start = time.Now()
		if _, _, err := (&backup.Save{Store: filepath.Join(b.dir, "backups"), NoBoot: true}).Do(ctx, e); err != nil {
			return err
		}
		backups = append(backups, since(start))
		took, err = loseAndRestore(ctx, e, file, func(ctx context.Context) error {
			_, err := cli.Put(ctx, "first", "write")
			return err
		})
		if err != nil {
			return err
		}
		restored = append(restored, took)
	}
	row("snapshot saved and verified, 100,000 keys of 1 KiB (etcdctl's)", saved, bySave, "s")
	row("  backup of three members (etcdctl's of each, in a row)", backups, bySaves, "s")
	row("  everything lost to first write", restored, nil, "s")
	return os.RemoveAll(filepath.Join(b.dir, "backups"))
}

// loseAndRestore deletes the data of all members and restores a snapshot. It returns the
// seconds from then to the first write, which is tried all the time.
func loseAndRestore(ctx context.Context, e *lab.Env, file string, write func(context.Context) error) (float64, error) {
	if err := wipeMembers(ctx, e); err != nil {
		return 0, err
	}
	repair := func() error {
		return operation.Run(ctx, e, "restore", &restore.Restore{File: file, Foreign: true, Discard: true}, operation.Options{})
	}
	// Written to before it was judged: that is what clients do.
	return timeBeside(ctx, repair, func(ctx context.Context) error { return awaitWrite(ctx, write) })
}

func awaitWrite(ctx context.Context, write func(context.Context) error) error {
	return lab.Until(ctx, "a first write", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		return write(ctx)
	})
}

// lostControlPlane measures from the loss of all data of etcd to the first write that an API
// server accepts. The API servers run on.
func (b *bench) lostControlPlane(ctx context.Context) error {
	if _, err := provision.FindCommands("", lab.ProgramAPIServer); err != nil {
		return missing{err}
	}
	spec := newSpec(3)
	spec.Kube.ControlPlanes = 3
	e, down, err := b.upFilled(ctx, "bench-control-plane", spec, 10_000, 256)
	if err != nil {
		return err
	}
	defer down()
	var restored []float64
	for range 3 {
		file, _, err := b.save(ctx, e)
		if err != nil {
			return err
		}
		took, err := loseAndRestore(ctx, e, file, func(ctx context.Context) error {
			server, err := kube.FindReady(ctx, e.Cluster)
			if err == nil {
				_, err = kube.PutConfigMap(ctx, server, "first", "write")
			}
			return err
		})
		if err != nil {
			return err
		}
		restored = append(restored, took)
	}
	row("all data lost under 3 API servers to first write, 10,000 keys", restored, nil, "s")
	return nil
}
