package provision

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/kube"
)

// place is a host that answers commands from a table, by their first word.
type place struct {
	lab.Host
	name, addr string
	says       map[string]lab.Output
	dial       func(ctx context.Context) (net.Conn, error)
}

func (p place) Name() string { return p.name }
func (p place) Addr() string { return p.addr }
func (p place) Dir() string  { return "/lab/" + p.name }
func (p place) Run(_ context.Context, c lab.Cmd) (lab.Output, error) {
	out, ok := p.says[filepath.Base(c.Argv[0])]
	if !ok {
		return out, &lab.ExitError{Host: p.name, Argv: c.Argv, Code: 1}
	}
	return out, nil
}
func (p place) Dial(ctx context.Context, _ string) (net.Conn, error) { return p.dial(ctx) }

func refuse(context.Context) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
func hang(ctx context.Context) (net.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// newCluster has a node for each API server and each balancer.
func newCluster(balancer, virtualIP string) *lab.Cluster {
	c := &lab.Cluster{Spec: lab.Spec{Members: 2, Kube: lab.Kubernetes{ControlPlanes: 2, Balancer: balancer, VirtualIP: virtualIP}}}
	for i, planned := range c.Spec.PlanNodes() {
		addr := "10.0.0." + string(rune('2'+i))
		h := place{name: planned.Name, addr: addr, dial: hang, says: map[string]lab.Output{
			"ip":    {Stdout: []byte("7: ens3    inet " + addr + "/24 brd 10.0.0.255 scope global ens3\n")},
			"nginx": {Stderr: []byte("built with --modules-path=/usr/lib/nginx/modules --with-stream=dynamic")}, "test": {},
		}}
		m := &lab.Node{Name: planned.Name, Host: h}
		at := kube.Place{Inner: addr, Public: addr, Port: 6443, Args: func(program string) string { return h.Dir() + "/" + program + ".args" }}
		kube.AddProcesses(c.Spec, m, planned.Programs, at, func(string) lab.Service { return nil })
		if planned.HasEtcd() {
			m.Etcd.Service = idleService{}
			c.Nodes = append(c.Nodes, m)
		} else {
			c.Others = append(c.Others, m)
		}
	}
	return c
}

func fill(t *testing.T, c *lab.Cluster, node int, program, dir string) string {
	t.Helper()
	p, err := c.Others[node].Process(program)
	if err != nil {
		t.Fatal(err)
	}
	with := fillConfig
	if program == lab.ProgramKeepalived {
		with = fillKeepalived
	}
	text, err := with(t.Context(), c, p, dir)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// expect wants texts in a configuration, and no word of the template that was not filled.
func expect(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("no %q in:\n%s", w, text)
		}
	}
	for _, left := range []string{"SERVERS", "STATES", "LISTEN", "HEALTH", "ADDRESS", "INTERFACE", "PRIORITY", "DIR/"} {
		if strings.Contains(text, left) {
			t.Errorf("%s was not filled in:\n%s", left, text)
		}
	}
}

func TestBalancers(t *testing.T) {
	for program, want := range map[string][]string{
		lab.ProgramHAProxy: {"bind 10.0.0.4:6443\n", "bind 10.0.0.4:6444\n", "server m1 10.0.0.2:6443 check check-ssl", "server m2 10.0.0.3:6443 check check-ssl", "on-marked-down shutdown-sessions", "uri /readyz"},
		lab.ProgramNginx:   {"load_module /usr/lib/nginx/modules/ngx_stream_module.so;\n", "listen 10.0.0.4:6443;", "listen 10.0.0.4:6444;", "server 10.0.0.2:6443 ", "server 10.0.0.3:6443 "},
		lab.ProgramEnvoy:   {"{address: 10.0.0.4, port_value: 6443}", "{address: 10.0.0.4, port_value: 6444}", "{address: 10.0.0.2, port_value: 6443}", "{address: 10.0.0.3, port_value: 6443}", "path: /readyz", "close_connections_on_host_health_failure: true"},
	} {
		t.Run(program, func(t *testing.T) {
			dir := t.TempDir()
			text := fill(t, newCluster(program, ""), 0, program, dir)
			expect(t, text, want...)
			// With a virtual IP the balancer also listens at an address that it has not yet.
			expect(t, fill(t, newCluster(program, "10.0.0.9"), 1, program, dir), "0.0.0.0")
			if program != lab.ProgramHAProxy {
				return
			}
			command, err := exec.LookPath("haproxy")
			if err != nil {
				command = "/usr/sbin/haproxy"
			}
			if _, err := os.Stat(command); err != nil {
				t.Skip("haproxy is not installed, so it can't check its configuration")
			}
			file := filepath.Join(dir, "conf")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if out, err := exec.CommandContext(t.Context(), command, "-c", "-f", file).CombinedOutput(); err != nil {
				t.Errorf("haproxy refuses its configuration: %s", out)
			}
		})
	}
}

// Envoy's own types check its configuration. They take a minute to compile.
//
//test:needs kube
func TestKubeEnvoy(t *testing.T) {
	if !testenv.Requires("kube") {
		t.Skip("make test-kube runs it")
	}
	check := func(text string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "go", "run", ".")
		cmd.Dir, cmd.Stdin = filepath.Join("testdata", "envoy"), strings.NewReader(text)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	text := fill(t, newCluster(lab.ProgramEnvoy, ""), 0, lab.ProgramEnvoy, "")
	if out, err := check(text); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	if out, err := check(strings.Replace(text, "max_connect_attempts: 3", "max_connect_attempts: 0", 1)); err == nil || !strings.Contains(out, "MaxConnectAttempts") {
		t.Errorf("a wrong value in a part of the configuration: %v: %s", err, out)
	}
}

func TestKeepalived(t *testing.T) {
	c := newCluster(lab.ProgramHAProxy, "10.0.0.9")
	expect(t, fill(t, c, 0, lab.ProgramKeepalived, "/lab"), "interface ens3\n", "priority 150\n", "unicast_src_ip 10.0.0.4\n", "unicast_peer { 10.0.0.5 }", "virtual_ipaddress { 10.0.0.9 }", `"/lab/ask-balancer 10.0.0.4 6444 /readyz"`)
	expect(t, fill(t, c, 1, lab.ProgramKeepalived, "/lab"), "priority 100\n", "unicast_src_ip 10.0.0.5\n", "unicast_peer { 10.0.0.4 }")
}

func TestVirtualIP(t *testing.T) {
	check := func(ip string, dial func(context.Context) (net.Conn, error)) string {
		c := newCluster(lab.ProgramHAProxy, ip)
		h := c.Others[0].Host.(place)
		h.dial = dial
		c.Others[0].Host = h
		if err := checkVirtualIP(t.Context(), c); err != nil {
			return err.Error()
		}
		return ""
	}
	if err := check("10.0.0.9", hang); err != "" {
		t.Errorf("a free address: %s", err)
	}
	if err := check("10.0.0.9", refuse); !strings.Contains(err, "is in use") {
		t.Errorf("an address that refuses connections: %q", err)
	}
	if err := check("10.1.0.9", hang); !strings.Contains(err, "not in the network of lb1, which is 10.0.0.0/24") {
		t.Errorf("an address of another network: %q", err)
	}
	lost := newCluster(lab.ProgramHAProxy, "10.0.0.9")
	h := lost.Others[1].Host.(place)
	h.says = map[string]lab.Output{"ip": {}}
	lost.Others[1].Host = h
	if err := checkVirtualIP(t.Context(), lost); err == nil || !strings.Contains(err.Error(), "lb2: no network interface") {
		t.Errorf("a host without its address: %v", err)
	}
}

// The script asks as keepalived does.
func TestAskBalancer(t *testing.T) {
	if _, err := os.Stat("/bin/bash"); err != nil {
		t.Skip("this system has no bash")
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/healthz" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer s.Close()
	host, port, err := net.SplitHostPort(s.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	ask := func(path string) error {
		return exec.CommandContext(t.Context(), "/bin/bash", "-c", askScript, "ask", host, port, path).Run()
	}
	if err := ask("/healthz"); err != nil {
		t.Errorf("a balancer that answers: %v", err)
	}
	if ask("/readyz") == nil {
		t.Error("a balancer without API servers counts as one with them")
	}
	s.Close()
	if ask("/healthz") == nil {
		t.Error("a balancer that is gone counts as one that answers")
	}
}

// Without a name, clients use the balancer, by the address that both share.
func TestEntrances(t *testing.T) {
	urls := func(c *lab.Cluster, names ...string) string {
		t.Helper()
		ps, err := SelectEntrances(c, lab.Selector{Names: names})
		if err != nil {
			t.Fatal(err)
		}
		var out []string
		for _, p := range ps {
			out = append(out, p.URLs[0])
		}
		return strings.Join(out, " ")
	}
	for _, c := range []struct {
		cluster *lab.Cluster
		names   []string
		want    string
	}{
		{newCluster("", ""), nil, "https://10.0.0.2:6443 https://10.0.0.3:6443"},
		{newCluster(lab.ProgramNginx, ""), nil, "https://10.0.0.4:6443"},
		{newCluster(lab.ProgramNginx, ""), []string{"m2"}, "https://10.0.0.3:6443"},
		{newCluster(lab.ProgramHAProxy, "10.0.0.9"), nil, "https://10.0.0.9:6443"},
		{newCluster(lab.ProgramHAProxy, "10.0.0.9"), []string{"lb2", "m1"}, "https://10.0.0.5:6443 https://10.0.0.2:6443"},
	} {
		if got := urls(c.cluster, c.names...); got != c.want {
			t.Errorf("%s %v: %s, want %s", c.cluster.Spec.Kube.Balancer, c.names, got, c.want)
		}
	}
	c := newCluster(lab.ProgramHAProxy, "10.0.0.9")
	if names := listEntrances(c, c.Nodes[0]); !slices.Equal(names, []string{"10.0.0.2", "10.0.0.4", "10.0.0.5", "10.0.0.9"}) {
		t.Errorf("the certificate of an API server is for %v", names)
	}
}

// Hosts that are switched off do not keep clients from the virtual IP.
func TestAnyHost(t *testing.T) {
	dial := func(ctx context.Context, hosts anyHost) (net.Conn, error) { return hosts.Dial(ctx, "10.0.0.9:6443") }
	through := func(dials ...func(context.Context) (net.Conn, error)) anyHost {
		a := anyHost{best: new(atomic.Int32)}
		for _, d := range dials {
			a.hosts = append(a.hosts, place{dial: d})
		}
		return a
	}
	near, far := net.Pipe()
	defer far.Close()
	answer := func(context.Context) (net.Conn, error) { return near, nil }
	if conn, err := dial(t.Context(), through(hang, answer)); err != nil || conn != near {
		t.Errorf("%v, %v: want the connection of the second host", conn, err)
	}
	hosts := through(refuse, refuse, hang, answer)
	if _, err := dial(t.Context(), hosts); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("both refuse: %v", err)
	}
	if conn, err := dial(t.Context(), hosts); err != nil || conn != near || hosts.best.Load() != 3 {
		t.Errorf("%v, %v, host %d is the best: want the connection of the last one", conn, err, hosts.best.Load())
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := dial(ctx, through(hang)); !errors.Is(err, context.Canceled) {
		t.Errorf("the caller gave up: %v", err)
	}
}
