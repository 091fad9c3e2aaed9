package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/etcdrill/etcdrill/cmd/internal/outcome"
	"github.com/etcdrill/etcdrill/drivers/ssh"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// What may go wrong with hosts while a drill runs on them. Each gives one clear error and
// exit code 3. What can be reached is healed, and gc finds only the rest.

// only skips a test on other backends than one.
func (b *backend) only(t *testing.T, driver string) {
	t.Helper()
	if b.driver != driver {
		t.Skip("about " + driver)
	}
}

// hosts are the machines of the tests' inventory.
func (b *backend) hosts(t *testing.T) (*ssh.Driver, []*ssh.Host) {
	t.Helper()
	d := ssh.New(ssh.Options{Root: t.TempDir(), Inventory: b.inventory})
	t.Cleanup(func() { d.Close() })
	hosts, err := d.Hosts()
	if err != nil {
		t.Fatal(err)
	}
	return d, hosts
}

// runHere runs a command on this machine.
func runHere(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

// runFixture runs a script below fixtures.
func runFixture(t *testing.T, script string, args ...string) {
	t.Helper()
	runHere(t, "../../fixtures/"+script, args...)
}

func timeLimit() time.Duration {
	if testenv.Requires("vm") { // emulated, perhaps
		return 10 * time.Minute
	}
	return 3 * time.Minute
}

func inTime(t *testing.T) context.Context { return testenv.Within(t, timeLimit()) }

// broken is a drill that breaks and then waits for what is to come.
const broken = `apiVersion: etcdrill/v1
kind: Drill
name: broken
title: To be broken
cluster: {members: 3}
load: {clients: 2, rate: 50/s, warmup: 100ms}
steps:
  - {break: crash, member: m1, as: dead, within: 3m}
  - {do: wait, for: 10m}
expect:
  - outage.dead < 1ms # a promise that cannot be kept, and is not to be the reason
`

// breaks runs such a drill, calls now when all its faults bite, and wants exit
// code 3 and words that say why. It returns the events of the run.
func (b *backend) breaks(t *testing.T, drill string, now func(), says ...string) []lab.Event {
	t.Helper()
	run := startInBackground(t, b.command("run", testenv.TempFile(t, "broken.yaml", drill)))
	events := func() []lab.Event {
		files, _ := filepath.Glob(filepath.Join(b.dir, "etcdrill-runs", "broken-*", "events.ndjson"))
		if len(files) != 1 {
			return nil
		}
		all, _ := lab.ReadEvents(files[0])
		return all
	}
	bite := func() (n int) {
		for _, e := range events() {
			if e.Kind == lab.EventActive {
				n++
			}
		}
		return n
	}
	run.await("the faults to bite", func(string) bool { return bite() >= strings.Count(drill, "break:") })
	now()
	start := time.Now()
	run.expect(exit.Trouble, says...)
	t.Logf("ended after %s", time.Since(start).Round(100*time.Millisecond))
	return events()
}

// unfolded is what was said, however its lines and comments were broken.
func unfolded(said string) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(said, " #   ", " ")), " ")
}

// swept wants that gc removes what is left, and then finds nothing. It returns the output of both.
func (b *backend) swept(t *testing.T) string {
	t.Helper()
	return b.must(t, "gc") + b.expect(t, exit.Pass, "nothing left behind", "gc")
}

// login is where a host's ssh server listens.
func login(h *ssh.Host) string {
	l := h.Config().Login
	return net.JoinHostPort(l.Address, fmt.Sprint(l.Port))
}

// behindRelays puts a relay before each host, and returns them with what
// known_hosts says. From then on the backend knows no other way.
func (b *backend) behindRelays(t *testing.T, hosts []*ssh.Host) (relays []*relay, known string) {
	t.Helper()
	inventory := "hosts:\n"
	for i, h := range hosts {
		m := h.Config()
		r := newRelay(t, "tcp", login(h))
		relays = append(relays, r)
		for line := range strings.SplitSeq(readAll(t, m.Login.KnownHosts[0]), "\n") {
			if who, key, ok := strings.Cut(line, " "); ok && who == knownhosts.Normalize(login(h)) {
				known += knownhosts.Normalize(r.addr()) + " " + key + "\n"
			}
		}
		_, port, _ := net.SplitHostPort(r.addr())
		inventory += fmt.Sprintf(
			"  - {name: machine%d, address: 127.0.0.1, port: %s, internal: %s, user: %s, identity: %s, known-hosts: known}\n",
			i+1, port, cmp.Or(m.Internal, m.Login.Address), m.Login.User, m.Login.Identity[0])
	}
	for name, text := range map[string]string{"known": known, "hosts.yaml": inventory} {
		if err := os.WriteFile(filepath.Join(b.dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b.inventory = filepath.Join(b.dir, "hosts.yaml")
	return relays, known
}

// Another server answers in a host's place in the middle of a drill.
//
//test:needs docker ssh
func TestHostKeyChangesElsewhere(t *testing.T) {
	leaveToAll(t, "TestHostKeyChangesInMidDrill in drivers/ssh")
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "ssh")
		_, hosts := b.hosts(t)
		if testenv.Requires("vm") {
			t.Skip("emulated machines are few: make test-ssh has a fourth")
		}
		if len(hosts) < 4 {
			t.Fatal("expected four machines")
		}
		relays, known := b.behindRelays(t, hosts[:3])
		events := b.breaks(t, broken, func() { relays[1].leads("tcp", login(hosts[3])) },
			"m2 (machine2)", "CHANGED", filepath.Join(b.dir, "known")+":2", "ssh-keygen -f "+filepath.Join(b.dir, "known"))
		if !slices.ContainsFunc(events, func(e lab.Event) bool { return e.Kind == lab.EventHealed && e.Fault == "dead" }) {
			t.Error("the member on the first host was not brought back")
		}
		if text := readAll(t, filepath.Join(b.dir, "known")); text != known {
			t.Errorf("known_hosts was changed: %s", text)
		}
		// As long as another host answers there, nothing is done to it.
		if out, err := b.command("gc").CombinedOutput(); err == nil || !strings.Contains(string(out), "CHANGED") {
			t.Errorf("gc: %v\n%s", err, out)
		}
		relays[1].leads("tcp", login(hosts[1]))
		b.swept(t)
	})
}

func readAll(t *testing.T, file string) string {
	t.Helper()
	return string(testenv.ReadFile(t, file))
}

// readClock returns how far the clock of a host is ahead.
func readClock(t *testing.T, h lab.Host) time.Duration {
	t.Helper()
	off, _, err := lab.ReadClockOffset(inTime(t), h)
	failOn(t, err)
	return off
}

// Hosts that hear nothing more of etcdrill, which lives, undo what was done to
// them and end their members; and when it can reach them again, that is said.
//
//test:needs docker ssh vm:all
func TestNetworkGoneElsewhere(t *testing.T) {
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "ssh")
		_, hosts := b.hosts(t)
		hosts = hosts[:3]
		relays, _ := b.behindRelays(t, hosts)
		drill := strings.Replace(broken, "steps:\n", "steps:\n  - {break: cut, member: m2, as: cut, within: 3m}\n  - {break: pause, member: m3, as: paused, within: 3m}\n", 1)
		clocks := make([]time.Duration, len(hosts))
		if testenv.Requires("vm") {
			drill = strings.Replace(drill, "members: 3", "members: 3, heartbeat: 500ms, election: 5s", 1)
			drill = strings.Replace(drill, "steps:\n", "steps:\n  - {break: clock-step, member: all, by: 2h, as: late, within: 5m}\n", 1)
		}
		for i, h := range hosts {
			clocks[i] = readClock(t, h)
		}
		rules := func(h *ssh.Host) string { return runScript(t, h, "set +e; nft list tables; iptables -w -S") }
		b.breaks(t, drill, func() {
			if !strings.Contains(rules(hosts[1]), "etcdrill-") {
				t.Logf("links are not cut by the kernel of %s", hosts[1].Name())
			}
			for _, r := range relays {
				r.leads()
			}
			for i, h := range hosts {
				err := lab.Until(inTime(t), h.Name()+" to undo it all", func(ctx context.Context) error {
					if r := rules(h); strings.Contains(r, "etcdrill-") {
						return errors.New(r)
					}
					if off := readClock(t, h) - clocks[i]; off.Abs() > 5*time.Second {
						return fmt.Errorf("its clock is off by %s", off)
					}
					out, err := h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", "systemctl list-units --plain --no-legend --state=active 'etcdrill-broken-*-etcd.service'"}})
					if err == nil && len(out.Stdout) > 0 {
						err = fmt.Errorf("a member runs: %s", out.Stdout)
					}
					return err
				})
				if err != nil {
					t.Error(err)
				}
			}
			for i, r := range relays {
				r.leads("tcp", login(hosts[i]))
			}
		}, "had not heard from etcdrill for")
		b.swept(t)
	})
}

// A host without room for the binary is named, and nothing stays on the others.
//
//test:needs docker ssh
func TestNoRoomElsewhere(t *testing.T) {
	leaveToAll(t, "the clean-up of TestKilledRunsLeaveNothingElsewhere")
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "ssh")
		_, hosts := b.hosts(t)
		full := hosts[1]
		mount := lab.Cmd{Dir: "/", Argv: []string{"sh", "-c", "mkdir -p -m 0700 /var/lib/etcdrill && mount -t tmpfs -o size=8m full /var/lib/etcdrill"}}
		if _, err := full.Run(inTime(t), mount); err != nil {
			t.Fatal(err)
		}
		defer full.Run(context.Background(), lab.Cmd{Dir: "/", Argv: []string{"umount", "-l", "/var/lib/etcdrill"}})
		startInBackground(t, b.command("run", "put-get")).expect(exit.Trouble, "m2 ("+full.Name()+")", "No space left on device")
		b.expect(t, exit.Pass, "nothing left behind", "gc")
	})
}

// Two machines make labs on the same hosts at once.
//
//test:needs docker ssh
func TestTwoRunsElsewhere(t *testing.T) {
	leaveToAll(t, "TestLostRace in drivers/ssh, and the labs side by side of drivertest")
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "ssh")
		var both sync.WaitGroup
		for i := range 2 {
			other := *b
			other.dir = filepath.Join(b.dir, fmt.Sprint(i)) // with a home of its own, as on another machine
			if err := os.Mkdir(other.dir, 0o755); err != nil {
				t.Fatal(err)
			}
			both.Go(func() { other.settle(t, outcome.Check, "put-get") })
		}
		both.Wait()
		b.swept(t)
	})
}

// An engine that goes away takes the drill with it, and is no finding.
//
//test:needs docker ssh
func TestEngineGoesAwayElsewhere(t *testing.T) {
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "docker")
		network, addr, ok := strings.Cut(os.Getenv("DOCKER_HOST"), "://")
		if !ok {
			network, addr = "unix", "/var/run/docker.sock"
		}
		r := newRelay(t, network, addr)
		t.Setenv("DOCKER_HOST", "tcp://"+r.addr())
		b.breaks(t, broken, func() { r.leads() }, "the container engine at tcp://"+r.addr()+" went away")
		if out, err := b.command("gc").CombinedOutput(); err == nil || !strings.Contains(string(out), "DOCKER_HOST") {
			t.Errorf("gc without an engine: %v\n%s", err, out)
		}
		r.leads(network, addr)
		b.swept(t)
		out, err := exec.Command("docker", "ps", "-aq", "--filter", "name=etcdrill-broken-").CombinedOutput()
		if err != nil || len(out) > 0 {
			t.Errorf("left: %s %v", out, err)
		}
	})
}

// A stepped clock is set right by its host when etcdrill is killed, and a clock
// that is off is said.
//
//test:needs docker ssh vm
func TestClockWhenKilledElsewhere(t *testing.T) {
	backends(t, func(t *testing.T, b *backend) {
		b.only(t, "ssh")
		d, hosts := b.hosts(t)
		if why := d.Capabilities(inTime(t))[lab.CapClock]; why != "" {
			t.Skip(why)
		}
		h := hosts[0]
		was := readClock(t, h)
		drill := `apiVersion: etcdrill/v1
kind: Drill
name: stepped
title: To be killed
cluster: {members: 1}
steps:
  - {break: clock-step, member: m1, by: 2h, within: 3m}
  - {do: wait, for: 10m}
`
		run := startInBackground(t, b.command("run", testenv.TempFile(t, "stepped.yaml", drill), "-q"))
		run.await("the clock to be stepped", func(string) bool { return (readClock(t, h) - was - 2*time.Hour).Abs() <= time.Hour })
		out, err := b.command("doctor").CombinedOutput()
		if err != nil || !strings.Contains(string(out), "warning") || !strings.Contains(string(out), h.Name()+" +") {
			t.Errorf("doctor: %v\n%s", err, out)
		}
		run.kill()
		isRight := func() bool { return (readClock(t, h) - was).Abs() <= 5*time.Second }
		waitFor(t, "the clock to be right again", isRight)
		b.swept(t)
		waitFor(t, "the clock to be right still", isRight)
	})
}
