package model

import (
	"cmp"
	"maps"
	"slices"
)

// access has the users and roles, except root.
type access struct {
	enabled bool
	users   map[string]map[string]bool  // their roles
	roles   map[string]map[Range]string // what they may do: read, write or both
}

func (a *access) refusals(r Request) (out []Refusal) {
	roles, hasUser := a.users[r.User]
	ranges, hasRole := a.roles[r.Role]
	switch {
	case r.Verb == UserAdd && hasUser:
		return []Refusal{UserExists}
	case r.Verb == RoleAdd && hasRole:
		return []Refusal{RoleExists}
	case r.Verb == UserAdd || r.Verb == RoleAdd:
	case r.User != "" && !hasUser:
		return []Refusal{NoUser}
	case r.Verb == Unassign && !roles[r.Role]:
		return []Refusal{NotAssigned}
	case r.Role != "" && !hasRole:
		return []Refusal{NoRole}
	case r.Verb == Forbid && ranges[r.Range] == "":
		return []Refusal{NotPermission}
	}
	return nil
}

func (a *access) perform(r Request) Answer {
	switch r.Verb {
	case AuthOn, AuthOff:
		a.enabled = r.Verb == AuthOn
	case UserAdd:
		a.users[r.User] = map[string]bool{}
	case UserDelete:
		delete(a.users, r.User)
	case UserGet:
		return Answer{Names: slices.Sorted(maps.Keys(a.users[r.User]))}
	case RoleAdd:
		a.roles[r.Role] = map[Range]string{}
	case RoleDelete:
		delete(a.roles, r.Role)
		for _, roles := range a.users {
			delete(roles, r.Role)
		}
	case Assign:
		a.users[r.User][r.Role] = true
	case Unassign:
		delete(a.users[r.User], r.Role)
	case Permit:
		a.roles[r.Role][r.Range] = r.May
	case Forbid:
		delete(a.roles[r.Role], r.Range)
	}
	return Answer{}
}

// covers tells whether the permissions of a user leave no gap in a range. A gap would begin at the start of
// the range, or where a permission ends.
func (a *access) covers(user, may string, asked Range) bool {
	var granted []Range
	edges := []string{asked.Key}
	for role := range a.users[user] {
		for r, has := range a.roles[role] {
			if has == may || has == "both" {
				granted = append(granted, r)
				edges = append(edges, cmp.Or(r.End, r.Key+"\x00"))
			}
		}
	}
	return !slices.ContainsFunc(edges, func(key string) bool {
		return asked.Has(key) && !slices.ContainsFunc(granted, func(r Range) bool { return r.Has(key) })
	})
}

// isPermitted tells whether a user may send a request. A transaction needs the permissions of both branches.
func (m *Model) isPermitted(user string, r Request) bool {
	if user == "" || !m.access.enabled {
		return true
	}
	may := func(what string) bool { return m.access.covers(user, what, r.Range) }
	// Whoever uses a lease can make its keys vanish.
	ownsLease := !slices.ContainsFunc(m.attached(r.Lease), func(k KeyValue) bool { return !m.access.covers(user, "write", Range{Key: k.Key}) })
	switch r.Verb {
	case Get, Watch, IfValue, IfVersion, IfCreated, IfChanged, IfLease:
		return may("read")
	case Put, Delete:
		if r.Prev && !may("read") {
			return false
		}
		return may("write") && ownsLease
	case Revoke:
		return ownsLease
	case Txn:
		return !slices.ContainsFunc(slices.Concat(r.If, r.Then, r.Else), func(inner Request) bool { return !m.isPermitted(user, inner) })
	}
	return false // the rest is for root
}
