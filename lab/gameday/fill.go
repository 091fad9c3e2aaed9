package gameday

import (
	"cmp"
	"context"
	"errors"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// ballast is the most that is written. Filling a quota of gigabytes would take minutes and might fill the disk, so
// beyond that the alarm is raised by request.
const ballast = 32 << 20

// fill leaves only old revisions, so that a compaction and a defragmentation free the space.
func (d *day) fill(ctx context.Context, e *lab.Env) error {
	cli, err := etcd.Client(e.Cluster)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()

	key := lab.GameDayPrefix + "data"
	value := strings.Repeat("x", 256<<10)
	for written := 0; written < ballast && err == nil; written += len(value) {
		_, err = cli.Put(ctx, key, value)
	}
	if err != nil && !errors.Is(err, rpctypes.ErrNoSpace) {
		return err
	}
	deleted, err := cli.Delete(ctx, key)
	if err != nil {
		return err
	}

	alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE, MemberID: deleted.Header.MemberId}
	_, err = pb.NewMaintenanceClient(cli.ActiveConnection()).Alarm(ctx, alarm)
	for _, s := range e.Look(ctx) {
		d.fullSize = max(d.fullSize, s.DBSize)
	}
	d.quota = readQuota(ctx, e.Nodes[0])
	return err
}

func readQuota(ctx context.Context, m *lab.Node) int64 {
	return int64(etcd.ReadMetrics(ctx, m)["etcd_server_quota_backend_bytes"])
}

func verifyFull(ctx context.Context, e *lab.Env) error {
	cli, err := etcd.Client(e.Cluster)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()

	_, err = cli.Grant(ctx, 1)
	if errors.Is(err, rpctypes.ErrNoSpace) {
		return nil
	}
	return cmp.Or(err, errors.New("etcd still accepts writes"))
}

// findStillFull names the members that would raise the alarm again.
func (d *day) findStillFull(ctx context.Context, e *lab.Env) (names []string) {
	freed := min(ballast, d.fullSize) / 8
	for i, s := range e.Look(ctx) {
		if s.DBSize > d.fullSize-freed && readQuota(ctx, e.Nodes[i]) <= d.quota {
			names = append(names, s.Name)
		}
	}
	return names
}
