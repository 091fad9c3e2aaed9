package load_test

import (
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// Writes wait in a paused member while their clients give up, the load ends and its
// keys are removed. They don't appear in the cluster later.
//
//test:needs labs
func TestAdoptedClusterKeepsNoKeys(t *testing.T) {
	c := up(t, 3, nil)
	c.Spec.Adopt = &lab.Adopt{Name: "prod", Confirmed: "prod"}
	r := newRecord(t)
	s := spec()
	s.Watch = false
	l := start(t, c, s, r)
	signal(t, c.Nodes[2], "STOP")
	time.Sleep(time.Second) // 33 writes of the probe
	stop(t, l)
	if err := etcd.RemoveOwn(t.Context(), c.Cluster); err != nil {
		t.Fatal(err)
	}
	signal(t, c.Nodes[2], "CONT")
	cli := labtest.Connect(t, c.Cluster, c.Nodes[2])
	for range 20 {
		time.Sleep(50 * time.Millisecond)
		left, err := cli.Get(t.Context(), "", clientv3.WithPrefix(), clientv3.WithKeysOnly())
		if err != nil {
			t.Fatal(err)
		}
		if left.Count > 0 {
			t.Fatalf("%d keys are left, such as %s", left.Count, left.Kvs[0].Key)
		}
	}
}
