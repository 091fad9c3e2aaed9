package datadir

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/isolated"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
)

// A confined host has no memory to spare while its member runs. So the jobs that load all keys are done on this machine.

// inScratch calls do with a private directory. The cluster's own takes it along if etcdrill is killed.
func inScratch(e *lab.Env, do func(dir string) error) error {
	dir, err := os.MkdirTemp(e.Dir, "copy-")
	if err == nil {
		dir, err = filepath.Abs(dir)
	}
	if err != nil {
		return err
	}
	return errors.Join(do(dir), os.RemoveAll(dir))
}

// WithSurvivor is SaveSurvivor on this machine. The file exists while use runs.
func WithSurvivor(ctx context.Context, e *lab.Env, m *lab.Node, limit time.Duration, use func(file string) error) error {
	ExpectStored(ctx, e.Cluster, m)
	log, err := ReadStoredLog(ctx, m)
	if err != nil {
		return err
	}
	binary, err := release.FindEmbedded()
	if err != nil {
		return err
	}
	return inScratch(e, func(dir string) error {
		place := Place{Member: filepath.Join(dir, "member"), WAL: UsualWAL(dir)}
		files, err := copyWhileQuiet(ctx, m, place.Member)
		if err != nil {
			return err
		}
		if _, err := release.LinkNearest(dir, files.Release); err != nil {
			return err
		}
		state, err := m.Etcd.State(ctx)
		if err != nil {
			return err
		}

		job := survivorJob{Name: m.Name, Etcd: filepath.Join(dir, "etcd"), From: place, To: filepath.Join(dir, "snapshot"),
			Running: state.Running, Last: log.End.Index, Commit: log.commit, Limit: e.Timeout(limit)}
		if _, err := callJob(ctx, runHere, binary, job); err != nil {
			return err
		}
		return use(job.To)
	})
}

func runHere(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	c.Stdin = strings.NewReader("")
	return isolated.ThisMachine{}.Run(ctx, c)
}

// copyWhileQuiet repeats a copy during which the database has changed, because that may be torn.
func copyWhileQuiet(ctx context.Context, m *lab.Node, to string) (DataFiles, error) {
	const tries = 5
	for range tries {
		before, err := ReadDataFiles(ctx, m)
		if err == nil {
			err = errors.Join(os.RemoveAll(to), CopyFiles(ctx, m, false, to))
		}
		if err != nil {
			return DataFiles{}, err
		}
		if after, err := ReadDataFiles(ctx, m); err != nil || after.Transaction == before.Transaction {
			return after, err
		}
	}
	return DataFiles{}, errors.New("the database of " + m.Name + " keeps changing, so it can't be copied")
}

func summarizeHere(ctx context.Context, e *lab.Env, m *lab.Node, file string) (summary Summary, err error) {
	err = inScratch(e, func(dir string) error {
		copied, err := os.Create(filepath.Join(dir, filepath.Base(file)))
		if err != nil {
			return err
		}
		if err := errors.Join(m.Host.Get(ctx, file, copied), copied.Close()); err != nil {
			return err
		}
		summary, err = summaryJob{File: copied.Name()}.do(ctx)
		return err
	})
	return summary, err
}
