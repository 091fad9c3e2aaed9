package split_test

import (
	"bytes"
	"os"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// diverge lets only m1 apply the key "only", although both members have the same log.
func (b pair) diverge() {
	ctx := b.t.Context()
	b.Put(b.t, "guard", "value-1000")
	b.Has(b.t, "guard", "value-1000")
	b.stop(b.m2)
	file := datadir.DatabasePath(b.m2.Etcd.DataDir)
	data, err := os.ReadFile(file)
	b.must(err)
	b.must(os.WriteFile(file, bytes.ReplaceAll(data, []byte("value-1000"), []byte("value-9000")), 0o600))
	b.must(etcd.Start(ctx, b.Env, b.m2))
	b.must(etcd.WaitReady(ctx, b.Cluster, b.Nodes...))

	isIntact := clientv3.Compare(clientv3.Value("guard"), "=", "value-1000")
	_, err = labtest.Connect(b.t, b.Cluster, b.m1).Txn(ctx).If(isIntact).Then(clientv3.OpPut("only", "1")).Commit()
	b.must(err)

	b.stop(b.m1, b.m2) // A stop writes the databases.
	b.must(b.m1.Etcd.Start(ctx))
	b.must(b.m2.Etcd.Start(ctx))
	b.must(etcd.WaitReady(ctx, b.Cluster, b.Nodes...))
}

//test:needs labs
func TestAWriteOfADivergedMemberIsCountedAndComesBack(t *testing.T) {
	t.Parallel()
	b := upPair(t)
	b.diverge()

	began := time.Now()
	offer := b.preview(keep("m2"))
	if loss := offer.Loss.String(); loss != "the writes that are only on m1 (2 so far)" {
		t.Errorf("it gives up %s", loss)
	}
	b.must(b.pass(offer, func() {}))
	b.Has(t, "only", "")

	b.undo(began)
	b.Has(t, "only", "1")
}
