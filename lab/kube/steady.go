package kube

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// steady is longer than a failing liveness probe takes, and the kubelet needs to act on it.
const steady = 5 * time.Second

// WaitSteady waits until an API server has stayed ready for a time. The kubelet restarts one whose etcd was away for 80 seconds,
// and may do so just after etcd is back.
func WaitSteady(ctx context.Context, c *lab.Cluster) error {
	return lab.Until(ctx, "an API server to stay ready", func(ctx context.Context) error {
		server, err := FindReady(ctx, c)
		if err != nil {
			return err
		}
		for end := time.Now().Add(steady); time.Now().Before(end); {
			if err := lab.Sleep(ctx, steady/10); err != nil {
				return err
			}
			if LookAt(ctx, server).State() != lab.StateReady {
				return fmt.Errorf("%s was only ready for a moment", server)
			}
		}
		return nil
	})
}
