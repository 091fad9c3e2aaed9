package ssh

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/drill"
)

// format is how an inventory is written.
type format int

const (
	nativeYAML format = iota
	ansibleYAML
	ansibleINI
	sshConfig
)

// sayInternal says how to write the address under which the other hosts reach this one.
func (c HostConfig) sayInternal() string {
	switch c.from.format {
	case ansibleYAML, ansibleINI:
		return "set the IP that the other hosts use to reach it with the variable `ip`"
	case sshConfig:
		return fmt.Sprintf("set the IP that the other hosts use to reach it in an inventory such as\n  ssh-config: %s\n  hosts:\n    - {ssh: %s, internal: 192.168.56.11}", c.from.file, c.Name)
	}
	return "set the IP that the other hosts use to reach it with `internal`"
}

// origin is the inventory of a host, if it isn't a native one.
type origin struct {
	format format
	file   string
}

var (
	configLine = regexp.MustCompile(`(?i)^(host|match|include)(\s+|\s*=\s*)[^\s:=]`)
	plainHost  = regexp.MustCompile(`^([\w.-]+@)?[A-Za-z0-9][A-Za-z0-9_.-]*(\[[0-9A-Za-z:]+\][A-Za-z0-9_.-]*)*(:[0-9]+)?$`)
	hostVars   = regexp.MustCompile(`^[^\s=]*[^\s=:]\s+[A-Za-z_][A-Za-z0-9_]*=`)
)

// findFormat tells by its lines how an inventory is written. YAML may be that of Ansible, see isAnsible.
func findFormat(lines []string) format {
	hosts := 0
	for _, line := range lines {
		line = strings.TrimSpace(line)
		switch {
		case line == "" || line[0] == '#' || line[0] == ';':
		case section.MatchString(line), hostVars.MatchString(line) && !strings.EqualFold(line[:min(6, len(line))], "SetEnv"):
			return ansibleINI
		case configLine.MatchString(line):
			return sshConfig
		case plainHost.MatchString(line):
			hosts++
		default: // of ssh, settings for all hosts may come first
			if hosts > 0 || strings.Contains(line, ":") || strings.ContainsAny(line[:1], "-{[&") {
				return nativeYAML
			}
		}
	}
	if hosts > 0 { // a list of names
		return ansibleINI
	}
	return nativeYAML
}

// parseText reads an inventory in any form.
func parseText(file string, src []byte) (_ *Inventory, err error) {
	r := &reader{Reader: drill.NewReader(file, src), file: file}
	var entries []entry
	var a *aliases
	form := findFormat(r.Lines())
	switch form {
	case sshConfig:
		var done func() error
		entries, a, done = r.readSSHConfig(src)
		defer func() { err = errors.Join(err, done()) }()
	case ansibleINI:
		entries, a = newAnsible(r).readINI(), newAliases("")
	default:
		var config string
		entries, config = r.read()
		a = newAliases(config)
		if r.ansible {
			form = ansibleYAML
		}
	}
	return r.finish(entries, a, form)
}

// finish makes the inventory, unless a problem was found.
func (r *reader) finish(entries []entry, a *aliases, form format) (*Inventory, error) {
	if err := r.Err(); err != nil {
		return nil, err
	}
	inv := r.resolve(entries, a)
	if err := r.Err(); err != nil {
		return nil, err
	}
	inv.Notes = r.notes
	inv.Local = r.local
	for i := range inv.Hosts {
		if form != nativeYAML {
			inv.Hosts[i].from = origin{form, r.file}
		}
	}
	return inv, nil
}

// readSSHConfig takes the hosts that a configuration of ssh names, such as ~/.ssh/config or the output of
// `vagrant ssh-config`. Patterns name none. The caller calls done.
func (r *reader) readSSHConfig(src []byte) (entries []entry, a *aliases, done func() error) {
	done = func() error { return nil }
	config := r.absolute(r.file)
	text := strings.Join(r.Lines(), "\n")
	home, _ := os.UserHomeDir()
	if config == filepath.Join(home, ".ssh", "config") {
		config = "" // ssh adds the settings of the system
	} else if text != string(src) { // ssh reads no file as Windows saves it
		f, err := os.CreateTemp("", "etcdrill-ssh-*")
		if err == nil {
			_, err = f.WriteString(text)
			err = errors.Join(err, f.Close())
			config, done = f.Name(), func() error { return os.Remove(f.Name()) }
		}
		if err != nil {
			r.At(1, 1, err.Error())
			return nil, nil, done
		}
	}
	a = newAliases(config)
	files, err := a.parse()
	if err != nil {
		r.At(1, 1, err.Error())
		return nil, a, done
	}
	seen := map[string]bool{}
	for _, host := range files.hosts {
		if !seen[host.text] {
			entries = append(entries, entry{node: host.node(), given: map[string]bool{}, alias: host.text, config: HostConfig{Login: Login{Port: 22}, Sudo: SudoAuto}, other: true})
		}
		seen[host.text] = true
	}
	if len(entries) == 0 {
		r.At(1, 1, "this ssh config names no host: expected `Host NAME`")
	}
	return entries, a, done
}

// FormatInventory makes the text of an inventory from hosts as ssh takes them: [user@]host[:port], which may be
// an alias or an ssh:// URL.
func FormatInventory(hosts []string) ([]byte, error) {
	logins, err := parseJump(strings.Join(hosts, ","))
	if err != nil {
		return nil, err
	}
	text := []byte("hosts:\n")
	for _, l := range logins {
		text = fmt.Appendf(text, "  - {ssh: %q", l.Address)
		if l.User != "" {
			text = fmt.Appendf(text, ", user: %q", l.User)
		}
		if l.Port != 0 {
			text = fmt.Appendf(text, ", port: %d", l.Port)
		}
		if slices.ContainsFunc(logins, func(o Login) bool { return o.Address == l.Address && o.Port != l.Port }) {
			text = fmt.Appendf(text, ", name: \"%s-%d\"", l.Address, cmp.Or(l.Port, 22))
		}
		text = append(text, "}\n"...)
	}
	return text, nil
}

// Place tells a host from all others. The way is part of it, because two sites may use the same private addresses.
func (l Login) Place() string {
	if l.Machine != "" {
		return l.Machine
	}
	place := l.hostPort() + " " + l.ProxyCommand
	for _, jump := range l.Jump {
		place += " " + jump.hostPort()
	}
	return place
}
