package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Shrink removes voting members, one at a time: those that are down first, the leader
// last and after it has handed over leadership (FE29).
type Shrink struct {
	To      int           `need:"yes" min:"1" doc:"target number of voting members"`
	Members []string      `doc:"members to remove (default: dead ones, then the last followers)"`
	CatchUp time.Duration `yaml:"catch-up" default:"5m" doc:"time limit for each member to catch up if it must rejoin; a large database adds 1s per 5MiB"`
	Force   bool          `doc:"remove members even if they have key changes that no other member has"`

	Decided ShrinkPlan `yaml:"-"`
}

// ShrinkPlan is the plan of a Shrink.
type ShrinkPlan struct {
	Was   state.Cluster
	Leave []string // nodes, in order
	Heir  string   // the node that leads if the leader is removed
	// Only is what only the removed members have.
	Only []state.OnlyCopy `json:",omitempty"`
}

func (s *Shrink) Decide(ctx context.Context, e *lab.Env) error {
	was, err := state.InspectForChange(ctx, e)
	if err != nil {
		return err
	}
	less := len(was.Members) - s.To
	switch {
	case less == 0:
		e.Note("", "the cluster already has %d voting members: nothing to do", s.To)
		return nil
	case less < 0:
		return lab.Failf("the cluster has %d voting members, fewer than %d. Use `grow` to add some", len(was.Members), s.To)
	}
	leave := slices.Clone(s.Members)
	if len(leave) == 0 {
		leave = state.OrderForRemoval(was)[:less]
	}
	if len(leave) != less {
		return &lab.Failure{What: "members to remove", Want: fmt.Sprintf("%d, to shrink from %d to %d", less, len(was.Members), s.To), Got: fmt.Sprintf("%d %v", len(leave), leave)}
	}
	for i, name := range leave {
		if _, in := was.Members.Find(name); !in || slices.Contains(leave[:i], name) {
			return &lab.Failure{What: "members to remove", Want: "each once, of " + was.Members.String(), Got: fmt.Sprint(leave)}
		}
	}
	was.SortForChange(leave)
	heir := was.FindHeir(leave...)
	if heir == "" {
		return lab.Failf("none of the remaining members answers")
	}
	only, err := state.CheckOnlyCopies(ctx, e, was, leave, heir, s.Force)
	if err != nil {
		return err
	}
	s.Decided = ShrinkPlan{Was: was, Leave: leave, Heir: heir, Only: only}
	return nil
}

func (s *Shrink) Steps(e *lab.Env) ([]operation.Step, error) {
	d := s.Decided
	c := NewStepBuilder(e, d.Was, s.CatchUp)
	c.Leaving = d.Leave
	for _, name := range d.Leave {
		if x, _ := d.Was.Members.Find(name); x.Down {
			c.fenceMember(name)
			c.removeMember(name, d.Heir)
			c.ShowOnlyCopy("remove "+name, name, d.Only)
			continue
		}
		if name == d.Was.Leader {
			c.HandOverLeadership(name, d.Heir)
		}
		c.RetireMember(name, d.Heir)
		c.ShowOnlyCopy("remove "+name, name, d.Only)
	}
	return c.Finish()
}

// ShowOnlyCopy says in the plan what only a member has whose data is given up in a step.
func (c *StepBuilder) ShowOnlyCopy(step, name string, all []state.OnlyCopy) {
	for _, o := range all {
		if o.Member == name {
			more := operation.Step{Details: []string{o.String()}}
			if o.Any() {
				more.GivesUp = "the changes that only " + name + " has"
			}
			c.err = errors.Join(c.err, operation.Extend(c.steps, step, more))
		}
	}
}
