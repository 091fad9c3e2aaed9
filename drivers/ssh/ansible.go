package ssh

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
	"github.com/google/shlex"

	"github.com/etcdrill/etcdrill/lab"
)

// word is a text with its place in the inventory, both counted from 1.
type word struct {
	text      string
	line, col int
}

// node is the word for what reads values of YAML.
func (w word) node() ast.Node {
	return &ast.StringNode{Token: &token.Token{Value: w.text, Position: &token.Position{Line: w.line, Column: w.col}}, Value: w.text}
}

// ansible is an inventory of Ansible, in one of its two forms.
type ansible struct {
	*reader
	hosts  []word // in the order of the file
	vars   map[string]map[string]word
	groups map[string]*ansibleGroup
}

type ansibleGroup struct {
	hosts   map[string]bool
	parents []string
	vars    map[string]word
	depth   int // the distance from the top: variables of a lower group count more
}

func newAnsible(r *reader) *ansible {
	a := &ansible{reader: r, vars: map[string]map[string]word{}, groups: map[string]*ansibleGroup{}}
	a.group("all")
	return a
}

// group returns a group, which is new if it has not been named before.
func (a *ansible) group(name string) *ansibleGroup {
	g := a.groups[name]
	if g == nil {
		g = &ansibleGroup{hosts: map[string]bool{}, vars: map[string]word{}}
		a.groups[name] = g
	}
	return g
}

// mostHosts limits what ranges can stand for.
const mostHosts = 1000

// addHosts adds the hosts of a pattern to a group, with their variables.
func (a *ansible) addHosts(pattern word, group string, vars map[string]word) {
	name, port := pattern.text, ""
	user, host, hasUser := strings.Cut(name, "@")
	if hasUser {
		name = host
	}
	if m := hostWithPort.FindStringSubmatch(name); m != nil {
		name, port = cmp.Or(m[1], m[2]), m[3]
	}
	names, err := expandRange(name)
	if err != nil {
		a.At(pattern.line, pattern.col, err.Error())
		return
	}
	for _, name := range names {
		if a.vars[name] == nil {
			if len(a.hosts) == mostHosts {
				a.At(pattern.line, pattern.col, fmt.Sprintf("expected at most %d hosts", mostHosts))
				return
			}
			a.hosts = append(a.hosts, word{name, pattern.line, pattern.col})
			a.vars[name] = map[string]word{}
		}
		if hasUser {
			a.vars[name]["ansible_user"] = word{user, pattern.line, pattern.col}
		}
		if port != "" {
			a.vars[name]["ansible_port"] = word{port, pattern.line, pattern.col}
		}
		maps.Copy(a.vars[name], vars)
		a.group(group).hosts[name] = true
	}
}

var (
	hostWithPort = regexp.MustCompile(`^(?:\[([0-9A-Fa-f:.]*::?[0-9A-Fa-f:.]*)\]|([^:]*(?:\[[^\]]*\][^:]*)*)):([0-9]+)$`)
	hostRange    = regexp.MustCompile(`\[([0-9]+|[A-Za-z]):([0-9]+|[A-Za-z])(?::([0-9]+))?\]`)
)

// expandRange lists the hosts of a pattern such as web[01:03].
func expandRange(pattern string) ([]string, error) {
	at := hostRange.FindStringSubmatchIndex(pattern)
	if at == nil {
		return []string{pattern}, nil
	}
	m := hostRange.FindStringSubmatch(pattern)
	step, _ := strconv.Atoi(cmp.Or(m[3], "1"))
	first, err := strconv.Atoi(m[1])
	last, lastErr := strconv.Atoi(m[2])
	letters := err != nil && lastErr != nil
	if letters {
		first, last = int(m[1][0]), int(m[2][0])
	}
	padded := strings.HasPrefix(m[1], "0") && len(m[1]) > 1
	if !letters && (err != nil || lastErr != nil) || first > last || step < 1 || padded && len(m[1]) != len(m[2]) {
		return nil, fmt.Errorf("%s: expected an ascending range, such as [01:12] or [a:c]", m[0])
	}
	rest, err := expandRange(pattern[at[1]:])
	if err != nil {
		return nil, err
	}
	if (last-first)/step >= mostHosts || (last-first)/step*len(rest) >= mostHosts {
		return nil, fmt.Errorf("%s: expected at most %d hosts", pattern, mostHosts)
	}
	var out []string
	for i := first; i <= last; i += step {
		text := strconv.Itoa(i)
		if letters {
			text = string(rune(i))
		} else if padded {
			text = fmt.Sprintf("%0*d", len(m[1]), i)
		}
		for _, end := range rest {
			out = append(out, pattern[:at[0]]+text+end)
		}
	}
	return out, nil
}

// findDepths finds the depth of all groups. Groups that go round in circles end somewhere.
func (a *ansible) findDepths() {
	for changed, round := true, 0; changed && round < len(a.groups); round++ {
		changed = false
		for _, g := range a.groups {
			for _, parent := range g.parents {
				if below := a.groups[parent].depth + 1; below > g.depth {
					g.depth, changed = below, true
				}
			}
		}
	}
}

// groupsOf lists the groups of a host, and those that contain them.
func (a *ansible) groupsOf(host string) []string {
	groups := []string{"all"}
	for name, g := range a.groups {
		if g.hosts[host] && name != "all" {
			groups = append(groups, name)
		}
	}
	for i := 0; i < len(groups); i++ {
		for _, parent := range a.groups[groups[i]].parents {
			if !slices.Contains(groups, parent) {
				groups = append(groups, parent)
			}
		}
	}
	return groups
}

// isOfCluster tells whether an inventory with a group etcd has a host there, or among the control planes that use it.
func (a *ansible) isOfCluster(host string) bool {
	return a.groups["etcd"] != nil && slices.ContainsFunc(a.groupsOf(host), func(group string) bool {
		return slices.Contains([]string{"etcd", "kube_control_plane", "kube-master"}, group)
	})
}

// varsOf merges the variables of a host and of its groups.
func (a *ansible) varsOf(host string) map[string]word {
	groups := a.groupsOf(host)
	slices.SortFunc(groups, func(x, y string) int {
		if x == "all" || y == "all" {
			return map[bool]int{true: -1, false: 1}[x == "all"]
		}
		return cmp.Or(a.groups[x].depth-a.groups[y].depth, strings.Compare(x, y))
	})
	out := map[string]word{"inventory_hostname": {text: host}}
	for _, name := range groups {
		maps.Copy(out, a.groups[name].vars)
	}
	maps.Copy(out, a.vars[host])
	return out
}

// entries are the hosts as the native inventory would have them. Ansible runs ssh, so names and addresses may be
// aliases of ~/.ssh/config.
func (a *ansible) entries() []entry {
	a.findDepths()
	var out []entry
	for _, host := range a.hosts {
		vars := a.varsOf(host.text)
		find := func(keys ...string) (word, bool) {
			for _, key := range keys {
				if value, ok := vars[key]; ok {
					return a.evaluate(value, vars), true
				}
			}
			return word{}, false
		}
		if c, _ := find("ansible_connection"); c.text == "local" {
			a.notes = append(a.notes, fmt.Sprintf("%s is left out: ansible_connection=local says that it is this machine", host.text))
			if a.groups["etcd"] == nil || a.isOfCluster(host.text) {
				a.local = append(a.local, host.text)
			}
			continue
		}
		if a.groups["etcd"] != nil && !a.isOfCluster(host.text) && hasLoginTemplate(vars) {
			a.notes = append(a.notes, host.text+" is left out: only Ansible can evaluate its variables")
			continue
		}
		e := entry{node: host.node(), given: map[string]bool{}, alias: host.text, cluster: a.isOfCluster(host.text), config: HostConfig{Login: Login{Port: 22}, Sudo: SudoAuto}}
		e.groups = slices.DeleteFunc(a.groupsOf(host.text), func(group string) bool { return !a.isRoleOf(group, host.text) })
		set := a.entryKeys(&e)
		set["name"](host.node())
		if address, ok := find("ansible_host", "ansible_ssh_host"); ok {
			e.alias = a.address(address.node())
		}
		for key, from := range map[string][]string{"port": {"ansible_port", "ansible_ssh_port"}, "user": {"ansible_user", "ansible_ssh_user"}, "internal": {"access_ip", "ip"},
			"identity": {"ansible_private_key_file", "ansible_ssh_private_key_file"}} {
			if value, ok := find(from...); ok {
				set[key](value.node())
			}
		}
		if become, ok := find("ansible_become"); ok {
			if set["sudo"](become.node()); e.config.Sudo == SudoNo { // the plays may say otherwise
				e.config.Sudo = SudoAuto
			}
		}
		for _, key := range []string{"ansible_ssh_common_args", "ansible_ssh_extra_args"} {
			if args, ok := find(key); ok {
				a.readArgs(args, &e, set)
			}
		}
		out = append(out, e)
	}
	if len(a.hosts) == 0 {
		a.At(1, 1, "expected at least one host")
	}
	return out
}

var reference = regexp.MustCompile(`\{\{ *([A-Za-z_][A-Za-z0-9_]*) *\}\}`)

// evaluate replaces the names of other variables.
func (a *ansible) evaluate(value word, vars map[string]word) word {
	value.text = replaceReferences(value.text, vars)
	if isTemplate(value.text) {
		a.At(value.line, value.col, fmt.Sprintf("%q: only Ansible can evaluate this. Use a literal value", value.text))
		value.text = "unknown"
	}
	return value
}

func replaceReferences(text string, vars map[string]word) string {
	for range 5 {
		text = reference.ReplaceAllStringFunc(text, func(s string) string {
			if other, ok := vars[reference.FindStringSubmatch(s)[1]]; ok && len(text) < 4096 {
				return other.text
			}
			return s
		})
	}
	return text
}

func isTemplate(text string) bool {
	return strings.Contains(text, "{{") || strings.Contains(text, "{%")
}

func isLoginVariable(key string) bool {
	name, isAnsible := strings.CutPrefix(key, "ansible_")
	if !isAnsible {
		return key == "ip" || key == "access_ip"
	}
	ofLogin := []string{"host", "port", "user", "private_key_file", "become", "common_args", "extra_args"}
	return slices.Contains(ofLogin, strings.TrimPrefix(name, "ssh_"))
}

func hasLoginTemplate(vars map[string]word) bool {
	for key, value := range vars {
		if isLoginVariable(key) && isTemplate(replaceReferences(value.text, vars)) {
			return true
		}
	}
	return false
}

// isRoleOf tells whether a group says what a host is for. Members of etcd's subgroups have one role.
func (a *ansible) isRoleOf(group, host string) bool {
	switch group {
	case "etcd":
		return true
	case "all", "ungrouped":
		return false
	}
	return a.groups[group].hosts[host]
}

// readArgs reads arguments of ssh. Those that say nothing about where a host is and who may log in are ignored.
func (a *ansible) readArgs(args word, e *entry, set map[string]func(ast.Node)) {
	words, err := shlex.Split(args.text)
	if err != nil {
		a.At(args.line, args.col, fmt.Sprintf("%q: %s", args.text, err))
		return
	}
	for i := 0; i < len(words); i++ {
		flag := words[i]
		if len(flag) < 2 || flag[0] != '-' || !strings.ContainsRune("JiolpF", rune(flag[1])) {
			continue
		}
		value := flag[2:]
		if value == "" && i+1 < len(words) {
			i++
			value = words[i]
		}
		key := map[byte]string{'J': "proxyjump", 'i': "identityfile", 'l': "user", 'p': "port", 'F': "-F"}[flag[1]]
		if flag[1] == 'o' {
			at := strings.IndexAny(value, "= \t")
			if at < 0 {
				continue
			}
			key, value = strings.ToLower(value[:at]), strings.Trim(value[at:], "= \t")
		}
		node := word{value, args.line, args.col}.node()
		switch key {
		case "proxyjump":
			set["jump"](node)
		case "proxycommand":
			e.proxy = value
		case "identityfile":
			set["identity"](node)
		case "user", "port":
			set[key](node)
		case "userknownhostsfile":
			set["known-hosts"](node)
		case "stricthostkeychecking":
			e.acceptNew = slices.Contains([]string{"no", "off", "accept-new"}, strings.ToLower(value))
		case "-F", "hostname", "hostkeyalias":
			a.At(args.line, args.col, fmt.Sprintf("etcdrill can't use %s of these arguments. Put it in ~/.ssh/config", key))
		}
	}
}

// noteOthers says which files of variables are not read, if they are about logins.
func (a *ansible) noteOthers() {
	var files []string
	for _, dir := range []string{"group_vars", "host_vars"} {
		seen := 0
		filepath.WalkDir(filepath.Join(filepath.Dir(a.file), dir), func(file string, d fs.DirEntry, err error) error {
			if err != nil || seen == mostHosts {
				return fs.SkipAll // there are none, or too many
			}
			if !d.Type().IsRegular() {
				return nil
			}
			seen++
			data, err := os.ReadFile(file)
			if err == nil && (bytes.Contains(data, []byte("ansible_")) || bytes.HasPrefix(data, []byte("$ANSIBLE_VAULT"))) {
				files = append(files, file)
			}
			return nil
		})
	}
	if len(files) > 0 {
		a.notes = append(a.notes, fmt.Sprintf("etcdrill doesn't read %s. If hosts can't be reached, write their ansible_ variables into %s", lab.JoinFirst(files, 3), a.file))
	}
}
