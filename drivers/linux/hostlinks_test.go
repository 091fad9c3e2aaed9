package linux

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/internal/netfilter"
	"github.com/etcdrill/etcdrill/drivers/internal/proxy"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// TestHostLinks: probes through the proxy meet the kernel's rules, and rules that
// both carry out are one. It has a network namespace to itself.
func TestHostLinks(t *testing.T) {
	const inside = "ETCDRILL_LINKS_TEST"
	if os.Getenv(inside) == "" {
		if out, err := exec.Command("unshare", "-n", "nft", "list", "tables").CombinedOutput(); err != nil {
			t.Skipf("no network to try it in: %v: %s", err, out)
		}
		cmd := exec.Command("unshare", "-n", os.Args[0], "-test.run=^TestHostLinks$")
		cmd.Env = append(os.Environ(), inside+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	testenv.Must(t, exec.Command("ip", "link", "set", "lo", "up").Run())
	c := agentConfig{ID: "hostLinks", Host: "m1", Links: netfilter.Means{Filter: netfilter.Nft}}
	var hosts []proxy.Host
	for name, addr := range map[string]string{"m1": "10.9.0.1", "m2": "10.9.0.2"} {
		testenv.Must(t, exec.Command("ip", "addr", "add", addr+"/32", "dev", "lo").Run())
		s := Node{Name: name, Addr: addr, Ports: PortsAt(0)}
		c.Nodes = append(c.Nodes, s)
		h := proxy.Host{Name: name, Addr: addr, Echo: join(addr, s.Echo)}
		if name == "m1" {
			h.Source = addr
		}
		hosts = append(hosts, h)
		l, err := net.Listen("tcp", h.Echo)
		testenv.Must(t, err)
		defer l.Close()
		go func() { _ = proxy.Serve(l, proxy.Echo) }()
	}
	w, err := newHostLinks(ctx, c, Node{Name: "m1"}, proxy.New(hosts, time.Second))
	testenv.Must(t, err)
	probe := func(from, to string, want bool) {
		t.Helper()
		limit := 20 * time.Second
		if !want {
			limit = 200 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if _, err := w.Probe(ctx, from, to); (err == nil) != want || !want && !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("probe from %s to %s: %v", from, to, err)
		}
	}
	for _, cut := range [][2]string{{"m1", "m2"}, {"client", "m1"}, {"m1", "client"}} {
		probe("m1", "m2", true)
		probe("client", "m1", true)
		probe("m1", "client", true)
		rule := lab.Rule{Drop: true, Delay: time.Millisecond, Loss: 0.01}
		testenv.Must(t, w.Set(ctx, "cut", cut[0], cut[1], rule))
		probe("m1", "m2", cut[1] != "m2")
		probe("client", "m1", cut[1] == "m2")
		probe("m1", "client", cut[1] == "m2")
		rules, err := w.Rules(ctx)
		if err != nil || len(rules) != 1 || rules[0].Rule != rule || rules[0].Held == 0 {
			t.Errorf("rules %+v, %v", rules, err)
		}
		testenv.Must(t, w.Clear(ctx, "cut"))
	}
	probe("m1", "m2", true)
	if err := w.Set(ctx, "cut", "m1", "m2", lab.Rule{Loss: 2}); err == nil {
		t.Error("a loss of everything twice was taken")
	}
	if rules, err := w.Rules(ctx); err != nil || len(rules) != 0 {
		t.Errorf("rules %+v, %v", rules, err)
	}
	probeExistingMember(t, "10.9.0.2")
	healOpenConnection(t, w, join("10.9.0.2", PortsAt(0).Echo))
}

// healOpenConnection expects that only the end of a long cut resets a connection from m1 to the echo of m2.
func healOpenConnection(t *testing.T, w *hostLinks, addr string) {
	socks := testenv.Listen(t)
	go func() { _ = w.proxy.ServeSOCKS(socks, "m1") }()
	ctx := t.Context()
	conn, err := proxy.Dial(ctx, func(context.Context) (net.Conn, error) { return net.Dial("tcp", socks.Addr().String()) }, addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()

	for _, lasted := range []time.Duration{-time.Hour, time.Hour} {
		setErr := w.Set(ctx, "cut", "m2", "m1", lab.Rule{Drop: true})
		w.cutSince["m2"] = w.cutSince["m2"].Add(-lasted)
		_, writeErr := conn.Write([]byte{1})
		if err := errors.Join(setErr, writeErr, w.Clear(ctx, "cut")); err != nil {
			t.Fatal(err)
		}
		_, writeErr = conn.Write([]byte{2})
		_, readErr := io.ReadFull(conn, make([]byte, 2))
		if err := errors.Join(writeErr, readErr); (err != nil) != (lasted > longCut) {
			t.Errorf("the open connection after a cut of %s: %v", lasted, err)
		}
	}
}

// probeExistingMember expects that its peer port decides, although the agent's echo answers at that address.
func probeExistingMember(t *testing.T, addr string) {
	peers, err := net.Listen("tcp", join(addr, 0))
	if err != nil {
		t.Fatal(err)
	}
	member := Node{Name: "m2", Addr: addr, Ports: PortsAt(0), Found: &Found{PeerURL: "https://" + peers.Addr().String()}}
	me := Node{Name: "m1", Addr: "10.9.0.1"}
	network := proxy.New([]proxy.Host{{Name: "m1"}, {Name: "m2", Echo: join(addr, member.Echo)}}, time.Second)
	links, err := newHostLinks(t.Context(), agentConfig{ID: "existing", Nodes: []Node{me, member}}, me, network)
	if err != nil {
		t.Fatal(err)
	}

	_, err = links.Probe(t.Context(), "m1", "m2")
	if err := errors.Join(err, peers.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := links.Probe(t.Context(), "m1", "m2"); err == nil {
		t.Error("a probe has passed although the peer port is closed")
	}
}
