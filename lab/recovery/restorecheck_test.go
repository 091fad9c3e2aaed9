package recovery_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// The snapshot of a full cluster has its NOSPACE alarm. The restored cluster accepts writes all the
// same, unless the keys alone fill the quota: then the restore is refused before anything stops.
//
//test:needs labs
func TestRestoreFullCluster(t *testing.T) {
	t.Parallel()
	b := upWith(t, 1, 0, func(s *lab.Spec) { s.Quota = 4 << 20 })
	// Many small values, because each commit near a large one writes a new copy of it, which counts too.
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		for i := range 1000 {
			if _, err := cli.Put(ctx, fmt.Sprint("key", i%60), strings.Repeat("x", 16<<10)); errors.Is(err, rpctypes.ErrNoSpace) {
				return nil
			}
		}
		return errors.New("the quota was never reached")
	})
	full := b.snapshot(0, "full.db")
	b.Notes()
	if err := b.run(&restore.Restore{File: full, Force: true}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if said := b.Notes(); !strings.Contains(said, "NOSPACE alarm") || !strings.Contains(said, "of the quota of m1, 4.0 MiB") {
		t.Errorf("the alarm is not named:\n%s", said)
	}
	b.Put(t, "large", strings.Repeat("x", 900<<10))

	if err := settings.Reconfigure(t.Context(), b.Nodes[0], func(s *settings.Settings) { s.Set("quota-backend-bytes", 800<<10) }); err != nil {
		t.Fatal(err)
	}
	b.refused(b.run(&restore.Restore{File: full, Force: true}, operation.Options{}), "so etcd would refuse all writes")
	if err := b.run(&restore.Restore{File: full, Force: true, Quota: 8 << 20}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.Put(t, "color", "blue")
	saved := b.snapshot(0, "saved.db")
	b.Put(t, "color", "green")
	b.resumeOlder(&restore.Restore{File: saved, Force: true})
	b.Has(t, "color", "blue")
}

// resumeOlder resumes a restore as an older version has planned it: etcdutl raises the revisions.
func (b *bench) resumeOlder(op *restore.Restore) {
	b.t.Helper()
	if err := b.run(op, operation.Options{Written: operation.Cut(1)}); !operation.WasCut(err) {
		b.t.Fatal(err)
	}
	open, err := operation.Unfinished(b.Cluster)
	if err != nil || open == nil {
		b.t.Fatal(open, err)
	}
	file := filepath.Join(operation.JournalDir(b.Cluster), open.ID+".ndjson")
	data := testenv.ReadFile(b.t, file)
	older := bytes.ReplaceAll(data, []byte(`,"Prepared":true`), nil)
	if bytes.Equal(older, data) {
		b.t.Fatalf("the plan has another form: %s", data)
	}
	if err := os.WriteFile(file, older, 0o600); err != nil {
		b.t.Fatal(err)
	}
	if err := operation.Resume(b.t.Context(), b.Env, recovery.Operations(), operation.Options{}); err != nil {
		b.t.Fatal(err)
	}
}

// If a member still has writes that the snapshot lacks, they are not lost without a word.
//
//test:needs labs
func TestRestoreBesideSurvivor(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0)
	b.Put(t, "kept", "1")
	old := b.snapshot(0, "old.db")
	b.Put(t, "later", "2")
	b.knows(2, "later", "2")
	whole := b.snapshot(0, "whole.db")
	b.kill(b.Nodes...)
	for _, m := range b.Nodes[:2] {
		b.onHost(m, "rm", "-rf", m.Etcd.DataDir)
	}
	b.refused(b.run(&restore.Restore{File: old}, operation.Options{}), "m3 has 1 write that the snapshot lacks: put \"later\". `recover-quorum` keeps")
	plan, err := operation.DryRun(t.Context(), b.Env, "restore", &restore.Restore{File: old})
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(plan.Text, "stop m1, m2, m3") || !strings.Contains(plan.Text, "`force` restores the snapshot anyway") {
		t.Errorf("plan:\n%s", plan.Text)
	}
	b.Notes()
	if err := b.run(&restore.Restore{File: whole}, operation.Options{}); err != nil {
		t.Errorf("the snapshot has all writes: %v", err)
	}
	if said := b.Notes(); !strings.Contains(said, "are lost, if there were any") {
		t.Errorf("no write is known to be lost:\n%s", said)
	}
	b.Has(t, "later", "2")
}

// A snapshot brings its own passwords. That is said before anything stops.
//
//test:needs labs
func TestRestoreOtherPasswords(t *testing.T) {
	t.Parallel()
	b := upWith(t, 1, 0, func(s *lab.Spec) { s.TLS = "off" })
	login := func(password string) {
		if err := etcd.SaveLogin(b.Dir, etcd.Login{User: "root", Password: password}); err != nil {
			t.Fatal(err)
		}
	}
	open := b.snapshot(0, "open.db")
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		return labtest.EnableAuth(ctx, cli, "of that day")
	})
	login("of that day")
	b.Put(t, "color", "blue")
	saved := b.snapshot(0, "saved.db")
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		_, err := cli.UserChangePassword(ctx, "root", "of today")
		return err
	})
	login("of today")
	b.Put(t, "color", "green")

	b.refused(b.run(&restore.Restore{File: saved, Force: true}, operation.Options{}), "user root has a different password in it")
	file := testenv.TempFile(t, "password", "of that day\n")
	if err := b.run(&restore.Restore{File: saved, Force: true, User: "root", PasswordFile: file}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.Has(t, "color", "blue")

	plan := &restore.Restore{File: open, Force: true}
	if err := plan.Decide(t.Context(), b.Env, survey.New(b.Env)); err != nil ||
		!strings.Contains(strings.Join(plan.Decided.Remarks, "\n"), "any client can read and write all keys") {
		t.Errorf("a snapshot without passwords: %q, %v", plan.Decided.Remarks, err)
	}
}

// A member that was removed has data and settings, and does not vote again.
//
//test:needs labs
func TestRestoreWithoutRemoved(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0)
	saved := b.snapshot(0, "saved.db")
	testenv.Must(t, etcd.RemoveMember(testenv.Within(t, 30*time.Second), b.Env, b.Nodes[2], 0))
	testenv.Until(t, 30*time.Second, "the others to know of the removal", func(ctx context.Context) error {
		look := b.Look(ctx)
		if _, found := lab.FindLeader(look); !found || !look[2].Absent {
			return fmt.Errorf("%+v", look)
		}
		return nil
	})
	if err := b.run(&restore.Restore{File: saved, Force: true}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if _, voters := b.cluster(); voters != 2 {
		t.Errorf("%d members vote, want the 2 that voted before", voters)
	}
}
