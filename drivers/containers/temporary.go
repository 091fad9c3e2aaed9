package containers

import (
	"context"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
	"github.com/etcdrill/etcdrill/lab/supervisor"
)

// A start script may run etcd for a moment, to try its data or to enable authentication. That etcd passes every test of health,
// and then the script stops it, and may even delete its data.

// temporaryLimit is how long one look waits for the script to come to the final etcd.
const temporaryLimit = 30 * time.Second

// finalLook is a settled look at a container that has also waited for its start script.
type finalLook struct {
	supervisor.ContainerState
	listens bool
	notes   []found.Note // say so if the etcd that listens is still a temporary one
}

func (m *member) awaitFinalEtcd(ctx context.Context, limit time.Duration) (look finalLook, err error) {
	for end := time.Now().Add(limit); ; {
		look.ContainerState, look.listens, err = m.lookSettled(ctx)
		if err != nil || !look.listens || !m.isTemporary(ctx, look.ContainerState) {
			return look, err
		}
		if time.Now().After(end) {
			look.notes = supervisor.ExplainSetup()
			return look, nil
		}
		if err := lab.Sleep(ctx, time.Second); err != nil {
			return look, err
		}
	}
}

func (m *member) isTemporary(ctx context.Context, state supervisor.ContainerState) bool {
	if !m.known().Command.HasStartScript() {
		return false
	}
	log, _ := m.readLog(ctx, logLines) // Some log drivers can't be read.
	if supervisor.IsInSetup(log) {
		return true
	}
	// Other scripts don't say when they are done, and some keep their etcd in the background for good.
	return time.Since(state.Started) < time.Minute && m.container.HasBackgroundEtcd(ctx)
}
