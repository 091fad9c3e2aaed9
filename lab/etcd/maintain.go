package etcd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/hostfs"
)

// Compact deletes the history below a revision, and verifies it. With physical it
// returns when the space can be used again. etcd refuses a revision that is compacted
// already, see Compacted.
func Compact(ctx context.Context, e *lab.Env, m *lab.Node, revision int64, physical bool) error {
	args := []string{"compact", strconv.FormatInt(revision, 10)}
	if physical {
		args = append(args, "--physical", TimeLeft(ctx)) // with a million keys, etcdctl's limit of 5s is too short
	}
	if err := request(ctx, e, m, sendCompact(revision, physical), args...); err != nil || revision < 2 {
		return err // there is no history to check
	}
	gone, err := Compacted(ctx, e, m, revision)
	switch {
	case err != nil:
		return fmt.Errorf("compacted at revision %d, but can't verify it: %w", revision, err)
	case !gone:
		return &lab.Failure{Sign: lab.SignCompactedRead, What: fmt.Sprintf("revision %d can still be read after a compaction at %d", revision-1, revision)}
	}
	return nil
}

// Compacted tells whether the history below a revision was deleted.
func Compacted(ctx context.Context, e *lab.Env, m *lab.Node, revision int64) (bool, error) {
	cli, err := Local(e.Cluster, m)
	if err != nil {
		return false, err
	}
	defer cli.Close()
	_, err = cli.Get(ctx, "health", clientv3.WithRev(revision-1), clientv3.WithKeysOnly())
	if errors.Is(err, rpctypes.ErrCompacted) {
		return true, nil
	}
	return false, err
}

// Defrag defragments the database of one member, which doesn't answer meanwhile. It
// returns a *lab.Failure if most of the free space is still in the database.
func Defrag(ctx context.Context, e *lab.Env, m *lab.Node) error {
	cli, err := Local(e.Cluster, m)
	if err != nil {
		return err
	}
	defer cli.Close()
	before, err := cli.Status(ctx, m.Etcd.LocalURL)
	if err != nil {
		return fmt.Errorf("%s: %w", m.Name, err)
	}
	// Defragmentation copies the whole database, so etcdctl's limit of 5s is too short.
	if err := request(ctx, e, m, sendDefragment, "defrag", TimeLeft(ctx)); err != nil {
		return err
	}
	soon, cancel := context.WithTimeout(ctx, max(time.Minute, e.Spec.Long(10*answer))) // The client would wait for a dead member.
	defer cancel()
	after, err := cli.Status(soon, m.Etcd.LocalURL)
	if err != nil {
		return fmt.Errorf("%s was defragmented, but can't verify it: %w", m.Name, err)
	}
	e.Note(m.Name, "database: %d bytes before, %d bytes now (%d in use)", before.DbSize, after.DbSize, after.DbSizeInUse)
	was, is := before.DbSize-before.DbSizeInUse, after.DbSize-after.DbSizeInUse
	if is > 1<<20 && is > was/2 {
		return lab.Failf("the database of %s still has %d free bytes after the defragmentation, and had %d before", m.Name, is, was)
	}
	return nil
}

// Disarm disarms all alarms. It returns a *lab.Failure if an alarm returns, as NOSPACE
// does if no space was freed.
func Disarm(ctx context.Context, e *lab.Env, m *lab.Node) error {
	if err := request(ctx, e, m, sendDisarm, "alarm", "disarm"); err != nil {
		return err
	}
	still, err := Alarms(ctx, e, m)
	if err != nil {
		return fmt.Errorf("disarmed the alarms, but can't verify it: %w", err)
	}
	if len(still) > 0 {
		return lab.Failf("the alarms returned after they were disarmed: %s", strings.Join(still, ", "))
	}
	return nil
}

// Alarms lists the alarms of the cluster, such as "NOSPACE of 8e9e05c52164694d".
func Alarms(ctx context.Context, e *lab.Env, m *lab.Node) ([]string, error) {
	cli, err := Local(e.Cluster, m)
	if err != nil {
		return nil, err
	}
	defer cli.Close()
	r, err := cli.AlarmList(ctx)
	if err != nil {
		return nil, err
	}
	var out []string
	for _, a := range r.Alarms {
		if a.Alarm != pb.AlarmType_NONE {
			out = append(out, fmt.Sprintf("%s of %s", a.Alarm, HexID(a.MemberID)))
		}
	}
	return out, nil
}

// TimeLeft is a flag for etcd's tools that sets their time limit to that of ctx.
func TimeLeft(ctx context.Context) string {
	left := 10 * time.Minute
	if end, ok := ctx.Deadline(); ok {
		left = time.Until(end)
	}
	return "--command-timeout=" + max(left, time.Second).Round(time.Second).String()
}

// FreeSpace returns the free bytes for a path on a host, and the size of its filesystem. The path
// need not exist.
func FreeSpace(ctx context.Context, h lab.Host, at string) (free, size int64, err error) {
	out, err := h.Run(ctx, hostfs.Read(`d=$1; while [ ! -e "$d" ]; do d=$(must dirname "$d"); done; must df -Pk "$d"`, at))
	if err != nil {
		return 0, 0, err
	}
	lines := strings.Split(strings.TrimSpace(string(out.Stdout)), "\n")
	f := strings.Fields(lines[len(lines)-1])
	if len(f) >= 6 {
		kb, err1 := strconv.ParseInt(f[3], 10, 64)
		all, err2 := strconv.ParseInt(f[1], 10, 64)
		if err1 == nil && err2 == nil {
			return kb << 10, all << 10, nil
		}
	}
	return 0, 0, fmt.Errorf("%s: unexpected df output: %.200q", h.Name(), out.Stdout)
}
