// Package decide runs the planner on the survey of a cluster.
package decide

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// With calls a function of the planner. It reads what that requires, and passes on its notes.
func With[T any](ctx context.Context, reader *survey.Reader, choose func(*plan.Planner) (T, error)) (decision T, refusal error) {
	e := reader.Env()
	if err := recallRebuilds(reader); err != nil {
		return *new(T), err
	}
	p := &plan.Planner{Cluster: reader.Cluster, Token: state.NewToken(), HasKubernetes: e.Spec.Kube.ControlPlanes > 0}
	err := reader.Supply(ctx, func() {
		p.Notes = nil
		decision, refusal = choose(p)
	})
	if err != nil {
		return *new(T), err
	}

	for _, note := range p.Notes {
		if note.Routine {
			e.NoteRoutine(note.Host, "%s", note.Text)
		} else {
			e.Note(note.Host, "%s", note.Text)
		}
	}
	if volatile, ok := errors.AsType[*plan.VolatileError](refusal); ok { // this refusal has the command that saves its data
		refusal = cmp.Or(nextstart.CheckStops(ctx, e, reader.Nodes(reader.Records.Named(volatile.Member))), refusal)
	}
	return decision, refusal
}

// Check is With for a function that can only refuse.
func Check(ctx context.Context, reader *survey.Reader, refuse func(*plan.Planner) error) error {
	_, err := With(ctx, reader, func(p *plan.Planner) (any, error) { return nil, refuse(p) })
	return err
}

// Membership is plan.Planner.Membership, for operations that decide the rest themselves.
func Membership(ctx context.Context, reader *survey.Reader, purpose plan.Purpose) (state.Cluster, error) {
	return With(ctx, reader, func(p *plan.Planner) (state.Cluster, error) { return p.Membership(purpose) })
}

// Names finds the nodes of a selector, unless the engine has resolved it. An empty selector has none.
func Names(ctx context.Context, reader *survey.Reader, selector lab.Selector) (names []string, err error) {
	e := reader.Env()
	if len(selector.Names) == 0 && selector.Text != "" {
		reader.Ask(ctx)
		draw := cmp.Or(e.Rand, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())))
		selector.Names, err = e.Spec.ResolveSelector(selector.Text, reader.Look(), draw)
		if err != nil {
			return nil, lab.Failf("%s", err)
		}
		e.Journal.Add(lab.Event{Kind: lab.EventResolved, Selector: &selector})
	}
	if len(selector.Names) > 0 {
		_, err = etcd.SelectNodes(e.Cluster, selector)
	}
	return selector.Names, err
}

// Name finds the one node of a selector.
func Name(ctx context.Context, reader *survey.Reader, selector lab.Selector) (string, error) {
	names, err := Names(ctx, reader, selector)
	if err == nil && len(names) != 1 {
		err = lab.Failf("%s matches %d nodes, expected one", selector.Text, len(names))
	}
	return cmp.Or(names...), err
}

// ForMembers is With for an operation on some members of a cluster that serves. Their roles count once it has a leader.
func ForMembers[T any](ctx context.Context, reader *survey.Reader, selector lab.Selector,
	choose func(*plan.Planner, []string) (T, error),
) (T, error) {
	if _, err := Membership(ctx, reader, plan.ToStart); err != nil {
		return *new(T), err
	}
	names, err := Names(ctx, reader, selector)
	if err != nil {
		return *new(T), err
	}
	return With(ctx, reader, func(p *plan.Planner) (T, error) { return choose(p, names) })
}

// CheckLeaving refuses to stop members whose processes may have more than their files and the other members.
func CheckLeaving(ctx context.Context, reader *survey.Reader, leaving []string, only []state.OnlyCopy) error {
	doubtful := reader.Records.Named(leaving...).Where(func(r *survey.Record) bool {
		runs := r.Runs() && (r.Unread == nil || r.Unread.Running)
		hasMore := slices.ContainsFunc(only, func(o state.OnlyCopy) bool { return o.Member == r.Name })
		return runs && (hasMore || !reader.HasHash(r.Name))
	})
	return nextstart.CheckStops(ctx, reader.Env(), reader.Nodes(doubtful))
}

// RefuseMoved is plan.Planner.RefuseMoved on its own. It asks no member, because they may not answer at their addresses.
func RefuseMoved(ctx context.Context, reader *survey.Reader) error {
	if err := reader.Read(ctx, survey.Addresses); err != nil {
		return err
	}
	return (&plan.Planner{Cluster: reader.Cluster}).RefuseMoved()
}
