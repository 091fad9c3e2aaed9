package controlplane

import (
	"context"

	"github.com/etcdrill/etcdrill/lab"
)

// RestartControllers restarts a controller manager, and returns when the new process runs. One that is stopped stays so.
func RestartControllers(ctx context.Context, e *lab.Env, manager *lab.Process) error {
	if state, err := manager.State(ctx); err != nil || !state.Running {
		return err
	}
	return restartProgram(ctx, e, manager, nil)
}
