package recovery

import (
	"context"
	"io"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/address"
)

func TestCheckChanges(t *testing.T) {
	for says, changes := range map[string][]address.Change{
		"": {{Node: "m1", Old: "10.0.0.1", New: "10.1.0.1"}, {Node: "m2", Old: "10.0.0.2", New: "10.1.0.2"}},
		"was the address of m2, and is now that of m1": {{Node: "m1", Old: "10.0.0.1", New: "10.0.0.2"}, {Node: "m2", Old: "10.0.0.2", New: "10.0.0.3"}},
		"both became 10.1.0.1":                         {{Node: "m1", Old: "10.0.0.1", New: "10.1.0.1"}, {Node: "", Old: "10.0.0.9", New: "10.1.0.1"}},
	} {
		err := checkChanges(changes)
		if (err == nil) != (says == "") || err != nil && (lab.VerdictOf(err) != lab.Fail || !strings.Contains(err.Error(), says)) {
			t.Errorf("%v: %v, want %q", changes, err, says)
		}
	}
	for _, text := range []string{"10.0.0.1", "10.0.0.1=", "a=b", "10.0.0.1:2379=10.0.0.2"} {
		if err := (&Readdress{Addresses: []string{text}}).Valid(); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
	if err := (&Readdress{Addresses: []string{" 10.0.0.1=10.0.0.2\r"}}).Valid(); err != nil {
		t.Error(err)
	}
}

// A cluster whose members only can't find each other keeps their data.
func TestMovedHosts(t *testing.T) {
	at := func(url, addr string) *lab.Cluster {
		return &lab.Cluster{Spec: lab.Spec{Adopt: &lab.Adopt{Name: "prod"}}, Nodes: []*lab.Node{{Name: "m1", Host: placed{addr: addr}, Etcd: lab.Etcd{PeerURL: url}}}}
	}
	for _, x := range []struct {
		url, addr string
		moved     bool
	}{{"https://10.0.0.1:2380", "10.1.0.1", true}, {"https://10.0.0.1:2380", "10.0.0.1", false}, {"https://[fd00::1]:2380", "fd00:0::1", false}, {"https://one:2380", "10.1.0.1", false}, {"http://127.0.0.1:2380", "10.1.0.1", false}} {
		c := at(x.url, x.addr)
		if err := refuseMoved(t.Context(), c); (err != nil) != x.moved {
			t.Errorf("%s on %s: %v", x.url, x.addr, err)
		}
		e := &lab.Env{Cluster: c}
		if !x.moved {
			continue // the others ask the host
		}
		for name, decide := range map[string]func(context.Context, *lab.Env) error{"recover-quorum": (&RecoverQuorum{}).Decide, "restore": (&Restore{}).Decide} {
			if err := decide(t.Context(), e); err == nil || !strings.Contains(err.Error(), "readdress") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

type placed struct {
	lab.Host
	addr string
}

func (h placed) Addr() string { return h.addr }

// Run answers `ip address show to …`. The host also has 192.168.0.1.
func (placed) Run(_ context.Context, c lab.Cmd) (lab.Output, error) {
	if slices.Contains(c.Argv, "192.168.0.1") {
		return lab.Output{Stdout: []byte("3: eth1    inet 192.168.0.1/24 scope global eth1\n")}, nil
	}
	return lab.Output{}, nil
}

func (placed) Get(context.Context, string, io.Writer) error { return fs.ErrNotExist }

// A host with two networks has not moved because the inventory names the other one.
func TestSecondNetworkIsNoMove(t *testing.T) {
	for url, want := range map[string]int{"https://192.168.0.1:2380": 0, "https://192.168.0.2:2380": 1} {
		m := &lab.Node{Name: "m1", Host: placed{addr: "10.1.0.1"}, Etcd: lab.Etcd{Service: struct{ lab.Service }{}, PeerURL: url}}
		if changes, err := (&Readdress{}).findChanges(t.Context(), []*lab.Node{m}); err != nil || len(changes) != want {
			t.Errorf("%s: %v, %v", url, changes, err)
		}
	}
}
