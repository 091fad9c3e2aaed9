package backup_test

import (
	"path"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// bench is a lab under test.
type bench struct {
	*labtest.Lab
	t *testing.T
}

func newBench(t *testing.T, members, spares int) *bench {
	t.Helper()
	testenv.SkipIfQuick(t)
	return &bench{Lab: labtest.Up(t, members, spares, func(s *lab.Spec) {
		s.Flags = map[string]string{"strict-reconfig-check": "false"}
	}), t: t}
}

// cluster is the id of the one cluster that serves, and its members.
func (b *bench) cluster() (id string, members string) {
	b.t.Helper()
	l := b.ListMembers(b.t)
	var names []string
	for _, m := range b.Nodes {
		if x, ok := l.Of(m); ok {
			names = append(names, map[bool]string{true: "(", false: ""}[x.Learner]+m.Name)
		}
	}
	return etcd.HexID(l.Cluster), strings.Join(names, " ")
}

func (b *bench) save(label string) (string, *backup.Backup) {
	b.t.Helper()
	name, st, err := (&backup.Save{Label: label, NoBoot: true}).Do(b.t.Context(), b.Env)
	if err != nil {
		b.t.Fatal(err)
	}
	return name, st
}

func (b *bench) restore(op *restore.BackupRestore, o operation.Options) error {
	return operation.Run(b.t.Context(), b.Env, "backup-restore", op, o)
}

func (b *bench) store(ref string) backup.Store {
	b.t.Helper()
	return store(b.t, b.Env, ref)
}

func (b *bench) diff(before, after string) (backup.Difference, error) {
	return backup.Diff{Kind: backup.OfHosts}.Do(b.t.Context(), b.Env, before, after)
}

func (b *bench) write(node int, file, text string) {
	b.t.Helper()
	if err := lab.WriteFile(b.t.Context(), b.Nodes[node].Host, file, 0o600, []byte(text)); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) there(node int, file string) bool {
	b.t.Helper()
	there, err := etcd.Exists(b.t.Context(), b.Nodes[node], file)
	if err != nil {
		b.t.Fatal(err)
	}
	return there
}

func (b *bench) beside(node int, name string) string {
	return path.Join(path.Dir(b.Nodes[node].Etcd.Config), name)
}
