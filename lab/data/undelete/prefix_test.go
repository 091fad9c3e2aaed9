package undelete_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/data/undelete"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func readLive(t *testing.T, e *lab.Env) etcd.Keys {
	t.Helper()
	d, err := backup.ReadLive(t.Context(), e)
	testenv.Must(t, err)
	return d.Keys
}

//test:needs labs
func TestRestorePrefix(t *testing.T) {
	e := up(t).Env
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cli := labtest.Connect(t, e.Cluster)
	do := func(op clientv3.Op) {
		t.Helper()
		if _, err := cli.Do(ctx, op); err != nil {
			t.Fatal(err)
		}
	}
	lease, err := cli.Grant(ctx, 600)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 250 {
		do(clientv3.OpPut(fmt.Sprintf("app/%03d", i), fmt.Sprint(i)))
	}
	do(clientv3.OpPut("app/binary", "a\x00\xffb"))
	do(clientv3.OpPut("app/lock", "held", clientv3.WithLease(lease.ID)))
	do(clientv3.OpPut("app0", "not below it"))
	do(clientv3.OpPut("other/kept", "1"))
	if _, _, err := (&backup.SaveSnapshot{Label: "good", NoBoot: true}).Do(ctx, e); err != nil {
		t.Fatal(err)
	}
	do(clientv3.OpDelete("app/", clientv3.WithPrefix()))
	do(clientv3.OpPut("app/000", "wrong"))
	do(clientv3.OpPut("app/new", "not of then"))
	do(clientv3.OpPut("other/kept", "2"))
	do(clientv3.OpDelete("app0"))
	before := readLive(t, e)

	r := &undelete.RestorePrefix{Snapshot: "good", Prefix: "app/"}
	if (&undelete.RestorePrefix{Snapshot: "good"}).Valid() == nil || r.Valid() != nil {
		t.Error("a prefix must be given")
	}
	_, err = (&undelete.RestorePrefix{Snapshot: "good", Prefix: "nobody/"}).Do(ctx, e, false)
	if lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), "has no key that begins with") {
		t.Errorf("a prefix that the snapshot lacks: %v", err)
	}
	if changes, err := r.Do(ctx, e, true); err != nil || len(changes) != 252 {
		t.Errorf("it would change %d keys, %v", len(changes), err)
	}
	if changed := backup.DiffKeys(before, readLive(t, e)); len(changed) != 0 {
		t.Errorf("it only said so, and changed: %v", changed)
	}
	changes, err := r.Do(ctx, e, false)
	if err != nil || len(changes) != 252 {
		t.Fatalf("%d changes, %v", len(changes), err)
	}
	now := readLive(t, e)
	if len(now) != 252 { // 250, binary, other/kept
		t.Errorf("%d keys", len(now))
	}
	// Others were not even touched, nor what was right already.
	if now["other/kept"] != before["other/kept"] {
		t.Errorf("other/kept was touched: %+v, %+v before", now["other/kept"], before["other/kept"])
	}
	if got, err := cli.Get(ctx, "app/binary"); err != nil || string(got.Kvs[0].Value) != "a\x00\xffb" {
		t.Errorf("%v, %v", got, err)
	}
	if again, err := r.Do(ctx, e, false); err != nil || len(again) != 0 {
		t.Errorf("done again it changes %v, %v", again, err)
	}
	// The way back.
	if _, err := (&undelete.RestorePrefix{Snapshot: undelete.BeforePrefix, Prefix: "app/"}).Do(ctx, e, false); err != nil {
		t.Fatal(err)
	}
	if left := backup.DiffKeys(before, readLive(t, e)); len(left) != 0 {
		t.Errorf("back: %v", left)
	}
}

// The values come from the file in batches: of keys that share a revision, and that need several
// transactions.
//
//test:needs labs
func TestRestorePrefixInBatches(t *testing.T) {
	e := up(t).Env
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cli := labtest.Connect(t, e.Cluster)
	for txn := range 4 {
		ops := []clientv3.Op{clientv3.OpPut(fmt.Sprint("app/large", txn), strings.Repeat(fmt.Sprint(txn), 700_000))}
		for i := txn; i < 300; i += 3 { // the last transaction overwrites most of the first
			ops = append(ops, clientv3.OpPut(fmt.Sprintf("app/%03d", i), fmt.Sprint(txn, i)))
		}
		if _, err := cli.Txn(ctx).Then(ops...).Commit(); err != nil {
			t.Fatal(err)
		}
	}
	if _, _, err := (&backup.SaveSnapshot{Label: "good", NoBoot: true}).Do(ctx, e); err != nil {
		t.Fatal(err)
	}
	if _, err := cli.Delete(ctx, "app/", clientv3.WithPrefix()); err != nil {
		t.Fatal(err)
	}
	changes, err := (&undelete.RestorePrefix{Snapshot: "good", Prefix: "app/"}).Do(ctx, e, false)
	if err != nil || len(changes) != 304 {
		t.Fatalf("%d changes: %v", len(changes), err)
	}
	if d, err := (backup.Diff{Kind: backup.OfData}).Do(ctx, e, "good", backup.Live); err != nil || len(d.Keys) > 0 {
		t.Errorf("the cluster differs from the snapshot: %v, %v", d.Keys, err)
	}
}

//test:needs labs
func TestRestorePrefixLeavesHeldLocksAlone(t *testing.T) {
	c := up(t)
	held := clientv3.WithLease(c.grant())
	c.do(clientv3.OpPut("app/config", "good"), clientv3.OpPut("app/leader", "a", held))
	_, _, err := (&backup.SaveSnapshot{NoBoot: true}).Do(t.Context(), c.Env)
	testenv.Must(t, err)
	restore := func(want lab.Verdict) {
		t.Helper()
		changes, err := (&undelete.RestorePrefix{Prefix: "app/"}).Do(t.Context(), c.Env, false)
		if lab.VerdictOf(err) != want || fmt.Sprint(changes) != "[~ app/config]" {
			t.Errorf("changed %v: %v, want the verdict %s", changes, err, want)
		}
	}

	c.do(clientv3.OpPut("app/config", "bad"), clientv3.OpPut("app/lock/1", "", held))
	restore(lab.Pass)
	c.do(clientv3.OpPut("app/config", "bad"), clientv3.OpPut("app/leader", "b", held))
	restore(lab.Inconclusive)

	c.Has(t, "app/config", "good")
	c.Has(t, "app/leader", "b")
	if _, isHeld := readLive(t, c.Env)["app/lock/1"]; !isHeld {
		t.Error("the lock is free")
	}
}
