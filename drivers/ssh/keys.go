package ssh

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

// credentials are the keys we have, and a word on each for when none is taken.
type credentials struct {
	signers []ssh.Signer
	tried   []string
	agent   net.Conn
}

func (c *credentials) close() {
	if c.agent != nil {
		c.agent.Close()
	}
}

// collectKeys looks for keys: the identity files of the login first, or the usual
// ones when it names none, then the rest of what the agent holds. Servers
// count refused keys, so the likely ones come first, and certificates before
// their keys.
func collectKeys(l Login) *credentials {
	c := &credentials{}
	held := c.ask(l.Agent)
	files, usual := l.Identity, len(l.Identity) == 0
	if home, err := os.UserHomeDir(); usual && err == nil {
		for _, name := range []string{"id_ed25519", "id_ecdsa", "id_rsa"} {
			files = append(files, filepath.Join(home, ".ssh", name))
		}
	}
	used := map[string]bool{}
	add := func(s ssh.Signer, from string) {
		if id := string(s.PublicKey().Marshal()); !used[id] {
			used[id] = true
			c.signers = append(c.signers, s)
			c.tried = append(c.tried, fmt.Sprintf("%s (%s)", from, ssh.FingerprintSHA256(s.PublicKey())))
		}
	}
	var certificates []*ssh.Certificate
	read := func(file string) {
		certificate, err := readCertificate(file)
		if err != nil {
			c.tried = append(c.tried, err.Error())
			return
		}
		certificates = append(certificates, certificate)
	}
	for _, f := range l.Certificates {
		read(f)
	}
	certify := func(s ssh.Signer, from string) {
		for _, certificate := range certificates {
			if certified, err := ssh.NewCertSigner(certificate, s); err == nil { // else it is for another key
				add(certified, "certificate of "+from)
			}
		}
	}
	for _, f := range files {
		if _, err := os.Stat(f); f == "none" || usual && err != nil {
			continue
		}
		s, err := identity(f, held)
		if err != nil {
			c.tried = append(c.tried, err.Error())
			continue
		}
		beside := strings.TrimSuffix(f, ".pub") + "-cert.pub"
		if _, err := os.Stat(beside); err == nil {
			read(beside)
		}
		certify(s, f)
		add(s, f)
	}
	for _, s := range held {
		certify(s, "agent")
		if !l.Only {
			add(s, "agent")
		}
	}
	return c
}

func readCertificate(file string) (*ssh.Certificate, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	key, _, _, _, err := ssh.ParseAuthorizedKey(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	certificate, ok := key.(*ssh.Certificate)
	if !ok {
		return nil, fmt.Errorf("%s is a key, not a certificate", file)
	}
	return certificate, nil
}

// ask gets the keys of the agent.
func (c *credentials) ask(socket string) []ssh.Signer {
	if socket == "" {
		socket = os.Getenv("SSH_AUTH_SOCK")
	}
	if socket == "" || socket == "none" {
		c.tried = append(c.tried, "no agent")
		return nil
	}
	conn, err := net.Dial("unix", socket)
	if err == nil {
		c.agent = conn
		var held []ssh.Signer
		if held, err = agent.NewClient(conn).Signers(); err == nil {
			if len(held) == 0 {
				c.tried = append(c.tried, "the agent, which holds no key")
			}
			return held
		}
	}
	c.tried = append(c.tried, fmt.Sprintf("the agent: %v", err))
	return nil
}

// identity reads a file with a private key. One that is encrypted, or that
// holds the public half only, is used when the agent has the key: etcdrill
// never asks for a passphrase.
func identity(file string, held []ssh.Signer) (ssh.Signer, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	public, _, _, _, err := ssh.ParseAuthorizedKey(text)
	locked := false
	if err != nil {
		s, err := ssh.ParsePrivateKey(text)
		if err == nil {
			return s, nil
		}
		var missing *ssh.PassphraseMissingError
		if !errors.As(err, &missing) {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		locked = true
		if public = missing.PublicKey; public == nil {
			if text, err := os.ReadFile(file + ".pub"); err == nil {
				public, _, _, _, _ = ssh.ParseAuthorizedKey(text)
			}
		}
	}
	for _, s := range held {
		if public != nil && string(s.PublicKey().Marshal()) == string(public.Marshal()) {
			return s, nil
		}
	}
	if locked {
		return nil, fmt.Errorf("%s is encrypted and the agent does not hold it: run ssh-add %s", file, file)
	}
	return nil, fmt.Errorf("%s is a public key and the agent does not hold its private key: run ssh-add", file)
}
