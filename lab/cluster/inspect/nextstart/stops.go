package nextstart

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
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
	isPutBack := s.Volatile.CanPutBack && e.AroundStop != nil
	if s.Volatile.Why == "" || isPutBack {
		return nil
	}
	return lab.Failf("a stop of %s would destroy its data, because %s. Save it first:\n  %s\n%s",
		m.Name, s.Volatile.Why, adviseSave(e.Cluster, m), s.Volatile.Fix)
}

// adviseSave repeats all flags with which the cluster was reached. A lab has stored them.
func adviseSave(c *lab.Cluster, m *lab.Node) lab.Advice {
	save := []string{"snapshot", "save", "--member", m.Name, "--survivor"}
	target := c.Spec.Target()
	repeat := func(flag, value string) {
		if value != "" && len(target.Flags) > 0 {
			save = append(save, flag, value)
		}
	}
	repeat("--user", target.Adopt.User)
	repeat("--password-file", target.Adopt.PasswordFile)
	repeat("--cacert", target.Adopt.CA)
	repeat("--cert", target.Adopt.Cert)
	repeat("--key", target.Adopt.Key)
	return c.Etcdrill(save...)
}
