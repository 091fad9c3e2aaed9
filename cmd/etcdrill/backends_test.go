package main

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/cmd/internal/outcome"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// backend is the command on a driver: on one that CI names in ETCDRILL_MUST, with
// the program that users run, since hosts cannot run that of the tests, or here.
type backend struct {
	driver    string
	dir       string
	binary    string
	inventory string
	id        string // of the lab that commands mean; may be empty
}

// here is the command on this machine, with a home of its own, that is the
// program of the tests.
func here(t *testing.T) *backend {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	b := &backend{driver: "local", dir: dir, binary: filepath.Join(dir, "etcdrill")}
	if err := os.Symlink(exe, b.binary); err != nil {
		t.Fatal(err)
	}
	return b
}

// triesAll tells whether this is a run with ALL=1, which also has time for what cheaper tests show too.
func triesAll() bool {
	return slices.Contains([]string{"all", "kubernetes"}, os.Getenv("ETCDRILL_DRILLS"))
}

// leaveToAll skips a test without ALL=1. cheaper names the test that stands in for it.
func leaveToAll(t *testing.T, cheaper string) {
	t.Helper()
	if !triesAll() {
		t.Skip("ALL=1 runs it; until then there is " + cheaper)
	}
}

// backends runs a test on every driver that ETCDRILL_MUST names, beside local. There, vm says that the machines of the
// inventory have kernels and clocks of their own.
func backends(t *testing.T, test func(t *testing.T, b *backend)) {
	ran := false
	for _, driver := range []string{"docker", "ssh"} {
		if !testenv.Requires(driver) {
			continue
		}
		ran = true
		t.Run(driver, func(t *testing.T) { test(t, elsewhere(t, driver)) })
	}
	if !ran {
		t.Skip("make test-docker and make test-ssh run it")
	}
}

// elsewhere is the command on a driver that CI named.
func elsewhere(t *testing.T, driver string) *backend {
	t.Helper()
	b := built(t, driver, os.Getenv("ETCDRILL_TEST_INVENTORY"))
	if driver == "ssh" && b.inventory == "" {
		t.Fatal("ETCDRILL_TEST_INVENTORY: expected an inventory of machines on which this may do what it likes")
	}
	return b
}

// built is the program that users run, with a home of its own. The driver and the inventory may be empty.
func built(t *testing.T, driver, inventory string) *backend {
	t.Helper()
	b := &backend{driver: driver, dir: t.TempDir(), binary: os.Getenv("ETCDRILL_BINARY"), inventory: inventory}
	if b.binary == "" {
		t.Fatal("ETCDRILL_BINARY: expected the program that `make build` makes")
	}
	return b
}

func (b *backend) home() string { return filepath.Join(b.dir, "home") }

func (b *backend) command(args ...string) *exec.Cmd {
	if len(args) > 0 && args[0] == "run" && !slices.Contains(args, "--seed") {
		args = append(slices.Clone(args), "--seed", strconv.FormatUint(testenv.Seed(), 10))
	}
	cmd := exec.Command(b.binary, args...)
	cmd.Dir = b.dir
	cmd.Env = append(os.Environ(), "ETCDRILL_HOME="+b.home(), "ETCDRILL_DRIVER="+b.driver, "ETCDRILL_INVENTORY="+b.inventory,
		"ETCDRILL_LAB="+b.id)
	return cmd
}

// expect runs a command, and wants an exit code and a text, which may be wrapped. It returns the output.
func (b *backend) expect(t *testing.T, code int, says string, args ...string) string {
	t.Helper()
	cmd := b.command(args...)
	start := time.Now()
	out, err := cmd.CombinedOutput()
	t.Logf("%q took %s", args, time.Since(start).Round(100*time.Millisecond))
	said := string(out)
	if cmd.ProcessState.ExitCode() != code || !strings.Contains(said, says) && !strings.Contains(unfolded(said), says) {
		t.Fatalf("%q: %v, want exit code %d and %q:\n%s", args, err, code, says, said)
	}
	return said
}

// must is expect for what has to succeed.
func (b *backend) must(t *testing.T, args ...string) string {
	t.Helper()
	return b.expect(t, exit.Pass, "", args...)
}

// expectKilled runs a command, which must last until it is killed after some records of an operation.
func (b *backend) expectKilled(t *testing.T, records int, args ...string) string {
	t.Helper()
	var said strings.Builder
	cmd := b.command(args...)
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := killAfter(cmd, b.home(), records); !wasKilled(err) {
		t.Fatalf("%q has ended before it had %d records: %v\n%s", args, records, err, &said)
	}
	return said.String()
}

// runScript runs commands on a host, as the administrator of Kubernetes if it has one.
func runScript(t *testing.T, h lab.Host, script string) string {
	t.Helper()
	out, err := h.Run(inTime(t), lab.Cmd{Dir: "/", Argv: []string{"sh", "-ec", "export KUBECONFIG=/etc/kubernetes/admin.conf; " + script}})
	if err != nil {
		t.Fatal(err)
	}
	return string(out.Stdout)
}

// story is what must be the same wherever a drill runs.
func story(r *lab.Report) (steps []string) {
	for _, s := range r.Steps {
		steps = append(steps, strings.Join([]string{s.Index, s.Kind, s.Name, string(s.Verdict)}, " "))
	}
	slices.Sort(steps) // parallel steps begin in any order
	return steps
}

// The same file gives the same steps and the same verdict everywhere.
//
//test:needs drivers vm:all
func TestSameDrillElsewhere(t *testing.T) {
	backends(t, func(t *testing.T, b *backend) {
		drills := map[string][]string{"docker": {"leader-kill", "partition-one-way"}, "ssh": {"replace-dead-member", "slow-wal"}}[b.driver]
		if !triesAll() {
			drills = drills[:1]
		}
		if testenv.Requires("vm") {
			drills = []string{"leader-kill"}
		}
		for _, drill := range drills {
			got := b.passes(t, drill)
			here, ok := b.settle(t, outcome.Check, drill, "--driver", "local")
			if want := story(here); ok && got != nil && !slices.Equal(got, want) {
				t.Errorf("%s on %s: steps\n%s\nlocal:\n%s", drill, b.driver, strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		}
	})
}

// Drills with nodes that kubeadm set up. TestShippedDrills has those with API servers beside etcd.
//
//test:needs kube
func TestKubernetes(t *testing.T) {
	if !testenv.Requires("kube") {
		t.Skip("make test-kube runs it")
	}
	t.Run("lose-a-master", func(t *testing.T) { built(t, "docker", "").passes(t, "lose-a-master") })
	t.Run("kubeadm-config-forgotten-bad", func(t *testing.T) {
		leaveToAll(t, "doctor's test of that manifest")
		built(t, "docker", "").passes(t, "kubeadm-config-forgotten-bad")
	})
}

//test:needs drivers
func TestDrillOnKind(t *testing.T) {
	if !testenv.Requires("kind") {
		t.Skip("make test-drivers runs it")
	}
	built(t, "kind", "").passes(t, "api-under-etcd-outage")
}

// What processes cannot suffer, hosts do: a full disk, no power, and where they
// have one of their own, another time.
//
//test:needs docker ssh vm:all
func TestHostsAreHostsElsewhere(t *testing.T) {
	backends(t, func(t *testing.T, b *backend) {
		if testenv.Requires("vm") {
			b.own(t)
			return
		}
		if b.driver == "ssh" {
			leaveToAll(t, "the same on docker, and TestPowerOfMachines")
		}
		for _, drill := range []string{"disk-full", "power-off"} {
			b.passes(t, drill)
		}
		if b.driver == "docker" && triesAll() { // TestReaddressKubeadm moves a cluster too
			b.passes(t, "renumber-all")
		}
		b.settle(t, judgeOrSkip, "clock-step")
	})
}

// own tries what only machines have: a kernel that makes packets late, a clock,
// a power button, a disk that outlives it.
func (b *backend) own(t *testing.T) {
	t.Helper()
	drill := `apiVersion: etcdrill/v1
kind: Drill
name: own
title: What only machines have
cluster: {members: 3}
load: {clients: 2, rate: 50/s, min-rate: 5/s, warmup: 100ms}
steps:
  - {break: slow, from: m1, to: m2, delay: 100ms, as: late, within: 40s}
  - {heal: late, within: 40s}
  - {break: clock-step, member: m2, by: 10m, as: ahead, within: 40s}
  - {heal: ahead, within: 40s}
  - {break: power-off, member: m3, as: dark, within: 40s}
  - {heal: dark, within: 40s}
  - {check: members, healthy: 3, equal: hash, within: 40s}
`
	if b.passes(t, testenv.TempFile(t, "own.yaml", drill)) == nil {
		return
	}
	files, err := filepath.Glob(filepath.Join(b.dir, "etcdrill-runs", "own-*", "events.ndjson"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no events: %v", err)
	}
	events, err := lab.ReadEvents(files[len(files)-1])
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(events, func(e lab.Event) bool { return e.Kind == lab.EventUp && e.Text == "nft+netem" }) {
		t.Error("the links of virtual machines are not made by their kernels")
	}
}

// passes wants that a drill passes, or shows its damage, and returns its steps; nil when it does not.
func (b *backend) passes(t *testing.T, drill string) []string {
	t.Helper()
	args := []string{drill}
	if testenv.Requires("vm") { // they may be emulated
		args = append(args, "--slow", "10")
	}
	r, ok := b.settle(t, outcome.Check, args...)
	if !ok {
		return nil
	}
	t.Logf("%s on %s took %.1fs", drill, b.driver, r.Duration)
	return story(r)
}

// A killed etcdrill leaves nothing that gc does not remove, on hosts too.
//
//test:needs docker ssh
func TestKilledRunsLeaveNothingElsewhere(t *testing.T) {
	backends(t, func(t *testing.T, b *backend) {
		drill := `apiVersion: etcdrill/v1
kind: Drill
name: ` + ownName("killed") + `
title: To be killed
cluster: {members: 3}
load: {clients: 2, rate: 50/s, warmup: 100ms}
steps:
  - {break: pause, member: follower, as: paused}
  - {break: cut, member: leader, as: cut}
  - {do: wait, for: 1s}
  - {heal: cut}
  - {heal: paused}
  - {break: crash, member: leader, as: crashed}
  - {do: wait, for: 1s}
`
		seen := b.kills(t, drill, 20, 15*time.Second, func() (left []string) {
			if b.driver == "docker" {
				return inEngine(t, ownName("killed"))
			}
			_, hosts := b.hosts(t)
			for _, h := range hosts {
				out, err := h.Run(inTime(t), lab.Cmd{Dir: "/", Argv: []string{"sh"}, Stdin: strings.NewReader(remains)})
				if err != nil {
					t.Fatal(err)
				}
				for what := range strings.Lines(string(out.Stdout)) {
					left = append(left, h.Name()+": "+strings.TrimSpace(what))
				}
			}
			return left
		})
		if seen == 0 {
			t.Error("no kill left anything for gc to remove, or nobody looked where it was")
		}
	})
}

// ownName names a lab in the container engine. All tests share the engine, and an interrupted one leaves its labs there.
func ownName(lab string) string { return lab + "-" + strconv.Itoa(os.Getpid()) }

// inEngine lists what labs whose names begin so have in the container engine.
func inEngine(t *testing.T, lab string) (out []string) {
	t.Helper()
	for _, kind := range []string{"container", "network", "volume"} {
		args := []string{kind, "ls", "-q", "--filter", "name=etcdrill-" + lab + "-"}
		if kind == "container" {
			args = append(args, "-a")
		}
		for id := range strings.Lines(runHere(t, "docker", args...)) {
			out = append(out, kind+" "+strings.TrimSpace(id))
		}
	}
	return out
}

// remains lists what runs of the killed drill have on a host: files, claims of
// ports, units, mounts, processes, rules in the kernel. It is no argument, so
// that it does not find itself.
const remains = `
for tool in find systemctl ps nft iptables; do command -v $tool >/dev/null || { echo "no $tool here" >&2; exit 1; }; done
find /var/lib/etcdrill /etc/systemd/system -name '*killed-*' 2>/dev/null
find /run/etcdrill-ports -lname '*killed-*' 2>/dev/null
systemctl list-units --all --plain --no-legend '*killed-*'
grep killed- /proc/mounts
ps -eo args | grep '[k]illed-'
nft list tables | grep killed-
iptables -w -S | grep killed-
:
`

// kills runs a drill several times, kills each run at any
// moment before most, and wants that gc leaves nothing and then finds nothing.
// ETCDRILL_KILLS says how often instead, and ETCDRILL_SEED which moments. left
// looks for what belongs to such a run, without asking etcdrill. After how many
// kills there was something, before gc, is returned.
func (b *backend) kills(t *testing.T, drill string, times int, most time.Duration, left func() []string) (seen int) {
	t.Helper()
	if n, err := strconv.Atoi(os.Getenv("ETCDRILL_KILLS")); err == nil {
		times = n
	}
	seed := testenv.Seed()
	moments := rand.New(rand.NewPCG(seed, 0))
	t.Logf("%d kills, ETCDRILL_SEED=%d", times, seed)
	for i := range times {
		// Random moments can all miss the time in which hosts have something. So the first run stays, and is killed once they have.
		stays := i == 0 && b.driver != "local"
		steps := drill
		if stays {
			steps += "  - {do: wait, for: 5m}\n"
		}
		run := startInBackground(t, b.command("run", testenv.TempFile(t, "killed.yaml", steps), "-q", "--seed", strconv.Itoa(i+1)))
		if stays {
			waitFor(t, "the lab to show on its hosts", func() bool { return len(left()) > 0 })
		}
		after := time.Duration(moments.Int64N(int64(most)))
		time.Sleep(after) // the moment is the point of this test
		run.kill()
		t.Logf("kill %d came after %s:\n%s", i+1, after, run.said())
		if len(left()) > 0 {
			seen++
		}
		if out := b.swept(t); b.driver == "local" && strings.Contains(out, "heal") {
			t.Fatalf("gc tries to heal what ended with the lab:\n%s", out)
		}
		labs, err := filepath.Glob(filepath.Join(b.home(), b.driver, "*"))
		if err != nil {
			t.Fatal(err)
		}
		if labs = append(labs, left()...); len(labs) > 0 {
			t.Fatalf("left after gc: %q", labs)
		}
	}
	t.Logf("%d of %d left something for gc", seen, times)
	return seen
}
