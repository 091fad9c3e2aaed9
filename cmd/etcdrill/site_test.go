package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/stock"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// site are machines on which a test sets up etcd by hand, as an administrator would.
type site struct {
	*backend
	t         *testing.T
	machines  []*stock.Machine
	addresses []string
}

// newSite makes machines with an sshd. They have etcd 3.5 in /opt/etcd. CI runs the test only if often is set.
func newSite(t *testing.T, machines int, often bool) *site {
	t.Helper()
	if !testenv.Requires("zoo") || !often && !triesAll() {
		t.Skip("make test-zoo ALL=1 runs it")
	}
	t.Parallel()
	b, dir := reserveMachines(t)
	started, err := stock.Up(t.Context(), dir, machines, os.Getenv("ETCDRILL_OLD_ETCD"))
	failOn(t, err)
	s := &site{t: t, backend: b, machines: started}
	for _, m := range started {
		s.addresses = append(s.addresses, m.Address)
	}
	return s
}

// reserveMachines returns a directory for machines, which are removed after the test.
func reserveMachines(t *testing.T) (b *backend, dir string) {
	dir = filepath.Join(t.TempDir(), "machines")
	t.Cleanup(func() { failOn(t, stock.Down(dir)) })
	return built(t, "ssh", filepath.Join(dir, "hosts.yaml")), dir
}

// on runs a script with the functions of fixtures/stock on machines, which count from 1.
func (s *site) on(script string, machines ...int) (out string) {
	s.t.Helper()
	for _, n := range machines {
		said, err := s.machines[n-1].Run("PATH=$PATH:/opt/etcd\n" + script)
		if err != nil {
			s.t.Fatalf("%s: %v\n%s", script, err, said)
		}
		out += said
	}
	return out
}

// asMemberOf begins a script for the members at these addresses.
func asMemberOf(addresses []string) string {
	return "set_member n " + strings.Join(addresses, " ") + "\n"
}

// install starts a cluster on the first machines, with more settings as KEY=VALUE.
func (s *site) install(addresses []string, settings ...string) {
	s.t.Helper()
	for i := range addresses {
		s.on(asMemberOf(addresses)+"install_member "+strings.Join(settings, " "), i+1)
	}
}

// fill writes 30 keys below shop/.
func (s *site) fill() {
	s.t.Helper()
	s.on("for i in $(seq 30); do retry 120 etcdctl put shop/$i v >/dev/null; done", 1)
}

// haveKeys verifies that machines serve these keys.
func (s *site) haveKeys(machines ...int) {
	s.t.Helper()
	for _, n := range machines {
		if got := strings.Count(s.on("retry 120 etcdctl get --prefix --keys-only shop/", n), "shop/"); got != 30 {
			s.t.Errorf("machine%d has %d of 30 keys", n, got)
		}
	}
}

// run runs etcdrill, and wants it to pass and to say something.
func (s *site) run(says string, args ...string) string {
	s.t.Helper()
	start := time.Now()
	out, err := s.try(args...)
	s.t.Logf("%q took %s", args, time.Since(start).Round(time.Second))
	if err != nil || !strings.Contains(out, says) {
		s.t.Fatalf("%q: %v, want %q:\n%s", args, err, says, out)
	}
	return out
}

func (s *site) adopt(says string, flags ...string) string {
	s.t.Helper()
	return s.run(says, append([]string{"up", "prod", "--adopt", "prod", "--confirm", "prod"}, flags...)...)
}

// followFirst runs the first command that etcdrill has advised.
func (s *site) followFirst(said string) {
	s.t.Helper()
	_, rest, _ := strings.Cut(said, "  next: ")
	commands, _, _ := strings.Cut(rest, "\n")
	for command := range strings.SplitSeq(commands, " && ") {
		s.run("pass", strings.Fields(command)[1:]...)
	}
}

// awaitDoctor waits until the findings of doctor have a text, and returns them.
func (s *site) awaitDoctor(says string) (said string) {
	s.t.Helper()
	testenv.Until(s.t, 90*time.Second, "doctor to say "+says, func(context.Context) error {
		if said = fmt.Sprint(s.explain(s.t, "prod")); !strings.Contains(said, says) {
			return fmt.Errorf("it says %s", said)
		}
		return nil
	})
	return said
}

// isHealthy verifies that doctor finds nothing urgent.
func (s *site) isHealthy() {
	s.t.Helper()
	if findings := s.explain(s.t, "prod"); findMistake("healthy", findings) != "" {
		s.t.Errorf("doctor says %v", findings)
	}
}

// join connects the machines to one more network, and returns their addresses in it.
func (s *site) join(network string) (addresses []string) {
	s.t.Helper()
	network += "-" + s.machines[0].Container[:12]
	runHere(s.t, "docker", "network", "create", "--internal", "--label", "etcdrill-machines="+filepath.Dir(s.inventory), network)
	for _, m := range s.machines {
		c := m.Container
		runHere(s.t, "docker", "network", "connect", network, c)
		address := runHere(s.t, "docker", "inspect", "-f", `{{(index .NetworkSettings.Networks "`+network+`").IPAddress}}`, c)
		addresses = append(addresses, strings.TrimSpace(address))
	}
	return addresses
}

// move takes the machines from the network "old" to another one, and writes their new addresses into the inventory.
func (s *site) move() []string {
	s.t.Helper()
	inventory := readAll(s.t, s.inventory)
	now := s.join("new")
	for i, a := range now {
		runHere(s.t, "docker", "network", "disconnect", "old-"+s.machines[0].Container[:12], s.machines[i].Container)
		inventory = strings.Replace(inventory, "address: "+s.addresses[i]+",", "address: "+s.addresses[i]+", internal: "+a+",", 1)
	}
	if err := os.WriteFile(s.inventory, []byte(inventory), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return now
}
