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
}

// Side is a group of members that no partition separates.
type Side struct {
	Members []Member `json:"members"`
	// Count, such as "2 of 5, needs 3", has the most answering voters that one voter reaches, itself included.
	Count     string `json:"count"`
	HasQuorum bool   `json:"quorum"`
}

// Member is one member in a Picture.
type Member struct {
	Name string `json:"name"`
	// Role is leader, follower, learner, pre-candidate, candidate, "no leader", down or "no answer".
	Role  string   `json:"role"`
	Term  uint64   `json:"term,omitempty"` // Term is 0 if it is not certain.
	Notes []string `json:"notes,omitempty"`
}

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
		if e := &r.events[i]; e.Kind == lab.EventCuts || e.Kind == lab.EventFault || e.Kind == lab.EventHealed {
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
	return hitsEtcd && slices.Contains([]string{"crash", "stop", "pause", "wipe", "power-off"}, fault.Name)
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
	return picture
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
	side := Side{Count: fmt.Sprintf("%d of %d, needs %d", most, voters, needed), HasQuorum: most >= needed}
	for _, name := range names {
		member := c.drawMember(name)
		if reach := c.countReach(name); reach > 0 && reach < most {
			member.Notes = append(member.Notes, fmt.Sprintf("reaches %d of %d", reach, voters))
		}
		side.Members = append(side.Members, member)
	}
	return side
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
	if state.Role == "none" {
		member.Role = cmp.Or(string(state.Campaign), "no leader")
	}
	if !c.isLinked("client", name) {
		member.Notes = append(member.Notes, "clients cut off")
	}
	return member
}
