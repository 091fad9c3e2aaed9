package requests_test

import (
	"context"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/hunt/requests"
)

func TestMain(m *testing.M) { labtest.Main(m) }

func up(t *testing.T) *lab.Env {
	t.Helper()
	testenv.SkipIfQuick(t)
	t.Parallel()
	e := labtest.Up(t, 1, 0, nil).Env
	e.Held = &lab.Held{}
	t.Cleanup(e.Held.Close)
	return e
}

func do(t *testing.T, e *lab.Env, s requests.Requests) error {
	t.Helper()
	if err := s.Valid(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	return s.Do(ctx, e)
}

func send(t *testing.T, e *lab.Env, lines ...string) error {
	t.Helper()
	return do(t, e, requests.Requests{Send: lines})
}

// The embedded etcd agrees with the model. These draws stay clear of its known bugs: no transaction both
// deletes and puts a key, and no role with several ranges has a permission lowered.
//
//test:needs labs
func TestEtcdAgrees(t *testing.T) {
	e := up(t)
	for i, s := range []requests.Requests{
		{Count: 500, Draw: 1, Kinds: []string{"delete", "txn", "history", "keep", "compact", "watch", "lease"}},
		{Count: 300, Draw: 2, Kinds: []string{"nested", "open-range", "history", "watch"}},
		{Send: []string{"grant lease=9 short", "put a lease=9", "watch a prev", "renew lease=9", "expire", "get a", "renew lease=9"}},
		{Count: 150, Draw: 3, Kinds: []string{"delete", "txn", "watch", "lease", "auth"}},
		{Count: 400, Draw: 4, Kinds: []string{"withdrawal"}},
	} {
		if err := do(t, e, s); err != nil {
			t.Fatalf("step %d: %v", i+1, err)
		}
	}
}

//test:needs labs
func TestWritesOfOthers(t *testing.T) {
	for key, want := range map[string]lab.Sign{"a": lab.SignWrongState, "color": ""} {
		t.Run(key, func(t *testing.T) {
			e := up(t)
			if err := send(t, e, "put a value=1"); err != nil {
				t.Fatal(err)
			}
			cli, err := etcd.Local(e.Cluster, e.Nodes[0])
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = cli.Close() }()
			if _, err := cli.Put(t.Context(), key, "other"); err != nil {
				t.Fatal(err)
			}
			// A key of the model is wrong. Any other key only shows that the drill has another writer.
			if err := send(t, e, "get a"); err == nil || lab.SignOf(err) != want || (lab.VerdictOf(err) == lab.Fail) != (want != "") {
				t.Errorf("%v, want the sign %q", err, want)
			}
		})
	}
}

//test:needs labs
func TestCrashIsAFailure(t *testing.T) {
	err := send(t, up(t), "put a", "txn then(del a..) then(put a value=new)", "compact rev=now physical", "get a")
	if lab.SignOf(err) != lab.SignRequestCrash {
		t.Errorf("etcd#22376 gives %v", err)
	}
}

//test:needs labs
func TestKilledMemberIsNoFailure(t *testing.T) {
	e := up(t)
	if err := e.Nodes[0].Etcd.Signal(t.Context(), "KILL"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	s := requests.Requests{Send: []string{"put a"}, Through: lab.Selector{Names: []string{"m1"}}}
	if err := s.Do(ctx, e); lab.VerdictOf(err) != lab.Error {
		t.Errorf("%v", err)
	}
}

func TestBadArguments(t *testing.T) {
	for _, s := range []requests.Requests{{}, {Count: 1, Send: []string{"get a"}}, {Send: []string{"get a"}, Draw: 1}, {Send: []string{"get z"}}, {Count: 1, Kinds: []string{"all"}}, {Count: 1e9}} {
		if s.Valid() == nil {
			t.Errorf("%+v is valid", s)
		}
	}
}
