package datadir_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/crypto/bcrypt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// The snapshot that is restored has the same keys, leases and users. It has no history and no alarms,
// and all its revisions are above those that clients know.
func TestPrepareSnapshot(t *testing.T) {
	large := strings.Repeat("x", 1<<20)
	file := database(t, []write{{"a", large}, {"b", "1"}, {"a", large + "2"}, {"b", ""}, {"c", "1"}, {"c", ""}, {"a", "3"}, {"c", "9"}, {}}, nil)
	alarm := datadir.Marshal(t, &pb.AlarmMember{MemberID: 42, Alarm: pb.AlarmType_NOSPACE})
	datadir.WriteBuckets(t, file, map[string]datadir.Bucket{"alarm": {string(alarm): nil}})
	before, err := datadir.ReadDatabase(file)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(before.Alarms, []string{"NOSPACE"}) {
		t.Errorf("alarms %v", before.Alarms)
	}
	to := filepath.Join(t.TempDir(), "prepared")
	size, err := datadir.PrepareSnapshot(file, to, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	if _, total, err := datadir.VerifyFile("prepared", to); err != nil || total != size+32 || size > 100<<10 {
		t.Errorf("%d bytes, %d in the file, %v", size, total, err)
	}
	if err := datadir.CheckPages(to); err != nil {
		t.Error(err)
	}
	after, err := datadir.ReadDatabase(to)
	if err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(after.Keys, before.Keys) || len(after.Keys) != 2 || len(after.Leases) != 1 || len(after.Members) != 1 {
		t.Errorf("%+v became %+v", before, after)
	}
	if after.Revision != 1_000_000 || len(after.Alarms) > 0 {
		t.Errorf("revision %d, alarms %v", after.Revision, after.Alarms)
	}
	if after.Compacted != after.Revision {
		t.Errorf("it is compacted at %d, which leaves work for the start of etcd", after.Compacted)
	}

	if _, err := datadir.PrepareSnapshot(file, to+"2", 5); err == nil {
		t.Error("revisions went backwards")
	}
	if _, err := os.Stat(to + "2"); err == nil {
		t.Error("a failure leaves a file")
	}
}

// Users tell whether the clients of a lab can log in after a restore.
func TestUsers(t *testing.T) {
	file := database(t, []write{{"a", "1"}}, nil)
	hash, err := bcrypt.GenerateFromPassword([]byte("of that day"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	users := datadir.Bucket{}
	for name, roles := range map[string][]string{"root": {"root"}, "guest": nil} {
		users[name] = datadir.Marshal(t, &authpb.User{Name: []byte(name), Password: hash, Roles: roles})
	}
	datadir.WriteBuckets(t, file, map[string]datadir.Bucket{"authUsers": users, "auth": {"authEnabled": {1}}})
	d, err := datadir.ReadDatabase(file)
	if err != nil || !d.Users.Enabled {
		t.Fatalf("%+v, %v", d, err)
	}
	c := &lab.Cluster{ID: "test"}
	if err := d.Users.CheckClients(c, nil); err == nil {
		t.Error("clients without a name have rights")
	}
	for _, login := range []struct{ user, password, says string }{
		{"root", "of that day", ""}, {"root", "of today", "a different password"}, {"admin", "of that day", "no user"}, {"guest", "of that day", "root role"},
	} {
		err := d.Users.CheckClients(c, &etcd.Login{User: login.user, Password: login.password})
		if (err == nil) != (login.says == "") || err != nil && !strings.Contains(err.Error(), login.says) {
			t.Errorf("%+v: %v", login, err)
		}
	}
}
