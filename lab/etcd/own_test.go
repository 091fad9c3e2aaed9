package etcd_test

import (
	"errors"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Members that come back while it is asked for do not keep it from being done.
//
//test:needs labs
func TestRemoveOwnWaitsForAQuorum(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	l := labtest.Up(t, 3, 0, nil)
	c := l.Cluster
	l.Put(t, lab.OwnPrefix+"left", "x")
	for _, m := range c.Nodes[1:] {
		if err := m.Etcd.Signal(t.Context(), "STOP"); err != nil {
			t.Fatal(err)
		}
	}
	removed := make(chan error, 1)
	ctx := testenv.Within(t, 40*time.Second)
	go func() { removed <- etcd.RemoveOwn(ctx, c) }()
	select {
	case err := <-removed:
		t.Fatalf("without a quorum: %v", err)
	case <-time.After(8 * time.Second): // longer than etcd waits before it gives up on a request
	}
	for _, m := range c.Nodes[1:] {
		if err := m.Etcd.Signal(t.Context(), "CONT"); err != nil {
			t.Fatal(err)
		}
	}
	if err := <-removed; err != nil {
		t.Fatal(err)
	}
	if n, err := etcd.CountOwn(ctx, c); err != nil || n != 0 {
		t.Errorf("%d left, %v", n, err)
	}
}

// A member that was paused may get a write after its client has gone. It is not
// applied once the keys were removed.
//
//test:needs labs
func TestRemoveOwnEndsLateWrites(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	l := labtest.Up(t, 3, 0, nil)
	c := l.Cluster
	ctx := testenv.Within(t, 20*time.Second)
	lease, err := etcd.GrantOwn(ctx, c, "load")
	if err != nil {
		t.Fatal(err)
	}
	cli := labtest.Connect(t, c)
	write := func() error {
		_, err := cli.Put(ctx, lab.OwnPrefix+"load/1", "x", clientv3.WithLease(clientv3.LeaseID(lease)))
		return err
	}
	if err := write(); err != nil {
		t.Fatal(err)
	}
	l.Put(t, "lease/theirs", "x")
	if err := etcd.RemoveOwn(ctx, c); err != nil {
		t.Fatal(err)
	}
	if err := write(); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		t.Errorf("a late write: %v", err)
	}
	if r, err := cli.Get(ctx, "", clientv3.WithPrefix(), clientv3.WithKeysOnly()); err != nil || len(r.Kvs) != 1 {
		t.Errorf("expected the key of others alone: %v, %v", r, err)
	}
}
