package ssh

import (
	"cmp"
	"fmt"
	"os/user"
	"slices"
	"strconv"
	"strings"
)

// resolve looks up what the entries refer to.
func (r *reader) resolve(entries []entry, a *aliases) *Inventory {
	inv := &Inventory{File: r.file}
	names, logins := map[string]bool{}, map[string]string{}
	roles := map[string][]string{}                        // by place
	errs := tryEach(entries, func(i int, e entry) error { // all at once: each alias may cost a process
		return e.login(&entries[i].config.Login, a)
	})
	for i, e := range entries {
		c := e.config
		if errs[i] != nil {
			r.Bad(e.node, "%s", errs[i])
			continue
		}
		c.Name = cmp.Or(c.Name, e.alias, c.Login.Address)
		if names[c.Name] {
			r.Bad(e.node, "%q is already the name of another host", c.Name)
		}
		key := c.Login.Place()
		by := logins[key]
		if by != "" && e.other {
			continue
		}
		isSecondRole := areOtherRoles(roles[key], e.groups)
		roles[key] = append(roles[key], e.groups...)
		if isSecondRole {
			if e.cluster && !slices.Contains(inv.Cluster, by) {
				inv.Cluster = append(inv.Cluster, by)
			}
			continue
		}
		if by != "" {
			r.Bad(e.node, "%s is already the host %q: two members on one host would fail together", c.Login.hostPort(), by)
		}
		names[c.Name] = true
		logins[key] = c.Name
		inv.Hosts = append(inv.Hosts, c)
		if e.cluster {
			inv.Cluster = append(inv.Cluster, c.Name)
		}
	}
	return inv
}

// login completes a login by what the user's ssh would do.
func (e entry) login(l *Login, a *aliases) error {
	if e.alias != "" {
		if err := e.useAlias(l, a); err != nil {
			return err
		}
	}
	if l.User == "" {
		me, err := user.Current()
		if err != nil {
			return fmt.Errorf("`user` is missing, and the user running etcdrill is unknown: %w", err)
		}
		l.User = me.Username
	}
	if e.given["jump"] {
		var err error
		if l.Jump, err = a.jumps(e.jump, 0); err != nil {
			return err
		}
		l.ProxyCommand = ""
	}
	if e.proxy != "" {
		l.Jump = nil
		l.ProxyCommand = strings.NewReplacer("%%", "%", "%h", l.Address, "%p", strconv.Itoa(l.Port), "%r", l.User).Replace(e.proxy)
	}
	l.AcceptNew = l.AcceptNew || e.acceptNew
	if e.isThisMachine(*l, a) {
		*l = newLocalLogin()
	}
	return nil
}

// useAlias keeps what the entry gives, and takes the rest from its alias.
func (e entry) useAlias(l *Login, a *aliases) error {
	var given Login
	if e.given["address"] {
		given.Address = l.Address
	}
	if e.given["port"] {
		given.Port = l.Port
	}
	if e.given["user"] {
		given.User = l.User
	}
	from, err := a.login(e.alias, given)
	if err != nil {
		return err
	}
	if e.given["identity"] {
		from.Identity = l.Identity
	}
	if e.given["known-hosts"] {
		from.KnownHosts = l.KnownHosts
	}
	*l = from
	return nil
}

// areOtherRoles tells that a machine has a second name for other groups. Two names in one group are a mistake that would hide a member.
func areOtherRoles(first, second []string) bool {
	overlap := slices.ContainsFunc(first, func(group string) bool { return slices.Contains(second, group) })
	return len(first) > 0 && len(second) > 0 && !overlap
}
