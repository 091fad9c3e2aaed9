package engine

import (
	"cmp"
	"context"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/nextstart"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/steps/action"
	"github.com/etcdrill/etcdrill/lab/steps/fault"
)

// checkNextStarts refuses a step that would lead to a harmful start of a member of an adopted cluster. args are those of
// the step, with their selectors resolved.
func (s *Session) checkNextStarts(ctx context.Context, args any) error {
	process := cmp.Or(drill.FindValue(args, "process"), lab.ProgramEtcd)
	if s.Cluster.Spec.Target().CanDestroy || process != lab.ProgramEtcd {
		return nil
	}

	var members []*lab.Node
	for _, selector := range drill.FindSelectors(args) {
		members = append(members, s.Cluster.Only(func(m *lab.Node) bool { return slices.Contains(selector.Names, m.Name) }).Nodes...)
	}

	e := s.NewEnv("")
	switch step := args.(type) {
	case *action.Start:
		if step.Empty {
			return nextstart.CheckAgain(ctx, e, members)
		}
		return nextstart.Check(ctx, e, members)
	case *action.Stop:
		return nextstart.Check(ctx, e, members)
	case *action.Restart, *fault.Crash, *fault.Stop:
		return cmp.Or(nextstart.Check(ctx, e, members), checkWALs(ctx, e, members))
	case *fault.PowerOff:
		return cmp.Or(nextstart.CheckPowerCut(ctx, e, members), checkWALs(ctx, e, members))
	case lab.Fault:
		if isMemoryLimit(step) {
			return nextstart.Check(ctx, e, members)
		}
		if e.Spec.Kube.HasPods() { // a kubelet restarts a member that doesn't answer
			return nextstart.CheckRest(ctx, e, members, members)
		}
	}
	return nil
}

func checkWALs(ctx context.Context, e *lab.Env, members []*lab.Node) error {
	return lab.Each(members, func(_ int, m *lab.Node) error { return nextstart.CheckWAL(ctx, e, m) })
}

// isMemoryLimit tells whether a fault may kill its members although it is no crash.
func isMemoryLimit(args any) bool {
	throttle, ok := args.(*fault.Throttle)
	return ok && throttle.Memory > 0
}
