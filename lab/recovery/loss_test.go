package recovery_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// says wants an error with all the texts.
func (b *bench) says(err error, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			b.t.Fatalf("got %v, want an error with %q", err, text)
		}
	}
}

// onlyKept is what a discard would ask about. It deletes nothing.
func (b *bench) onlyKept() string {
	b.t.Helper()
	plan, err := (&recovery.Discard{}).Plan(b.t.Context(), b.Env)
	testenv.Must(b.t, err)
	return plan.Loss.String()
}

func (b *bench) recoverQuorum(member string, o operation.Options) error {
	return operation.Run(b.t.Context(), b.Env, "recover-quorum", &quorum.RecoverQuorum{Member: lab.Selector{Text: member}}, o)
}

//test:needs labs
func TestRollbackKeepsWritesOfRestoredCluster(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0)
	saved := b.snapshot(0, "first.db")
	b.Put(t, "old", "1")
	rollback := func(o operation.Options) error {
		return operation.Rollback(t.Context(), b.Env, recovery.Operations(), o)
	}

	// A client writes to the new cluster, and then the verification of the restore fails.
	err := b.run(&restore.Restore{File: saved, Force: true}, operation.Options{Wrap: func(ctx context.Context, what string, call func(context.Context) error) error {
		if err := call(ctx); err != nil || what != "verify: start m1" {
			return err
		}
		b.Put(t, "order/1", "paid")
		return errors.New("one read failed")
	}})
	b.says(err, "one read failed", "was not rolled back", `"order/1"`, "`resume`")
	b.Has(t, "order/1", "paid")

	var loss *operation.LossError
	if err := rollback(operation.Options{}); !errors.As(err, &loss) || !strings.Contains(loss.Writes, `"order/1"`) {
		t.Fatalf("a rollback without a confirmation: %v", err)
	}
	b.Has(t, "order/1", "paid")

	testenv.Must(t, rollback(operation.Options{ConfirmLoss: func(string) error { return nil }}))
	b.Has(t, "old", "1")
	if !b.IsReplacing() {
		t.Error("the judge would blame etcd for the write that the rollback gave up")
	}
	if only := b.onlyKept(); !strings.Contains(only, `changes of 1 key ("order/1")`) {
		t.Errorf("the kept data has %q, want order/1", only)
	}
}

//test:needs labs
func TestRollbackEndsBesideAMemberThatHasMadeData(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0)
	saved := b.snapshot(0, "first.db")
	b.Put(t, "old", "1")
	empty := b.Nodes[2]
	data := empty.Etcd.DataDir + "/member"
	away := empty.Host.Dir() + "/away"
	testenv.Must(t, etcd.Stop(t.Context(), b.Env, empty))
	testenv.Must(t, os.Rename(data, away))

	startOnceMore := func(ctx context.Context, what string, call func(context.Context) error) error {
		if what == "verify: stop m1, m2, m3" {
			testenv.Must(t, os.Rename(away, data))
		}
		return call(ctx)
	}
	err := b.run(&restore.Restore{File: saved, Force: true}, operation.Options{Wrap: startOnceMore})
	b.says(err, "data directory of m3", "all steps were undone")
	if look := b.Look(t.Context()); look[0].Leader == "" || look[2].Up {
		t.Errorf("want the old cluster back, without m3: %+v", look)
	}
	if b.IsReplacing() {
		t.Error("the judge would excuse a loss, although no client has seen the restored data")
	}
}

//test:needs labs
func TestDiscardNamesWritesThatRestoreGaveUp(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0)
	b.Put(t, "saved", "1")
	testenv.Must(t, b.run(&restore.Restore{File: b.snapshot(0, "whole.db"), Force: true}, operation.Options{}))
	if b.IsReplacing() {
		t.Error("the judge would excuse a loss, although the restore has ended")
	}
	if only := b.onlyKept(); only != "" {
		t.Errorf("the snapshot had everything, and the old data has %q", only)
	}
	saved := b.snapshot(0, "older.db")
	b.Put(t, "later", "2")
	testenv.Must(t, b.run(&restore.Restore{File: saved, Force: true, Discard: true}, operation.Options{}))
	if only := b.onlyKept(); !strings.Contains(only, `changes of 1 key ("later")`) {
		t.Errorf("the old data has %q, want the key later", only)
	}
}

//test:needs labs
func TestRestoreEndsWithoutItsStore(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0)
	store := t.TempDir() + "/store"
	b.Put(t, "color", "blue")
	_, _, err := (&backup.Save{Store: store, NoBoot: true}).Do(t.Context(), b.Env)
	testenv.Must(t, err)
	b.Put(t, "color", "green")
	for _, c := range []struct {
		end  func(context.Context, *lab.Env, operation.Table, operation.Options) error
		want string
	}{{operation.Rollback, "green"}, {operation.Resume, "blue"}} {
		err := operation.Run(t.Context(), b.Env, "backup-restore", &restore.BackupRestore{Backup: "latest", Store: store}, operation.Options{Written: operation.Cut(5)})
		if !operation.WasCut(err) {
			t.Fatal(err)
		}
		testenv.Must(t, os.Rename(store, store+".gone"))
		testenv.Must(t, c.end(t.Context(), b.Env, recovery.Operations(), operation.Options{}))
		b.Has(t, "color", c.want)
		testenv.Must(t, os.RemoveAll(store), os.Rename(store+".gone", store))
	}
}

//test:needs labs
func TestRecoverQuorumNamesBrokenLinks(t *testing.T) {
	t.Parallel()
	b := up(t, 2, 0)
	old, _ := b.cluster()
	testenv.Must(t, b.Links.Set(t.Context(), "cut", "m1", "m2", lab.Rule{Drop: true}))
	testenv.Must(t, b.Links.Set(t.Context(), "cut", "m2", "m1", lab.Rule{Drop: true}))
	b.says(b.recoverQuorum("", operation.Options{}), "nothing was changed", "network", "m1 can't reach m2", "m2 can't reach m1")
	testenv.Must(t, b.Links.Clear(t.Context(), "cut"))
	b.Put(t, "color", "blue")
	b.serves(old, 2)
}

// silent is the process of a host that does not answer.
type silent struct{ lab.Service }

func (silent) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{}, errors.New("no answer")
}

//test:needs labs
func TestRecoverQuorumKeepsToItsPlan(t *testing.T) {
	t.Parallel()
	b := up(t, 2, 0)
	old, _ := b.cluster()
	m1 := b.Nodes[0]
	b.kill(m1)

	// No is no.
	asked, no := 0, errors.New("no")
	err := b.recoverQuorum("", operation.Options{Planned: func(string, []operation.Step) error {
		asked++
		return no
	}})
	if !errors.Is(err, no) || asked != 1 {
		t.Errorf("got %v after %d questions, want no after 1", err, asked)
	}

	// A host that does not answer may have its data.
	service := m1.Etcd.Service
	m1.Etcd.Service = silent{service}
	b.says(b.recoverQuorum("", operation.Options{}), "nothing was changed", "m1 can't be reached")
	m1.Etcd.Service = service

	// Between the two parts the cluster comes back, accepts a write, and loses its quorum again.
	decided := 0
	err = b.recoverQuorum("m2", operation.Options{Wrap: func(ctx context.Context, what string, call func(context.Context) error) error {
		if what == "decide" {
			if decided++; decided == 2 {
				testenv.Must(t, m1.Etcd.Start(ctx))
				b.Put(t, "order/1", "paid")
				testenv.Must(t, m1.Etcd.Signal(ctx, "KILL"))
			}
		}
		return call(ctx)
	}})
	b.says(err, "all steps were undone", `"order/1"`)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	testenv.Must(t, m1.Etcd.Start(ctx), etcd.WaitReady(ctx, b.Cluster, b.Nodes...))
	b.Has(t, "order/1", "paid")
	b.serves(old, 2)
}

// A restore without `force` gives up nothing, so it is refused if the last member has more than the snapshot.
//
//test:needs labs
func TestLeasesUsersAndRolesCountAsWrites(t *testing.T) {
	b := up(t, 2, 0)
	b.Put(t, "color", "blue")
	file := b.snapshot(0, "s.db")
	for _, args := range []string{"role add readers", "user add ann:secret", "lease grant 3600", "lease grant 5"} {
		b.etcdctl(b.Nodes[0], strings.Fields(args)...)
	}
	for _, m := range b.Nodes {
		testenv.Must(t, etcd.Stop(t.Context(), b.Env, m))
	}
	testenv.Must(t, os.RemoveAll(b.Nodes[1].Etcd.DataDir))
	b.says(b.run(&restore.Restore{File: file}, operation.Options{}), "3 writes", "auth role add", "auth user add", "lease grant")

	testenv.Must(t, b.recoverQuorum("", operation.Options{}))
	if notes := b.Notes(); !strings.Contains(notes, "the snapshot's 1 user and 1 role") {
		t.Errorf("they were not checked afterwards:\n%s", notes)
	}
}
