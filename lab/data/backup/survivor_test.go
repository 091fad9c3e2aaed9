package backup_test

import (
	"context"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// A backup without a quorum has the whole log of a member that still runs, also a write that it
// does not know to be committed. It needs no login, which would need a quorum.
//
//test:needs labs
func TestRunningSurvivor(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	b := &bench{Lab: labtest.Up(t, 3, 0, func(s *lab.Spec) { s.TLS, s.Election = "off", 5*time.Second }), t: t}
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		return labtest.EnableAuth(ctx, cli, "correct horse")
	})
	if err := etcd.SaveLogin(b.Dir, etcd.Login{User: "root", Password: "correct horse"}); err != nil {
		t.Fatal(err)
	}
	b.Put(t, "kept", "1")
	leader, look, err := etcd.WaitForLeader(t.Context(), b.Env, time.Minute)
	if err != nil {
		t.Fatal(err, look)
	}
	cli := labtest.Connect(t, b.Cluster, leader)
	if _, err := cli.Get(t.Context(), "kept"); err != nil { // it logs in
		t.Fatal(err)
	}
	for _, m := range b.Nodes {
		if m == leader {
			continue
		}
		if err := m.Etcd.Signal(t.Context(), "KILL"); err != nil {
			t.Fatal(err)
		}
	}
	// The leader has it in its log, and no other member will ever confirm it.
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := cli.Put(ctx, "last", "2"); err == nil {
		t.Fatal("a write was accepted without a quorum")
	}
	// What was given out before must do: the login is gone.
	if err := etcd.SaveLogin(b.Dir, etcd.Login{User: "root", Password: "correct horse"}); err != nil {
		t.Fatal(err)
	}
	name, saved := b.save("")
	if saved.Served || !saved.Survivor || saved.Data.Source != leader.Name {
		t.Fatalf("backup:\n%s", saved)
	}
	if all := strings.Join(saved.Missing, "\n"); strings.Contains(all, leader.Name+": its etcd is running") {
		t.Errorf("the snapshot has the data of %s, but the backup lacks:\n%s", leader.Name, all)
	}
	if st, err := leader.Etcd.State(t.Context()); err != nil || !st.Running {
		t.Errorf("%s does not run any more: %v", leader.Name, err)
	}
	if text := b.Notes(); strings.Contains(text, "correct horse") {
		t.Error("the journal has the password")
	}
	if err := b.restore(&restore.BackupRestore{Backup: name}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.Has(t, "kept", "1")
	b.Has(t, "last", "2")
}
