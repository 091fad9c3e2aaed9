package restore

import (
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// A rollback brings back the login of the old cluster, also if the new one was saved twice.
func TestChangeLogin(t *testing.T) {
	e := &lab.Env{Cluster: &lab.Cluster{ID: "test"}}
	e.Dir = t.TempDir()
	file := testenv.TempFile(t, "password", "new\n")
	r := &Restore{User: "root", PasswordFile: file, Decided: Plan{Token: "tok"}}
	for _, old := range []string{"", "old"} {
		if old != "" {
			if err := etcd.SaveLogin(e.Dir, etcd.Login{User: "admin", Password: old}); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 {
			if err := r.changeLogin(e); err != nil {
				t.Fatal(err)
			}
		}
		if l, err := etcd.ReadLogin(e.Cluster); err != nil || l == nil || l.User != "root" || l.Password != "new" {
			t.Errorf("after the start: %+v, %v", l, err)
		}
		for range 2 {
			if err := r.changeLoginBack(e); err != nil {
				t.Fatal(err)
			}
		}
		if l, err := etcd.ReadLogin(e.Cluster); err != nil || (l != nil) != (old != "") || l != nil && l.Password != old {
			t.Errorf("after the rollback: %+v, %v, want password %q", l, err, old)
		}
	}
}
