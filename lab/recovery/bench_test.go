package recovery_test

import (
	"context"
	"errors"
	"path"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

func TestMain(m *testing.M) { labtest.Main(m) }

// bench is a lab under test.
type bench struct {
	*labtest.Lab
	t *testing.T
}

func up(t *testing.T, members, spares int) *bench {
	t.Helper()
	return upWith(t, members, spares, nil)
}

func upWith(t *testing.T, members, spares int, change func(*lab.Spec)) *bench {
	t.Helper()
	testenv.SkipIfQuick(t)
	return &bench{Lab: labtest.Up(t, members, spares, change), t: t}
}

// lock writes a key with a lease of so many seconds.
func (b *bench) lock(key string, seconds int64) (id clientv3.LeaseID) {
	b.t.Helper()
	b.Client(b.t, func(ctx context.Context, cli *clientv3.Client) error {
		l, err := cli.Grant(ctx, seconds)
		if err == nil {
			id = l.ID
			_, err = cli.Put(ctx, key, "held", clientv3.WithLease(id))
		}
		return err
	})
	return id
}

// knows waits until a node has applied a value itself. A survivor keeps what it
// has written down as committed (FE18), and that is with the next entry.
func (b *bench) knows(node int, key, want string) {
	b.t.Helper()
	cli := labtest.Connect(b.t, b.Cluster, b.Nodes[node])
	testenv.Until(b.t, 15*time.Second, b.Nodes[node].Name+" to know "+key, func(ctx context.Context) error {
		r, err := cli.Get(ctx, key, clientv3.WithSerializable())
		if err == nil && (len(r.Kvs) == 0 || string(r.Kvs[0].Value) != want) {
			err = errors.New("it does not")
		}
		return err
	})
}

func (b *bench) etcdctl(m *lab.Node, args ...string) string {
	b.t.Helper()
	out, err := etcd.Tool(b.t.Context(), b.Env, m, "etcdctl", args...)
	testenv.Must(b.t, err)
	return string(out.Stdout)
}

// onHost runs a command on the host of a node, and returns its output.
func (b *bench) onHost(m *lab.Node, argv ...string) string {
	b.t.Helper()
	out, err := m.Host.Run(b.t.Context(), lab.Cmd{Argv: argv})
	testenv.Must(b.t, err)
	return string(out.Stdout)
}

func (b *bench) kill(nodes ...*lab.Node) {
	b.t.Helper()
	for _, m := range nodes {
		testenv.Must(b.t, m.Etcd.Signal(b.t.Context(), "KILL"))
	}
}

// snapshot saves one on the host of a node, and copies it to this machine.
func (b *bench) snapshot(node int, file string) (here string) {
	b.t.Helper()
	m := b.Nodes[node]
	there := path.Join(m.Host.Dir(), file)
	b.etcdctl(m, "snapshot", "save", there)
	return testenv.TempFile(b.t, file, testenv.ReadFile(b.t, there))
}

// cluster is the id of the one cluster that serves, and how many vote in it.
func (b *bench) cluster() (uint64, int) {
	b.t.Helper()
	l := b.ListMembers(b.t)
	return l.Cluster, l.Voters()
}

// serves wants the one cluster that serves to have an id, and so many voters.
func (b *bench) serves(id uint64, voters int) {
	b.t.Helper()
	if now, n := b.cluster(); now != id || n != voters {
		b.t.Errorf("cluster %x serves with %d voters, want %x with %d", now, n, id, voters)
	}
}

func (b *bench) run(op *restore.Restore, o operation.Options) error {
	return operation.Run(b.t.Context(), b.Env, "restore", op, o)
}

// refused wants a finding that says text, and nothing touched.
func (b *bench) refused(err error, text string) {
	b.t.Helper()
	var f *lab.Failure
	if !errors.As(err, &f) || !strings.Contains(err.Error(), text) || !strings.Contains(err.Error(), "nothing was changed") {
		b.t.Errorf("want a refusal that says %q, got %v", text, err)
	}
}
