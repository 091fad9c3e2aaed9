package members

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/operation"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Grow adds voting members, one at a time, each as a learner first.
type Grow struct {
	To      int           `need:"yes" min:"1" doc:"target number of voting members"`
	With    []string      `doc:"nodes to add (default: the first spare nodes)"`
	CatchUp time.Duration `yaml:"catch-up" default:"5m" doc:"time limit for each new member to catch up; a large database adds 1s per 5MiB"`

	Decided GrowPlan `yaml:"-"`
}

// GrowPlan is the plan of a Grow.
type GrowPlan struct {
	Was  state.Cluster
	Join []string // nodes, in order
}

func (g *Grow) Decide(ctx context.Context, e *lab.Env) error {
	was, err := state.InspectForChange(ctx, e)
	if err != nil {
		return err
	}
	more := g.To - len(was.Members)
	switch {
	case more == 0:
		e.Note("", "the cluster already has %d voting members: nothing to do", g.To)
		return nil
	case more < 0:
		return lab.Failf("the cluster has %d voting members, more than %d. Use `shrink` to remove some", len(was.Members), g.To)
	}
	join := slices.Clone(g.With)
	for _, m := range e.Nodes {
		if _, in := was.Members.Find(m.Name); !in && len(g.With) == 0 && len(join) < more {
			join = append(join, m.Name)
		}
	}
	if len(join) != more {
		return &lab.Failure{What: "nodes that join", Want: fmt.Sprintf("%d, to grow from %d to %d", more, len(was.Members), g.To), Got: fmt.Sprintf("%d %v", len(join), join)}
	}
	for _, name := range join {
		if _, in := was.Members.Find(name); in {
			return lab.Failf("%s is already a member", name)
		}
	}
	if err := state.CheckNewHosts(ctx, e, was, join); err != nil {
		return err
	}
	if err := was.CheckPeers(ctx, e, join); err != nil {
		return err
	}
	if g.To%2 == 0 {
		e.Note("", "%d voting members tolerate as many failures as %d: %d", g.To, g.To-1, lab.Tolerates(g.To))
	}
	g.Decided = GrowPlan{Was: was, Join: join}
	return noteListing(ctx, e, was, join)
}

func (g *Grow) Steps(e *lab.Env) ([]operation.Step, error) {
	c := NewStepBuilder(e, g.Decided.Was, g.CatchUp)
	for _, name := range g.Decided.Join {
		c.JoinMember(name)
	}
	return c.Finish()
}
