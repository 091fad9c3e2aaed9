package playground

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge/raftview"
)

// control is something that can be clicked.
type control struct {
	ID      string   `json:"id"`
	Label   string   `json:"label"`
	Places  []place  `json:"places"`
	Command []string `json:"command,omitempty"`
	// Heals is the word on the button of a fault. It is empty for other controls.
	Heals string `json:"heals,omitempty"`
	// Inputs are the arguments that people type. In Command they stand in braces.
	Inputs []string `json:"inputs,omitempty"`

	step step
	// story says what was done, in the list of moves.
	story string
}

// isRequest tells whether the control is a client's, which changes neither members nor links.
func (c control) isRequest() bool { return len(c.Inputs) > 0 }

// slowDelay is long enough to see, and leaves heartbeats in time.
const slowDelay = "300ms"

// listControls returns what can work in a situation.
func listControls(s situation) []control {
	var all []control
	members := s.Members()
	for _, f := range s.faults {
		if f.isActive && !hasPlace(s.busy, f.listPlaces()[0]) {
			all = append(all, newHeal(s, f))
		}
	}
	for i, member := range members {
		if member.IsUp() && member.Name != s.leaving {
			all = append(all, listRequests(member)...)
		}
		if s.needsLeader {
			continue
		}
		if !s.isBusy(member.Name) {
			all = slices.Concat(all, listMemberFaults(s, member), listRoleChanges(s, member))
		}
		for _, peer := range members[i+1:] {
			all = append(all, listLinkFaults(s, member, peer)...)
		}
	}
	return append(all, listAdditions(s)...)
}

func newControl(at place, label, story string, s step) control {
	words := []string{s.name}
	if shape := s.get("shape"); shape != "" {
		words = append(words, shape)
	}
	if s.get("serializable") != "" {
		words = append(words, "own")
	}
	id := strings.Join(append(words, at...), "/")
	return control{ID: id, Label: label, Places: []place{at}, step: s, story: story}
}

func newHeal(s situation, f fault) control {
	word, label := "heal "+f.kind, "Heal "+f.name
	switch who := lab.JoinAll(f.members); f.kind {
	case "crash", "stop":
		word, label = "start", "Start "+who+" again"
	case "pause":
		word, label = "resume", "Resume "+who
	case "wipe":
		word, label = "give back disk", "Give "+who+" its disk back"
	case "cut":
		word, label = "reconnect", "Reconnect "+who
	case "slow":
		word, label = "speed up", "Speed up "+who+" again"
	}
	if len(f.members) == 1 && s.findMember(f.members[0]).Name == "" {
		word, label = "clear", "Clear the host of "+f.members[0]
	}
	return control{ID: "heal/" + f.name, Label: label, Heals: word, Places: f.listPlaces(), step: newStep("heal", f.name), story: label}
}

func listRequests(m raftview.Member) []control {
	at := place{m.Name}
	write := newControl(at, "Write", "Write {key} = {value} through "+m.Name,
		newStep("do", "put", "key", "{key}", "value", "{value}", "through", m.Name))
	write.Inputs = []string{"key", "value"}
	read := newControl(at, "Read", "Read {key} through "+m.Name, newStep("do", "get", "key", "{key}", "through", m.Name))
	read.Inputs = []string{"key"}
	own := newControl(at, "Read its own copy", "Read "+m.Name+"'s own copy of {key}", read.step.with("serializable", "true"))
	own.Inputs = read.Inputs
	if m.Role == "learner" {
		return []control{own}
	}
	return []control{write, read, own}
}

func listMemberFaults(s situation, m raftview.Member) []control {
	at := place{m.Name}
	if !m.IsUp() || s.isHalted(at) {
		return nil
	}
	inject := func(name, as string) step { return newStep("break", name, "member", m.Name, "as", m.Name+"-"+as) }
	all := []control{
		newControl(at, "Crash", "Crash "+m.Name, inject("crash", "down")),
		newControl(at, "Pause", "Pause "+m.Name, inject("pause", "paused")),
	}
	if len(s.findSide(m.Name).Members) > 1 {
		all = append(all, newControl(at, "Isolate", "Isolate "+m.Name, inject("cut", "alone")))
	}
	return append(all,
		newControl(at, "Wipe its disk", "Wipe the disk of "+m.Name, inject("wipe", "wiped")),
		newControl(at, "Restart", "Restart "+m.Name, newStep("do", "restart", "member", m.Name)))
}

// listRoleChanges returns what only a leader can do with a member.
func listRoleChanges(s situation, m raftview.Member) (all []control) {
	at := place{m.Name}
	if !s.hasSettledLeader() || m.Name == s.leader() {
		return nil
	}
	isLed := s.isLed(m.Name)
	switch {
	case isLed && m.Role == "learner":
		all = append(all, newControl(at, "Give it a vote", "Give "+m.Name+" a vote", newStep("do", "member-promote", "member", m.Name)))
	case isLed && canWin(s, m.Name):
		all = append(all, newControl(at, "Make it leader", "Make "+m.Name+" the leader", newStep("do", "move-leader", "to", m.Name)))
	}

	isOther := func(other raftview.Member) bool { return other.Name != m.Name }
	left, working := countVoters(keep(s.Members(), isOther)), countVoters(keep(s.listLed(), isOther))
	if working >= lab.Quorum(left) {
		all = append(all, newControl(at, "Remove from the cluster", "Remove "+m.Name, newStep("do", "member-remove", "member", m.Name)))
	}
	return all
}

// canWin tells whether a member reaches a majority of the voters.
func canWin(s situation, name string) bool {
	isReached := func(m raftview.Member) bool { return m.IsUp() && !s.isCut(name, m.Name) }
	return countVoters(keep(s.Members(), isReached)) >= lab.Quorum(countVoters(s.Members()))
}

func keep(members []raftview.Member, isWanted func(raftview.Member) bool) []raftview.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m raftview.Member) bool { return !isWanted(m) })
}

func listLinkFaults(s situation, a, b raftview.Member) (all []control) {
	at := newLink(a.Name, b.Name)
	isBusy := hasPlace(s.busy, at) || hasPlace(s.busy, place{a.Name}) || hasPlace(s.busy, place{b.Name})
	bothAreUp := a.IsUp() && b.IsUp()
	if isBusy || !bothAreUp || s.isCut(a.Name, b.Name) {
		return nil
	}
	ends, both, name := strings.Join(at, ", "), lab.JoinAll(at), strings.Join(at, "-")
	cut := newStep("break", "cut", "member", ends, "shape", "link", "as", name+"-cut")
	all = append(all, newControl(at, "Cut this link", "Cut the link between "+both, cut))
	if !s.hasFault(at, "slow") {
		slow := newStep("break", "slow", "from", ends, "to", ends, "delay", slowDelay, "as", name+"-slow")
		all = append(all, newControl(at, "Slow it down", fmt.Sprintf("Delay messages between %s by %s", both, slowDelay), slow))
	}
	// Of more than five members, `halves` would take a third one along.
	if count := len(s.Members()); count > 3 && count <= 5 && len(s.findSide(a.Name).Members) > 2 {
		split := cut.with("shape", "halves").with("as", name+"-apart")
		all = append(all, newControl(at, "Cut these two off from the rest", "Cut "+both+" off from the rest", split))
	}
	return all
}

// listAdditions offers the hosts without a member. etcd takes one only while all members are connected, and none is a learner.
func listAdditions(s situation) (all []control) {
	members := s.Members()
	if !s.hasSettledLeader() || len(s.faults) > 0 || countVoters(members) < len(members) {
		return nil
	}
	for _, name := range s.nodes {
		if s.findMember(name).Name == "" {
			all = append(all, newControl(place{name}, "Add a member here", "Add "+name, newStep("do", "member-add", "member", name)))
		}
	}
	return all
}
