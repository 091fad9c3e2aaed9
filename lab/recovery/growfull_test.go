package recovery_test

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

// A new member applies the writes that once filled the cluster. It must not stop all writes again.
//
//test:needs labs
func TestGrowAfterFull(t *testing.T) {
	t.Parallel()
	b := upWith(t, 1, 1, func(s *lab.Spec) {
		s.Quota = 4 << 20
		s.Flags = map[string]string{"strict-reconfig-check": "false"}
	})
	fillQuota(t, labtest.Connect(t, b.Cluster), 512<<10)
	if err := operation.Run(t.Context(), b.Env, "free-space", &members.FreeSpace{}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if err := operation.Run(t.Context(), b.Env, "grow", &members.Grow{To: 2, CatchUp: time.Minute}, operation.Options{BreakQuorum: true}); err != nil {
		t.Fatal(err)
	}
	if alarms, err := etcd.Alarms(t.Context(), b.Env, b.Nodes[0]); err != nil || len(alarms) > 0 {
		t.Errorf("alarms: %q, %v", alarms, err)
	}
	b.Put(t, "color", "blue")
}
