package check

import (
	"context"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
)

// gRPC sends requests just before it calls a connection ready, and a member may stop just after it has answered.
func TestARefusalIsShownInEachStateOfTheConnection(t *testing.T) {
	cli, err := clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + t.TempDir() + "/absent"}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()

	kv := reportingKV{client: cli}
	for want, err := range map[string]error{
		"Error: etcdserver: mvcc: database space exceeded": rpctypes.ErrNoSpace,
		"Error: etcdserver: no leader":                     rpctypes.ErrNoLeader,
		"no connection":                                    context.DeadlineExceeded,
	} {
		if got := kv.describeResponse(clientv3.OpPut("k", "v"), clientv3.OpResponse{}, err); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A write that etcd has taken may yet commit. If it counted as not sent, an election would pass for a refusal.
func TestAnErrorOfEtcdProvesThatTheRequestHasArrived(t *testing.T) {
	absent := func(*lab.Cluster, *lab.Node) (*clientv3.Client, error) {
		return clientv3.New(clientv3.Config{Endpoints: []string{"unix://" + t.TempDir() + "/absent"}})
	}
	for err, want := range map[error]answer{
		rpctypes.ErrTimeout:       silent,
		rpctypes.ErrLeaderChanged: silent,
		context.DeadlineExceeded:  unreachable,
	} {
		send := func(context.Context, *clientv3.Client) error { return err }
		if got := askUntilDeadline(t.Context(), &lab.Env{}, absent, &lab.Node{Name: "m1"}, send); got.answer != want {
			t.Errorf("%v: got answer %d, want %d", err, got.answer, want)
		}
	}
}
