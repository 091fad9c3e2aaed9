package playground

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge/raftview"
)

// situation is what the page shows at one moment.
type situation struct {
	raftview.Picture
	nodes  []string // These include the hosts without a member.
	faults []fault
	busy   []place // A change of these has not ended yet.
	// needsLeader says that one of those changes would fail if the leader or its majority were lost meanwhile.
	needsLeader bool
	leaving     string // This member is being removed.
}

// place is a member, or the two at the ends of a link in the order of their names. Without any, it is the whole cluster.
type place []string

func newLink(a, b string) place { return place{min(a, b), max(a, b)} }

// fault is one that is not healed.
type fault struct {
	name, kind string
	members    []string
	links      []place
	isActive   bool
}

// listPlaces returns where the fault is drawn.
func (f fault) listPlaces() []place {
	switch {
	case len(f.members) == 0:
		return []place{{}}
	case len(f.members) > 1 && len(f.links) > 0:
		return f.links
	case len(f.members) == 2 && f.kind == "slow":
		return []place{newLink(f.members[0], f.members[1])}
	}
	var places []place
	for _, member := range f.members {
		places = append(places, place{member})
	}
	return places
}

// trackFaults returns the faults after an event.
func trackFaults(faults []fault, e lab.Event) []fault {
	isNamed := func(f fault) bool { return f.name == e.Fault }
	at := slices.IndexFunc(faults, isNamed)
	switch {
	case e.Kind == lab.EventFault:
		injected := fault{name: e.Fault, kind: e.Name}
		if e.Selector != nil {
			injected.members = e.Selector.Names
		}
		return append(slices.DeleteFunc(faults, isNamed), injected)
	case at < 0:
	case e.Kind == lab.EventHealed:
		return slices.Delete(faults, at, at+1)
	case e.Kind == lab.EventActive, e.Kind == lab.EventStuck:
		faults[at].isActive = true
	case e.Kind == lab.EventCuts && len(e.Cuts) > 0:
		faults[at].links = listLinks(e.Cuts)
	}
	return faults
}

func listLinks(paths [][2]string) (links []place) {
	for _, path := range paths {
		link := newLink(path[0], path[1])
		if !hasPlace(links, link) && !slices.Contains(link, "client") {
			links = append(links, link)
		}
	}
	return links
}

func hasPlace(places []place, wanted place) bool {
	return slices.ContainsFunc(places, func(p place) bool { return slices.Equal(p, wanted) })
}

// leader returns the member that can commit. It is empty if there is none.
func (s situation) leader() string {
	for _, side := range s.Sides {
		if side.Leader != "" {
			return side.Leader
		}
	}
	return ""
}

// findSide returns the side of a member, or the zero value.
func (s situation) findSide(name string) raftview.Side {
	for _, side := range s.Sides {
		if slices.ContainsFunc(side.Members, func(m raftview.Member) bool { return m.Name == name }) {
			return side
		}
	}
	return raftview.Side{}
}

// findMember returns the zero value for a host without a member.
func (s situation) findMember(name string) raftview.Member {
	for _, member := range s.findSide(name).Members {
		if member.Name == name {
			return member
		}
	}
	return raftview.Member{}
}

func (s situation) isCut(a, b string) bool {
	return slices.ContainsFunc(s.Cuts, func(c raftview.Cut) bool { return slices.Equal(newLink(c.From, c.To), newLink(a, b)) })
}

// isBusy tells whether a change of a member, or of one of its links, has not ended yet.
func (s situation) isBusy(name string) bool {
	return slices.ContainsFunc(s.busy, func(at place) bool { return slices.Contains(at, name) })
}

// hasFault tells whether a fault of a kind is drawn at a place.
func (s situation) hasFault(at place, kinds ...string) bool {
	return slices.ContainsFunc(s.faults, func(f fault) bool { return slices.Contains(kinds, f.kind) && hasPlace(f.listPlaces(), at) })
}

func (s situation) isHalted(at place) bool {
	return slices.ContainsFunc(s.faults, func(f fault) bool { return lab.FindHalt(f.kind).Stops && hasPlace(f.listPlaces(), at) })
}

// listLed returns the members that are up and reach the leader, which is one of them.
func (s situation) listLed() []raftview.Member {
	return keep(s.Members(), func(m raftview.Member) bool { return m.IsLed })
}

func (s situation) isLed(name string) bool { return s.findMember(name).IsLed }

// dependsOnLeader tells whether another leader would reach fewer members than this one.
func (s situation) dependsOnLeader() bool {
	return slices.ContainsFunc(s.Cuts, func(c raftview.Cut) bool { return s.isLed(c.From) && s.isLed(c.To) })
}

func countVoters(members []raftview.Member) (voters int) {
	for _, member := range members {
		if member.Role != "learner" {
			voters++
		}
	}
	return voters
}

// hasSettledLeader tells whether a leader can commit, all that reach it follow it, and no click is about to change that.
func (s situation) hasSettledLeader() bool {
	leader := s.leader()
	if leader == "" || len(s.busy) > 0 {
		return false
	}
	for _, member := range s.Members() {
		isStarting := member.Role == "no answer"
		follows := member.Name == leader || member.Role == "follower" || member.Role == "learner"
		if isStarting || s.isLed(member.Name) && !follows {
			return false
		}
	}
	return true
}

// lacksQuorum tells whether no side has a majority, although some member answers and none is about to.
func (s situation) lacksQuorum() bool {
	members := s.Members()
	isStarting := func(m raftview.Member) bool { return m.Role == "no answer" }
	if !slices.ContainsFunc(members, raftview.Member.IsUp) || slices.ContainsFunc(members, isStarting) {
		return false
	}
	return !slices.ContainsFunc(s.Sides, func(side raftview.Side) bool { return side.HasQuorum })
}

// hasSettledWithoutLeader tells whether no leader can be elected, and all voters that answer have noticed it.
func (s situation) hasSettledWithoutLeader() bool {
	if len(s.busy) > 0 || !s.lacksQuorum() {
		return false
	}
	answering := 0
	for _, member := range s.Members() {
		switch member.Role {
		case "leader", "follower":
			return false
		case "down", "learner":
		default:
			answering++
		}
	}
	return answering > 0
}

// isStranded tells whether a member can't have anything committed as long as the faults stay as they are.
func (s situation) isStranded(name string) bool {
	return !s.findSide(name).HasQuorum || s.hasSettledLeader() && !s.isLed(name)
}
