package fault_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

// inject breaks and waits until it is active.
func (b *bed) inject(t *testing.T, f lab.Fault) (*lab.Env, []byte) {
	t.Helper()
	e := b.env(t.Name() + "-1")
	b.aim(f, e)
	book := record(t, f)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := f.Inject(ctx, e); err != nil {
		t.Fatal(err)
	}
	until(t, f, e, lab.Active)
	return e, book
}

// heal heals from the cleanup log and waits until it is healed, twice.
func (b *bed) heal(t *testing.T, f lab.Fault, e *lab.Env, book []byte) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for range 2 {
		healer := again(t, book, f)
		if err := healer.Heal(ctx, later(e)); err != nil {
			t.Fatal(err)
		}
		until(t, healer, later(e), lab.Healed)
	}
}

// dismiss removes a node's member from the cluster.
func (b *bed) dismiss(t *testing.T, name string) {
	t.Helper()
	testenv.Until(t, 30*time.Second, "remove "+name, func(ctx context.Context) error {
		return etcd.RemoveMember(ctx, b.env("dismiss"), b.member(name), 0)
	})
}

// engage adds a node's member anew and starts it on an empty directory.
func (b *bed) engage(t *testing.T, name string) {
	t.Helper()
	m, e := b.member(name), b.env("engage")
	testenv.Until(t, 30*time.Second, "add "+name, func(ctx context.Context) error {
		return etcd.AddMember(ctx, e, m, m.Etcd.PeerURL, false)
	})
	testenv.Must(t, os.RemoveAll(m.Etcd.DataDir))
	testenv.Must(t, etcd.JoinMember(testenv.Within(t, 30*time.Second), e, m))
}

// same fails unless all members serve and hold the same data.
func (b *bed) same(t *testing.T, nodes ...*lab.Node) {
	t.Helper()
	testenv.Until(t, 20*time.Second, "equal hashes", func(ctx context.Context) error {
		hashes, err := etcd.Hashes(ctx, b.Cluster, nodes...)
		if err == nil {
			err = etcd.VerifyEqual(hashes)
		}
		return err
	})
}

// What a drill replaces, a fault must not bring back: two lives of one member
// never mix.
//
//test:needs labs
func TestReplaced(t *testing.T) {
	t.Parallel()
	all := newBed(t, spec(3, 0))
	sub := func(name string, test func(t *testing.T, b *bed)) {
		t.Run(name, func(t *testing.T) { test(t, all.in(t)) })
	}
	sub("wipe", func(t *testing.T, b *bed) {
		f := &fault.Wipe{Member: on("m2")}
		e, book := b.inject(t, f)
		b.dismiss(t, "m2")
		b.engage(t, "m2")
		b.ready(3)
		before, err := b.member("m2").Etcd.State(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		b.heal(t, f, e, book)
		after, err := b.member("m2").Etcd.State(t.Context())
		if err != nil || after.PID != before.PID || after.Started != before.Started {
			t.Errorf("the new member was touched: %+v, was %+v, %v", after, before, err)
		}
		b.same(t, b.Nodes...)
	})
	sub("corrupt", func(t *testing.T, b *bed) {
		if err := b.put("a", "b"); err != nil {
			t.Fatal(err)
		}
		f := &fault.Corrupt{Member: on("m3"), What: "wal-flip"}
		e, book := b.inject(t, f)
		b.dismiss(t, "m3")
		b.engage(t, "m3")
		b.ready(3)
		b.heal(t, f, e, book)
		b.same(t, b.Nodes...)
	})
	sub("lost-half", func(t *testing.T, b *bed) {
		// Killed, and then it came no further.
		f := &fault.Wipe{Member: on("m1"), Permanent: true}
		e := b.env(t.Name())
		b.aim(f, e)
		if err := b.member("m1").Etcd.Signal(t.Context(), "KILL"); err != nil {
			t.Fatal(err)
		}
		never(t, f, e, "only killed")
		b.heal(t, f, e, record(t, f))
		b.ready(3)
	})
	sub("lost", func(t *testing.T, b *bed) {
		f := &fault.Wipe{Member: on("m1"), Permanent: true}
		never(t, f, b.env("nothing"), "nothing was injected")
		e, book := b.inject(t, f)
		b.heal(t, f, e, book)
		if st, err := b.member("m1").Etcd.State(t.Context()); err != nil || st.Running {
			t.Errorf("healing brought it back: %+v, %v", st, err)
		}
		b.dismiss(t, "m1")
		b.engage(t, "m1")
		b.ready(3)
		b.heal(t, f, e, book)
		b.same(t, b.Nodes...)
	})
	sub("crash", func(t *testing.T, b *bed) {
		f := &fault.Crash{Member: on("m3")}
		e, book := b.inject(t, f)
		b.dismiss(t, "m3")
		b.heal(t, f, e, book)
		if st, err := b.member("m3").Etcd.State(t.Context()); err != nil || st.Running {
			t.Errorf("a removed member was brought back: %+v, %v", st, err)
		}
		b.same(t, b.Nodes[:2]...)
	})
}
