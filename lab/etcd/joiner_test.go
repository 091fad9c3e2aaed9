package etcd_test

import (
	"context"
	"fmt"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// founder is a member whose settings always say that it founds a cluster, as those of a container do.
type founder struct {
	lab.Service
	node *lab.Node
}

func (f founder) PrepareJoin(ctx context.Context, cluster, member uint64) error {
	wal, err := datadir.JoiningWAL(cluster, member)
	if err != nil {
		return err
	}
	if err := lab.WriteFile(ctx, f.node.Host, path.Join(f.node.Etcd.DataDir, datadir.FirstWAL), 0o600, wal); err != nil {
		return err
	}
	return settings.Reconfigure(ctx, f.node, func(s *settings.Settings) { s.Set("initial-cluster-state", "new") })
}

//test:needs labs old-etcds
func TestMemberJoinsByItsWALAlone(t *testing.T) {
	testenv.SkipIfQuick(t)
	for _, release := range append(strings.Fields(os.Getenv("ETCDRILL_OLD_ETCDS")), "") {
		for source, snapshotCount := range map[string]int{"log": 0, "snapshot": 5} {
			t.Run(path.Base(release)+" from the leader's "+source, func(t *testing.T) {
				t.Parallel()
				joinByWAL(t, labtest.Up(t, 1, 1, func(s *lab.Spec) {
					s.Etcd = release
					s.Snapshots = snapshotCount
				}))
			})
		}
	}
}

func joinByWAL(t *testing.T, l *labtest.Lab) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	restart := func(m *lab.Node) {
		t.Helper()
		testenv.Must(t, etcd.RestartProcess(ctx, l.Env, m.EtcdProcess()))
		testenv.Must(t, etcd.Ready(ctx, l.Env, m))
	}
	for i := range 12 {
		l.Put(t, fmt.Sprint("key", i), "value")
	}
	restart(l.Nodes[0]) // It forgets the log before its last snapshot.

	m := l.Nodes[1]
	m.Etcd.Service = founder{Service: m.Etcd.Service, node: m}
	testenv.Must(t, etcd.AddMember(ctx, l.Env, m, m.Etcd.PeerURL, true))
	testenv.Must(t, etcd.JoinMember(ctx, l.Env, m))
	testenv.Must(t, etcd.PromoteMember(ctx, l.Env, m, 0))
	restart(m)

	out, err := etcd.Tool(ctx, l.Env, m, "etcdctl", "get", "--prefix", "key", "--consistency=s")
	testenv.Must(t, err)
	if n := strings.Count(string(out.Stdout), "value"); n != 12 {
		t.Errorf("the new member has %d of 12 keys", n)
	}
}
