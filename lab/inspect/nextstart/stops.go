package nextstart

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/inspect/survey"
)

// CheckStops returns a *lab.Failure if a stop would destroy a member's data, and another error if that is unknown. No flag
// overrides it, because no rollback could start such a member again.
func CheckStops(ctx context.Context, e *lab.Env, members []*lab.Node) error {
	return lab.Each(members, func(_ int, m *lab.Node) error {
		s, err := readServer(ctx, e, m)
		if err != nil {
			return err
		}
		return CheckStop(ctx, e, m, s)
	})
}

// CheckStopsAgain is to CheckStops what CheckAgain is to Check: a host that can't be read is left to the step that needs it.
func CheckStopsAgain(ctx context.Context, e *lab.Env, members []*lab.Node) error {
	return lab.Each(members, func(_ int, m *lab.Node) error {
		if err := CheckStops(ctx, e, []*lab.Node{m}); lab.VerdictOf(err) == lab.Fail {
			return err
		}
		return nil
	})
}

// CheckStop is CheckStops for a member whose server has been read. Without one, it looks at the member's own process.
func CheckStop(ctx context.Context, e *lab.Env, m *lab.Node, s *found.Server) error {
	ctx, cancel := context.WithTimeout(ctx, e.Spec.Long(readLimit))
	defer cancel()
	if s == nil {
		process, err := m.Etcd.State(ctx)
		if err != nil || !process.Running {
			return err
		}
		s = &found.Server{Record: survey.Record{PID: process.PID}}
	}

	if err := s.ReadVolatile(ctx, m.Host); err != nil {
		return fmt.Errorf("what a stop leaves of the data of %s is unknown: %w", m.Name, err)
	}
	if s.Volatile.Why == "" {
		return nil
	}
	save := []string{"etcdrill", "snapshot", "save", "--member", m.Name, "--survivor"}
	if e.Spec.IsDirect() && e.Spec.Adopt.User != "" {
		save = append(save, "--user", e.Spec.Adopt.User)
	}
	return lab.Failf("a stop of %s would destroy its data, because %s. Save it first:\n  %s %s\n%s",
		m.Name, s.Volatile.Why, lab.Quote(save), e.TargetFlag(), s.Volatile.Fix)
}
