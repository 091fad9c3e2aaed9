package recovery

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/operation"
)

// Shrink removes voting members, one at a time: those that are down first, the leader
// last and after it has handed over leadership (FE29).
type Shrink struct {
	To      int           `need:"yes" min:"1" doc:"number of voting members afterwards"`
	Members []string      `doc:"members to remove (default: dead ones, then the last followers)"`
	CatchUp time.Duration `yaml:"catch-up" default:"5m" doc:"limit for each member to catch up if it must rejoin; a large database adds 1s per 5MiB"`
	Force   bool          `doc:"remove members even if only they have some changes of keys"`

	Decided ShrinkPlan `yaml:"-"`
}

// ShrinkPlan is the plan of a Shrink.
type ShrinkPlan struct {
	Was   ClusterState
	Leave []string // nodes, in order
	Heir  string   // the node that leads if the leader is removed
	// Only is what only the removed members have.
	Only []OnlyCopy `json:",omitempty"`
}

func (s *Shrink) Decide(ctx context.Context, e *lab.Env) error {
	was, err := inspectForChange(ctx, e)
	if err != nil {
		return err
	}
	less := len(was.Members) - s.To
	switch {
	case less == 0:
		e.Note("", "the cluster has %d voting members already: nothing to do", s.To)
		return nil
	case less < 0:
		return lab.Failf("the cluster has %d voting members, fewer than %d. Use `grow` to add some", len(was.Members), s.To)
	}
	leave := slices.Clone(s.Members)
	if len(leave) == 0 {
		leave = orderForRemoval(was)[:less]
	}
	if len(leave) != less {
		return &lab.Failure{What: "members to remove", Want: fmt.Sprintf("%d, to shrink from %d to %d", less, len(was.Members), s.To), Got: fmt.Sprintf("%d %v", len(leave), leave)}
	}
	for i, name := range leave {
		if _, in := was.Members.find(name); !in || slices.Contains(leave[:i], name) {
			return &lab.Failure{What: "members to remove", Want: "each once, of " + was.Members.String(), Got: fmt.Sprint(leave)}
		}
	}
	was.sortForChange(leave)
	heir := was.findHeir(leave...)
	if heir == "" {
		return lab.Failf("none of the remaining members answers")
	}
	only, err := checkOnlyCopies(ctx, e, was, leave, heir, s.Force)
	if err != nil {
		return err
	}
	s.Decided = ShrinkPlan{Was: was, Leave: leave, Heir: heir, Only: only}
	return nil
}

// findHeir finds a member that answers and stays if others leave, if possible the leader.
func (s ClusterState) findHeir(leave ...string) string {
	heir := ""
	for _, x := range s.Members {
		if !x.Down && !slices.Contains(leave, x.Name) && (heir == "" || x.Name == s.Leader) {
			heir = x.Name
		}
	}
	return heir
}

// sortForChange sorts members for a change: those that are down first, the leader
// last, so that leadership moves at most once.
func (s ClusterState) sortForChange(names []string) {
	rank := func(name string) int {
		x, _ := s.Members.find(name)
		switch {
		case x.Down:
			return 0
		case name == s.Leader:
			return 2
		}
		return 1
	}
	slices.SortStableFunc(names, func(a, b string) int { return rank(a) - rank(b) })
}

// orderForRemoval sorts the members for Shrink: those that are down, then the followers
// from the last one on, then the leader.
func orderForRemoval(was ClusterState) []string {
	out := was.Members.names()
	slices.Reverse(out)
	was.sortForChange(out)
	return out
}

func (s *Shrink) Steps(e *lab.Env) ([]operation.Step, error) {
	d := s.Decided
	c := newStepBuilder(e, d.Was, s.CatchUp)
	c.leaving = d.Leave
	for _, name := range d.Leave {
		if x, _ := d.Was.Members.find(name); x.Down {
			c.fenceMember(name)
			c.removeMember(name, d.Heir)
			c.showOnlyCopy("remove "+name, name, d.Only)
			continue
		}
		if name == d.Was.Leader {
			c.handOverLeadership(name, d.Heir)
		}
		c.retireMember(name, d.Heir)
		c.showOnlyCopy("remove "+name, name, d.Only)
	}
	return c.finish()
}
