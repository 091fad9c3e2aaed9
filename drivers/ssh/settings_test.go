package ssh

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/etcdrill/etcdrill/drivers/drivertest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

// keygen runs ssh-keygen in a directory.
func keygen(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.Command("ssh-keygen", append([]string{"-q"}, args...)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ssh-keygen %q: %v\n%s", args, err, out)
	}
}

// TestOpenSSHAcceptsTheSame logs in with each configuration twice, by ssh and by
// etcdrill, to servers with and without certificates.
//
//test:needs ssh
func TestOpenSSHAcceptsTheSame(t *testing.T) {
	dir, plainDir := t.TempDir(), t.TempDir()
	t.Setenv("SSH_AUTH_SOCK", "")
	t.Setenv("SHELL", "/bin/sh")
	file := func(name string) string { return filepath.Join(dir, name) }
	plain := startSSHD(t, plainDir)
	needSSH(t)
	keygen(t, dir, "-t", "rsa", "-b", "2048", "-N", "", "-f", "host-ca")
	keygen(t, dir, "-t", "ed25519", "-N", "", "-f", "user-ca")
	for _, key := range []string{"ec", "certified", "far", "held"} {
		keygen(t, dir, "-t", "ecdsa", "-N", "", "-f", key)
	}
	keygen(t, dir, "-s", "host-ca", "-I", "host", "-h", "-n", "127.0.0.1", "ec.pub")
	keygen(t, dir, "-s", "user-ca", "-I", "user", "-n", me(t), "certified.pub", "far.pub", "held.pub")
	must(t, os.Rename(file("far-cert.pub"), file("elsewhere.pub")))
	certified := startSSHD(t, dir, "HostKey "+file("ec"), "HostCertificate "+file("ec-cert.pub"), "TrustedUserCAKeys "+file("user-ca.pub"))
	held := newAgent(t)
	add := exec.Command("ssh-add", "-q", file("held"))
	add.Env = append(os.Environ(), "SSH_AUTH_SOCK="+held)
	if out, err := add.CombinedOutput(); err != nil {
		t.Fatalf("ssh-add: %v\n%s", err, out)
	}

	read := func(name string) string { return strings.TrimSpace(string(testenv.ReadFile(t, name))) }
	ca, ec, wrong := read(file("host-ca.pub")), read(file("ec.pub")), read(file("user-ca.pub"))
	key := strings.TrimSpace(strings.SplitN(read(filepath.Join(plainDir, "known_hosts")), " ", 2)[1])
	at := knownhosts.Normalize(plain.hostPort())
	atCertified := knownhosts.Normalize(certified.hostPort())

	write := func(text string) string { return testenv.TempFile(t, "file", text+"\n") }
	hashed := write(at + " " + key)
	keygen(t, dir, "-H", "-f", hashed)
	jump := write(fmt.Sprintf("Host jump\n HostName 127.0.0.1\n Port %d\n IdentityFile %s\n UserKnownHostsFile %s\n", plain.Port, plain.Identity[0], plain.KnownHosts[0]))

	for name, c := range map[string]struct {
		to      Login
		known   string // text of known_hosts
		config  string // weighs more than what is usual in this test
		works   bool
		changed bool // where it does not work
	}{
		"known":                                 {plain, at + " " + key, "", true, false},
		"unknown":                               {plain, "", "", false, false},
		"changed":                               {plain, at + " " + wrong, "", false, true},
		"hashed":                                {plain, "", "UserKnownHostsFile " + hashed, true, false},
		"known at the usual port":               {plain, "127.0.0.1 " + key, "", true, false},
		"another one at the usual port":         {plain, "127.0.0.1 " + wrong, "", false, false},
		"pattern":                               {plain, "!10.*,[127.?.0.1]:* " + key, "", true, false},
		"not in the pattern":                    {plain, "!*127*,* " + key, "", false, false},
		"revoked":                               {plain, at + " " + key + "\n@revoked * " + key, "", false, true},
		"revoked elsewhere":                     {plain, at + " " + key + "\n@revoked 10.0.0.1 " + key, "", true, false},
		"HostKeyAlias":                          {plain, "Rack1 " + key + "\n" + at + " " + wrong, "HostKeyAlias rack1", true, false},
		"HostKeyAlias of another":               {plain, "rack1 " + wrong + "\n" + at + " " + key, "HostKeyAlias rack1", false, true},
		"GlobalKnownHostsFile":                  {plain, "", "GlobalKnownHostsFile /not/there " + write(at+" "+key), true, false},
		"KnownHostsCommand":                     {plain, "", `KnownHostsCommand /bin/echo %H "` + key + `"`, true, false},
		"accept-new":                            {plain, "", "StrictHostKeyChecking accept-new", true, false},
		"accept-new, changed":                   {plain, at + " " + wrong, "StrictHostKeyChecking accept-new", false, true},
		"ProxyCommand":                          {plain, at + " " + key, "ProxyCommand ssh -F " + jump + " -W %h:%p jump", true, false},
		"ProxyCommand of a shell":               {plain, at + " " + key, `ProxyCommand env X="a b" sh -c 'test "$X" = "a b" && ssh -F ` + jump + ` -W %h:%p jump'`, true, false},
		"ProxyCommand fails":                    {plain, at + " " + key, "ProxyCommand false", false, false},
		"authority of another kind of key":      {certified, "@cert-authority * " + ca, "", true, false},
		"authority of the address":              {certified, "@cert-authority " + atCertified + " " + ca, "", true, false},
		"authority of others":                   {certified, "@cert-authority *.example.com " + ca, "", false, false},
		"another authority, known host":         {certified, "@cert-authority * " + wrong + "\n" + atCertified + " " + ec, "", true, false},
		"another authority":                     {certified, "@cert-authority * " + wrong, "", false, false},
		"authority, no name in the certificate": {certified, "@cert-authority * " + ca, "HostKeyAlias other", false, false},
		"authority revoked":                     {certified, "@cert-authority * " + ca + "\n@revoked * " + ca, "", false, true},
		"authority, host without one":           {plain, "@cert-authority * " + ca + "\n" + at + " " + key, "", true, false},
		"authority, unknown host without one":   {plain, "@cert-authority * " + ca, "", false, false},
		"authority, new host without one":       {plain, "@cert-authority * " + ca, "StrictHostKeyChecking accept-new", true, false},
		"certificate beside the key":            {certified, atCertified + " " + ec, "IdentityFile " + file("certified"), true, false},
		"key without its certificate":           {certified, atCertified + " " + ec, "IdentityFile " + file("far"), false, false},
		"CertificateFile":                       {certified, atCertified + " " + ec, "IdentityFile " + file("far") + "\nCertificateFile " + file("elsewhere.pub"), true, false},
		"certificate in the agent":              {certified, atCertified + " " + ec, "IdentityAgent " + held + "\nIdentitiesOnly no\nIdentityFile none", true, false},
		"no key":                                {plain, at + " " + key, "IdentityFile none", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			connect := func(by func(config string) error) error {
				// Each has files of its own: it may add a host.
				identity := "IdentityFile " + c.to.Identity[0]
				if strings.Contains(c.config, "IdentityFile") {
					identity = ""
				}
				return by(write(fmt.Sprintf("%s\nHostName 127.0.0.1\nPort %d\nUser %s\n%s\nIdentitiesOnly yes\nUserKnownHostsFile %s\nGlobalKnownHostsFile /dev/null\n",
					c.config, c.to.Port, c.to.User, identity, write(c.known))))
			}
			ssh := connect(func(config string) error {
				out, err := exec.CommandContext(limit(t), "ssh", "-F", config, "-o", "BatchMode=yes", "host", "true").CombinedOutput()
				if err != nil {
					err = fmt.Errorf("%w: %s", err, out)
				}
				return err
			})
			ours := connect(func(config string) error {
				l, err := newAliases(config).login("host", Login{})
				must(t, err)
				return hostAt(t, l, newNetwork(false), SudoNo).Connect(limit(t))
			})
			if (ssh == nil) != c.works {
				t.Errorf("ssh says: %v", ssh)
			}
			if (ours == nil) != c.works {
				t.Errorf("etcdrill says: %v", ours)
			}
			var k *HostKeyError
			if changed := errors.As(ours, &k) && k.Changed; changed != c.changed {
				t.Errorf("changed %v: %v", changed, ours)
			}
		})
	}
}

// TestCertificates: an authority has another kind of key than the host, and the
// server lets in nothing but the user's certificate.
func TestCertificates(t *testing.T) {
	secret, err := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err)
	authority, err := ssh.NewSignerFromKey(secret)
	must(t, err)
	certify := func(kind uint32, key ssh.PublicKey, name string) *ssh.Certificate {
		c := &ssh.Certificate{Key: key, CertType: kind, ValidPrincipals: []string{name}, ValidBefore: ssh.CertTimeInfinity}
		must(t, c.SignCert(rand.Reader, authority))
		return c
	}
	s := newServer(t, func(s *server) {
		s.Allowed = certify(ssh.UserCert, s.Allowed, "root")
		s.Key, err = ssh.NewCertSigner(certify(ssh.HostCert, s.Key.PublicKey(), "127.0.0.1"), s.Key)
		must(t, err)
	})
	l := s.login()
	must(t, os.WriteFile(l.KnownHosts[0], []byte("@cert-authority * "+string(ssh.MarshalAuthorizedKey(authority.PublicKey()))), 0o600))
	connect := func() error { return hostAt(t, l, newNetwork(false), SudoNo).Connect(limit(t)) }
	if err := connect(); err == nil || !strings.Contains(err.Error(), "login refused") {
		t.Errorf("without a certificate: %v", err)
	}
	must(t, os.WriteFile(s.identity+"-cert.pub", ssh.MarshalAuthorizedKey(s.Allowed), 0o600))
	must(t, connect())
	s.Become(newKey(t)) // it has no certificate any more
	var k *HostKeyError
	if err := connect(); !errors.As(err, &k) || k.Changed {
		t.Errorf("an unknown host without a certificate: %v", err)
	}
}

func TestProxyCommand(t *testing.T) {
	bash, err := exec.LookPath("bash")
	if err != nil {
		lacking(t, "ssh", "no bash, which stands for nc")
	}
	t.Setenv("SHELL", bash)
	s := newServer(t)
	l := s.login()
	pid := filepath.Join(t.TempDir(), "pid")
	l.ProxyCommand = fmt.Sprintf("%s -c 'exec 3<>/dev/tcp/%s/%d; echo $$ >%s; cat <&3 & exec cat >&3'", bash, l.Address, l.Port, pid)
	l.Address = "host.invalid" // only the command knows the way
	l.HostKeyAlias = knownhosts.Normalize(s.Addr().String())
	h := hostAt(t, l, newNetwork(false), SudoNo)
	if got := run(t, h, "echo", "over there"); got != "over there\n" {
		t.Errorf("got %q", got)
	}
	process := drivertest.AwaitPID(t, testenv.Host{}, pid)
	h.Close()
	must(t, lab.Until(limit(t), "the command to end", func(context.Context) error {
		if err := syscall.Kill(process, 0); !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("process %d: %v", process, err)
		}
		return nil
	}))
	l.ProxyCommand = "sh -c 'echo no way there >&2; exit 1'"
	if err := hostAt(t, l, newNetwork(false), SudoNo).Connect(limit(t)); err == nil || !strings.Contains(err.Error(), "no way there") || !strings.Contains(err.Error(), l.ProxyCommand) {
		t.Errorf("got %v", err)
	}
}
