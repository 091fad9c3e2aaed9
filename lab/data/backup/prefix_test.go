package backup_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

//test:needs labs
func TestRestorePrefix(t *testing.T) {
	t.Parallel()
	e := up(t, 1)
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
	before := readKeys(ctx, t, e, backup.Live)

	r := &backup.RestorePrefix{Snapshot: "good", Prefix: "app/"}
	if (&backup.RestorePrefix{Snapshot: "good"}).Valid() == nil || r.Valid() != nil {
		t.Error("a prefix must be given")
	}
	_, err = (&backup.RestorePrefix{Snapshot: "good", Prefix: "nobody/"}).Do(ctx, e, false)
	refused(t, err, "has no key that begins with")
	if changes, err := r.Do(ctx, e, true); err != nil || len(changes) != 252 {
		t.Errorf("it would change %d keys, %v", len(changes), err)
	}
	if changed := backup.DiffKeys(before, readKeys(ctx, t, e, backup.Live)); len(changed) != 0 {
		t.Errorf("it only said so, and changed: %v", changed)
	}
	changes, err := r.Do(ctx, e, false)
	if err != nil || len(changes) != 252 {
		t.Fatalf("%d changes, %v", len(changes), err)
	}
	now := readKeys(ctx, t, e, backup.Live)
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
	if _, err := (&backup.RestorePrefix{Snapshot: backup.Before, Prefix: "app/"}).Do(ctx, e, false); err != nil {
		t.Fatal(err)
	}
	if left := backup.DiffKeys(before, readKeys(ctx, t, e, backup.Live)); len(left) != 0 {
		t.Errorf("back: %v", left)
	}
}

// The values come from the file in batches: of keys that share a revision, and that need several
// transactions.
//
//test:needs labs
func TestRestorePrefixInBatches(t *testing.T) {
	t.Parallel()
	e := up(t, 1)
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
	changes, err := (&backup.RestorePrefix{Snapshot: "good", Prefix: "app/"}).Do(ctx, e, false)
	if err != nil || len(changes) != 304 {
		t.Fatalf("%d changes: %v", len(changes), err)
	}
	if d, err := (backup.Diff{Kind: backup.OfData}).Do(ctx, e, "good", backup.Live); err != nil || len(d.Keys) > 0 {
		t.Errorf("the cluster differs from the snapshot: %v, %v", d.Keys, err)
	}
}
