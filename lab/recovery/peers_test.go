package recovery_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

func (b *bench) grow(to int) error {
	return operation.Run(b.t.Context(), b.Env, "grow", &members.Grow{To: to}, operation.Options{})
}

// A member that is listed at localhost, as `etcdutl snapshot restore` does by default, gets a URL that
// a new member can use. And a node never joins with the data of a removed member.
//
//test:needs labs
func TestGrowFromLocalhost(t *testing.T) {
	t.Parallel()
	noWait := func(s *lab.Spec) { s.Flags = map[string]string{"strict-reconfig-check": "false"} }
	b := upWith(t, 1, 1, noWait)
	b.Put(t, "kept", "1")
	first, second := b.Nodes[0], b.Nodes[1]
	b.Spec.Flags["auth-token"] = "jwt,sign-method=HS256,priv-key=/none/token.key"
	b.refused(b.grow(2), "the host of m2 has no file /none/token.key")
	delete(b.Spec.Flags, "auth-token")
	if err := etcd.UpdateMember(t.Context(), b.Env, first, "http://localhost:2380"); err != nil {
		t.Fatal(err)
	}
	var ids []uint64
	for range 2 {
		if err := b.grow(2); err != nil {
			t.Fatal(err)
		}
		l := b.ListMembers(t)
		if x, _ := l.Of(first); x.PeerURLs[0] != first.Etcd.PeerURL {
			t.Errorf("m1 is listed at %s, want %s", x.PeerURLs, first.Etcd.PeerURL)
		}
		x, _ := l.Of(second)
		if ids = append(ids, x.ID); x.Learner || len(l.Members) != 2 {
			t.Errorf("members: %s", l)
		}
		if len(ids) == 2 {
			break
		}
		if err := etcd.RemoveMember(t.Context(), b.Env, second, 0); err != nil { // its data stays
			t.Fatal(err)
		}
		testenv.Until(t, time.Minute, "the removed member to end", func(ctx context.Context) error {
			st, err := second.Etcd.State(ctx)
			if err == nil && st.Running {
				err = errors.New("it runs")
			}
			return err
		})
		b.Notes()
	}
	said, where := b.Notes(), second.Etcd.DataDir+"/before-"
	if !strings.Contains(said, "has the data of member "+etcd.HexID(ids[0])+", which was removed from this cluster") || !strings.Contains(said, where) {
		t.Errorf("want it said that the old data of m2 is kept in %s:\n%s", where, said)
	}
	if ids[0] == ids[1] || b.left("before-*") == "" {
		t.Errorf("ids %x of m2, kept: %q", ids, b.left("before-*"))
	}
	b.Has(t, "kept", "1")
}

// A member that listens only on loopback can't have peers.
//
//test:needs labs
func TestGrowFromLoopback(t *testing.T) {
	t.Parallel()
	b := upWith(t, 1, 1, func(s *lab.Spec) { s.Peers = "loopback" })
	b.refused(b.grow(2), "`member-update` with the url `lab`, and then `restart`")
}
