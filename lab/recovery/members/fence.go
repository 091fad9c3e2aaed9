package members

import (
	"context"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// fenceMember keeps a replaced member from serving. It stops the process and moves data
// and configuration away, so that a start of the service starts no member. A host that
// can't be reached can't be fenced. Its data is that of a removed member, which the
// other members refuse. An API server that used the member is led to the others.
func (c *StepBuilder) fenceMember(name string) {
	m, now, remaining := c.FindNode(name), c.Members, c.findRemaining(name)
	x, member := now.Find(name) // true if it is fenced before it is removed
	if member {
		out := x
		out.Down = true
		c.Members = now.WithMember(out)
	}
	others := c.Members
	// ifReached calls a function, unless the host is gone.
	ifReached := func(do func(context.Context, *lab.Env) error) func(context.Context, *lab.Env) error {
		return func(ctx context.Context, e *lab.Env) error {
			_, err := survey.AskTwice(ctx, e, m.Etcd.State)
			if err == nil {
				return do(ctx, e)
			}
			if ctx.Err() != nil {
				return err
			}
			e.Note(name, "not fenced, because the host can't be reached. Wipe its disk before you turn it on again (%s)", err)
			return nil
		}
	}
	var details []string
	if m.Gateway != nil && !slices.Contains(c.Named, name) {
		details = []string{"a gateway takes over its port and forwards its API server to " + strings.Join(remaining.Names(), ", ")}
	}
	c.AddStep(operation.Step{
		Name:    "fence " + name,
		Details: details,
		Acts:    on(name, lab.VerbGiveUp, lab.VerbStop, lab.VerbSetAside),
		Before: func(ctx context.Context, e *lab.Env) error {
			if err := c.Was.CheckMembers(ctx, e, now); err != nil || !member {
				return err
			}
			if !x.Down {
				return state.WaitForMembers(ctx, e, others)
			}
			for _, s := range e.Look(ctx) {
				if s.Name == name && s.Up {
					return lab.Failf("%s was down when the operation was planned, but is responding again", name)
				}
			}
			return nil
		},
		Do: ifReached(func(ctx context.Context, e *lab.Env) error {
			if err := openGateway(ctx, e, m, remaining); err != nil {
				return err
			}
			if err := etcd.Stop(ctx, e, m); err != nil {
				return err
			}
			return c.moveAside(ctx, e, m, control.Left)
		}),
		Verify: ifReached(func(ctx context.Context, _ *lab.Env) error { return verifyCleared(ctx, m) }),
		Undo: ifReached(func(ctx context.Context, e *lab.Env) error {
			listed := false
			if member {
				_, l, err := survey.ReadMembership(ctx, e)
				if err != nil {
					return err
				}
				o, ok := l.Of(m)
				if ok && o.HexID() != x.ID {
					return nil // it joined again, with new data
				}
				listed = ok
			}
			if err := c.moveBack(ctx, e, m, control.Left); err != nil || !listed {
				return err // the undo of its removal lets it join again, with new data
			}
			there, err := etcd.Exists(ctx, m, control.MemberDir(m))
			if err != nil || !there {
				return err
			}
			if err := nextstart.CheckAgain(ctx, e, []*lab.Node{m}); err != nil {
				e.Note(name, "stays stopped: %s", err)
				return nil
			}
			return m.Etcd.Start(ctx) // it may have been only cut off, so it is not waited for
		}),
	})
}
