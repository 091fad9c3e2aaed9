package etcd_test

import (
	"context"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// A cluster that asks for passwords is used like any other one, and a wrong password is named.
//
//test:needs labs
func TestLogin(t *testing.T) {
	t.Parallel()
	l := labtest.Up(t, 1, 0, func(s *lab.Spec) {
		s.TLS = "off"
		s.Flags = map[string]string{"bcrypt-cost": "12"} // a login takes some tenths of a second
	})
	l.Client(t, func(ctx context.Context, cli *clientv3.Client) error {
		return labtest.EnableAuth(ctx, cli, "correct horse")
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	put := func() error {
		_, err := etcd.Tool(ctx, l.Env, l.Nodes[0], "etcdctl", "put", "color", "blue")
		return err
	}
	get := func() error {
		_, err := labtest.Connect(t, l.Cluster).Get(ctx, "color")
		return err
	}
	snapshot := func() error {
		return etcd.ReceiveSnapshot(ctx, l.Cluster, l.Nodes[0], func(r io.Reader) error { _, err := io.Copy(io.Discard, r); return err })
	}
	for what, try := range map[string]func() error{"put": put, "get": get} {
		if err := try(); err == nil {
			t.Errorf("%s works without a password", what)
		}
	}

	save := func(password string) {
		if err := etcd.SaveLogin(l.Dir, etcd.Login{User: "root", Password: password}); err != nil {
			t.Fatal(err)
		}
	}
	save("wrong")
	if err := get(); err == nil || !strings.Contains(err.Error(), "login as root") {
		t.Errorf("wrong password: %v", err)
	}
	save("correct horse")
	for what, try := range map[string]func() error{"put": put, "get": get,
		"members":  func() error { _, err := etcd.Members(ctx, l.Cluster, false); return err },
		"hash":     func() error { return etcd.Defrag(ctx, l.Env, l.Nodes[0]) },
		"snapshot": snapshot,
	} {
		if err := try(); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}

	// A token of a cluster with a longer log, as after a restore, gets no answer (FE61).
	for what, try := range map[string]func() error{"get": get, "snapshot": snapshot} {
		if err := etcd.SaveLogin(l.Dir, etcd.Login{User: "root", Password: "correct horse", Token: "abcdefghijklmnop.1000000"}); err != nil {
			t.Fatal(err)
		}
		if err := try(); err != nil {
			t.Errorf("%s with a token of another cluster: %v", what, err)
		}
	}

	// Requests that begin together log in once. Each login would take the member a tenth of a second.
	logins := func() int {
		_, text, err := etcd.Health(ctx, l.Nodes[0], "/metrics")
		_, n, found := strings.Cut(text, `grpc_server_started_total{grpc_method="Authenticate",grpc_service="etcdserverpb.Auth",grpc_type="unary"} `)
		n, _, _ = strings.Cut(n, "\n")
		count, nerr := strconv.Atoi(n)
		if err != nil || !found || nerr != nil {
			t.Fatalf("metrics: %v, %v", err, nerr)
		}
		return count
	}
	save("correct horse") // without the token of the requests before
	cli := labtest.Connect(t, l.Cluster)
	before := logins()
	err := lab.Each(make([]int, 50), func(int, int) error { _, err := cli.Get(ctx, "color"); return err })
	if n := logins() - before; err != nil || n != 1 {
		t.Errorf("50 requests: %d logins, %v", n, err)
	}

	// This comes last, because a login that outlasts its request saves its token at any time.
	save("correct horse")
	cli = labtest.Connect(t, l.Cluster)
	err = lab.Until(ctx, "an answer in less time than a login takes", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		defer cancel()
		_, err := cli.Get(ctx, "color")
		return err
	})
	if err != nil {
		t.Error(err)
	}

	for _, c := range l.Commands() {
		if text := strings.Join(append(c.Argv, c.Env...), " ") + c.Output; strings.Contains(text, "correct horse") {
			t.Errorf("the journal has the password: %s", text)
		}
	}
}

// upWithPassword starts a lab whose root has the password "right".
func upWithPassword(t *testing.T, members int) *labtest.Lab {
	t.Helper()
	testenv.SkipIfQuick(t)
	l := labtest.Up(t, members, 0, func(s *lab.Spec) {
		s.TLS = "off"
		s.Flags = map[string]string{"bcrypt-cost": "4"}
	})
	l.Client(t, func(ctx context.Context, cli *clientv3.Client) error { return labtest.EnableAuth(ctx, cli, "right") })
	return l
}

//test:needs labs
func TestOnlyAWrongPasswordIsCalledRefused(t *testing.T) {
	t.Parallel()
	l := upWithPassword(t, 1)
	for password, want := range map[string]bool{"wrong": true, "right": false} {
		if err := etcd.SaveLogin(l.Dir, etcd.Login{User: "root", Password: password}); err != nil {
			t.Fatal(err)
		}
		if got := etcd.RefusesPassword(t.Context(), l.Cluster, l.Nodes[0]); got != want {
			t.Errorf("%s: refused is %t", password, got)
		}
	}
}

//test:needs labs
func TestAQuorumIsSeenWithoutALogin(t *testing.T) {
	t.Parallel()
	l := upWithPassword(t, 2)
	check := func(ctx context.Context) error { return etcd.CheckQuorum(ctx, l.Cluster, l.Nodes[0]) }
	testenv.Until(t, time.Minute, "a quorum", check)

	testenv.Must(t, l.Nodes[1].Etcd.Signal(t.Context(), "KILL"))
	if check(t.Context()) == nil {
		t.Error("one of two members was taken for a quorum")
	}
}
