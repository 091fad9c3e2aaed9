package ssh

import (
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// Inventory is the list of hosts that labs may be made on.
type Inventory struct {
	File  string
	Hosts []HostConfig // in the order of the file, with different names
	Notes []string     // what it leaves out, for people
	// Cluster names the hosts of Ansible's group etcd, and those of Kubespray's control planes. It is empty
	// without such a group.
	Cluster []string
	// Local names the hosts with ansible_connection=local that may have a member. They are not among Hosts.
	Local []string
}

// HostConfig is one of them, with how to log in. It holds no secret.
type HostConfig struct {
	Name     string            `json:"name"` // for people; in a lab it is m1, m2, …
	Login    Login             `json:"login"`
	Internal string            `json:"internal,omitempty"` // under which the others reach it, where that is not Login.Address
	Labels   map[string]string `json:"labels,omitempty"`
	Faults   []string          `json:"faults,omitempty"` // what may befall it; empty: everything
	Power    Power             `json:"power"`
	Sudo     Sudo              `json:"sudo"`

	from origin
}

// Login says how to log in somewhere.
type Login struct {
	Address           string   `json:"address"` // name or IP
	Port              int      `json:"port"`
	User              string   `json:"user"`
	Identity          []string `json:"identity,omitempty"`          // files with private keys; none: the usual ones of the user
	Certificates      []string `json:"certificates,omitempty"`      // files with certificates, beside KEY-cert.pub next to each key
	Only              bool     `json:"only,omitempty"`              // of the agent's keys, only those of Identity and Certificates
	Agent             string   `json:"agent,omitempty"`             // socket, or "none"; empty: $SSH_AUTH_SOCK
	KnownHosts        []string `json:"knownHosts,omitempty"`        // files; none: the usual ones. The first is added to
	GlobalKnownHosts  []string `json:"globalKnownHosts,omitempty"`  // files that are only read; none: those of the system
	KnownHostsCommand string   `json:"knownHostsCommand,omitempty"` // prints more lines of known_hosts
	HostKeyAlias      string   `json:"hostKeyAlias,omitempty"`      // what the host is called there; empty: its address and port
	AcceptNew         bool     `json:"acceptNew,omitempty"`         // accept the key of a host that is not known
	Jump              []Login  `json:"jump,omitempty"`              // hosts on the way, the first one is next to us
	ProxyCommand      string   `json:"proxyCommand,omitempty"`      // for the user's shell; its input and output are the connection

	// Machine is set for a host that etcdrill itself runs on. It is its host name, because records travel to other machines.
	Machine string `json:"machine,omitempty"`
}

// String is user@address:port.
func (l Login) String() string {
	if l.Machine != "" {
		return l.Machine
	}

	return l.User + "@" + l.hostPort()
}

func (l Login) hostPort() string { return net.JoinHostPort(l.Address, strconv.Itoa(l.Port)) }

// Power holds the commands, run on this machine, that switch a host off and
// on. Both are empty where the inventory does not say.
type Power struct {
	Off []string `json:"off,omitempty"`
	On  []string `json:"on,omitempty"`
}

// Sudo says whether commands go through sudo.
type Sudo string

// The three answers. SudoAuto: where the user is not root.
const (
	SudoAuto Sudo = "auto"
	SudoYes  Sudo = "true"
	SudoNo   Sudo = "false"
)

// Allows tells whether the inventory lets a fault befall the host.
func (c HostConfig) Allows(fault string) bool {
	return len(c.Faults) == 0 || slices.Contains(c.Faults, fault)
}

// Host finds a host by its name.
func (i *Inventory) Host(name string) (HostConfig, error) {
	var names []string
	for _, c := range i.Hosts {
		if c.Name == name {
			return c, nil
		}
		names = append(names, c.Name)
	}
	return HostConfig{}, fmt.Errorf("%s: no host %q%s: it has %s", i.File, name, drill.SuggestWord(name, names), strings.Join(names, ", "))
}

// ReadInventory reads an inventory file:
//
//	ssh-config: FILE                # where aliases are looked up, as ssh -F; ~/.ssh/config and the system's when absent
//	defaults: {user: root, port: 22, identity: ~/.ssh/lab, jump: bastion, sudo: auto, …}
//	hosts:
//	  - address: 10.0.0.11          # name or IP to log in at
//	    internal: 192.168.1.11      # under which the other hosts reach it; address when absent
//	    name: rack1                 # address when absent
//	    labels: {zone: a}
//	    faults: [crash, cut]        # all when absent
//	    power: {off: [virsh, destroy, rack1], on: [virsh, start, rack1]}
//	  - ssh: rack2                  # an alias of ~/.ssh/config; what is given here beside it wins
//	  - rack3                       # the same, short
//
// It may also be an inventory of Ansible, as INI or YAML, a configuration of ssh, or a list of names.
//
// The error is a lab.Problems with everything that is wrong.
func ReadInventory(file string) (*Inventory, error) {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return readAnsibleDirectory(file)
	}
	src, err := lab.ReadInput(file, lab.MaxYAML)
	if err != nil {
		return nil, lab.KeyErrorf("{inventory}: %w", err)
	}
	return ParseInventory(file, src)
}

// ParseInventory is ReadInventory with the text at hand. Relative paths in it
// are relative to file's directory.
func ParseInventory(file string, src []byte) (*Inventory, error) {
	return drill.ReadForgiving(src, func(src []byte) (*Inventory, error) { return parseText(file, src) })
}

// entry is one host as written, before aliases are looked up.
type entry struct {
	groups []string // of Ansible

	node   ast.Node // to blame
	given  map[string]bool
	alias  string
	jump   string
	config HostConfig

	proxy     string // ProxyCommand
	acceptNew bool   // accept the key of a host that is not known
	cluster   bool   // see Inventory.Cluster
	other     bool   // it may be another name of a host before it
}

type reader struct {
	*drill.Reader
	file    string
	ansible bool     // it is YAML of Ansible
	notes   []string // see Inventory
	local   []string // see Inventory
}

// read is the part of reading an inventory that looks at its text alone.
func (r *reader) read() (entries []entry, config string) {
	root := r.Root("inventory")
	if root == nil {
		return nil, ""
	}
	if r.ansible = isAnsible(root); r.ansible {
		return newAnsible(r).readYAML(root), ""
	}
	defaults := entry{config: HostConfig{Login: Login{Port: 22}, Sudo: SudoAuto}, given: map[string]bool{}}
	var hosts ast.Node
	r.keys(root, map[string]func(ast.Node){
		"ssh-config": func(n ast.Node) { config = r.path(n) },
		"defaults": func(n ast.Node) {
			table := r.entryKeys(&defaults)
			for _, own := range []string{"name", "address", "internal", "ssh"} {
				delete(table, own)
			}
			r.keys(n, table)
		},
		"hosts": func(n ast.Node) { hosts = n },
	})
	if hosts == nil {
		r.Bad(root, "%q is missing: expected a list of hosts", "hosts")
		return nil, config
	}
	items, ok := r.Items(hosts, "expected a list")
	if ok && len(items) == 0 {
		r.Bad(hosts, "hosts: expected at least one")
	}
	for _, n := range items {
		entries = append(entries, r.entry(n, defaults))
	}
	return entries, config
}

// keys hands the values of a mapping to the readers of their keys.
func (r *reader) keys(n ast.Node, table map[string]func(ast.Node)) {
	entries, _ := r.Pairs(n, "expected keys with values: "+strings.Join(slices.Sorted(maps.Keys(table)), ", "))
	seen := map[string]bool{}
	for _, kv := range entries {
		key := drill.KeyOf(kv)
		if seen[key] {
			r.Bad(kv.Key, "%q is given twice", key)
			continue
		}
		seen[key] = true
		read, ok := table[key]
		if !ok {
			r.Bad(kv.Key, "unknown key %q%s", key, drill.ListChoices(key, slices.Sorted(maps.Keys(table))))
			continue
		}
		read(kv.Value)
	}
}

// text reads one value that is not empty.
func (r *reader) text(n ast.Node) string {
	s, ok := r.Scalar(n)
	if !ok {
		return ""
	}
	if s = strings.TrimSpace(s); s == "" {
		r.Bad(n, "expected a value, got nothing")
	}
	return s
}

// texts reads a list, or one value that stands for a list of one.
func (r *reader) texts(n ast.Node) []string {
	s, ok := n.(*ast.SequenceNode)
	if !ok {
		return []string{r.text(n)}
	}
	var out []string
	for _, i := range s.Values {
		out = append(out, r.text(i))
	}
	return out
}

// path reads a file name: ~ is the user's home, and what is relative lies
// beside the inventory.
func (r *reader) path(n ast.Node) string { return r.absolute(r.text(n)) }

func (r *reader) absolute(s string) string {
	if s = expandHome(s); s != "" && !filepath.IsAbs(s) {
		if abs, err := filepath.Abs(filepath.Join(filepath.Dir(r.file), s)); err == nil {
			return abs
		}
	}
	return s
}

func expandHome(s string) string {
	if rest, ok := strings.CutPrefix(s, "~/"); ok {
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, rest)
		}
	}
	return s
}

var (
	validName    = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.:-]*$`)
	validAddress = regexp.MustCompile(`^[A-Za-z0-9:][A-Za-z0-9_.:%-]*$`)
	validUser    = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.@\\-]*\$?$`)
	validFault   = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
)

func (r *reader) match(n ast.Node, want *regexp.Regexp, what string) string {
	s := r.text(n)
	if s != "" && !want.MatchString(s) {
		r.Bad(n, "%q: expected %s", s, what)
	}
	return s
}

// address reads a host name or an IP. Only IPv6 has several colons.
func (r *reader) address(n ast.Node) string {
	s := r.match(n, validAddress, "a host name or an IP, without a port")
	if host, port, found := strings.Cut(s, ":"); found && !strings.Contains(port, ":") && validAddress.MatchString(s) {
		r.Bad(n, "%q: expected %s alone. The ssh port has its own key: `port: %s`", s, host, port)
	}
	return s
}

// entryKeys is the table of all that can be said of a host.
func (r *reader) entryKeys(e *entry) map[string]func(ast.Node) {
	c := &e.config
	table := map[string]func(ast.Node){
		"name":     func(n ast.Node) { c.Name = r.match(n, validName, "letters, digits, dots and dashes") },
		"address":  func(n ast.Node) { c.Login.Address = r.address(n) },
		"internal": func(n ast.Node) { c.Internal = r.address(n) },
		"ssh":      func(n ast.Node) { e.alias = r.match(n, validAddress, "an alias from ~/.ssh/config") },
		"user":     func(n ast.Node) { c.Login.User = r.match(n, validUser, "a user name") },
		"port":     func(n ast.Node) { c.Login.Port = r.port(n) },
		"identity": func(n ast.Node) {
			c.Login.Identity = nil
			for _, s := range r.texts(n) {
				c.Login.Identity = append(c.Login.Identity, r.absolute(s))
			}
		},
		"known-hosts": func(n ast.Node) { c.Login.KnownHosts = []string{r.path(n)} },
		"jump": func(n ast.Node) {
			e.jump = r.text(n)
			if _, err := parseJump(e.jump); e.jump != "" && err != nil {
				r.Bad(n, "jump: %s", err)
			}
		},
		"labels": func(n ast.Node) { c.Labels = r.labels(n) },
		"faults": func(n ast.Node) {
			c.Faults = nil
			items, _ := r.Words(n, "expected a list")
			for _, i := range items {
				c.Faults = append(c.Faults, r.match(i, validFault, "the name of a fault, such as crash"))
			}
		},
		"power": func(n ast.Node) {
			c.Power = Power{}
			r.keys(n, map[string]func(ast.Node){
				"off": func(n ast.Node) { c.Power.Off = r.argv(n) },
				"on":  func(n ast.Node) { c.Power.On = r.argv(n) },
			})
			if (c.Power.Off == nil) != (c.Power.On == nil) {
				r.Bad(n, "power: expected both `off` and `on`: what is switched off must come back")
			}
		},
		"sudo": func(n ast.Node) {
			text := r.text(n)
			c.Sudo = Sudo(strings.ToLower(text))
			if yes, err := drill.ParseYesNo(text); err == nil {
				c.Sudo = Sudo(strconv.FormatBool(yes))
			} else if text != "" && c.Sudo != SudoAuto {
				r.Bad(n, "sudo: %q: expected true, false or auto (where the user is not root)", text)
			}
		},
	}
	for key, read := range table {
		table[key] = func(n ast.Node) { e.given[key] = true; read(n) }
	}
	return table
}

func (r *reader) port(n ast.Node) int {
	s := r.text(n)
	p, err := strconv.Atoi(s)
	if s != "" && (err != nil || p < 1 || p > 65535) {
		r.Bad(n, "port: %q: expected a number from 1 to 65535", s)
	}
	return p
}

func (r *reader) argv(n ast.Node) []string {
	items, ok := r.Items(n, "expected a list")
	if ok && len(items) == 0 {
		r.Bad(n, "expected a command, as a list of arguments")
	}
	var out []string
	for _, i := range items {
		out = append(out, r.text(i))
	}
	return out
}

func (r *reader) labels(n ast.Node) map[string]string {
	out := map[string]string{}
	entries, _ := r.Pairs(n, "labels: expected names with values")
	for _, kv := range entries {
		if _, twice := out[drill.KeyOf(kv)]; twice {
			r.Bad(kv.Key, "%q is given twice", drill.KeyOf(kv))
		}
		out[drill.KeyOf(kv)] = r.text(kv.Value)
	}
	return out
}

// entry reads one host: an alias, or keys.
func (r *reader) entry(n ast.Node, defaults entry) entry {
	e := defaults
	e.node, e.given = n, map[string]bool{}
	switch n.(type) {
	case *ast.MappingNode, *ast.MappingValueNode:
		r.keys(n, r.entryKeys(&e))
		if !e.given["ssh"] && !e.given["address"] {
			r.Bad(n, "a host needs `address`, or `ssh` with an alias from ~/.ssh/config")
		}
	default:
		e.alias = r.match(n, validAddress, "an alias from ~/.ssh/config, or keys with values")
	}
	for key := range defaults.given {
		e.given[key] = true
	}
	return e
}
