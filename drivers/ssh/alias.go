package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// aliases answers what the user's ssh configuration says of a host. A library reads
// plain files. ssh itself is asked where the library could take a line for
// another: that costs a process for each alias.
type aliases struct {
	given string   // file named by the inventory, as with ssh -F
	files []string // in order of weight
	home  string
	parse func() (*configs, error) // once

	mu    sync.Mutex
	asked map[string]func() (settings, error) // by arguments of ssh
	slots chan struct{}                       // one token for each ssh that runs
}

// settings are the values of each keyword, in lower case. The first one weighs
// most.
type settings map[string][]string

func (s settings) get(key string) string {
	if v := s[key]; len(v) > 0 {
		return v[0]
	}
	return ""
}

func newAliases(file string) *aliases {
	home, _ := os.UserHomeDir()
	a := &aliases{given: file, files: []string{file}, home: home, asked: map[string]func() (settings, error){}, slots: make(chan struct{}, 2*runtime.NumCPU())}
	if file == "" {
		a.files = []string{filepath.Join(home, ".ssh", "config"), "/etc/ssh/ssh_config"}
	}
	a.parse = sync.OnceValues(a.read)
	return a
}

// deepest chain of jump hosts that name jump hosts, and of files that include
// files.
const deepest = 8

// login resolves one alias. A name that no file knows is an address. The
// address, port and user that are given win, as on the command line of ssh.
func (a *aliases) login(alias string, given Login) (Login, error) { return a.resolve(alias, given, 0) }

func (a *aliases) resolve(alias string, given Login, depth int) (Login, error) {
	say := func(err error) (Login, error) { return Login{}, fmt.Errorf("ssh alias %s: %w", alias, err) }
	if depth > deepest {
		return say(errors.New("its ProxyJump forms a loop"))
	}
	from, err := a.lookup(alias, given)
	if err != nil {
		return say(err)
	}
	me, err := user.Current()
	if err != nil {
		return say(err)
	}
	l := Login{
		Address:           cmp.Or(given.Address, strings.NewReplacer("%h", alias, "%n", alias, "%%", "%").Replace(from.get("hostname")), alias),
		Port:              given.Port,
		User:              cmp.Or(given.User, from.get("user"), me.Username),
		Only:              strings.EqualFold(from.get("identitiesonly"), "yes"),
		HostKeyAlias:      from.get("hostkeyalias"),
		KnownHostsCommand: from.get("knownhostscommand"),
	}
	if l.Port == 0 {
		p := cmp.Or(from.get("port"), "22")
		if l.Port, err = strconv.Atoi(p); err != nil || l.Port < 1 || l.Port > 65535 {
			return say(fmt.Errorf("its Port is %q: expected a number from 1 to 65535", p))
		}
	}
	host, _ := os.Hostname()
	short, _, _ := strings.Cut(host, ".")
	tokens := strings.NewReplacer("%%", "%", "%d", a.home, "%h", l.Address, "%i", me.Uid, "%k", cmp.Or(l.HostKeyAlias, alias), "%L", short, "%l", host,
		"%n", alias, "%p", strconv.Itoa(l.Port), "%r", l.User, "%u", me.Username)
	file := func(s string) string {
		if s = tokens.Replace(s); strings.Contains(s, "${") {
			s = os.Expand(s, os.Getenv)
		}
		return expandHome(s)
	}
	for _, id := range from["identityfile"] {
		l.Identity = append(l.Identity, file(id))
	}
	for _, c := range from["certificatefile"] {
		l.Certificates = append(l.Certificates, file(c))
	}
	for _, f := range splitPaths(from.get("userknownhostsfile")) {
		l.KnownHosts = append(l.KnownHosts, file(f))
	}
	l.GlobalKnownHosts = splitPaths(from.get("globalknownhostsfile"))
	switch strings.ToLower(from.get("stricthostkeychecking")) {
	case "no", "off", "false", "accept-new":
		l.AcceptNew = true
	}
	if agent := from.get("identityagent"); agent != "" && agent != "SSH_AUTH_SOCK" {
		if name, ok := strings.CutPrefix(agent, "$"); ok && !strings.HasPrefix(name, "{") {
			agent = os.Getenv(name)
		}
		if l.Agent = agent; agent != "none" {
			l.Agent = file(agent)
		}
	}
	if c := from.get("proxycommand"); c != "none" {
		l.ProxyCommand = tokens.Replace(c)
	}
	if l.ProxyCommand != "" && strings.EqualFold(from.get("proxyusefdpass"), "yes") {
		return say(errors.New("it uses ProxyUseFdpass, which etcdrill can't do: use a ProxyCommand that carries the connection itself"))
	}
	if j := from.get("proxyjump"); j != "" && j != "none" {
		if l.Jump, err = a.jumps(tokens.Replace(j), depth+1); err != nil {
			return say(err)
		}
	}
	return l, nil
}

// splitPaths takes a list of files apart. ssh -G prints them without quotes, so
// what does not begin like a path continues the name before it.
func splitPaths(list string) []string {
	var out []string
	for word := range strings.SplitSeq(list, " ") {
		switch {
		case word == "none":
			out = append(out, os.DevNull)
		case len(out) > 0 && !strings.ContainsAny(word[:min(1, len(word))], "/~$%"):
			out[len(out)-1] += " " + word
		case word != "":
			out = append(out, word)
		}
	}
	return out
}

// jumps resolves a list of jump hosts, [user@]host[:port] with commas between.
// How the first one is reached is up to its own configuration; each further
// one is reached through the one before.
func (a *aliases) jumps(text string, depth int) ([]Login, error) {
	hops, err := parseJump(text)
	if err != nil {
		return nil, err
	}
	var out []Login
	for i, hop := range hops {
		l, err := a.resolve(hop.Address, Login{User: hop.User, Port: hop.Port}, depth)
		if err != nil {
			return nil, err
		}
		if i == 0 {
			out = append(out, l.Jump...)
		} else {
			l.ProxyCommand = ""
		}
		l.Jump = nil
		out = append(out, l)
	}
	return out, nil
}

// parseJump takes such a list apart. What is not given is zero.
func parseJump(text string) ([]Login, error) {
	var out []Login
	for s := range strings.SplitSeq(text, ",") {
		l := Login{Address: strings.TrimPrefix(strings.TrimSpace(s), "ssh://")}
		if i := strings.LastIndexByte(l.Address, '@'); i >= 0 {
			l.User, l.Address = l.Address[:i], l.Address[i+1:]
		}
		if i := strings.LastIndexByte(l.Address, ':'); i >= 0 && (strings.Count(l.Address, ":") == 1 || strings.HasPrefix(l.Address, "[") && !strings.HasSuffix(l.Address, "]")) {
			p, err := strconv.Atoi(l.Address[i+1:])
			if err != nil || p < 1 || p > 65535 {
				return nil, fmt.Errorf("%q: expected a port from 1 to 65535 after the colon", s)
			}
			l.Port, l.Address = p, l.Address[:i]
		}
		l.Address = strings.TrimSuffix(strings.TrimPrefix(l.Address, "["), "]")
		if !validAddress.MatchString(l.Address) || l.User != "" && !validUser.MatchString(l.User) {
			return nil, fmt.Errorf("%q: expected [user@]host[:port]", s)
		}
		out = append(out, l)
	}
	return out, nil
}

// lookup returns what is configured for an alias.
func (a *aliases) lookup(alias string, given Login) (settings, error) {
	files, err := a.parse()
	if err != nil {
		return nil, err
	}
	if files.plain() {
		// Of these two the first one counts, and the library does not tell which it is.
		if s, err := files.lookup(alias); err != nil || s.get("proxycommand") == "" || s.get("proxyjump") == "" {
			return s, err
		}
	}
	if _, err := exec.LookPath("ssh"); err != nil {
		if files.oddHost != "" {
			return nil, fmt.Errorf("%s: only the ssh command understands this line, and there is none on this machine: install it, or give the inventory `address`, `user` and `port`", files.oddHost)
		}
		return files.lookup(alias)
	}
	argv := []string{"-G"}
	if a.given != "" {
		argv = append(argv, "-F", a.given)
	}
	if given.User != "" {
		argv = append(argv, "-l", given.User)
	}
	if given.Port != 0 {
		argv = append(argv, "-p", strconv.Itoa(given.Port))
	}
	if given.Address != "" {
		argv = append(argv, "-o", "HostName="+strings.ReplaceAll(given.Address, "%", "%%"))
	}
	argv = append(argv, "--", alias)
	key := fmt.Sprint(argv)
	a.mu.Lock()
	ask := a.asked[key]
	if ask == nil {
		ask = sync.OnceValues(func() (settings, error) { return a.ask(argv) })
		a.asked[key] = ask
	}
	a.mu.Unlock()
	return ask()
}

// ask lets ssh say what it would do.
func (a *aliases) ask(argv []string) (settings, error) {
	a.slots <- struct{}{}
	defer func() { <-a.slots }()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second) // Match exec may run anything
	defer cancel()
	cmd := exec.CommandContext(ctx, "ssh", argv...)
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	var exit *exec.ExitError
	switch {
	case ctx.Err() != nil:
		return nil, errors.New("ssh -G took too long: look at the commands behind Match exec")
	case errors.As(err, &exit):
		return nil, fmt.Errorf("ssh -G: %s", strings.TrimSpace(string(exit.Stderr)))
	case err != nil:
		return nil, fmt.Errorf("ssh -G: %w", err)
	}
	me, err := user.Current()
	if err != nil {
		return nil, err
	}
	s := settings{}
	for line := range strings.Lines(string(out)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch key {
		case "hostname", "userknownhostsfile", "identityagent": // tokens are replaced already
			value = strings.ReplaceAll(value, "%", "%%")
		case "identityfile", "certificatefile": // ssh does not look at $HOME
			if rest, ok := strings.CutPrefix(value, "~/"); ok {
				value = filepath.Join(strings.ReplaceAll(me.HomeDir, "%", "%%"), rest)
			}
		}
		s[key] = append(s[key], value)
	}
	s.dropDefaults(filepath.Join(me.HomeDir, ".ssh"))
	return s, nil
}

// dropDefaults removes what ssh says when nothing is configured.
func (s settings) dropDefaults(dir string) {
	s["identityfile"] = slices.DeleteFunc(s["identityfile"], func(f string) bool {
		_, err := os.Stat(f)
		return err != nil && usualKey.MatchString(strings.TrimPrefix(f, dir))
	})
	for key, usual := range map[string]string{
		"userknownhostsfile":   dir + "/known_hosts " + dir + "/known_hosts2",
		"globalknownhostsfile": "/etc/ssh/ssh_known_hosts /etc/ssh/ssh_known_hosts2",
	} {
		if s.get(key) == usual {
			delete(s, key)
		}
	}
}

var usualKey = regexp.MustCompile(`^/id_(dsa|rsa|xmss|(ecdsa|ed25519)(_sk)?)$`)
