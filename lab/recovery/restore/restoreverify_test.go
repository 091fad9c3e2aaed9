package restore

import (
	"context"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdrill/etcdrill/lab"
)

func TestTimeoutIsNoFailedRestore(t *testing.T) {
	for answer, want := range map[error]lab.Verdict{
		rpctypes.ErrCompacted: lab.Pass, nil: lab.Fail, rpctypes.ErrFutureRev: lab.Fail,
		context.DeadlineExceeded: lab.Error, rpctypes.ErrNoLeader: lab.Error,
	} {
		if got := lab.VerdictOf(judgeCompacted("a read", answer)); got != want {
			t.Errorf("%v: got %s, want %s", answer, got, want)
		}
	}
}
