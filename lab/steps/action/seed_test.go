package action_test

import (
	"errors"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

//test:needs labs
func TestSeedMayFailOnlyForTheQuota(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0, func(s *lab.Spec) { s.Quota = 4 << 20 })
	err := b.do(t, &action.Seed{}, "count=1", "size=1MiB", "may-fail=true", "prefix="+strings.Repeat("k", 600<<10))
	if !errors.Is(err, rpctypes.ErrRequestTooLarge) {
		t.Errorf("a request that is too large: %v", err)
	}
	b.must(t, &action.Seed{}, "count=100", "size=1MiB", "may-fail=true")
	if err := b.do(t, &action.Seed{}, "count=100", "size=1MiB"); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Errorf("without may-fail: %v", err)
	}
}
