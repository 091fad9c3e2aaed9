package state

import (
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab/cluster/inspect/harm"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// MemberList is the member list in a plan.
type MemberList []Member

// Member is a member of a MemberList.
type Member struct {
	Name    string // of its node
	ID      string // hexadecimal; empty for one that the operation adds
	Learner bool   `json:",omitempty"`
	Down    bool   `json:",omitempty"` // it did not answer when the operation was planned
	Version string `json:",omitempty"` // its release then, such as 3.7.3; empty if it was down
	Stays   bool   `json:",omitempty"` // etcd would not start any more after its removal (FE64)
	PeerURL string `json:",omitempty"` // URL that it gets before others join; empty if it keeps its own
}

func (r MemberList) Find(name string) (Member, bool) {
	i := slices.IndexFunc(r, func(x Member) bool { return x.Name == name })
	if i < 0 {
		return Member{}, false
	}
	return r[i], true
}

func (r MemberList) Names() []string {
	var out []string
	for _, x := range r {
		out = append(out, x.Name)
	}
	return out
}

// Up names the members that answered.
func (r MemberList) Up() []string {
	return slices.DeleteFunc(slices.Clone(r), func(x Member) bool { return x.Down }).Names()
}

// Voters returns the list without its learners.
func (r MemberList) Voters() MemberList {
	return slices.DeleteFunc(slices.Clone(r), func(x Member) bool { return x.Learner })
}

// WithMember returns the list with a member added, or replaced if the name is in it.
func (r MemberList) WithMember(x Member) MemberList {
	out := slices.Clone(r)
	if i := slices.IndexFunc(out, func(o Member) bool { return o.Name == x.Name }); i >= 0 {
		out[i] = x
		return out
	}
	return append(out, x)
}

func (r MemberList) WithoutMember(name string) MemberList {
	return slices.DeleteFunc(slices.Clone(r), func(x Member) bool { return x.Name == name })
}

func (r MemberList) Forecast() *harm.Forecast {
	f := &harm.Forecast{}
	for _, x := range r {
		switch {
		case x.Learner:
			f.Learners++
		case x.Down:
			f.Voters++
		default:
			f.Voters++
			f.Up++
		}
	}
	return f
}

// Matches tells whether a member list of etcd has the same nodes in the same roles. Ids
// are compared if the plan has them.
func (r MemberList) Matches(l etcd.Membership) bool {
	if len(l.Members) != len(r) {
		return false
	}
	for _, m := range l.Members {
		if m.Node == nil {
			return false
		}
		x, ok := r.Find(m.Node.Name)
		if !ok || x.Learner != m.Learner || x.ID != "" && x.ID != m.HexID() {
			return false
		}
	}
	return true
}

func (r MemberList) String() string {
	var out []string
	for _, x := range r {
		s := x.Name + " (new"
		if x.ID != "" {
			s = x.Name + " (" + x.ID
		}
		if x.Learner {
			s += ", learner"
		}
		out = append(out, s+")")
	}
	slices.Sort(out)
	return strings.Join(out, ", ")
}

// DescribeMembership formats a member list of etcd as a MemberList.
func DescribeMembership(l etcd.Membership) string {
	var r MemberList
	for _, m := range l.Members {
		name := m.Name
		if name == "" && m.Node != nil {
			name = m.Node.Name
		}
		r = append(r, Member{Name: name, ID: m.HexID(), Learner: m.Learner})
	}
	return r.String()
}
