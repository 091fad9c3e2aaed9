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
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

//test:needs labs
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

func TestAMemberWithoutALeaderIsNotRehearsed(t *testing.T) {
	original := &lab.Env{Cluster: &lab.Cluster{Dir: t.TempDir()}, Observe: func(context.Context, *lab.Cluster) []lab.Status {
		return []lab.Status{{Name: "m1", Up: true, Leader: "1"}, {Name: "m2"}, {Name: "m3", Up: true}}
	}}
	change := &operation.Change{New: func() operation.Operation { return busy{} }}
	err := rehearsal.VerifyRehearsable(t.Context(), original, operation.Kind{}, change)
	if lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), "m3 runs, but knows no leader") {
		t.Errorf("got %v, want a refusal that names m3", err)
	}
}

func TestTheAlarmOfASlowMemberIsNoticed(t *testing.T) {
	looks := 0
	original := &lab.Env{Cluster: &lab.Cluster{Dir: t.TempDir()}, Observe: func(context.Context, *lab.Cluster) []lab.Status {
		looks++
		if looks%3 != 0 {
			return []lab.Status{{Name: "m1"}, {Name: "m2"}}
		}
		return []lab.Status{{Name: "m1", Up: true, Leader: "1", Alarms: []string{"NOSPACE"}}, {Name: "m2"}}
	}}
	for range 3 { // Each time, another look is the one that gets an answer.
		change := &operation.Change{New: func() operation.Operation { return busy{} }}
		err := rehearsal.VerifyRehearsable(t.Context(), original, operation.Kind{}, change)
		if lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), "m1 has the alarm NOSPACE") {
			t.Errorf("got %v, want a refusal that names the alarm", err)
		}
	}
}

func TestASilentClusterIsNotCopied(t *testing.T) {
	original := &lab.Env{Cluster: &lab.Cluster{Dir: t.TempDir()}, Observe: func(context.Context, *lab.Cluster) []lab.Status {
		return []lab.Status{{Name: "m1"}}
	}}
	_, err := rehearsal.Take(t.Context(), original, rehearsal.Options{})
	if err == nil || !strings.Contains(err.Error(), "no member answers") {
		t.Errorf("got %v", err)
	}
}

// busy is an operation that always has a step.
type busy struct{}

func (busy) Decide(context.Context, *lab.Env, *survey.Reader) error { return nil }

func (busy) Steps(*lab.Env) ([]operation.Step, error) { return []operation.Step{{Name: "work"}}, nil }

//test:needs labs
func TestAnIdleRehearsalOfABusyPlanIsAnError(t *testing.T) {
	t.Parallel()
	l := labtest.Up(t, 1, 0, nil)
	kind := operation.Kind{Name: "free-space"}
	change := &operation.Change{New: func() operation.Operation { return busy{} }}
	testenv.Must(t, rehearsal.VerifyRehearsable(t.Context(), l.Env, kind, change))

	change.New = func() operation.Operation { return &members.FreeSpace{} } // The lab has enough room.
	d, err := rehearsal.DrillOfCopy(t.Context(), &rehearsal.Copy{From: l.Cluster}, kind, change)
	testenv.Must(t, err)
	act, isAction := d.Steps[0].Args.(lab.Action)
	if !isAction {
		t.Fatalf("the first step is %+v", d.Steps[0])
	}
	if err := act.Do(t.Context(), l.Env); err == nil || !strings.Contains(err.Error(), "nothing to do on the copy") {
		t.Errorf("got %v", err)
	}
}
