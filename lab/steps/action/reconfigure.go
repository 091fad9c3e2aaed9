package action

import (
	"context"
	"errors"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// waitForAnswer waits until a restarted member answers. Without a leader it may never open its client port, and a drill may cause
// that on purpose. So after some elections, its metrics count as an answer too.
func waitForAnswer(ctx context.Context, e *lab.Env, m *lab.Node) error {
	patientUntil := time.Now().Add(max(5*time.Second, 5*e.Spec.Election))
	return etcd.WaitWhileRunning(ctx, m.EtcdProcess(), m.Name+" to answer", func(ctx context.Context) error {
		own, _ := lab.FindStatus(e.Look(ctx), m.Name)
		if own.Up && own.Leader != "" {
			return nil
		}
		if time.Now().Before(patientUntil) {
			return errors.New("it has no leader yet")
		}
		if !own.Up {
			if _, _, err := etcd.Health(ctx, m, "/metrics"); err != nil {
				return err
			}
		}
		e.Note(m.Name, "runs with its new settings, but has no leader")
		return nil
	})
}
