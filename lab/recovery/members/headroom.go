package members

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// quotaUse is the space of a member.
type quotaUse struct {
	node      *lab.Node
	isLearner bool
	survey.Space
}

func (u quotaUse) String() string { return u.Describe(u.node.Name) }

func inMiB(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }

// findFullest finds the member that is closest to its quota now. Those that were down are left out.
func findFullest(ctx context.Context, e *lab.Env, was state.Cluster) (quotaUse, error) {
	now := survey.Glance(e.Cluster, nil)
	members := now.Records.Named(was.Members.Up()...)
	if err := now.Read(ctx, survey.Room, members...); err != nil {
		return quotaUse{}, fmt.Errorf("could not tell how much room is left: %w", err)
	}
	fullest, err := now.FindFullest(members)
	if err != nil {
		return quotaUse{}, err
	}
	listed, _ := was.Members.Find(fullest.Name)
	return quotaUse{node: now.Node(fullest), isLearner: listed.Learner, Space: fullest.Space}, nil
}

// checkHeadroom returns a *lab.Failure if a member is still close to its quota. It says what takes
// the room, and what to do.
func checkHeadroom(ctx context.Context, e *lab.Env, was state.Cluster) error {
	u, err := findFullest(ctx, e, was)
	if err != nil {
		return err
	}
	alarm := withLeader(verifyNoAlarm)(ctx, e)
	if !u.IsCrowded() {
		return alarm
	}
	writes := "so etcd will soon refuse writes"
	if errors.As(alarm, new(*lab.Failure)) {
		writes = "and etcd still refuses writes"
	}
	if u.isLearner {
		return lab.Failf("too little room is left: %s, %s.\n%s stays that large: %s", u, writes, u.node.Name, plan.LearnerRefusesDefrag)
	}
	lines := []any{fmt.Sprintf("too little room is left: %s, %s.", u, writes)}
	if u.Used*100/u.Quota < survey.CrowdedPercent {
		lines = append(lines, lab.Messagef("%s of that is free pages. `%s` reclaims them, and blocks the member while it runs.",
			inMiB(u.Size-u.Used), lab.Etcdrill("member", "defrag-all", "--member", u.node.Name, "--gain", "0", "--force")))
	}
	for _, line := range u.describeKeys(ctx, e) {
		lines = append(lines, line)
	}
	return lab.Failf("%s. Then run `%s` again", lab.JoinMessage(lines, "\n"), lab.Etcdrill("member", "free-space"))
}

// CheckLiveKeys returns a *lab.Failure if a compaction can't make room, because the current keys fill the quota. It
// finds that out on a copy of the database, on this machine.
func (f *FreeSpace) CheckLiveKeys(ctx context.Context, e *lab.Env) (err error) {
	u, err := findFullest(ctx, e, f.Decided.Was)
	if err != nil || u.isLearner || u.Used*100/max(1, u.Quota) < survey.CrowdedPercent { // A learner sends no snapshot.
		return err
	}
	ctx, stop := e.ShowProgress(ctx, u.node.Name, "measure the keys without their history")
	defer stop()
	file, err := os.CreateTemp(e.Dir, "keys-")
	if err != nil {
		return err
	}
	compacted := file.Name() + ".compacted"
	defer func() { err = errors.Join(err, os.Remove(file.Name()), os.RemoveAll(compacted)) }()
	err = etcd.ReceiveSnapshot(ctx, e.Cluster, u.node, func(r io.Reader) error {
		_, err := io.Copy(io.MultiWriter(file, lab.CountBytes(ctx, u.Size)), r)
		return err
	})
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	if u.Size, err = datadir.PrepareSnapshot(file.Name(), compacted, math.MaxInt64); err != nil || !u.IsCrowded() {
		return err
	}
	return lab.Failf("compacting would not help: even without its history, %s.\n%s", u, strings.Join(u.describeKeys(ctx, e), "\n"))
}

// describeKeys lists what takes the room, and what to do about it.
func (u quotaUse) describeKeys(ctx context.Context, e *lab.Env) (lines []string) {
	e.Note(u.node.Name, "reading all keys to find the largest prefixes")
	largest, err := etcd.FindLargestPrefixes(ctx, e.Cluster, u.node, 5)
	if err != nil {
		lines = append(lines, fmt.Sprintf("Could not find the largest prefixes: %s.", err))
	} else if len(largest) > 0 {
		lines = append(lines, "The largest prefixes:")
	}
	for _, p := range largest {
		name := fmt.Sprintf("%.200q", p.Prefix)
		if p.Prefix == "" {
			name = "(no prefix)"
		}
		lines = append(lines, fmt.Sprintf("  %10s  %12s  %s", inMiB(p.Bytes), lab.Counted(p.Keys, "key"), name))
	}
	return append(lines, "Delete keys that you don't need (`etcdctl del --prefix PREFIX` works during the alarm), or raise quota-backend-bytes on all members and restart them one at a time")
}
