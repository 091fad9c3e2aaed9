package ssh

import (
	"errors"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/drill"
)

func me(t *testing.T) string {
	t.Helper()
	u, err := user.Current()
	must(t, err)
	return u.Username
}

func TestInventory(t *testing.T) {
	home, dir := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	file := filepath.Join(dir, "hosts.yaml")
	if _, err := ParseInventory(file, []byte("ssh-config: config\nhosts: [rack3]")); err == nil || !strings.Contains(err.Error(), filepath.Join(dir, "config")) {
		t.Errorf("a configuration that is not there: %v", err)
	}
	must(t, os.WriteFile(filepath.Join(dir, "config"), []byte("Host rack3\n  HostName 10.0.0.3\n  User someone\n  Port 24\n  UserKnownHostsFile /ssh/k1 /ssh/k2\nHost inner\n  HostName 10.9.9.9\n"), 0o600))
	got, err := ParseInventory(file, []byte(`
# machines of the lab
ssh-config: config
defaults:
  identity: ~/.ssh/lab
  labels: {site: north}
hosts:
  - address: 10.0.0.11
    user: root
    name: rack1
    internal: 192.168.1.11
    port: 2222
    faults: [crash, power-off]
    power:
      off: [virsh, destroy, "rack 1"]
      on: [virsh, start, "rack 1"]
  - address: rack2.example.com
    user: admin
    identity: [keys/a, /keys/b]
    known-hosts: known
    labels: {zone: b}
    jump: ops@bastion:2200,inner
    sudo: true
  - rack3
  - {ssh: rack3, name: again, port: 23}
  - address: "fd00::1"
`))
	must(t, err)
	lab3 := Login{Address: "10.0.0.3", Port: 24, User: "someone", Identity: []string{home + "/.ssh/lab"}, KnownHosts: []string{"/ssh/k1", "/ssh/k2"}}
	again := lab3
	again.Port = 23
	north := map[string]string{"site": "north"}
	want := []HostConfig{
		{Name: "rack1", Login: Login{Address: "10.0.0.11", Port: 2222, User: "root", Identity: []string{home + "/.ssh/lab"}}, Internal: "192.168.1.11", Labels: north,
			Faults: []string{"crash", "power-off"}, Power: Power{Off: []string{"virsh", "destroy", "rack 1"}, On: []string{"virsh", "start", "rack 1"}}, Sudo: SudoAuto},
		{Name: "rack2.example.com", Login: Login{Address: "rack2.example.com", Port: 22, User: "admin", Identity: []string{dir + "/keys/a", "/keys/b"}, KnownHosts: []string{dir + "/known"},
			Jump: []Login{{Address: "bastion", Port: 2200, User: "ops"}, {Address: "10.9.9.9", Port: 22, User: me(t)}}}, Labels: map[string]string{"zone": "b"}, Sudo: SudoYes},
		{Name: "rack3", Login: lab3, Labels: north, Sudo: SudoAuto},
		{Name: "again", Login: again, Labels: north, Sudo: SudoAuto},
		{Name: "fd00::1", Login: Login{Address: "fd00::1", Port: 22, User: me(t), Identity: []string{home + "/.ssh/lab"}}, Labels: north, Sudo: SudoAuto},
	}
	for i, m := range got.Hosts {
		if i >= len(want) || !reflect.DeepEqual(m, want[i]) {
			t.Errorf("host %d:\n got %+v\nwant %+v", i+1, m, want[min(i, len(want)-1)])
		}
	}
	if len(got.Hosts) != len(want) {
		t.Errorf("%d hosts, want %d", len(got.Hosts), len(want))
	}
	if s := want[4].Login.String(); s != me(t)+"@[fd00::1]:22" {
		t.Errorf("got %s", s)
	}
	if m := want[0]; !m.Allows("crash") || m.Allows("cut") || !want[1].Allows("cut") {
		t.Error("allowed faults are mixed up")
	}
	if _, err := got.Host("rack"); err == nil || !strings.Contains(err.Error(), `did you mean "rack`) || !strings.Contains(err.Error(), file) {
		t.Errorf("got %v", err)
	}
}

// TestInventoryProblems: everything that is wrong is said at once, with its
// place.
func TestInventoryProblems(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	text := `
defaults:
  sudo: maybe
  adress: 1.2.3.4
  port: 70000
hosts:
  - name: "a b"
    address: ok
    address: twice
    port: ssh
    power: {off: [x]}
    faults: crash, cut
    labels: [a]
  - user: nobody
  - address: "http://x"
    jump: "a:b"
    sudo:
    identity: {a: b}
  - [1]
  - address: *anchor
more: true
`
	want := map[string]string{
		"3:9":   `sudo: "maybe": expected true, false or auto`,
		"4:3":   `unknown key "adress"`,
		"5:9":   `port: "70000": expected a number from 1 to 65535`,
		"7:11":  `"a b": expected letters`,
		"9:5":   `"address" is given twice`,
		"10:11": `port: "ssh"`,
		"11:13": "expected both",
		"12:13": "expected a list",
		"13:13": "labels: expected names with values",
		"14:5":  "a host needs `address`",
		"15:14": `"http://x": expected a host name`,
		"16:11": "after the colon",
		"17:10": "expected a value, got nothing",
		"18:16": "expected a single value",
		"19:5":  "expected a single value",
		"20:14": "there is no anchor &anchor before it",
		"21:1":  `unknown key "more": expected one of defaults, hosts, ssh-config`,
	}
	_, err := ParseInventory("hosts.yaml", []byte(text))
	var problems drill.Problems
	if !errors.As(err, &problems) {
		t.Fatalf("got %v", err)
	}
	line := 0
	for _, p := range problems {
		at := strings.Join(strings.SplitN(p.String(), ":", 4)[1:3], ":")
		if w, ok := want[at]; !ok || !strings.Contains(p.What, w) {
			t.Errorf("%s: %s: not expected, want %q", at, p.What, w)
		}
		delete(want, at)
		if p.Line < line {
			t.Errorf("line %d after line %d", p.Line, line)
		}
		line = p.Line
	}
	for at, w := range want {
		t.Errorf("%s: missing: %s", at, w)
	}
	for text, want := range map[string]string{
		"":                                       "expected one inventory, found 0",
		"hosts: [":                               "no valid YAML",
		"hosts: []":                              "expected at least one",
		"defaults: {}":                           `"hosts" is missing`,
		"- a":                                    "expected keys with values",
		"hosts: [a]\n---\nhosts: [b]":            "found 2 documents",
		"hosts: [a, a]":                          "name of another host",
		"hosts: [{address: \"10.0.0.1:2222\"}]":  "hosts.yaml:1:19: \"10.0.0.1:2222\": expected 10.0.0.1 alone. The ssh port has its own key: `port: 2222`",
		"hosts: [{address: a, internal: b:1}]":   "expected b alone",
		"hosts: " + strings.Repeat("[", 100_000): "too deep: expected at most 100",
		"hosts: [" + strings.Repeat("a,", 1<<20): "too large: expected at most 1MiB",
		"hosts: [{address: a}, {address: a, name: b}]": `a:22 is already the host "a"`,
	} {
		if _, err := ParseInventory("hosts.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), "hosts.yaml:") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
	if _, err := ReadInventory("/not/there"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

// An inventory means the same however an editor, a web page or a hand writes it.
func TestInventoryAsPeopleTypeIt(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	const plain = "hosts:\n  - address: 10.0.0.1\n    user: root\n    sudo: true\n    faults: [crash]\n  - address: fe80::1\n    user: root\n    sudo: true\n    faults: [crash]\n"
	want, err := ParseInventory("hosts.yaml", []byte(plain))
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string][]string{
		"Windows line ends": {"\n", "\r\n"}, "byte order mark": {"hosts", "\ufeffhosts"}, "yes": {"true", "Yes"}, "on": {"true", "on"}, "one word": {"[crash]", "crash"},
		"no-break spaces": {"    user: ", "\u00a0\u00a0\u00a0\u00a0user:\u00a0"}, "bullets": {"  - ", "  • "}, "curly quotes": {"root", "“root”"},
		"aliases": {"  - address: 10.0.0.1\n    user: root\n    sudo: true\n    faults: [crash]\n", "  - &common\n    address: 10.0.0.1\n    user: root\n    sudo: true\n    faults: [crash]\n", "fe80::1\n    user: root\n    sudo: true\n    faults: [crash]\n", "fe80::1\n    <<: *common\n"},
	} {
		text := strings.NewReplacer(change...).Replace(plain)
		if got, err := ParseInventory("hosts.yaml", []byte(text)); err != nil || text == plain || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v, want %+v\n%s", name, got, err, want, text)
		}
	}
}

// withSSH runs a test with the ssh command and without it.
func withSSH(t *testing.T, test func(t *testing.T)) {
	t.Run("ssh", func(t *testing.T) {
		needSSH(t)
		test(t)
	})
	t.Run("no ssh", func(t *testing.T) {
		t.Setenv("PATH", t.TempDir())
		test(t)
	})
}

func needSSH(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("ssh"); err != nil {
		lacking(t, "ssh", "no ssh on this machine")
	}
}

// aliasesIn reads a configuration with the text.
func aliasesIn(t *testing.T, text string) *aliases {
	t.Helper()
	return newAliases(testenv.TempFile(t, "config", text))
}

func TestAliases(t *testing.T) {
	u, err := user.Current()
	must(t, err)
	home := u.HomeDir // ssh does not look at $HOME
	t.Setenv("HOME", home)
	t.Setenv("KEYS", "/keys")
	more := testenv.TempFile(t, "more.conf", "Host inc\n  HostName 10.0.0.2\n  User included\n")
	text := `
Include ` + more + `
Host plain short
  HostName 10.0.0.1
  User root
  Port 2222
  IdentityFile ~/.ssh/%h-%r
  IdentityFile "${KEYS}/b"
  CertificateFile ~/.ssh/%r-cert.pub
  IdentitiesOnly yes
  IdentityAgent ~/agent.sock
  UserKnownHostsFile ~/.ssh/known /dev/null
  GlobalKnownHostsFile /var/lib/sss/pubconf/known_hosts
  HostKeyAlias rack
  KnownHostsCommand /usr/bin/sss_ssh_knownhosts %H
  StrictHostKeyChecking accept-new
Host sub
  HostName %h.example.com
Host behind
  HostName 10.0.0.9
  ProxyJump ops@gate:2200,plain
Host gate
  User ignored
  ProxyJump short
Host round
  ProxyJump about
Host about
  ProxyJump round
Host command
  ProxyCommand nc -X 5 %h %p | cat
Host over
  ProxyJump command,sub
Host direct
  ProxyJump none
  ProxyCommand none
Host noagent
  IdentityAgent none
  IdentityFile none
Host *
  User everybody
Match all
  Port 22
`
	plain := Login{Address: "10.0.0.1", Port: 2222, User: "root", Identity: []string{home + "/.ssh/10.0.0.1-root", "/keys/b"}, Certificates: []string{home + "/.ssh/root-cert.pub"}, Only: true, Agent: home + "/agent.sock",
		KnownHosts: []string{home + "/.ssh/known", "/dev/null"}, GlobalKnownHosts: []string{"/var/lib/sss/pubconf/known_hosts"}, KnownHostsCommand: "/usr/bin/sss_ssh_knownhosts %H", HostKeyAlias: "rack", AcceptNew: true}
	other := plain
	other.Address, other.Port, other.User = "fe80::1%eth0", 23, "me"
	other.Identity, other.Certificates = []string{home + "/.ssh/fe80::1%eth0-me", "/keys/b"}, []string{home + "/.ssh/me-cert.pub"}
	command := Login{Address: "command", Port: 22, User: "everybody", ProxyCommand: "nc -X 5 command 22 | cat"}
	sub := Login{Address: "sub.example.com", Port: 22, User: "everybody"}
	withSSH(t, func(t *testing.T) {
		a := aliasesIn(t, text)
		for alias, want := range map[string]Login{
			"plain": plain,
			"short": plain,
			"inc":   {Address: "10.0.0.2", Port: 22, User: "included"},
			"sub":   sub,
			"behind": {Address: "10.0.0.9", Port: 22, User: "everybody", Jump: []Login{
				plain, {Address: "gate", Port: 2200, User: "ops"}, plain}},
			"command": command,
			"over":    {Address: "over", Port: 22, User: "everybody", Jump: []Login{command, sub}},
			"direct":  {Address: "direct", Port: 22, User: "everybody"},
			"noagent": {Address: "noagent", Port: 22, User: "everybody", Agent: "none", Identity: []string{"none"}},
			"nobody":  {Address: "nobody", Port: 22, User: "everybody"},
		} {
			got, err := a.login(alias, Login{})
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s:\n got %#v, %v\nwant %#v", alias, got, err, want)
			}
		}
		if got, err := a.login("plain", Login{Address: "fe80::1%eth0", Port: 23, User: "me"}); err != nil || !reflect.DeepEqual(got, other) {
			t.Errorf("with what the inventory says:\n got %#v, %v\nwant %#v", got, err, other)
		}
		if _, err := a.login("round", Login{}); err == nil || !strings.Contains(err.Error(), "forms a loop") || !strings.Contains(err.Error(), "ssh alias round") {
			t.Errorf("got %v", err)
		}
		if _, err := aliasesIn(t, "Port many\n").login("x", Login{}); err == nil || !strings.Contains(err.Error(), "many") || !strings.Contains(err.Error(), "ssh alias x") {
			t.Errorf("a wrong port: %v", err)
		}
		if _, err := newAliases(filepath.Join(t.TempDir(), "none")).login("x", Login{}); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("a configuration that was named and is not there: %v", err)
		}
		self := filepath.Join(t.TempDir(), "self")
		must(t, os.WriteFile(self, []byte("Include "+self+"\n"), 0o600))
		if _, err := newAliases(self).login("plain", Login{}); err == nil {
			t.Error("a file that includes itself")
		}
	})
}

// TestAliasesAsSSH: an alias means what ssh takes it for. Without ssh, a line that
// etcdrill can't read is an error, never another address.
func TestAliasesAsSSH(t *testing.T) {
	more := testenv.TempFile(t, "more.conf", "Match host far,near\n  Port 2200\n")
	for name, c := range map[string]struct {
		config string
		line   string // that needs ssh
		want   Login
	}{
		"quotes":            {"Host \"far\" near\n  HostName 10.0.0.7\n", "config:1", Login{Address: "10.0.0.7", Port: 22}},
		"tabs":              {"Port 23\nHost\tnear\tfar # it's here\n\tHostName\t10.0.0.7\n", "config:2", Login{Address: "10.0.0.7", Port: 23}},
		"match":             {"Match originalhost far exec \"test -e " + more + "\"\n  HostName 10.0.0.7\n", "config:1", Login{Address: "10.0.0.7", Port: 22}},
		"include":           {"Host *\n  Include " + more + "\n", "more.conf:1", Login{Address: "far", Port: 2200}},
		"command of all":    {"Match exec true\n  ProxyCommand /usr/bin/sss_ssh_knownhostsproxy -p %p %h\n", "config:1", Login{Address: "far", Port: 22, ProxyCommand: "/usr/bin/sss_ssh_knownhostsproxy -p 22 far"}},
		"paths with blanks": {"UserKnownHostsFile \"/my files/a\" /b\nMatch exec true\n", "config:2", Login{Address: "far", Port: 22, KnownHosts: []string{"/my files/a", "/b"}}},
	} {
		t.Run(name, func(t *testing.T) {
			c.want.User = me(t)
			t.Run("ssh", func(t *testing.T) {
				needSSH(t)
				got, err := aliasesIn(t, c.config).login("far", Login{})
				got.Identity = nil // those that this machine has
				if err != nil || !reflect.DeepEqual(got, c.want) {
					t.Errorf("\n got %#v, %v\nwant %#v", got, err, c.want)
				}
			})
			t.Run("no ssh", func(t *testing.T) {
				t.Setenv("PATH", t.TempDir())
				if got, err := aliasesIn(t, c.config).login("far", Login{}); err == nil || !strings.Contains(err.Error(), c.line) || !strings.Contains(err.Error(), "install") {
					t.Errorf("got %v, %v", got, err)
				}
			})
		})
	}
}

// Of ProxyCommand and ProxyJump the first one counts, also if it is "none".
func TestFirstProxy(t *testing.T) {
	needSSH(t)
	for config, jumps := range map[string]int{"ProxyCommand none\nProxyJump gate\n": 0, "ProxyJump gate\nProxyCommand none\n": 1} {
		if got, err := aliasesIn(t, "Host far\n"+config).login("far", Login{}); err != nil || len(got.Jump) != jumps || got.ProxyCommand != "" {
			t.Errorf("%q: got %#v, %v", config, got, err)
		}
	}
}

// FuzzInventory: whatever the text, there is either an inventory that holds
// together or a problem with a place in the text.
func FuzzInventory(f *testing.F) {
	for _, s := range []string{
		"hosts: [a]", "hosts:\n  - address: 10.0.0.1\n    port: 22\n", "defaults: {user: root, jump: \"a@b:1,[::1]:2\"}\nhosts: [{ssh: x, labels: {a: b}}]",
		"hosts: [{address: a, power: {off: [a], on: [b]}, faults: [crash], sudo: true}]", "hosts: &a [*a]", "hosts: !x y", "a: [", "hosts: |\n  x", "? a\n: b", "{{", "hosts: [{address: a, identity: [~/x, y]}]",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		r := &reader{Reader: drill.NewReader("hosts.yaml", src), file: "hosts.yaml"}
		entries, _ := r.read() // aliases are not looked up: they may name any file
		var problems drill.Problems
		errors.As(r.Err(), &problems)
		if len(problems) == 0 && len(entries) == 0 {
			t.Fatal("neither hosts nor problems")
		}
		for _, p := range problems {
			if p.Line < 1 || p.Col < 0 || p.What == "" || p.String() == "" {
				t.Fatalf("no place: %+v", p)
			}
		}
		if len(problems) > 0 {
			return
		}
		for _, e := range entries {
			m := e.config
			if m.Login.Address == "" && e.alias == "" || m.Login.Port < 1 || m.Login.Port > 65535 || m.Sudo == "" || (m.Power.Off == nil) != (m.Power.On == nil) {
				t.Fatalf("let through: %+v", e)
			}
			for _, id := range m.Login.Identity {
				if !filepath.IsAbs(id) && !strings.HasPrefix(id, "~") {
					t.Fatalf("relative path: %q", id)
				}
			}
		}
	})
}
