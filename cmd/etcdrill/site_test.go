package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// site are machines on which a test sets up etcd by hand, as an administrator would.
type site struct {
	*backend
	t          *testing.T
	containers []string
	addresses  []string
}

// newSite makes machines with an sshd. They have etcd 3.5 in /opt/etcd. CI runs the test only if often is set.
func newSite(t *testing.T, machines int, often bool) *site {
	t.Helper()
	if !slices.Contains(musts(), "zoo") || !often && !triesAll() {
		t.Skip("make test-zoo ALL=1 runs it")
	}
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "machines")
	s := &site{t: t, backend: &backend{driver: "ssh", dir: t.TempDir(), binary: os.Getenv("ETCDRILL_BINARY"), inventory: filepath.Join(dir, "hosts.yaml")}}
	t.Cleanup(func() { s.here(machinesCommand, "down", dir) })
	s.here(machinesCommand, "up", dir, fmt.Sprint(machines), "-v", os.Getenv("ETCDRILL_OLD_ETCD")+":/opt/etcd:ro")
	s.containers = strings.Fields(readAll(t, filepath.Join(dir, "containers")))
	for line := range strings.Lines(readAll(t, filepath.Join(dir, "known_hosts"))) {
		s.addresses = append(s.addresses, strings.Fields(line)[0])
	}
	return s
}

const machinesCommand = "../../fixtures/node/machines"

// here runs a command on this machine.
func (s *site) here(argv ...string) string {
	s.t.Helper()
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%q: %v\n%s", argv, err, out)
	}
	return string(out)
}

// on runs a script on machines, which count from 1. $n is the number, and `retry` repeats a command until it works.
func (s *site) on(script string, machines ...int) (out string) {
	s.t.Helper()
	const prelude = `PATH=$PATH:/opt/etcd
retry() { for try in $(seq 120); do "$@" 2>/dev/null && return; sleep 0.5; done; echo "$* did not work in time" >&2; "$@"; }
`
	for _, n := range machines {
		out += s.here("docker", "exec", "-e", fmt.Sprint("n=", n), s.containers[n-1], "bash", "-ec", prelude+script)
	}
	return out
}

// cluster is the value of initial-cluster for members at these addresses.
func (*site) cluster(scheme string, addresses []string) string {
	var all []string
	for i, a := range addresses {
		all = append(all, fmt.Sprintf("n%d=%s://%s:2380", i+1, scheme, a))
	}
	return strings.Join(all, ",")
}

// unit starts etcd on a machine, from a unit with flags.
func (s *site) unit(n int, listen, advertise, flags string) {
	s.t.Helper()
	s.on(fmt.Sprintf(`cat >/etc/systemd/system/etcd.service <<END
[Service]
Type=notify
ExecStart=/opt/etcd/etcd --name n$n --data-dir /var/lib/etcd --listen-peer-urls http://%[1]s:2380 --listen-client-urls http://%[1]s:2379%[4]s --initial-advertise-peer-urls http://%[2]s:2380 --advertise-client-urls http://%[2]s:2379 %[3]s
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload; systemctl enable -q etcd; systemctl start --no-block etcd`, listen, advertise, flags, map[bool]string{false: ",http://127.0.0.1:2379"}[listen == "0.0.0.0"]), n)
}

// fill writes 30 keys below shop/.
func (s *site) fill() {
	s.t.Helper()
	s.on("for i in $(seq 30); do retry etcdctl put shop/$i v >/dev/null; done", 1)
}

// haveKeys verifies that machines serve these keys.
func (s *site) haveKeys(machines ...int) {
	s.t.Helper()
	for _, n := range machines {
		if got := strings.Count(s.on("retry etcdctl get --prefix --keys-only shop/", n), "shop/"); got != 30 {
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
	ctx, cancel := context.WithTimeout(s.t.Context(), 90*time.Second)
	defer cancel()
	err := lab.Until(ctx, "doctor to say "+says, func(context.Context) error {
		if said = fmt.Sprint(s.explain(s.t, "prod")); !strings.Contains(said, says) {
			return fmt.Errorf("it says %s", said)
		}
		return nil
	})
	if err != nil {
		s.t.Fatal(err)
	}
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
	network += "-" + s.containers[0][:12]
	s.here("docker", "network", "create", "--internal", "--label", "etcdrill-machines="+filepath.Dir(s.inventory), network)
	for _, c := range s.containers {
		s.here("docker", "network", "connect", network, c)
		addresses = append(addresses, strings.TrimSpace(s.here("docker", "inspect", "-f", `{{(index .NetworkSettings.Networks "`+network+`").IPAddress}}`, c)))
	}
	return addresses
}

// move takes the machines from the network "old" to another one, and writes their new addresses into the inventory.
func (s *site) move() []string {
	s.t.Helper()
	inventory := readAll(s.t, s.inventory)
	now := s.join("new")
	for i, a := range now {
		s.here("docker", "network", "disconnect", "old-"+s.containers[0][:12], s.containers[i])
		inventory = strings.Replace(inventory, "address: "+s.addresses[i]+",", "address: "+s.addresses[i]+", internal: "+a+",", 1)
	}
	if err := os.WriteFile(s.inventory, []byte(inventory), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return now
}
