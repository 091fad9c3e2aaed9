package raftview

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/judge"
)

// Picture is the cluster from a time on.
type Picture struct {
	T     float64 `json:"t"`
	Sides []Side  `json:"sides"`
	Cuts  []Cut   `json:"cuts,omitempty"`
	// Legend explains the unusual roles in it.
	Legend []string `json:"legend,omitempty"`
}

// Side is a group of members that no partition separates.
type Side struct {
	Members []Member `json:"members"`
	// Count, such as "2 of 5, needs 3", has the answering voters that the leader reaches, itself included. Without a
	// leader, it has the most that one voter reaches.
	Count     string `json:"count"`
	HasQuorum bool   `json:"quorum"`
	// Leader is empty unless one of the members leads and can commit.
	Leader  string `json:"leader,omitempty"`
	Verdict string `json:"verdict"`
}

// Member is one member in a Picture.
type Member struct {
	Name string `json:"name"`
	Site string `json:"site,omitempty"`
	// Role is leader, follower, learner, pre-candidate, candidate, "no leader", down or "no answer".
	Role  string   `json:"role"`
	Term  uint64   `json:"term,omitempty"` // Term is 0 if it is not certain.
	Notes []string `json:"notes,omitempty"`
	// IsLed says that it answers, and reaches a leader that can commit.
	IsLed bool `json:"led,omitempty"`
}

// IsUp tells whether the member answers.
func (m Member) IsUp() bool { return m.Role != "down" && m.Role != "no answer" }

// Cut is a link between two members that is blocked.
type Cut struct {
	From   string `json:"from"`
	To     string `json:"to"`
	OneWay bool   `json:"oneWay,omitempty"`
}

// cluster is what is known at one time.
type cluster struct {
	members map[string]judge.RoleChange
	cuts    map[string][][2]string // The keys are their owners.
	faults  []lab.Event            // These have stopped a process, and are not healed.
	stored  map[string]uint64      // These are the terms of the last entries in the members' logs.
	sites   lab.Spec
}

// change is either a member's new role or another event.
type change struct {
	at    float64
	role  *judge.RoleChange
	event *lab.Event
}

// Pictures returns the picture after each of the last changes, of which it takes no more than most.
func (r *Record) Pictures(most int) []Picture {
	changes := r.listChanges()
	c := cluster{members: map[string]judge.RoleChange{}, cuts: map[string][][2]string{}}
	c.stored = map[string]uint64{}
	c.sites.Sites = r.sites
	var pictures []Picture
	var last Picture
	for i, change := range changes {
		c.apply(change)
		isSuperseded := i+1 < len(changes) && changes[i+1].at == change.at
		if isSuperseded || i < len(changes)-most {
			continue
		}
		if picture := c.draw(); !reflect.DeepEqual(picture, last) {
			last = picture
			picture.T = change.at
			pictures = append(pictures, picture)
		}
	}
	return pictures
}

func (r *Record) listChanges() []change {
	var changes []change
	for _, roles := range judge.ReadRoles(r.events).Members {
		for i := range roles {
			changes = append(changes, change{at: roles[i].T, role: &roles[i]})
		}
	}
	for i := range r.events {
		switch e := &r.events[i]; e.Kind {
		case lab.EventCuts, lab.EventFault, lab.EventHealed, lab.EventLogs:
			changes = append(changes, change{at: e.T, event: e})
		}
	}
	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Compare(a.at, b.at) })
	return changes
}

func (c *cluster) apply(change change) {
	switch e := change.event; {
	case e == nil && change.role.Absent:
		delete(c.members, change.role.Name)
	case e == nil:
		c.members[change.role.Name] = *change.role
	case e.Kind == lab.EventLogs:
		c.stored = readLastTerms(e.Logs)
	case e.Kind == lab.EventCuts && len(e.Cuts) == 0:
		delete(c.cuts, e.Name)
	case e.Kind == lab.EventCuts:
		c.cuts[e.Name] = e.Cuts
	case e.Kind == lab.EventHealed:
		c.faults = slices.DeleteFunc(c.faults, func(fault lab.Event) bool { return fault.Fault == e.Fault })
	case stopsEtcd(e):
		c.faults = append(c.faults, *e)
	}
}

func stopsEtcd(fault *lab.Event) bool {
	hitsEtcd := fault.Selector != nil && (fault.Process == "" || fault.Process == lab.ProgramEtcd)
	return hitsEtcd && lab.FindHalt(fault.Name).Stops
}

func (c *cluster) draw() Picture {
	names := slices.Sorted(maps.Keys(c.members))
	var picture Picture
	var placed []string
	for i, name := range names {
		if !slices.Contains(placed, name) {
			side := c.findSide(name)
			placed = append(placed, side...)
			picture.Sides = append(picture.Sides, c.drawSide(side))
		}
		for _, peer := range names[i+1:] {
			if c.isBlocked(name, peer) {
				picture.Cuts = append(picture.Cuts, Cut{From: name, To: peer, OneWay: !c.isBlocked(peer, name)})
			} else if c.isBlocked(peer, name) {
				picture.Cuts = append(picture.Cuts, Cut{From: peer, To: name, OneWay: true})
			}
		}
	}
	picture.Legend = explainRoles(picture.Members())
	return picture
}

// Members returns those of all sides, sorted by name.
func (p Picture) Members() []Member {
	var all []Member
	for _, side := range p.Sides {
		all = append(all, side.Members...)
	}
	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

func explainRoles(members []Member) (legend []string) {
	for _, role := range []struct{ name, meaning string }{
		{"pre-candidate", "hears no leader, and asks whether the others would vote for it"},
		{"candidate", "has begun a new term, and asks the others for their votes"},
		{"learner", "gets all entries, but has no vote"},
	} {
		if slices.ContainsFunc(members, func(m Member) bool { return m.Role == role.name }) {
			legend = append(legend, "A "+role.name+" "+role.meaning+".")
		}
	}
	return legend
}

func (c *cluster) isBlocked(from, to string) bool {
	for _, cuts := range c.cuts {
		if slices.Contains(cuts, [2]string{from, to}) {
			return true
		}
	}
	return false
}

// isLinked requires both directions, because a vote needs a request and an answer.
func (c *cluster) isLinked(a, b string) bool { return !c.isBlocked(a, b) && !c.isBlocked(b, a) }

// findSide returns the members that are linked with one, also through others.
func (c *cluster) findSide(name string) []string {
	side := []string{name}
	for i := 0; i < len(side); i++ {
		for peer := range c.members {
			if !slices.Contains(side, peer) && c.isLinked(side[i], peer) {
				side = append(side, peer)
			}
		}
	}
	slices.Sort(side)
	return side
}

func (c *cluster) canVote(name string) bool {
	return c.members[name].Up && c.members[name].Role != "learner"
}

// countReach counts the votes that a member could get.
func (c *cluster) countReach(name string) (votes int) {
	for peer := range c.members {
		if c.canVote(name) && c.canVote(peer) && c.isLinked(name, peer) {
			votes++
		}
	}
	return votes
}

func (c *cluster) drawSide(names []string) Side {
	voters := 0
	for _, member := range c.members {
		if member.Role != "learner" {
			voters++
		}
	}
	most := 0
	for _, name := range names {
		most = max(most, c.countReach(name))
	}
	needed := lab.Quorum(voters)
	side := Side{HasQuorum: most >= needed}
	for _, name := range names {
		if followers := c.countFollowers(name); c.drawMember(name).Role == "leader" && followers >= needed {
			side.Leader, most = name, followers
		}
	}
	side.Count = fmt.Sprintf("%d of %d, needs %d", most, voters, needed)
	for _, name := range names {
		member := c.drawMember(name)
		member.Site = c.sites.SiteOf(name)
		member.IsLed = side.Leader != "" && member.IsUp() && c.isLinked(side.Leader, name)
		switch reach := c.countReach(name); {
		case side.Leader != "" && member.IsUp() && !member.IsLed:
			member.Notes = append(member.Notes, "cut off from the leader")
		case side.Leader == "" && reach > 0 && reach < most:
			member.Notes = append(member.Notes, fmt.Sprintf("reaches %d of %d", reach, voters))
		}
		side.Members = append(side.Members, member)
	}

	switch {
	case side.Leader != "":
		side.Verdict = side.Leader + " leads, and can commit"
	case side.HasQuorum:
		side.Verdict = "a majority, but no leader that can commit"
	default:
		side.Verdict = "no majority"
	}
	return side
}

// countFollowers counts the voters that would accept an entry of a leader, itself included.
func (c *cluster) countFollowers(leader string) (count int) {
	term := c.members[leader].Term
	for name, member := range c.members {
		isAhead := term > 0 && member.Term > term
		if c.canVote(name) && c.isLinked(leader, name) && !isAhead {
			count++
		}
	}
	return count
}

func (c *cluster) drawMember(name string) Member {
	state := c.members[name]
	if !state.Up {
		for _, fault := range slices.Backward(c.faults) {
			if slices.Contains(fault.Selector.Names, name) {
				return Member{Name: name, Role: "down", Notes: []string{fault.Name}}
			}
		}
		return Member{Name: name, Role: "no answer"}
	}
	member := Member{Name: name, Role: state.Role, Term: state.Term, Notes: slices.Clone(state.Alarms)}
	if c.stored[name] > member.Term {
		member.Term = 0 // Its log was read later than its term.
	}
	if state.Role == "none" {
		member.Role = cmp.Or(string(state.Campaign), "no leader")
	}
	if !c.isLinked("client", name) {
		member.Notes = append(member.Notes, "clients cut off")
	}
	return member
}
