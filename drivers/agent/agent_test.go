package agent

import (
	"context"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/internal/rpc"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// program notes what it is told.
type program struct{ told chan string }

func (p program) Start(context.Context) error              { p.told <- "start"; return nil }
func (p program) Stop(context.Context) error               { p.told <- "stop"; return nil }
func (p program) Signal(_ context.Context, s string) error { p.told <- s; return lab.ErrNotRunning }
func (p program) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{Exit: "exit 1"}, nil
}

// Two agents with a host each answer as one that has both hosts.
func TestClients(t *testing.T) {
	zone := []lab.Record{{Name: "m1.lab.test", Type: "A", Data: "192.0.2.1"}}
	told := make(chan string, 1)
	// start runs an agent of some hosts and returns what asks it.
	start := func(own ...string) *rpc.Client {
		c := Config{Patience: time.Second, Zone: zone}
		for _, name := range []string{"m1", "m2"} {
			h := Host{Name: name, Addr: "192.0.2." + name[1:]}
			if slices.Contains(own, name) {
				h.DNS, h.Front, h.SOCKS = "127.0.0.1:0", testenv.Listen(t), testenv.Listen(t)
				h.Programs = map[string]Program{lab.ProgramEtcd: program{told}}
			}
			c.Hosts = append(c.Hosts, h)
		}
		a, err := New(c)
		testenv.Must(t, err)
		l := testenv.Listen(t)
		go a.Run(func() error { return http.Serve(l, a.Methods()) })
		return rpc.NewClient("agent", "", false, func(ctx context.Context) (net.Conn, error) {
			return net.Dial("tcp", l.Addr().String())
		})
	}
	both := start("m1", "m2")
	for name, c := range map[string]Clients{
		"one agent":  {"m1": both, "m2": both},
		"two agents": {"m1": start("m1"), "m2": start("m2")},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			s := Service{Agent: c["m2"], Host: "m2", Name: lab.ProgramEtcd}
			testenv.Must(t, s.Start(ctx))
			if got := <-told; got != "start" {
				t.Errorf("told %s", got)
			}
			s.Name = lab.ProgramKubelet
			if err := s.Start(ctx); err == nil || !strings.Contains(err.Error(), "no kubelet") {
				t.Errorf("a program that is not there: %v", err)
			}

			links := Links{c}
			rule := lab.Rule{Delay: time.Millisecond}
			testenv.Must(t, links.Set(ctx, "a", "m1", "m2", rule))
			testenv.Must(t, links.Set(ctx, "a", "client", "m1", rule))
			rules, err := links.Rules(ctx)
			if err != nil || len(rules) != 2 || rules[0].From != "client" || rules[1].Rule != rule {
				t.Errorf("rules: %+v, %v", rules, err)
			}
			if _, err := links.Probe(ctx, "m2", "m1"); err != nil {
				t.Error(err)
			}
			testenv.Must(t, links.Clear(ctx, "a"))
			if rules, err := links.Rules(ctx); err != nil || len(rules) != 0 {
				t.Errorf("rules after they were cleared: %+v, %v", rules, err)
			}

			dns := DNS{c}
			testenv.Must(t, dns.Set(ctx, "a", lab.ZoneChange{Without: zone}))
			for _, want := range []int{0, 1} {
				for host := range c {
					if found, err := dns.Lookup(ctx, host, "A", "m1.lab.test"); err != nil || len(found) != want {
						t.Errorf("%s is told %q, %v", host, found, err)
					}
				}
				testenv.Must(t, dns.Clear(ctx, "a"))
			}

			if n, err := (Tracer{c}).Hits(ctx, "a"); err != nil || n != 0 {
				t.Errorf("%d hits, %v", n, err)
			}
			for what, err := range map[string]error{
				"rule":   links.Set(ctx, "a", "m1", "m9", rule),
				"itself": links.Set(ctx, "a", "client", "client", rule),
				"trace":  Tracer{c}.Inject(ctx, "a", "m9", lab.Injection{}),
				"switch": DeadMan{c}.Arm(ctx, "a", "m9", []string{"true"}),
			} {
				if err == nil {
					t.Errorf("%s: done on a host that is not there", what)
				}
			}
		})
	}
}

// Heal leaves no fault, and a part that fails ends the agent.
func TestHeal(t *testing.T) {
	a, err := New(Config{Hosts: []Host{{Name: "m1"}, {Name: "m2"}}})
	testenv.Must(t, err)
	testenv.Must(t, a.links.Set(t.Context(), "a", "m1", "m2", lab.Rule{Drop: true}))
	testenv.Must(t, a.dns.Set("b", lab.ZoneChange{Silent: true}))
	testenv.Must(t, a.Heal(t.Context()))
	if rules, err := a.links.Rules(t.Context()); err != nil || len(rules) > 0 || a.dns.Zone().Silent {
		t.Errorf("left: %v, %v, %+v", rules, err, a.dns.Zone())
	}
	over := make(chan bool)
	err = a.Run(func() error { close(over); return nil }, func() error { <-over; return os.ErrClosed })
	if err != os.ErrClosed {
		t.Errorf("it ended with %v", err)
	}
	err = a.Run(func() error { return syscall.Kill(os.Getpid(), syscall.SIGTERM) })
	if err == nil || !strings.Contains(err.Error(), "terminated") {
		t.Errorf("it ended with %v", err)
	}
}
