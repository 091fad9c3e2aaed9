package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// A cluster as Kubespray sets it up, with passwords, has lost the disks of two members. It is adopted, looked
// at, and recovered with all that the third disk has. A member that nothing has started stays stopped.
//
//test:needs zoo
func TestZooWithoutQuorum(t *testing.T) {
	if !testenv.Requires("zoo") || !triesAll() {
		t.Skip("make test-zoo ALL=1 runs it")
	}
	dir := strings.Fields(os.Getenv("ETCDRILL_ZOO"))[0] + "-lost"
	zoo := func(args ...string) {
		t.Helper()
		runHere(t, "env", append([]string{"ETCD=" + os.Getenv("ETCDRILL_OLD_ETCD"), zooCommand}, args...)...)
	}
	t.Cleanup(func() { zoo("down", dir) })
	zoo("up", dir, "kubespray")
	b := built(t, "ssh", filepath.Join(dir, "hosts.yaml"))
	_, hosts := b.hosts(t)
	sh := func(i int, script string) string {
		t.Helper()
		const settings = "set -ua; . /etc/etcd.env; ETCDCTL_COMMAND_TIMEOUT=1m ETCDCTL_DIAL_TIMEOUT=1m; set +a; PATH=$PATH:/opt/zoo/stock; "
		return runScript(t, hosts[i], settings+script)
	}
	run := (&site{backend: b, t: t}).run
	password := testenv.TempFile(t, "password", "made up")
	sh(0, "etcdctl user add 'root:made up'; etcdctl user grant-role root root; etcdctl auth enable")
	const written = 50
	sh(0, fmt.Sprintf("(echo; for i in $(seq %d); do echo put /registry/thing/$i value$i; done; echo; echo) | etcdctl --user 'root:made up' txn", written)) // a login for each would take long
	for i := range hosts[1:] {
		sh(i+1, "systemctl stop etcd; rm -rf /var/lib/etcd/member")
	}
	t.Cleanup(func() { _ = b.command("down", "prod", "--abandon").Run() })
	adopt := []string{"up", "prod", "--adopt", "prod", "--adopt-user", "root", "--adopt-password-file", password}
	run("the cluster has no quorum", adopt...)
	run("The cluster continues with the data of m1", "recover-quorum", "--dry-run", "--lab", "prod")
	run("", "snapshot", "save", "--member", "m1", "--survivor", "--no-boot", "--lab", "prod")
	run("revision", "backup", "save", "--no-boot", "--lab", "prod")
	if there := sh(0, "ls -d /var/lib/etcdrill/* 2>/dev/null || :"); there != "" {
		t.Errorf("a look has left %s", there)
	}

	adopt = append(adopt, "--confirm", "prod")
	run("changes allowed", adopt...)
	run("prod", "down", "prod")
	if got := sh(0, "systemctl is-active etcd") + sh(1, "systemctl is-active etcd || :"); got != "active\ninactive\n" {
		t.Errorf("after a lab that started nothing, the members are %q", got)
	}

	run("changes allowed", adopt...)
	run("pass", "recover-quorum", "--lab", "prod")
	run("prod", "down", "prod")
	for i, h := range hosts {
		if got := sh(i, "systemctl is-active etcd; systemctl is-enabled etcd; ls -d /var/lib/etcdrill/* 2>/dev/null || :"); got != "active\nenabled\n" {
			t.Errorf("%s: etcd is %q", h.Name(), got)
		}
		got := sh(i, "etcdctl --user 'root:made up' get --prefix /registry/thing/")
		for n := range written {
			if !strings.Contains(got, fmt.Sprintf("/registry/thing/%d\nvalue%[1]d\n", n+1)) {
				t.Errorf("%s lacks the acknowledged write %d", h.Name(), n+1)
			}
		}
	}
}
