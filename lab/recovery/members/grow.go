package members

import (
	"context"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// Grow adds voting members, one at a time, each as a learner first.
type Grow struct {
	To      int           `need:"yes" min:"1" doc:"target number of voting members"`
	With    []string      `doc:"nodes to add (default: the first spare nodes)"`
	CatchUp time.Duration `yaml:"catch-up" default:"5m" doc:"time limit for each new member to catch up; a large database adds 1s per 5MiB"`

	// Discarded are nodes whose old data a confirmed choice between the sides of a split brain gives up.
	Discarded []string `yaml:"-" json:"-"`
	// IsChosen says that there was such a choice, even if it gives up nothing.
	IsChosen bool `yaml:"-" json:"-"`

	Decided plan.Grow `yaml:"-"`
}

// Decide implements operation.Operation.
func (g *Grow) Decide(ctx context.Context, e *lab.Env, reader *survey.Reader) (err error) {
	g.Decided, err = decide.With(ctx, reader, func(p *plan.Planner) (plan.Grow, error) {
		p.IsChosen = g.IsChosen
		return p.Grow(g.To, g.With)
	})
	if err != nil || len(g.Decided.Join) == 0 {
		return err
	}
	for _, name := range g.Discarded {
		only := state.OnlyCopy{Member: name, Discarded: true}
		only.Unknown = "it was a side of a split brain"
		g.Decided.Only = append(g.Decided.Only, only)
	}
	if err := checkNewHosts(ctx, reader, g.Decided.Was, g.Decided.Join); err != nil {
		return err
	}
	return noteListing(ctx, e, g.Decided.Was, g.Decided.Join)
}

func (g *Grow) Steps(e *lab.Env) ([]operation.Step, error) {
	c := NewStepBuilder(e, g.Decided.Was, g.CatchUp)
	c.holdWaiting(g.Decided.Join)
	for _, name := range g.Decided.Join {
		c.JoinMember(name)
	}
	return c.Finish()
}

// holdWaiting stops the containers that wait for their turn. Once the cluster has grown, their start scripts would delete their
// data and join by themselves. Their platform gets them back after a rollback.
func (c *StepBuilder) holdWaiting(joining []string) {
	for i, name := range joining {
		if m := c.FindNode(name); i > 0 && m.Etcd.Restriction.CanRejoin {
			stop := func(ctx context.Context, e *lab.Env) error { return etcd.Stop(ctx, e, m) }
			c.AddStep(operation.Step{Name: "stop " + name, Acts: on(name, lab.VerbStop), Do: stop})
		}
	}
}
