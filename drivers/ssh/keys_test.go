package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/etcdrill/etcdrill/drivers/internal/proxy"
	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func TestHostKeys(t *testing.T) {
	dir := t.TempDir()
	s := newServer(t)
	addr, shown := s.Addr().String(), ssh.FingerprintSHA256(s.Key.PublicKey())
	other := newKey(t)
	connect := func(acceptNew bool, known string) error {
		t.Helper()
		l := s.login()
		l.KnownHosts = []string{known}
		return hostAt(t, l, newNetwork(acceptNew), SudoNo).Connect(limit(t))
	}
	line := func(k ssh.Signer) string { return knownhosts.Line([]string{addr}, k.PublicKey()) }

	t.Run("unknown", func(t *testing.T) {
		for _, f := range []string{filepath.Join(dir, "none"), testenv.TempFile(t, "empty", "")} {
			err := connect(false, f)
			var k *HostKeyError
			if !errors.As(err, &k) || k.Changed || !strings.Contains(err.Error(), shown) || !strings.Contains(err.Error(), addr) || !strings.Contains(err.Error(), "--accept-new-host-keys") {
				t.Errorf("got %v", err)
			}
		}
		if _, err := os.Stat(filepath.Join(dir, "none")); err == nil {
			t.Error("a file was made")
		}
	})
	t.Run("changed", func(t *testing.T) {
		f := testenv.TempFile(t, "changed", "# mine\n\n"+line(other)+"\n")
		before, _ := os.ReadFile(f)
		for _, acceptNew := range []bool{false, true} {
			err := connect(acceptNew, f)
			var k *HostKeyError
			if !errors.As(err, &k) || !k.Changed || !strings.Contains(err.Error(), "CHANGED") || !strings.Contains(err.Error(), f+":3") ||
				!strings.Contains(err.Error(), shown) || !strings.Contains(err.Error(), ssh.FingerprintSHA256(other.PublicKey())) || !strings.Contains(err.Error(), addr) {
				t.Errorf("accept new %v: got %v", acceptNew, err)
			}
		}
		if after, _ := os.ReadFile(f); !bytes.Equal(before, after) {
			t.Errorf("the file was changed: %s", after)
		}
	})
	t.Run("changed to another kind", func(t *testing.T) {
		rsa := "ssh-rsa AAAAB3NzaC1yc2EAAAADAQABAAABAQC7vbqajDw4o6gJy8UtmIbkcpnkO3Kwc4qsEnSZp/TR+fQi62F79RHWmwKOtFmwteURgLbj7D/WGuNLGOfa/2vse3G2eHnHl5CB8ruRX9fBl/KgwCVr2JaEuUm66bBQeP5XeBotdR4cvX38uPYivCDdPjJ1QWPdspTBKcxeFbccDw=="
		_, _, _, _, err := ssh.ParseAuthorizedKey([]byte(rsa))
		if err != nil {
			rsa = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBEmKSENjQEezOmxkZMy7opKgwFB9nkt5YRrYMjNuG5N87uRgg6CLrbo5wAdT/y6v0mKV0U2w0WZ2YB/++Tpockg="
		}
		f := testenv.TempFile(t, "kind", "# mine\n"+knownhosts.Normalize(addr)+" "+rsa+"\n")
		err = connect(true, f)
		var k *HostKeyError
		if !errors.As(err, &k) || !k.Changed || !strings.Contains(err.Error(), "CHANGED") || !strings.Contains(err.Error(), f+":2") {
			t.Errorf("got %v", err)
		}
	})
	t.Run("revoked", func(t *testing.T) {
		f := testenv.TempFile(t, "revoked", "@revoked * "+strings.SplitN(line(s.Key), " ", 2)[1]+"\n")
		err := connect(true, f)
		var k *HostKeyError
		if !errors.As(err, &k) || !k.Changed || !strings.Contains(err.Error(), f+":1") {
			t.Errorf("got %v", err)
		}
	})
	t.Run("one of several", func(t *testing.T) {
		must(t, connect(false, testenv.TempFile(t, "several", line(other)+"\n"+line(s.Key)+"\n")))
	})
	t.Run("accepted", func(t *testing.T) {
		f := filepath.Join(dir, "new", "known_hosts")
		must(t, connect(true, f))
		must(t, connect(false, f))
		must(t, connect(true, f))
		text, err := os.ReadFile(f)
		must(t, err)
		if string(text) != line(s.Key)+"\n" {
			t.Errorf("written: %q", text)
		}
		if info, _ := os.Stat(f); info.Mode().Perm() != 0o600 {
			t.Errorf("mode %v", info.Mode())
		}
		f = testenv.TempFile(t, "no newline", "# the end")
		must(t, connect(true, f))
		if text, _ := os.ReadFile(f); string(text) != "# the end\n"+line(s.Key)+"\n" {
			t.Errorf("written: %q", text)
		}
	})
	t.Run("unreadable", func(t *testing.T) {
		f := testenv.TempFile(t, "broken", "\nhost ssh-ed25519 not-base64\n")
		if err := connect(true, f); err == nil || !strings.Contains(err.Error(), f) || !strings.Contains(err.Error(), "line 2") {
			t.Errorf("got %v", err)
		}
	})
}

// newAgent serves an agent that holds the keys.
func newAgent(t *testing.T, keys ...any) string {
	t.Helper()
	ring := agent.NewKeyring()
	for _, k := range keys {
		must(t, ring.Add(agent.AddedKey{PrivateKey: k}))
	}
	dir, err := os.MkdirTemp("", "agent") // a socket's name has to be short
	must(t, err)
	socket := filepath.Join(dir, "s")
	l, err := net.Listen("unix", socket)
	must(t, err)
	t.Cleanup(func() {
		l.Close()
		os.RemoveAll(dir)
	})
	go func() { _ = proxy.Serve(l, func(c net.Conn) { _ = agent.ServeAgent(ring, c) }) }()
	return socket
}

func TestKeys(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("HOME", dir)
	file, locked, wrong := filepath.Join(dir, "id"), filepath.Join(dir, "locked"), filepath.Join(dir, "wrong")
	key, private := newKeyFile(t, file, "")
	lockedKey, lockedPrivate := newKeyFile(t, locked, "secret")
	newKeyFile(t, wrong, "")
	public := file + ".pub"
	must(t, os.WriteFile(public, ssh.MarshalAuthorizedKey(key.PublicKey()), 0o600))
	_, otherPrivate := newKeyFile(t, "", "")

	forKey := newServer(t, func(s *server) { s.Allowed = key.PublicKey() })
	forLocked := newServer(t, func(s *server) { s.Allowed = lockedKey.PublicKey() })
	connect := func(s *server, change func(*Login)) error {
		t.Helper()
		l := s.login()
		l.Identity = nil
		change(&l)
		return hostAt(t, l, newNetwork(false), SudoNo).Connect(limit(t))
	}
	held := newAgent(t, otherPrivate, private, lockedPrivate)
	t.Setenv("SSH_AUTH_SOCK", held)

	for name, c := range map[string]struct {
		server *server
		login  func(*Login)
		says   []string // empty: it works
	}{
		"agent":                       {forKey, func(l *Login) { l.Agent = "" }, nil},
		"agent by name":               {forKey, func(l *Login) { l.Agent = held }, nil},
		"file":                        {forKey, func(l *Login) { l.Identity = []string{file} }, nil},
		"second file":                 {forKey, func(l *Login) { l.Identity = []string{wrong, file} }, nil},
		"public half, agent has it":   {forKey, func(l *Login) { l.Identity, l.Agent, l.Only = []string{public}, "", true }, nil},
		"public half, agent lacks it": {forKey, func(l *Login) { l.Identity = []string{public} }, []string{public, "ssh-add"}},
		"encrypted, agent has it":     {forLocked, func(l *Login) { l.Identity, l.Agent, l.Only = []string{locked}, "", true }, nil},
		"encrypted, agent lacks it":   {forLocked, func(l *Login) { l.Identity = []string{locked} }, []string{locked, "encrypted", "ssh-add " + locked}},
		"not all of the agent's":      {forKey, func(l *Login) { l.Identity, l.Agent, l.Only = []string{wrong}, "", true }, []string{"login refused", wrong}},
		"refused":                     {forKey, func(l *Login) { l.Identity = []string{wrong} }, []string{"login refused", wrong, "SHA256:", "authorized_keys", "root@127.0.0.1"}},
		"no such file":                {forKey, func(l *Login) { l.Identity = []string{wrong + "er"} }, []string{wrong + "er", "no such file"}},
		"no key at all":               {forKey, func(l *Login) {}, []string{"login refused", "no agent"}},
		"no agent there":              {forKey, func(l *Login) { l.Agent = filepath.Join(dir, "nobody") }, []string{"nobody"}},
	} {
		t.Run(name, func(t *testing.T) {
			err := connect(c.server, c.login)
			if c.says == nil {
				must(t, err)
				return
			}
			ruletest.Phrases(t)("the refusal", err, "m1 (vm-a)", c.says...)
		})
	}

	t.Run("the usual file", func(t *testing.T) {
		must(t, os.Mkdir(filepath.Join(dir, ".ssh"), 0o700))
		must(t, os.Rename(file, filepath.Join(dir, ".ssh", "id_ed25519")))
		must(t, connect(forKey, func(*Login) {}))
	})
}

// TestHostKeyChangesInMidDrill: a host that shows another key on reconnection
// gets no command. The error says what to do, and the drill is stopped. Other
// hosts of the lab still work.
func TestHostKeyChangesInMidDrill(t *testing.T) {
	s, jump, good := newServer(t), newServer(t), newServer(t)
	n := newNetwork(true)
	direct, other := hostAt(t, s.login(), n, SudoNo), hostAt(t, good.login(), n, SudoNo)
	far := good.login()
	far.Jump = []Login{jump.login()}
	behind := hostAt(t, far, n, SudoNo)
	for _, c := range []struct {
		name   string
		host   *Host
		server *server
		known  string
	}{
		{"host", direct, s, direct.config.Login.KnownHosts[0]},
		{"jump host", behind, jump, far.Jump[0].KnownHosts[0]},
	} {
		t.Run(c.name, func(t *testing.T) {
			hosts := []*Host{other, c.host}
			for _, h := range hosts {
				run(t, h, "true")
			}
			halted := make(chan error, 1)
			go func() { halted <- waitForDistrust(hosts)(limit(t)) }()
			was := c.server.Key
			c.server.Become(newKey(t)) // another machine answers at its address
			defer c.server.Become(was)
			c.server.Cut()
			before, _ := os.ReadFile(c.known)
			file := filepath.Join(c.host.Dir(), "touched")
			err := lab.Until(limit(t), "the connection to be lost", func(ctx context.Context) error {
				_, err := c.host.Run(ctx, lab.Cmd{Argv: []string{"touch", file}})
				if key := (*HostKeyError)(nil); errors.As(err, &key) {
					return nil
				}
				os.Remove(file) // over the old connection still
				return fmt.Errorf("got %v", err)
			})
			must(t, err)
			_, err = c.host.Run(limit(t), lab.Cmd{Argv: []string{"touch", file}})
			for _, err := range []error{err, <-halted} {
				ruletest.Phrases(t)("the refusal", err, "m1 (vm-a): ", "CHANGED", c.known+":1", "ssh-keygen -f "+c.known+" -R",
					c.server.Addr().String())
			}
			if _, err := os.Stat(file); err == nil {
				t.Error("a command ran")
			}
			if after, _ := os.ReadFile(c.known); !bytes.Equal(before, after) {
				t.Errorf("known_hosts was changed: %s", after)
			}
			run(t, other, "true")
		})
	}
}
