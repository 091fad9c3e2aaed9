package split

import (
	"cmp"
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// IsolatePart is the name of Isolate in journals.
const IsolatePart = "isolate-side"

// Isolate stops members, and then starts others, so that at most one side of a split brain runs.
type Isolate struct {
	Stop, Start []string
	// Empty are members whose data the confirmed plan takes to be empty. That is counted again once they have stopped.
	Empty []string `json:",omitempty"`
	// Outlived are members that it takes to have nothing of their own. That too is proved again.
	Outlived []plan.LeftOut `json:",omitempty"`
}

// Decide has nothing to decide.
func (*Isolate) Decide(context.Context, *lab.Env, *survey.Reader) error { return nil }

// Steps are the stop, the count and the start, as far as there are members for them.
func (i *Isolate) Steps(e *lab.Env) ([]operation.Step, error) {
	stopped, stopErr := control.FindNodes(e.Cluster, i.Stop)
	empty, emptyErr := control.FindNodes(e.Cluster, i.Empty)
	started, startErr := control.FindNodes(e.Cluster, i.Start)
	if err := cmp.Or(stopErr, emptyErr, startErr); err != nil {
		return nil, err
	}

	var steps []operation.Step
	if len(stopped) > 0 {
		steps = append(steps, operation.Step{
			Name:       "stop " + control.JoinNames(stopped),
			Limit:      kube.RestartLimit,
			Acts:       []lab.Act{lab.NewAct(lab.VerbStop, i.Stop...)},
			Interrupts: true,
			Restarts:   stopped,
			Do:         func(ctx context.Context, e *lab.Env) error { return control.Stop(ctx, e, stopped) },
			Verify:     func(ctx context.Context, _ *lab.Env) error { return control.VerifyStopped(ctx, stopped) },
			Undo:       func(ctx context.Context, e *lab.Env) error { return control.Start(ctx, e, stopped) },
		})
	}
	if len(empty) > 0 {
		steps = append(steps, operation.Step{
			Name:   "verify that no client has written to " + control.JoinNames(empty),
			Verify: func(ctx context.Context, _ *lab.Env) error { return verifyEmpty(ctx, empty) },
		})
	}
	for _, left := range i.Outlived {
		steps = append(steps, operation.Step{
			Name:  "verify that " + left.Host + " has no writes of its own",
			Limit: control.LargeDataLimit,
			Verify: func(ctx context.Context, e *lab.Env) error {
				return left.Rebuild.VerifyOutlived(ctx, e.Cluster, left.Host)
			},
		})
	}
	if len(started) > 0 {
		others := slices.DeleteFunc(e.Names(), func(name string) bool { return slices.Contains(i.Start, name) })
		steps = append(steps, operation.Step{
			Name:       "start " + control.JoinNames(started),
			Limit:      kube.RestartLimit,
			Acts:       []lab.Act{lab.NewAct(lab.VerbGiveUp, others...), lab.NewAct(lab.VerbStart, i.Start...)},
			Interrupts: true,
			Restarts:   started,
			Do:         func(ctx context.Context, e *lab.Env) error { return control.Start(ctx, e, started) },
			Undo:       func(ctx context.Context, e *lab.Env) error { return control.Stop(ctx, e, started) },
		})
	}
	return steps, nil
}

// verifyEmpty returns a *lab.Failure if the whole log of a member doesn't prove that clients have stored nothing there.
func verifyEmpty(ctx context.Context, members []*lab.Node) error {
	return lab.Each(members, func(_ int, m *lab.Node) error {
		logged, err := datadir.FindLoggedChanges(ctx, m, 0)
		switch {
		case err != nil:
			return err
		case logged.Any():
			return lab.Failf("%s has %s, which the plan doesn't give up. Run the command again for a new plan", m.Name, logged)
		case logged.Unknown != "":
			return lab.Failf("can't tell what %s has: %s", m.Name, logged.Unknown)
		}
		return nil
	})
}
