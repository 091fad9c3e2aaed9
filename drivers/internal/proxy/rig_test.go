package proxy

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// rig is a network of m1 and m2 whose members are listeners of the test.
type rig struct {
	*Network
	socks map[string]string        // SOCKS listener by host
	front string                   // m2's listener for clients
	came  map[string]chan net.Conn // what m1's and m2's members accepted
}

func newRig(t *testing.T, patience time.Duration, change ...func([]Host)) *rig {
	t.Helper()
	r := &rig{socks: map[string]string{}, came: map[string]chan net.Conn{}}
	var hosts []Host
	for i, name := range []string{"m1", "m2"} {
		member := testenv.Listen(t)
		came := make(chan net.Conn, 16)
		r.came[name] = came
		go func() {
			for {
				c, err := member.Accept()
				if err != nil {
					return
				}
				came <- c
			}
		}()
		hosts = append(hosts, Host{Name: name, Addr: []string{"192.0.2.1", "192.0.2.2"}[i], Peer: member.Addr().String(), Client: member.Addr().String()})
	}
	closed := testenv.Listen(t)
	closed.Close()
	hosts = append(hosts, Host{Name: "down", Addr: "192.0.2.3", Peer: closed.Addr().String(), Client: closed.Addr().String()})
	for _, c := range change {
		c(hosts)
	}
	r.Network = New(hosts, patience)
	for _, h := range hosts {
		l := testenv.Listen(t)
		r.socks[h.Name] = l.Addr().String()
		go r.ServeSOCKS(l, h.Name)
	}
	front := testenv.Listen(t)
	r.front = front.Addr().String()
	go r.ServeClients(front, "m2")
	return r
}

func soon(t *testing.T) context.Context { return testenv.Within(t, 20*time.Second) }

// open opens a connection from m1 to m2 and returns both its ends.
func (r *rig) open(t *testing.T) (m1, m2 net.Conn) {
	t.Helper()
	m1, err := Dial(soon(t), at(r.socks["m1"]), "192.0.2.2:2380")
	if err != nil {
		t.Fatal(err)
	}
	m2 = <-r.came["m2"]
	for _, c := range []net.Conn{m1, m2} {
		c.SetDeadline(time.Now().Add(20 * time.Second))
		t.Cleanup(func() { c.Close() })
	}
	return m1, m2
}

func (r *rig) set(t *testing.T, owner, from, to string, rule lab.Rule) {
	t.Helper()
	if err := r.Set(soon(t), owner, from, to, rule); err != nil {
		t.Fatal(err)
	}
}

func (r *rig) clear(t *testing.T, owner string) {
	t.Helper()
	if err := r.Clear(soon(t), owner); err != nil {
		t.Fatal(err)
	}
}

// held waits until owner's rules have held something back.
func (r *rig) held(t *testing.T, owner string) {
	t.Helper()
	testenv.Until(t, 20*time.Second, "something to be held", func(ctx context.Context) error {
		rules, err := r.Rules(ctx)
		if err != nil {
			return err
		}
		for _, l := range rules {
			if l.Owner == owner && l.Held > 0 {
				return nil
			}
		}
		return errors.New("nothing is")
	})
}

func say(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := c.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
}

func hear(t *testing.T, c net.Conn, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if n, err := io.ReadFull(c, got); err != nil || string(got) != want {
		t.Fatalf("heard %q, %v, want %q", got[:n], err, want)
	}
}

// silent fails when anything can be read from c now.
func silent(t *testing.T, c net.Conn) {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if n, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("read %d bytes, %v, want silence", n, err)
	}
	c.SetReadDeadline(time.Now().Add(20 * time.Second))
}

// at reaches a listener.
func at(addr string) func(context.Context) (net.Conn, error) {
	return new(Network).dialer(Client, addr)
}
