package ssh

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/etcdrill/etcdrill/lab"
)

// trust decides whether a host is the one it was. Its files are read for every
// connection: the user may mend them while we run.
type trust struct {
	acceptNew bool
	adding    *sync.Mutex // one at a time adds a line
}

// HostKeyError says that a host could not prove its identity.
type HostKeyError struct {
	Changed bool // it is known, and shows another key; never accepted
	what    string
}

// Error names the host, the key, and file and line of what is known of it.
func (e *HostKeyError) Error() string { return e.what }

// known is what known_hosts files say of one host.
type known struct {
	trust
	login Login
	name  string // of the host in these files
	files []string
	keys  []knownKey
}

// knownKey is a line of known_hosts.
type knownKey struct {
	file   string
	line   int
	marker string // "cert-authority", "revoked" or empty
	key    ssh.PublicKey
	// other is set if the line is for the same address with ssh's own port. As with
	// ssh, it can confirm a key, but not refuse one.
	other bool
}

// open reads the known_hosts files of a login. The first file is the one that
// new hosts are added to.
func (t trust) open(l Login) (*known, error) {
	k := &known{trust: t, login: l, name: l.HostKeyAlias, files: l.KnownHosts}
	if k.name == "" {
		k.name = strings.ToLower(knownhosts.Normalize(l.hostPort()))
	}
	if len(k.files) == 0 {
		home, err := os.UserHomeDir()
		if err != nil {
			return nil, fmt.Errorf("known hosts: %w: give `known-hosts` in the inventory", err)
		}
		k.files = []string{filepath.Join(home, ".ssh", "known_hosts"), filepath.Join(home, ".ssh", "known_hosts2")}
	}
	if global := l.GlobalKnownHosts; len(global) > 0 {
		k.files = slices.Concat(k.files, global)
	} else {
		k.files = slices.Concat(k.files, []string{"/etc/ssh/ssh_known_hosts", "/etc/ssh/ssh_known_hosts2"})
	}
	for _, f := range k.files {
		text, err := os.ReadFile(f)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = k.read(f, string(text))
		}
		if err != nil {
			return nil, fmt.Errorf("known hosts: %w", err)
		}
	}
	return k, k.ask("ORDER", nil)
}

// read takes the lines that are for the host. It skips lines that it can't read,
// as ssh does, unless it can't read any.
func (k *known) read(file, text string) error {
	var broken error
	readable := false
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		marker, hosts, key, _, _, err := ssh.ParseKnownHosts([]byte(line))
		if err != nil {
			broken = cmp.Or(broken, fmt.Errorf("%s: line %d: %w", file, i+1, err))
			continue
		}
		readable = true
		found := knownKey{file: file, line: i + 1, marker: marker, key: key}
		if !matchHost(hosts, k.name) {
			if k.login.HostKeyAlias != "" || !matchHost(hosts, strings.ToLower(k.login.Address)) {
				continue
			}
			found.other = true
		}
		k.keys = append(k.keys, found)
	}
	if readable {
		return nil
	}
	return broken
}

// ask adds what KnownHostsCommand prints. ssh runs it twice: before it knows the
// key of the host, and with the key.
func (k *known) ask(reason string, key ssh.PublicKey) error {
	kind, print, text := "NONE", "NONE", "NONE"
	if key != nil {
		kind, print, text = key.Type(), ssh.FingerprintSHA256(key), base64.StdEncoding.EncodeToString(key.Marshal())
	}
	tokens := strings.NewReplacer("%H", k.name, "%I", reason, "%t", kind, "%f", print, "%K", text)
	var argv []string
	for _, word := range words.FindAllString(k.login.KnownHostsCommand, -1) {
		argv = append(argv, tokens.Replace(strings.Trim(word, `"'`)))
	}
	if len(argv) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, argv[0], argv[1:]...).Output()
	if err != nil {
		return fmt.Errorf("KnownHostsCommand %s: %w", lab.Quote(argv), err)
	}
	return k.read("KnownHostsCommand", string(out))
}

var words = regexp.MustCompile(`"[^"]*"|'[^']*'|\S+`)

// matchHost tells whether a list of patterns is for a host.
func matchHost(patterns []string, name string) bool {
	matched := false
	for _, p := range patterns {
		if hash, ok := strings.CutPrefix(p, "|1|"); ok {
			salt, sum, _ := strings.Cut(hash, "|")
			key, _ := base64.StdEncoding.DecodeString(salt)
			mac := hmac.New(sha1.New, key)
			mac.Write([]byte(name))
			matched = matched || base64.StdEncoding.EncodeToString(mac.Sum(nil)) == sum
			continue
		}
		p, not := strings.CutPrefix(p, "!")
		if matchPattern(p, name) {
			if not {
				return false
			}
			matched = true
		}
	}
	return matched
}

// matchPattern is for patterns in which * is any text and ? any character.
func matchPattern(pattern, name string) bool {
	if !strings.ContainsAny(pattern, "*?") {
		return strings.EqualFold(pattern, name)
	}
	exp := strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern))
	return regexp.MustCompile("(?i)^" + exp + "$").MatchString(name)
}

// kinds are the kinds of key to ask a host for, the best first: certificates if
// an authority is known, then the kinds that are known of the host, since it may
// have more than one.
func (k *known) kinds() []string {
	rank := func(kind string) int {
		certificate := strings.Contains(kind, "-cert-")
		if strings.HasPrefix(kind, "rsa-sha2-") {
			kind = ssh.KeyAlgoRSA
		}
		switch {
		case certificate && slices.ContainsFunc(k.keys, func(l knownKey) bool { return l.marker == "cert-authority" }):
			return 0
		case slices.ContainsFunc(k.keys, func(l knownKey) bool { return l.marker == "" && l.key.Type() == kind }):
			return 1
		case !certificate:
			return 2
		}
		return 3
	}
	all := append(ssh.SupportedAlgorithms().HostKeys, ssh.InsecureAlgorithms().HostKeys...)
	slices.SortStableFunc(all, func(a, b string) int { return rank(a) - rank(b) })
	return all
}

// check looks at the key that a host shows. It is an ssh.HostKeyCallback.
func (k *known) check(_ string, _ net.Addr, shown ssh.PublicKey) error {
	if err := k.ask("HOSTNAME", shown); err != nil {
		return err
	}
	host, key := k.login.hostPort(), shown
	what, hint := key.Type()+" "+ssh.FingerprintSHA256(key), ""
	certificate, certified := shown.(*ssh.Certificate)
	if certified {
		key = certificate.Key
	}
	var others []knownKey
	for _, l := range k.keys {
		same := isSameKey(l.key, key)
		signer := certified && isSameKey(l.key, certificate.SignatureKey)
		switch {
		case l.marker == "revoked" && (same || signer):
			return &HostKeyError{true, fmt.Sprintf("%s presents the host key %s, which %s:%d revokes: ask its owner", host, what, l.file, l.line)}
		case l.marker == "" && !l.other && !same:
			others = append(others, l)
		}
	}
	for _, l := range k.keys {
		switch {
		case l.marker == "" && isSameKey(l.key, key):
			return nil
		case l.marker == "cert-authority" && certified && isSameKey(l.key, certificate.SignatureKey):
			err := k.checkCertificate(certificate)
			if err == nil {
				return nil
			}
			hint = fmt.Sprintf(" Its certificate does not help: %v.", err)
		}
	}
	switch {
	case len(others) > 0:
		return k.newChangedKeyError(what, others)
	case !k.acceptNew && !k.login.AcceptNew:
		return &HostKeyError{false, fmt.Sprintf("%s is not known: it presents the host key %s, and none of %s has a key for it.%s "+
			"Compare it with the host's own, then log in once with ssh, or use --accept-new-host-keys", host, what, strings.Join(k.files, ", "), hint)}
	}
	return k.write(k.files[0], k.name, key)
}

func isSameKey(a, b ssh.PublicKey) bool { return bytes.Equal(a.Marshal(), b.Marshal()) }

// checkCertificate looks at all but who signed it.
func (k *known) checkCertificate(c *ssh.Certificate) error {
	if c.CertType != ssh.HostCert {
		return errors.New("it is not a host certificate")
	}
	return (&ssh.CertChecker{}).CheckCert(strings.ToLower(cmp.Or(k.login.HostKeyAlias, k.login.Address)), c)
}

// newChangedKeyError is the error for a host that shows another key than it had.
func (k *known) newChangedKeyError(shown string, want []knownKey) *HostKeyError {
	var keys []string
	for _, l := range want {
		keys = append(keys, fmt.Sprintf("%s %s (%s:%d)", l.key.Type(), ssh.FingerprintSHA256(l.key), l.file, l.line))
	}
	host := k.login.hostPort()
	return &HostKeyError{true, fmt.Sprintf("the host key of %s has CHANGED: it presents %s, expected %s. "+
		"Either the host was reinstalled or another one answers in its place: ask its owner, and only then remove that line (%s)",
		host, shown, strings.Join(keys, " or "), lab.Quote([]string{"ssh-keygen", "-f", want[0].file, "-R", k.name}))}
}

// write adds the key of a host that was not known.
func (t trust) write(file, host string, key ssh.PublicKey) error {
	t.adding.Lock()
	defer t.adding.Unlock()
	say := func(err error) error { return fmt.Errorf("accept the host key of %s: %w", host, err) }
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return say(err)
	}
	f, err := os.OpenFile(file, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return say(err)
	}
	defer f.Close()
	line := host + " " + string(ssh.MarshalAuthorizedKey(key))
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
		last := make([]byte, 1)
		if _, err := f.ReadAt(last, info.Size()-1); err == nil && last[0] != '\n' {
			line = "\n" + line
		}
	}
	if _, err := f.WriteString(line); err != nil {
		return say(err)
	}
	return nil
}
