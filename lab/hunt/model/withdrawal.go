package model

import "slices"

// withdrawal gives a user access to some keys, and takes it away in one of the ways that etcd has. The user tries
// the keys before and after that. Independent requests seldom line up like this before the next change rebuilds etcd's caches.
func (d *drawer) withdrawal() []Request {
	assign := d.admin(Assign)
	user, role := assign.User, assign.Role
	permit := d.admin(Permit)
	permit.Role = role

	// The user starts without other roles, and the role without other ranges, which could permit the same keys.
	grant := []Request{
		{Verb: UserDelete, User: user}, {Verb: UserAdd, User: user},
		{Verb: RoleDelete, Role: role}, {Verb: RoleAdd, Role: role},
		{Verb: AuthOn},
	}
	grant = append(grant, pick(d, []Request{assign, permit}, []Request{permit, assign})...)

	withdraw := pick(d,
		Request{Verb: Forbid, Role: role, Range: permit.Range},
		Request{Verb: Permit, Role: role, Range: permit.Range, May: pick(d, "read", "write")},
		Request{Verb: Unassign, User: user, Role: role},
		Request{Verb: RoleDelete, Role: role},
		Request{Verb: UserDelete, User: user})
	return slices.Concat(grant, d.tryAccess(user, permit.Range), []Request{withdraw}, d.tryAccess(user, permit.Range))
}

// tryAccess lets a user read and write the first key of a range.
func (d *drawer) tryAccess(user string, keys Range) []Request {
	first := Range{Key: max(keys.Key, Keys[:1])}
	tries := []Request{d.get(), d.put()}
	for i := range tries {
		tries[i].Range = first
		tries[i].As = user
	}
	return tries
}
