package ssh

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/drivers/ssh/sshtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// lacking skips a test for a backend that this machine has not; where
// ETCDRILL_MUST names it, that is a failure.
func lacking(t testing.TB, backend, why string) {
	t.Helper()
	if testenv.Requires(backend) {
		t.Fatalf("ETCDRILL_MUST=%s, and yet: %s", os.Getenv("ETCDRILL_MUST"), why)
	}
	t.Skip(why)
}

// startSSHD starts a stock OpenSSH server of its own on loopback, where
// ETCDRILL_MUST asks for ssh: the in-process server of the other tests takes a
// third of the time. The lines are further configuration.
func startSSHD(t testing.TB, dir string, lines ...string) Login {
	t.Helper()
	if !testenv.Requires(Name) {
		t.Skip("a real sshd: `make test-ssh`")
	}
	d, err := sshtest.OpenSSH(dir, lines...)
	if err != nil {
		lacking(t, Name, err.Error())
	}
	t.Cleanup(func() { d.Close() })
	return Login{Address: "127.0.0.1", Port: d.Port, User: d.User, Identity: []string{d.Identity}, Agent: "none", KnownHosts: []string{d.KnownHosts}}
}

// TestOpenSSH: what holds with our own server holds with the usual one.
//
//test:needs ssh
func TestOpenSSH(t *testing.T) {
	l := startSSHD(t, t.TempDir())
	all := func(t *testing.T, sudo Sudo) {
		n := newNetwork(false)
		t.Run("run", func(t *testing.T) { testRun(t, hostAt(t, l, n, sudo)) })
		t.Run("files", func(t *testing.T) { testFiles(t, hostAt(t, l, n, sudo)) })
		t.Run("connection lost", func(t *testing.T) {
			h := hostAt(t, l, n, sudo)
			testLost(t, h, func() { h.client.cur.ssh.Close() })
		})
	}
	t.Run("as it is", func(t *testing.T) { all(t, SudoNo) })
	t.Run("sudo", func(t *testing.T) {
		if out, err := exec.Command("sudo", "-n", "id", "-u").Output(); err != nil || string(out) != "0\n" {
			lacking(t, "sudo", "no sudo without a password on this machine")
		}
		h := hostAt(t, l, newNetwork(false), SudoYes)
		if got := run(t, h, "sh", "-c", `printf "$SUDO_COMMAND"`); !strings.Contains(got, host.Word) {
			t.Errorf("not through sudo: %q", got)
		}
		all(t, SudoYes)
	})
}
