package recovery_test

import (
	"context"
	"errors"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/operation"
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
	if testing.Short() {
		t.Skip("starts etcd")
	}
	return &bench{Lab: labtest.Up(t, members, spares, nil), t: t}
}

func (b *bench) put(key, value string) {
	b.t.Helper()
	b.Put(b.t, key, value)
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

func (b *bench) has(key, want string) {
	b.t.Helper()
	b.Has(b.t, key, want)
}

// knows waits until a node has applied a value itself. A survivor keeps what it
// has written down as committed (FE18), and that is with the next entry.
func (b *bench) knows(node int, key, want string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), 15*time.Second)
	defer cancel()
	cli, err := etcd.Client(b.Cluster, b.Nodes[node])
	if err != nil {
		b.t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()
	err = lab.Until(ctx, b.Nodes[node].Name+" to know "+key, func(ctx context.Context) error {
		r, err := cli.Get(ctx, key, clientv3.WithSerializable())
		if err == nil && (len(r.Kvs) == 0 || string(r.Kvs[0].Value) != want) {
			err = errors.New("it does not")
		}
		return err
	})
	if err != nil {
		b.t.Fatal(err)
	}
}

// snapshot saves one on the host of a node, and copies it to this machine.
func (b *bench) snapshot(node int, file string) (here string) {
	b.t.Helper()
	m := b.Nodes[node]
	if _, err := etcd.Tool(b.t.Context(), b.Env, m, "etcdctl", "snapshot", "save", path.Join(m.Host.Dir(), file)); err != nil {
		b.t.Fatal(err)
	}
	data, err := lab.ReadFile(b.t.Context(), m.Host, file)
	if err != nil {
		b.t.Fatal(err)
	}
	here = filepath.Join(b.t.TempDir(), file)
	if err := os.WriteFile(here, data, 0o600); err != nil {
		b.t.Fatal(err)
	}
	return here
}

// cluster is the id of the one cluster that serves, and how many vote in it.
func (b *bench) cluster() (uint64, int) {
	b.t.Helper()
	l := b.ListMembers(b.t)
	return l.Cluster, l.Voters()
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
