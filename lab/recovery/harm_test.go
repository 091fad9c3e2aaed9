package recovery_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

func (b *bench) deleteFiles(m *lab.Node) {
	b.t.Helper()
	_, err := m.Host.Run(b.t.Context(), lab.Cmd{Argv: []string{"find", m.Etcd.DataDir, "-type", "f", "-delete"}})
	b.must(err)
}

// loseSecond leaves the first of two members without a quorum.
func (b *bench) loseSecond() {
	b.t.Helper()
	b.must(b.Nodes[1].Etcd.Signal(b.t.Context(), "KILL"))
	b.deleteFiles(b.Nodes[1])
	b.must(lab.Until(b.t.Context(), "m1 to lose its leader", func(ctx context.Context) error {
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

func TestMemberOnDeletedFilesIsSavedAndNeverStopped(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("optional: only Linux shows the open files of a process")
	}
	t.Parallel()
	b := up(t, 2, 0)
	night := b.snapshot(0, "night.db")
	b.put("newer", "1")
	b.knows(0, "newer", "1")
	b.loseSecond()
	b.deleteFiles(b.Nodes[0])

	const refusal = "a stop of m1 would destroy its data"
	b.refused(b.run(&restore.Restore{File: night}, operation.Options{}), refusal)
	b.refused(b.run(&restore.Restore{File: night, Force: true}, operation.Options{}), refusal)
	_, err := b.planQuorum()
	b.refused(err, refusal)
	if err := backup.SaveBefore("restore")(t.Context(), b.Env); err == nil {
		t.Error("a backup without any data is saved")
	}

	// What the refusal advises.
	name, _, err := (&backup.SaveSnapshot{Member: "m1", Survivor: true}).Do(t.Context(), b.Env)
	b.must(err)
	b.must(b.Nodes[0].Etcd.Stop(t.Context()))
	b.must(b.run(&restore.Restore{File: name}, operation.Options{}))
	b.has("newer", "1")
}

// brokenHost has a tool that fails.
type brokenHost struct {
	lab.Host
	tool, way string
}

func (h brokenHost) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	return h.Host.Run(ctx, breakTool(c, h.tool, h.way))
}

func TestFailedReadIsNeverAnotherAnswer(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0)
	b.put("color", "blue")
	ctx := t.Context()
	b.must(b.Nodes[0].Etcd.Stop(ctx))
	sound := *b.Nodes[0]
	sound.Etcd.Bin = "" // as before the question, when the host doesn't have etcdrill yet
	b.must(os.Truncate(filepath.Join(datadir.UsualWAL(sound.Etcd.DataDir), "0000000000000000-0000000000000000.wal"), 1<<20))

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
		b.must(err)
		for _, tool := range listReadingTools() {
			broken := sound
			broken.Host = brokenHost{Host: sound.Host, tool: tool, way: byMissingTool}
			if got, err := read(&broken); err == nil && fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("%s without %s: %v, want %v or an error", name, tool, got, want)
			}
		}
	}
}

func TestRebuildIsRefusedBeforeTheQuestion(t *testing.T) {
	t.Parallel()
	for refusal, prepare := range map[string]func(*bench){
		"could not log in": func(b *bench) {
			for _, command := range []string{"user add root:secret", "auth enable"} {
				_, err := etcd.Tool(b.t.Context(), b.Env, b.Nodes[0], "etcdctl", strings.Fields(command)...)
				b.must(err)
			}
			b.must(etcd.SaveLogin(b.Dir, etcd.Login{User: "root", Password: "mistyped"}))
		},
		"etcd would refuse all writes": func(b *bench) {
			b.put("large", strings.Repeat("x", 1<<20))
			b.put("last", "1")
			b.knows(0, "last", "1")
			const lower = `sed -i.old /^quota-backend-bytes/d "$0" && echo 'quota-backend-bytes: 500000' >>"$0"`
			_, err := b.Nodes[1].Host.Run(b.t.Context(), lab.Cmd{Argv: []string{"sh", "-c", lower, b.Nodes[1].Etcd.Config}})
			b.must(err)
		},
	} {
		t.Run(refusal, func(t *testing.T) {
			t.Parallel()
			b := up(t, 2, 0)
			prepare(b)
			b.must(b.Nodes[0].Etcd.Stop(t.Context()))
			b.loseSecond()
			_, err := b.planQuorum()
			b.refused(err, refusal)
		})
	}
}

func TestRebuildFromAlarmedMemberNeedsConsentToLoss(t *testing.T) {
	t.Parallel()
	b := up(t, 2, 0)
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_CORRUPT}
		_, err := pb.NewMaintenanceClient(cli.ActiveConnection()).Alarm(ctx, alarm)
		return err
	})
	_, err := etcd.Alarms(t.Context(), b.Env, b.Nodes[0]) // so that it has applied the alarm
	b.must(err)
	b.loseSecond()
	if plan, err := b.planQuorum(); err != nil || !strings.Contains(plan.Loss.String(), "CORRUPT") {
		t.Errorf("it gives up %q: %v", plan.Loss, err)
	}
}
