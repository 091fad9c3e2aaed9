package recovery_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

func (b *bench) deleteFiles(m *lab.Node) {
	b.t.Helper()
	b.onHost(m, "find", m.Etcd.DataDir, "-type", "f", "-delete")
}

// loseSecond leaves the first of two members without a quorum.
func (b *bench) loseSecond() {
	b.t.Helper()
	b.kill(b.Nodes[1])
	b.deleteFiles(b.Nodes[1])
	testenv.Must(b.t, lab.Until(b.t.Context(), "m1 to lose its leader", func(ctx context.Context) error {
		if s := b.Look(ctx)[0]; s.Leader != "" {
			return fmt.Errorf("it follows %s", s.Leader)
		}
		return nil
	}))
}

func (b *bench) planQuorum() (gate.Plan, error) {
	change := &operation.Change{Name: "recover-quorum", New: func() operation.Operation { return &quorum.RecoverQuorum{} }}
	return change.Plan(b.t.Context(), b.Env)
}

//test:needs labs
func TestMemberOnDeletedFilesIsSavedAndNeverStopped(t *testing.T) {
	testenv.NeedsLinux(t, "only that shows the open files of a process")
	t.Parallel()
	b := up(t, 2, 0)
	night := b.snapshot(0, "night.db")
	b.Put(t, "newer", "1")
	b.knows(0, "newer", "1")
	b.loseSecond()
	b.deleteFiles(b.Nodes[0])

	const refusal = "a stop of m1 would destroy its data"
	b.refused(b.run(&restore.Restore{File: night}, operation.Options{}), refusal)
	b.refused(b.run(&restore.Restore{File: night, Force: true}, operation.Options{}), refusal)
	_, err := b.planQuorum()
	b.refused(err, refusal)
	if err := backup.SaveBefore(operation.Kind{Name: "restore"})(t.Context(), b.Env); err == nil {
		t.Error("a backup without any data is saved")
	}

	// What the refusal advises.
	name, _, err := (&backup.SaveSnapshot{Member: "m1", Survivor: true}).Do(t.Context(), b.Env)
	testenv.Must(t, err)
	testenv.Must(t, b.Nodes[0].Etcd.Stop(t.Context()))
	testenv.Must(t, b.run(&restore.Restore{File: name}, operation.Options{}))
	b.Has(t, "newer", "1")
}

//test:needs labs
func TestFailedReadIsNeverAnotherAnswer(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0)
	b.Put(t, "color", "blue")
	ctx := t.Context()
	testenv.Must(t, b.Nodes[0].Etcd.Stop(ctx))
	sound := *b.Nodes[0]
	sound.Etcd.Bin = "" // as before the question, when the host doesn't have etcdrill yet
	testenv.Must(t, os.Truncate(filepath.Join(datadir.UsualWAL(sound.Etcd.DataDir), "0000000000000000-0000000000000000.wal"), 1<<20))

	readers := map[string]func(*lab.Node) (any, error){
		"identity": func(m *lab.Node) (any, error) { return datadir.StoredIdentities(ctx, m, m.Etcd.DataDir) },
		"files":    func(m *lab.Node) (any, error) { return datadir.ReadDataFiles(ctx, m) },
		"can start": func(m *lab.Node) (any, error) {
			var r survey.Record
			err := r.ReadFiles(ctx, m)
			return r.CanStart(), err
		},
		"copy": func(m *lab.Node) (any, error) {
			dir := t.TempDir()
			err := datadir.CopyFiles(ctx, m, false, dir)
			sum, _, _ := lab.HashFile(filepath.Join(dir, "snap", "db"))
			return sum, err
		},
	}
	for name, read := range readers {
		want, err := read(&sound)
		testenv.Must(t, err)
		for _, tool := range listReadingTools() {
			broken := sound
			broken.Host = troubled{Host: sound.Host, run: func(ctx context.Context, c lab.Cmd) (lab.Output, error) {
				return sound.Host.Run(ctx, breakTool(c, tool, byMissingTool))
			}}
			if got, err := read(&broken); err == nil && fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s without %s: %v, want %v or an error", name, tool, got, want)
			}
		}
	}
}

//test:needs labs
func TestRebuildIsRefusedBeforeTheQuestion(t *testing.T) {
	t.Parallel()
	for refusal, prepare := range map[string]func(*bench){
		"could not log in": func(b *bench) {
			b.etcdctl(b.Nodes[0], "user", "add", "root:secret")
			b.etcdctl(b.Nodes[0], "auth", "enable")
			testenv.Must(t, etcd.SaveLogin(b.Dir, etcd.Login{User: "root", Password: "mistyped"}))
		},
		"etcd would refuse all writes": func(b *bench) {
			b.Put(t, "large", strings.Repeat("x", 1<<20))
			b.Put(t, "last", "1")
			b.knows(0, "last", "1")
			const lower = `sed -i.old /^quota-backend-bytes/d "$0" && echo 'quota-backend-bytes: 500000' >>"$0"`
			b.onHost(b.Nodes[1], "sh", "-c", lower, b.Nodes[1].Etcd.Config)
		},
	} {
		t.Run(refusal, func(t *testing.T) {
			t.Parallel()
			b := up(t, 2, 0)
			prepare(b)
			testenv.Must(t, b.Nodes[0].Etcd.Stop(t.Context()))
			b.loseSecond()
			_, err := b.planQuorum()
			b.refused(err, refusal)
		})
	}
}

//test:needs labs
func TestRebuildFromAlarmedMemberNeedsConsentToLoss(t *testing.T) {
	t.Parallel()
	b := up(t, 2, 0)
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_CORRUPT}
		_, err := pb.NewMaintenanceClient(cli.ActiveConnection()).Alarm(ctx, alarm)
		return err
	})
	_, err := etcd.Alarms(t.Context(), b.Env, b.Nodes[0]) // so that it has applied the alarm
	testenv.Must(t, err)
	b.loseSecond()
	if plan, err := b.planQuorum(); err != nil || !strings.Contains(plan.Loss.String(), "CORRUPT") {
		t.Errorf("it gives up %q: %v", plan.Loss, err)
	}
}
