package check_test

import (
	"os"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/steps/action"
	"github.com/etcdrill/etcdrill/lab/steps/check"
)

//test:needs labs
func TestBackup(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0, nil)
	if _, err := b.cli.Put(t.Context(), "Gabon", "Bona nit"); err != nil {
		t.Fatal(err)
	}
	b.holds(t, &check.Backup{}, "stored=0")
	b.fails(t, "the store is empty", &check.Backup{}, "backup=latest")
	b.do(t, &action.BackupSave{}, "label=one", "no-boot=true")
	b.holds(t, &check.Backup{}, "stored=1", "backup=one", "live=true", "served=true")
	b.holds(t, &check.Writes{}, "accepted=true") // its probe is no data of the cluster's users
	b.holds(t, &check.Backup{}, "backup=one", "live=true")
	b.fails(t, "no difference", &check.Backup{}, "backup=one", "live=false")
	b.fails(t, "want served: false", &check.Backup{}, "backup=one", "served=false")
	b.fails(t, "want 0, got 1", &check.Backup{}, "stored=0")
	b.fails(t, "saved by etcdrill before restore", &check.Backup{}, "backup=one", "before=restore")
	b.fails(t, "lacks: want m1", &check.Backup{}, "backup=one", "lacks=m1")
	b.do(t, &action.Etcdctl{}, "args=role,add,reader")
	b.fails(t, "- role reader", &check.Backup{}, "backup=one", "live=true")
	b.do(t, &action.Etcdctl{}, "args=role,delete,reader")
	lease, err := b.cli.Grant(t.Context(), 600)
	must(t, err)
	_, err = b.cli.Put(t.Context(), "Gabon", "Bona nit", clientv3.WithLease(lease.ID))
	must(t, err)
	b.fails(t, "- lease of Gabon", &check.Backup{}, "backup=one", "live=true")
	if _, err := b.cli.Put(t.Context(), "Gabon", "Ambolo"); err != nil {
		t.Fatal(err)
	}
	b.holds(t, &check.Backup{}, "backup=one", "live=false")
	b.fails(t, "the first is ~ Gabon", &check.Backup{}, "backup=one", "live=true")
	store, err := backup.OpenStore(&lab.Env{Cluster: b.Cluster}, "")
	if err != nil {
		t.Fatal(err)
	}
	e, err := store.Find(t.Context(), backup.OfHosts, "one")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(e.File); err != nil {
		t.Fatal(err)
	}
	b.fails(t, "the file "+e.Name+".db is missing", &check.Backup{}, "backup=one")
	for _, c := range []*check.Backup{{Stored: -1}, {Stored: 0, Live: "true"}, {Backup: "one", Live: "perhaps"}, {Backup: "one", Served: "perhaps"}} {
		if drill.Check(c) == nil {
			t.Errorf("%+v is taken", c)
		}
	}
}
