package endpoint

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func startReplica(t *testing.T, name string, keysAndValues ...string) *Replica {
	t.Helper()
	b := labtest.Up(t, 1, 0, func(s *lab.Spec) { s.TLS = "off" })
	b.Put(t, keysAndValues...)
	dial := func(ctx context.Context) (net.Conn, error) {
		return b.Nodes[0].Host.Dial(ctx, address.HostPort(b.Nodes[0].Etcd.LocalURL))
	}
	return &Replica{Name: name, URL: "http://" + name + ".invalid:2379", Dial: dial}
}

//test:needs labs
func TestReplicasThatDisagreeNeedAChoice(t *testing.T) {
	full := startReplica(t, "full", "a", "1")
	empty := startReplica(t, "empty")
	other := startReplica(t, "other", "a", "2")
	held := &Replica{Name: "held", Error: "it is held", State: "held"}
	bare := &lab.Cluster{Spec: lab.Spec{Adopt: &lab.Adopt{Direct: &lab.Direct{}}}}
	c := AskReplicas(t.Context(), bare, nil, []*Replica{full, empty, other, held})

	if len(c.Split.Sides) != 3 || c.Split.Sides[c.Split.SideOf("full")].Keys != 1 || len(c.ListProblems()) != 2 {
		t.Fatalf("got %q", c.ListProblems())
	}
	if _, err := c.Open(t.Context(), c.FindSurvivor()); err == nil {
		t.Error("a side was chosen for the user")
	}
	if _, err := c.Open(t.Context(), "held"); !errors.Is(err, ErrSilent) {
		t.Errorf("a held member: %v", err)
	}
	side, err := c.Open(t.Context(), "full")
	if err != nil || !slices.Equal(side.Names(), []string{"full"}) || !side.Spec.IsReadOnly() {
		t.Errorf("got %+v, %v, want only that side, for reading", side, err)
	}

	other.Status = full.Status // as if they had been founded with the same settings
	behind := *full
	behind.Revision--
	for r, want := range map[*Replica]bool{empty: true, other: true, &behind: false} {
		if got := haveParted(t.Context(), full, r); got != want {
			t.Errorf("by its data alone, %s has parted: %t, want %t", r.URL, got, want)
		}
	}
}

//test:needs labs
func TestAFailedComparisonOfReplicasIsAProblem(t *testing.T) {
	first := startReplica(t, "first", "a", "1")
	bare := &lab.Cluster{Spec: lab.Spec{Adopt: &lab.Adopt{Direct: &lab.Direct{}}}}
	c := AskReplicas(t.Context(), bare, nil, []*Replica{first})
	second := new(*first)
	if haveParted(t.Context(), first, second) || len(c.ListProblems()) > 0 {
		t.Fatalf("equal data: got %q", c.ListProblems())
	}

	ended, end := context.WithCancel(t.Context())
	end()
	if haveParted(ended, first, second) || len(c.ListProblems()) != 1 {
		t.Errorf("without a hash: got %q, want one problem and no split", c.ListProblems())
	}
}

func TestReplicasAreComparedWithTheMemberList(t *testing.T) {
	self := etcd.Listed{ID: 1}
	for _, want := range []struct {
		list   []etcd.Listed
		states []string
	}{
		{[]etcd.Listed{self}, []string{"up", "removed"}},
		{[]etcd.Listed{self, {ID: 2, PeerURLs: []string{"http://etcd-1.invalid:2380"}}}, []string{"up", "crashed"}},
		{[]etcd.Listed{self, {ID: 2, Name: "etcd-10"}}, []string{"up", "crashed", "unknown"}},
	} {
		c := Replicas{All: []*Replica{
			{Name: "etcd-0", Up: true, ID: self.HexID(), State: "up", Record: survey.Record{Members: want.list}},
			{Name: "etcd-1", State: "crashed"},
		}}
		c.compareWithList()
		if !slices.EqualFunc(c.All, want.states, func(r *Replica, state string) bool { return r.State == state }) {
			t.Errorf("with the members %v: got %q, want %q", want.list, c.ListProblems(), want.states)
		}
	}
}
