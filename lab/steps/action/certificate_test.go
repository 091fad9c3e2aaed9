package action_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/pki"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/steps/action"
)

// shown is how a new connection of the lab's clients to a member goes.
func (b *bench) shown(t *testing.T, m *lab.Node, port string) etcd.Reception {
	t.Helper()
	who, err := etcd.Clients(b.Cluster)
	if err != nil {
		t.Fatal(err)
	}
	r, err := etcd.Call(t.Context(), m, port, who)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func (b *bench) authority(t *testing.T, name string) *pki.PKI {
	t.Helper()
	p, err := pki.Authority(b.Cluster, name)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

//test:needs labs
func TestCertificates(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0, nil)
	old, next := b.authority(t, pki.OldCA), b.authority(t, pki.NewCA)
	if again := b.authority(t, pki.NewCA); !bytes.Equal(again.CA(), next.CA()) {
		t.Fatal("the new authority is another one each time")
	}
	// One client that stays connected, and must see the whole rotation through.
	cli := labtest.Connect(t, b.Cluster, b.Nodes...)

	t.Run("renew", func(t *testing.T) {
		before, err := pki.GetPair(t.Context(), b.Nodes[0], "peer")
		if err != nil {
			t.Fatal(err)
		}
		b.must(t, &action.Renew{}, "member=m1", "pair=server", "lasts=48h")
		leaf := b.shown(t, b.Nodes[0], etcd.ClientPort).Leaf
		if left := time.Until(leaf.NotAfter); left > 48*time.Hour || left < 47*time.Hour {
			t.Errorf("good until %s, asked for 48 h", leaf.NotAfter)
		}
		if after, err := pki.GetPair(t.Context(), b.Nodes[0], "peer"); err != nil || !bytes.Equal(before.Key, after.Key) {
			t.Errorf("another pair was renewed too: %v", err)
		}
		b.must(t, &action.Renew{}, "member=m1")
		if after, err := pki.GetPair(t.Context(), b.Nodes[0], "peer"); err != nil || bytes.Equal(before.Key, after.Key) {
			t.Errorf("the key was not renewed: %v", err)
		}
	})
	t.Run("rotation", func(t *testing.T) {
		b.must(t, &action.Trust{}, "member=all", "ca=both", "clients=true")
		b.must(t, &action.Restart{}, "member=all", "rolling=true")
		b.must(t, &action.Renew{}, "member=all", "by=new", "clients=true")
		for _, m := range b.Nodes {
			for _, port := range []string{etcd.ClientPort, etcd.PeerPort} {
				if r := b.shown(t, m, port); !r.Accepted || !next.Issued(r.Leaf) || old.Issued(r.Leaf) {
					t.Errorf("%s port of %s: %s", port, m.Name, r)
				}
			}
		}
		b.must(t, &action.Trust{}, "member=all", "ca=new", "clients=true")
		b.must(t, &action.Restart{}, "member=all", "rolling=true")
		b.must(t, &action.Put{}, "key=Gabon", "value=Bona nit")
		if r, err := cli.Get(t.Context(), "Gabon"); err != nil || len(r.Kvs) != 1 {
			t.Errorf("the client that was there from the beginning: %v, %v", r, err)
		}
		pair, err := old.IssueClient("root")
		if err != nil {
			t.Fatal(err)
		}
		who, err := etcd.NewStranger(pair)
		if err != nil {
			t.Fatal(err)
		}
		if r, err := etcd.Call(t.Context(), b.Nodes[0], etcd.ClientPort, who); err != nil || r.Accepted {
			t.Errorf("a client of the old authority: %s, %v", r, err)
		}
	})
	t.Run("an authority that ends", func(t *testing.T) {
		b.must(t, &action.Renew{}, "member=m1", "pair=ca", "by=new", "lasts=24h")
		pair, err := b.authority(t, pki.NewCA).IssueClient("root")
		if err != nil {
			t.Fatal(err)
		}
		c, err := pki.ParseCertificate(pair.Cert)
		if err != nil || time.Until(c.NotAfter) > 24*time.Hour {
			t.Errorf("it outlives who has signed it: %v, %v", c.NotAfter, err)
		}
		if r := b.shown(t, b.Nodes[0], etcd.ClientPort); !r.Accepted {
			t.Errorf("what it has issued before is not good any more: %s", r)
		}
	})
	t.Run("passwords stand nowhere", func(t *testing.T) {
		b.Notes()
		b.must(t, &action.Etcdctl{}, "args=user,add,ann,--interactive=false", "password=one", "says=User ann created")
		secret, err := etcd.Password(b.Cluster, "one")
		if err != nil {
			t.Fatal(err)
		}
		if other, _ := etcd.Password(b.Cluster, "two"); other == secret {
			t.Error("all passwords are the same")
		}
		for _, c := range b.Commands() {
			if text := strings.Join(append(append(c.Argv, c.Env...), c.Output), " "); strings.Contains(text, secret) {
				t.Errorf("in the journal: %s", text)
			}
		}
	})
}

//test:needs labs
func TestCertificatesNeedTLS(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0, func(s *lab.Spec) { s.TLS = "off" })
	for _, v := range []lab.Action{&action.Renew{}, &action.Trust{CA: "old"}} {
		b.fails(t, "no certificates", v, "member=m1")
	}
}
