package undelete_test

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/data/undelete"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

//test:needs labs
func TestNoCommandWritesBeyondTheQuota(t *testing.T) {
	t.Parallel()
	c := cluster{labtest.Up(t, 1, 0, func(s *lab.Spec) { s.Quota = 8 << 20 }), t}
	var puts []clientv3.Op
	for i := range 50 {
		puts = append(puts, clientv3.OpPut(fmt.Sprint("shop/", i), strings.Repeat("x", 100<<10)))
	}
	good := c.do(puts...)
	_, _, err := (&backup.SaveSnapshot{NoBoot: true}).Do(t.Context(), c.Env)
	testenv.Must(t, err)
	deleted := c.do(deleteAll("shop/"))

	_, undeleteErr := (&undelete.Request{Prefix: "shop/"}).Plan(t.Context(), c.Env)
	_, revertErr := (&undelete.Revert{Prefix: "shop/", To: fmt.Sprint(good)}).Plan(t.Context(), c.Env)
	_, prefixErr := (&undelete.RestorePrefix{Prefix: "shop/"}).Do(t.Context(), c.Env, false)
	for command, err := range map[string]error{"undelete": undeleteErr, "revert": revertErr, "restore-prefix": prefixErr} {
		if lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), "the keys don't fit") {
			t.Errorf("%s: %v", command, err)
		}
	}
	if strings.Contains(fmt.Sprint(prefixErr), "snapshot save") {
		t.Errorf("this advice would make the accident the latest snapshot: %v", prefixErr)
	}
	c.Put(t, "writes", "still work")

	// The advice makes room, and loses nothing.
	compact := fmt.Sprintf("`etcdctl --endpoints %s --command-timeout 10m compact --physical %d`", c.Nodes[0].Etcd.ClientURL, deleted)
	if !strings.Contains(fmt.Sprint(undeleteErr), compact) {
		t.Fatalf("other advice: %v", undeleteErr)
	}
	_, _, saveErr := (&backup.SaveSnapshot{NoBoot: true}).Do(t.Context(), c.Env)
	_, compactErr := etcd.Tool(t.Context(), c.Env, c.Nodes[0], "etcdctl", "compact", "--physical", fmt.Sprint(deleted))
	_, defragErr := etcd.Tool(t.Context(), c.Env, c.Nodes[0], "etcdctl", "defrag", "--cluster")
	plan, err := (&undelete.Request{Prefix: "shop/"}).Plan(t.Context(), c.Env)
	testenv.Must(t, saveErr, compactErr, defragErr, err)
	testenv.Must(t, gate.PassUnasked(t.Context(), c.Env, plan), plan.Close())
	if len(plan.Keys) != len(puts) || !plan.IsComplete() {
		t.Errorf("%d keys came back, and these didn't: %v", len(plan.Keys), plan.LeftOut)
	}
}
