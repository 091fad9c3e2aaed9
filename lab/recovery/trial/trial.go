// Package trial starts etcd on a copy of a stopped member's data, on this machine, to find out whether the data is what keeps
// it from starting. The copy has its own WAL, forgets its peers, and listens only on sockets in its private directory.
package trial

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/isolated"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
)

const (
	limit = 2 * time.Minute
	// reserve stays free, because this machine may be a member itself.
	reserve = 1 << 30
)

// New returns the function that diagnosis.Options takes. It tries one copy at a time, and each state of the files once.
func New(say func(string)) func(context.Context, *lab.Node, *found.Server) *found.Trial {
	var mu sync.Mutex
	done := map[string]*found.Trial{}
	return func(ctx context.Context, m *lab.Node, s *found.Server) *found.Trial {
		mu.Lock()
		defer mu.Unlock()

		key := fmt.Sprint(m.Name, s.DataDir, s.Member, s.Stored.Applied, s.Cause)
		if done[key] == nil {
			say(fmt.Sprintf("trying a copy of the data of %s in %s. It may hold Secrets: only you can read it, and it is removed afterwards",
				m.Name, os.TempDir()))
			done[key] = &found.Trial{}
			if err := try(ctx, m, s, done[key]); err != nil {
				done[key].Problem = err.Error()
			}
		}
		return done[key]
	}
}

func try(ctx context.Context, m *lab.Node, s *found.Server, result *found.Trial) (err error) {
	if peers := s.Stored.PeerURLs; len(peers) > 1 && slices.ContainsFunc(peers, address.IsLocalURL) {
		return errors.New("it was not started, because it could reach peers on loopback") // no proxy applies to them
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	dir, err := backup.TempDir(os.TempDir())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()

	result.Release, err = release.LinkNearest(dir, s.Stored.Release)
	if err != nil {
		return err
	}
	if err := copyData(ctx, m, filepath.Join(dir, isolated.DataDir, "member")); err != nil {
		return err
	}
	log, err := start(ctx, dir)
	if err != nil {
		return err
	}
	judge(result, log, s)
	return nil
}

const ready = "ready to serve client requests"

// judge blames the data only for a failure that neither this machine nor another release of etcd can have caused.
func judge(result *found.Trial, log string, s *found.Server) {
	failure := cause.FromLog(log, false)
	sameRelease := versions.Minor(result.Release) == versions.Minor(s.Stored.Release)
	switch {
	case strings.Contains(log, ready):
		result.Started = true
	case failure.Kind == cause.DatabaseDamaged, failure.IsDamage() && sameRelease:
		result.Cause = failure
	case failure.Line != "" && failure.Line == s.Cause.Line:
		result.Cause = cause.Cause{Kind: cause.Unusable, Line: failure.Line}
	default:
		result.Problem = fmt.Sprintf("etcd %s fails on it too, perhaps for another reason: %s", result.Release, failure.Line)
	}
}

// copyData makes a copy during which the files have not changed. A supervisor may start the member at any time, and a torn copy
// of sound data looks damaged.
func copyData(ctx context.Context, m *lab.Node, to string) error {
	place, err := datadir.FindPlace(ctx, m)
	if err != nil {
		return err
	}
	before, err := readChecksums(ctx, m, place)
	if err != nil {
		return err
	}
	if err := checkSpace(before); err != nil {
		return err
	}

	// A member in a restart loop leaves its files alone between two starts.
	for range 3 {
		if err := place.CopyFiles(ctx, m, false, to); err != nil {
			return err
		}
		after, err := readChecksums(ctx, m, place)
		if err != nil || after == before {
			return err
		}
		before = after
		if err := os.RemoveAll(to); err != nil {
			return err
		}
	}
	return errors.New("its files changed while they were being copied, so etcd may have started meanwhile")
}

// readChecksums returns a line for each file, with its checksum, size and name. etcd writes in place, so sizes alone show no change.
func readChecksums(ctx context.Context, m *lab.Node, place datadir.Place) (string, error) {
	const script = `need cksum; for file in "$1"/snap/* "$2"/*.wal; do [ ! -f "$file" ] || must cksum "$file"; done`
	out, err := m.Host.Run(ctx, hostfs.Read(script, place.Member, place.WAL))
	return string(out.Stdout), err
}

func checkSpace(checksums string) error {
	need := uint64(reserve)
	for line := range strings.Lines(checksums) {
		var sum, size uint64
		if _, err := fmt.Sscan(line, &sum, &size); err != nil {
			return fmt.Errorf("the size of its files is unknown: %w", err)
		}
		need += 2 * size // The database grows by what is in the WAL.
	}

	free, err := lab.ReadFreeSpace(os.TempDir())
	if err != nil {
		return err
	}
	if uint64(free) < need {
		return fmt.Errorf("it needs %d MiB free in %s. Set TMPDIR to a larger disk", need>>20, os.TempDir())
	}
	return nil
}

// start returns the log of etcd once it serves or has ended.
func start(ctx context.Context, dir string) (string, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	server := isolated.Server{Binary: "./etcd", Name: "trial", Dir: dir, Flags: []string{isolated.ForgetPeers}}
	process := server.Start(ctx, isolated.ThisMachine{})
	defer process.Kill()

	err = process.Await(ctx, "etcd to serve the copy", func(context.Context) error {
		if !strings.Contains(process.Log(), ready) {
			return errors.New("it is still starting")
		}
		return nil
	})
	if !errors.Is(err, isolated.ErrEnded) {
		return process.Log(), err
	}
	if process.Log() == "" {
		return "", process.Stop() // It could not be run.
	}
	return process.Log(), nil
}
