package recovery_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/powercut"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// recordingHost records what commands sync while its member is stopped. A running member has a record of its own.
type recordingHost struct {
	lab.Host
	member lab.Service
	disk   powercut.Disk
	reset  func() error
}

func (h *recordingHost) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	if state, err := h.member.State(ctx); err == nil && !state.Running {
		if err := h.reset(); err != nil {
			return lab.Output{}, err
		}
		c.Argv = h.disk.RunCommand("etcdrill", c.Argv...)
		// A recorded command is killed if the thread that started it ends, and other labs end threads.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
	}
	return h.Host.Run(ctx, c)
}

// The power is cut after each step. Then the restore is resumed, or rolled back .
//
//test:needs labs
func TestRestoreSurvivesPowerCuts(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	const steps = 6 // up to the start of the members
	for step := 1; step <= steps; step++ {
		t.Run(fmt.Sprint("resume", step), func(t *testing.T) { cutRestore(t, step, "resume") })
		if step < steps {
			t.Run(fmt.Sprint("rollback", step), func(t *testing.T) { cutRestore(t, step, "rollback") })
		}
	}
}

func cutRestore(t *testing.T, step int, end string) {
	t.Helper()
	ctx := t.Context()
	l := labtest.Up(t, 1, 0, func(s *lab.Spec) { s.PowerCuts = true })
	l.Put(t, "color", "blue")
	_, _, err := (&backup.SaveSnapshot{NoBoot: true}).Do(ctx, l.Env)
	testenv.Must(t, err)
	l.Put(t, "color", "green")

	m := l.Nodes[0]
	host := m.Host
	disk := powercut.Disk{Roots: []string{m.Etcd.DataDir}, Synced: t.TempDir()}
	m.Host = &recordingHost{host, m.Etcd.Service, disk, sync.OnceValue(disk.Reset)}
	table := recovery.Operations()
	kind := table.Find("restore")
	err = kind.Perform(ctx, l.Env, &restore.Restore{File: backup.Latest, Force: true}, operation.Options{Written: operation.Cut(1 + 2*step)})
	if !operation.WasCut(err) {
		t.Fatal(err)
	}
	// The cut may also hit the rollback after a failed step, which a resume would finish.
	cut, err := operation.Unfinished(l.Cluster)
	testenv.Must(t, err)
	if cut.Back || len(cut.Done) != step {
		t.Fatalf("the restore was cut after the steps %q, want %d of them. Error: %s", cut.Done, step, cut.Reason)
	}

	m.Host = host
	ran := m.Etcd.Signal(ctx, "KILL") == nil
	if ran || !disk.IsRecorded() {
		disk = powercut.OfMember(host.Dir(), m.Etcd.DataDir, "")
	}
	seed := testenv.Seed()
	losses, err := disk.Cut(seed + uint64(step))
	testenv.Must(t, err)
	t.Logf("the cut lost %q", losses)
	if ran { // as its unit would
		testenv.Must(t, m.Etcd.Start(ctx), lab.Until(ctx, "etcd", func(ctx context.Context) error { return etcd.ServesNow(ctx, l.Cluster) }))
	}

	if end == "resume" {
		testenv.Must(t, operation.Resume(ctx, l.Env, table, operation.Options{}))
		l.Has(t, "color", "blue")
		return
	}
	testenv.Must(t, operation.Rollback(ctx, l.Env, table, operation.Options{ConfirmLoss: func(string) error { return nil }}))
	l.Has(t, "color", "green")
}
