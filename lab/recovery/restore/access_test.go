package restore

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

func TestEqualNamesOfUsersAndRolesProveNothing(t *testing.T) {
	users := func(isEnabled bool, key string, roles ...string) datadir.Users {
		return datadir.Users{Enabled: isEnabled, Roles: []string{"readers"}, ByName: map[string]*authpb.User{"ann": {Roles: roles}},
			RolesByName: map[string]*authpb.Role{"readers": {KeyPermission: []*authpb.Permission{{Key: []byte(key)}}}}}
	}
	saved := users(true, "a", "readers")
	content := newContent(datadir.Summary{Database: &datadir.Database{Users: saved}, Grants: saved.ListGrants()})
	if missing := (access{users: saved}).listMissing(content); len(missing) > 0 {
		t.Errorf("the same users lack %q", missing)
	}
	want := []string{"enabled authentication", `READ permission of role "readers" from "a" to ""`, `role "readers" of user "ann"`}
	if got := (access{users: users(false, "b")}).listMissing(content); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestUsersThatCannotBeReadAreNoPass(t *testing.T) {
	m := &lab.Node{Name: "m1", Host: testenv.Host{}, Etcd: lab.Etcd{ClientURL: "http://" + testenv.FreeAddresses(t, 1)[0]}}
	e := &lab.Env{Cluster: &lab.Cluster{Dir: t.TempDir(), Nodes: []*lab.Node{m}}}
	r := &Restore{Decided: Plan{Content: Content{Users: []string{"ann"}}, Nodes: []state.Node{{Name: "m1", Target: true}}}}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := r.verifyBesideKeys(ctx, e); err == nil || errors.As(err, new(*lab.Failure)) {
		t.Errorf("got %v, want an error that is no finding", err)
	}
}
