package ssh

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/etcdrill/etcdrill/drivers/ssh/sshtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
)

// server is an ssh server in this process that ends with its test.
type server struct {
	*sshtest.Server
	t        testing.TB
	identity string // file with the key that it accepts
	bin      string // comes first in the PATH of its commands
}

func needLinux(t testing.TB) {
	t.Helper()
	testenv.NeedsLinux(t, "this machine plays a host")
}

// newServer starts a server that accepts one key.
func newServer(t testing.TB, change ...func(*server)) *server {
	t.Helper()
	needLinux(t)
	s := &server{t: t, identity: filepath.Join(t.TempDir(), "id"), bin: t.TempDir()}
	key, _ := newKeyFile(t, s.identity, "")
	s.Server = &sshtest.Server{Key: newKey(t), Allowed: key.PublicKey(), Env: []string{"PATH=" + s.bin + ":" + os.Getenv("PATH")}}
	for _, c := range change {
		c(s)
	}
	must(t, s.Start(""))
	t.Cleanup(func() { s.Close() })
	return s
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newKey(t testing.TB) ssh.Signer {
	t.Helper()
	s, _ := newKeyFile(t, "", "")
	return s
}

// newKeyFile makes a key, and a file of it where there is a name for one.
func newKeyFile(t testing.TB, file, passphrase string) (ssh.Signer, ed25519.PrivateKey) {
	t.Helper()
	s, private, err := sshtest.NewKey(file, passphrase)
	must(t, err)
	return s, private
}

// fake replaces a command of the server with a script.
func (s *server) fake(name, script string) {
	s.t.Helper()
	must(s.t, testenv.WriteProgram(filepath.Join(s.bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
}

func faking(name, script string) func(*server) { return func(s *server) { s.fake(name, script) } }

// login is how to log in there. The host is known.
func (s *server) login() Login {
	s.t.Helper()
	known := testenv.TempFile(s.t, "known_hosts", sshtest.KnownHost(s.Addr().String(), s.Key.PublicKey()))
	return Login{
		Address: "127.0.0.1", Port: s.Addr().Port, User: "root",
		Identity: []string{s.identity}, Agent: "none", KnownHosts: []string{known},
	}
}
