package recovery_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

// A new member applies the writes that once filled the cluster. It must not stop all writes again.
func TestGrowAfterFull(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("starts etcd")
	}
	b := &bench{Lab: labtest.Up(t, 1, 1, func(s *lab.Spec) {
		s.Quota = 4 << 20
		s.Flags = map[string]string{"strict-reconfig-check": "false"}
	}), t: t}
	b.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		for range 100 {
			if _, err := cli.Put(ctx, "large", strings.Repeat("x", 512<<10)); errors.Is(err, rpctypes.ErrNoSpace) {
				return nil
			} else if err != nil {
				return err
			}
		}
		return errors.New("the quota was not reached")
	})
	if err := operation.Run(t.Context(), b.Env, "free-space", &members.FreeSpace{}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if err := operation.Run(t.Context(), b.Env, "grow", &members.Grow{To: 2, CatchUp: time.Minute}, operation.Options{BreakQuorum: true}); err != nil {
		t.Fatal(err)
	}
	if alarms, err := etcd.Alarms(t.Context(), b.Env, b.Nodes[0]); err != nil || len(alarms) > 0 {
		t.Errorf("alarms: %q, %v", alarms, err)
	}
	b.put("color", "blue")
}
