package health_test

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/health"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

func TestMain(m *testing.M) { labtest.Main(m) }

//test:needs labs
func TestProofsCanFail(t *testing.T) {
	testenv.SkipIfQuick(t)
	l, ctx := labtest.Up(t, 2, 0, nil), t.Context()
	odd := l.Nodes[1]
	_, err := etcd.Tool(ctx, l.Env, odd, "etcdctl", "put", "balance", "value-1000")
	testenv.Must(t, err)
	for range 2 { // a proof changes no revision
		r := health.Prove(ctx, l.Cluster, health.Agreement)
		if r.Commits.Result != health.Proved || !strings.HasSuffix(r.Agreement.Detail, "same data at revision 2") ||
			r.Samples[1].WALSync.SinceStart {
			t.Fatalf("a sound cluster: %+v", r)
		}
	}

	index := l.Env.Look(ctx)[1].Index
	old := health.Prove(ctx, l.Cluster, health.Commits, "3.5.21", "3.5.4")
	if old.Commits.Result != health.OnlyRead || l.Env.Look(ctx)[1].Index >= index+6 { // an election adds fewer entries than the commits
		t.Errorf("beside a member that must not list alarms: %+v", old)
	}

	testenv.Must(t, etcd.Stop(ctx, l.Env, odd))
	if r := health.Prove(ctx, l.Only(func(m *lab.Node) bool { return m != odd }), health.Agreement); r.Commits.Result != health.Refuted {
		t.Errorf("without a quorum: %+v", r)
	}
	if r := health.Prove(ctx, l.Only(func(m *lab.Node) bool { return m == odd }), health.Agreement); r.Commits.Result != health.Unanswered {
		t.Errorf("without an answer: %+v", r)
	}

	file := datadir.DatabasePath(odd.Etcd.DataDir)
	data, err := os.ReadFile(file)
	testenv.Must(t, err)
	testenv.Must(t, os.WriteFile(file, bytes.ReplaceAll(data, []byte("value-1000"), []byte("value-9000")), 0o600))
	testenv.Must(t, etcd.Start(ctx, l.Env, odd))
	testenv.Must(t, etcd.WaitReady(ctx, l.Cluster, l.Nodes...))
	if r := health.Prove(ctx, l.Cluster, health.Agreement); r.Agreement.Result != health.Refuted {
		t.Errorf("with another value on one member: %+v", r)
	}
}

//test:needs labs
func TestAMemberWithAnotherRoleIsFound(t *testing.T) {
	testenv.SkipIfQuick(t)
	l := labtest.Up(t, 2, 0, nil)
	ctx := t.Context()
	odd := l.Nodes[1]
	_, err := etcd.Tool(ctx, l.Env, odd, "etcdctl", "role", "add", "role-1000")
	testenv.Must(t, err)
	if r := health.Prove(ctx, l.Cluster, health.Agreement); r.Users.Result != health.Proved {
		t.Fatalf("a sound cluster: %+v", r)
	}

	testenv.Must(t, etcd.Stop(ctx, l.Env, odd))
	file := datadir.DatabasePath(odd.Etcd.DataDir)
	data, err := os.ReadFile(file)
	testenv.Must(t, err)
	testenv.Must(t, os.WriteFile(file, bytes.ReplaceAll(data, []byte("role-1000"), []byte("role-9000")), 0o600))
	testenv.Must(t, etcd.Start(ctx, l.Env, odd))
	testenv.Must(t, etcd.WaitReady(ctx, l.Cluster, l.Nodes...))
	r := health.Prove(ctx, l.Cluster, health.Agreement)
	if r.Users.Result != health.Refuted || !strings.Contains(r.Users.Detail, `role "role-9000" (only on m2)`) {
		t.Errorf("with another role on one member: %+v", r)
	}
}

// A survey of hosts knows no certificate of the cluster, only one for each host.
//
//test:needs labs
func TestUsersAreComparedWithTheCertificateOfEachHost(t *testing.T) {
	testenv.SkipIfQuick(t)
	l := labtest.Up(t, 2, 0, func(s *lab.Spec) { s.TLS = "mutual" })
	config, err := etcd.ClientConfig(l.Cluster)
	testenv.Must(t, err)
	surveyed := *l.Cluster
	surveyed.TLS = nil
	for _, m := range surveyed.Nodes {
		m.Etcd.HealthTLS = config
	}
	if r := health.Prove(t.Context(), &surveyed, health.Agreement); r.Users.Result != health.Proved {
		t.Errorf("got %+v", r)
	}
}
