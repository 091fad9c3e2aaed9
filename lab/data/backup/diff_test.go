package backup

import (
	"encoding/json"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"

	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// A key can't forge a line or control the terminal, and JSON has all its bytes.
func TestChangeShowsAnyKey(t *testing.T) {
	for key, want := range map[string]string{
		"shop/käse": `+ shop/käse`, "a\n- b": `+ "a\n- b"`, "\x1b[2J": `+ "\x1b[2J"`, "a\xff": `+ "a\xff"`, "a\u202eb": `+ "a\u202eb"`, "a ": `+ "a "`,
	} {
		change := Change{What: "added", Key: key}
		if got := change.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		text, err := json.Marshal(change)
		if err != nil {
			t.Fatal(err)
		}
		var back struct {
			Key       string
			KeyBase64 []byte
		}
		if err := json.Unmarshal(text, &back); err != nil || back.Key != key && string(back.KeyBase64) != key {
			t.Errorf("%q became %s: %v", key, text, err)
		}
	}
}

func TestDiffShowsANewPasswordOnEtcd34(t *testing.T) {
	withPassword := func(hash string, changes uint64) *datadir.Database {
		db := &datadir.Database{}
		db.Version = "3.4.0"
		db.Users = datadir.Users{Revision: changes, ByName: map[string]*authpb.User{"app": {Password: []byte(hash)}}}
		return db
	}
	if lines := DiffAccess(withPassword("of m1", 7), withPassword("of m2", 7)); len(lines) > 0 {
		t.Errorf("two members with one password differ: %q", lines)
	}
	if lines := DiffAccess(withPassword("old", 7), withPassword("new", 8)); !slices.Equal(lines, []string{"~ user app"}) {
		t.Errorf("after a change of the password: %q", lines)
	}
}
