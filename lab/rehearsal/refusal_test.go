package rehearsal_test

import (
	"context"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

func TestAClusterWithAnAlarmIsNotRehearsed(t *testing.T) {
	t.Parallel()
	l := labtest.Up(t, 1, 0, nil)
	verify := func() error {
		change := &operation.Change{Name: "free-space", New: func() operation.Operation { return &members.FreeSpace{} }}
		change.BreakQuorum = true
		return rehearsal.VerifyRehearsable(t.Context(), l.Env, operation.Kind{Needs: lab.NeedRequests}, change)
	}
	testenv.Must(t, verify())

	l.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE}
		_, err := pb.NewMaintenanceClient(cli.ActiveConnection()).Alarm(ctx, alarm)
		return err
	})
	if err := verify(); lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), "m1 has the alarm NOSPACE") {
		t.Errorf("got %v, want a refusal that names the alarm", err)
	}
}
