// Package trial starts etcd on a copy of a stopped member's data, on this machine, to find out whether the data is what keeps
// it from starting. The copy has its own WAL, forgets its peers, and listens only on sockets in its private directory.
package trial

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/api/v3/version"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/cache"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/versions"
)

const (
	limit = 2 * time.Minute
	// reserve stays free, because this machine may be a member itself.
	reserve = 1 << 30
	// lifeline ends etcd when etcdrill closes its input, or dies.
	lifeline = `exec 3<&0; (cat <&3; kill -KILL 0) >/dev/null 2>&1 & exec "$@" 3<&- 2>&1`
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

	result.Release, err = linkEtcd(dir, s.Stored.Release)
	if err != nil {
		return err
	}
	if err := copyData(ctx, m, filepath.Join(dir, "data", "member")); err != nil {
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
	case failure.IsFound() && failure == s.Cause:
		result.Cause = cause.Cause{Kind: cause.Unusable, Line: failure.Line}
	default:
		result.Problem = fmt.Sprintf("etcd %s fails on it too, perhaps for another reason: %s", result.Release, failure.Line)
	}
}

// linkEtcd prefers a cached etcd of the same minor release. An outage is no time for a download.
func linkEtcd(dir, wanted string) (string, error) {
	binary, err := release.FindEmbedded()
	cached := release.FindCached(versions.Minor(wanted))
	if cached != "" {
		binary, err = cache.Dir("etcd")
		binary = filepath.Join(binary, "v"+cached, "etcd")
	}
	if err != nil {
		return "", err
	}
	return cmp.Or(cached, version.Version), os.Symlink(binary, filepath.Join(dir, "etcd"))
}

func copyData(ctx context.Context, m *lab.Node, to string) error {
	place, err := datadir.FindPlace(ctx, m)
	if err != nil {
		return err
	}
	const script = `need ls; ls -lnL -- "$1"/snap/* "$2"/*.wal | awk '{n += $5} END {printf "%.0f", n}'`
	out, unread := m.Host.Run(ctx, hostfs.Read(script, place.Member, place.WAL))
	size, err := strconv.ParseUint(string(out.Stdout), 10, 60)
	var disk syscall.Statfs_t
	if err := cmp.Or(unread, err, syscall.Statfs(os.TempDir(), &disk)); err != nil {
		return err
	}
	if need := 2*size + reserve; disk.Bavail*uint64(disk.Bsize) < need { // the database grows by what is in the WAL
		return fmt.Errorf("it needs %d MiB free in %s. Set TMPDIR to a larger disk", need>>20, os.TempDir())
	}
	return place.CopyFiles(ctx, m, false, to)
}

// start returns the log of etcd once it serves or has ended.
func start(ctx context.Context, dir string) (string, error) {
	cmd := exec.CommandContext(ctx, "sh", "-c", lifeline, "sh", "./etcd", "--name=trial", "--data-dir=data", "--force-new-cluster",
		"--listen-client-urls=unix://client:0", "--advertise-client-urls=unix://client:0", "--listen-peer-urls=unix://peer:0",
		"--initial-advertise-peer-urls=unix://peer:0", "--initial-cluster=trial=unix://peer:0", "--quota-backend-bytes=-1",
		"--heartbeat-interval=20", "--election-timeout=200")
	cmd.Dir = dir
	// No ETCD_WAL_DIR may lead it to real files. While it replays its log it still knows its peers, so a dead proxy gets their requests.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HTTP_PROXY=http://127.0.0.1:0", "HTTPS_PROXY=http://127.0.0.1:0"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	alive, noInput := cmd.StdinPipe()
	output, noOutput := cmd.StdoutPipe()
	if err := cmp.Or(noInput, noOutput, cmd.Start()); err != nil {
		return "", err
	}

	var log strings.Builder
	for lines := bufio.NewScanner(output); !strings.Contains(lines.Text(), ready) && lines.Scan(); {
		log.WriteString(lines.Text() + "\n")
	}
	_ = alive.Close()
	_ = cmd.Wait() // it has crashed, or is killed
	return log.String(), ctx.Err()
}
