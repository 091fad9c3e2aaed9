package diagnosis

import (
	"fmt"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
)

// findMoved finds the members of which this is known about their addresses.
func findMoved(members []member, move found.Move) []member {
	return slices.DeleteFunc(slices.Clone(members), func(m member) bool {
		if m.on == nil {
			return true
		}
		is, _ := m.on.FindMove(m.PeerURLs, m.on.host.Addresses)
		return is != move
	})
}

// findOld finds the address that the host of a member of findMoved lacks.
func (m member) findOld() string {
	_, old := m.on.FindMove(m.PeerURLs, m.on.host.Addresses)
	return old
}

// explainMoved is about hosts that got new addresses. The members still look for each other at the old ones.
func (c *cluster) explainMoved(moved []member, n int) Finding {
	var where []string
	giveBack := lab.Act{Verb: lab.VerbUnblock, Object: lab.ObjectAddresses}
	for _, m := range moved {
		where = append(where, fmt.Sprintf("%s at %s", m.name, m.findOld()))
		giveBack.Members = append(giveBack.Members, m.name)
		giveBack.Args = append(giveBack.Args, m.findOld())
	}
	what := fmt.Sprintf("%s has no quorum, because hosts have new addresses. Its %d members are looking for %s", c.label, n, lab.JoinAll(where))
	if n == 1 {
		what = fmt.Sprintf("%s has no quorum, because hosts have new addresses. Its only member is still set up as %s", c.label, where[0])
	}
	byHand := lab.Propose("by hand: give the hosts their old addresses back, alongside the new ones:", giveBack)
	fix := append(moved[0].on.adviseReaddress(), byHand)
	return newFinding(Now, "", what, fix, otherAddresses)
}

// addPossibleMove puts a possible cause before a finding: these members are listed at addresses that may be old
// ones, or those of a router.
func addPossibleMove(f Finding, perhaps []member) Finding {
	if len(perhaps) == 0 {
		return f
	}
	var where []string
	for _, m := range perhaps {
		where = append(where, m.name+" at "+m.findOld())
	}
	f.What = fmt.Sprintf("members are listed at addresses that their hosts don't have: %s. That may be why %s", lab.JoinAll(where), f.What)
	f.Fix = slices.Concat(lab.Comments("if a router forwards these addresses to the hosts, they are correct"), f.Fix,
		lab.Comments("the cluster needs the new addresses only if the hosts have moved"), perhaps[0].on.adviseReaddress())
	return f.with(Readdress)
}

// adviseReaddress names the commands that make the cluster use the new addresses of its hosts.
func (s *server) adviseReaddress() []lab.Advice {
	if s.WhyNotAdopted() != "" {
		return nil
	}
	return []lab.Advice{Recover()}
}

// explainMovedMembers is about single members of a cluster that serves.
func (c *cluster) explainMovedMembers() (out []Finding) {
	broken := slices.DeleteFunc(slices.Clone(c.voters), func(m member) bool { return isServing(m.record) || !c.serves })
	for _, m := range findMoved(broken, found.MaybeMoved) {
		f := newFinding(Unknown, m.name, "it is not working as a member of "+c.label, nil, unreachable)
		out = append(out, addPossibleMove(f, []member{m}))
	}
	for _, m := range findMoved(broken, found.Moved) {
		what := fmt.Sprintf("it is a member of %s at %s, but its host has different addresses", c.label, m.findOld())
		out = append(out, newFinding(Now, m.name, what, m.on.adviseReaddress(), otherAddresses).with(Readdress))
	}
	return out
}
