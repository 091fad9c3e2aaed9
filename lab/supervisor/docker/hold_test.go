package docker

import (
	"context"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/lab/supervisor"
	"github.com/etcdrill/etcdrill/lab/supervisor/holdtest"
)

// failingEngine has an outage in the requests of a hold and a release.
type failingEngine struct {
	*fakeEngine
	outage *holdtest.Outage
}

func disturb[R any](e failingEngine, call func() (R, error)) (none R, _ error) {
	switch e.outage.Next() {
	case holdtest.Answered:
		return call()
	case holdtest.Unanswered:
		_, _ = call()
	}
	return none, errdefs.ErrUnavailable
}

func (e failingEngine) ContainerInspect(ctx context.Context, id string, o client.ContainerInspectOptions,
) (client.ContainerInspectResult, error) {
	return disturb(e, func() (client.ContainerInspectResult, error) { return e.fakeEngine.ContainerInspect(ctx, id, o) })
}

func (e failingEngine) ContainerStop(ctx context.Context, id string, o client.ContainerStopOptions) (client.ContainerStopResult, error) {
	return disturb(e, func() (client.ContainerStopResult, error) { return e.fakeEngine.ContainerStop(ctx, id, o) })
}

func (e failingEngine) ContainerStart(ctx context.Context, id string, o client.ContainerStartOptions,
) (client.ContainerStartResult, error) {
	return disturb(e, func() (client.ContainerStartResult, error) { return e.fakeEngine.ContainerStart(ctx, id, o) })
}

func (e failingEngine) ContainerUpdate(ctx context.Context, id string, o client.ContainerUpdateOptions,
) (client.ContainerUpdateResult, error) {
	return disturb(e, func() (client.ContainerUpdateResult, error) { return e.fakeEngine.ContainerUpdate(ctx, id, o) })
}

func (e failingEngine) VolumeCreate(ctx context.Context, o client.VolumeCreateOptions) (client.VolumeCreateResult, error) {
	return disturb(e, func() (client.VolumeCreateResult, error) { return e.fakeEngine.VolumeCreate(ctx, o) })
}

func (e failingEngine) VolumeInspect(ctx context.Context, id string, o client.VolumeInspectOptions) (client.VolumeInspectResult, error) {
	return disturb(e, func() (client.VolumeInspectResult, error) { return e.fakeEngine.VolumeInspect(ctx, id, o) })
}

func (e failingEngine) VolumeRemove(ctx context.Context, id string, o client.VolumeRemoveOptions) (client.VolumeRemoveResult, error) {
	return disturb(e, func() (client.VolumeRemoveResult, error) { return e.fakeEngine.VolumeRemove(ctx, id, o) })
}

func TestEachCallMayFail(t *testing.T) {
	holdtest.Run(t, func(t *testing.T, outage *holdtest.Outage) holdtest.Subject {
		c := newMember("shop", "a", "a")
		c.HostConfig.RestartPolicy.Name = "always"
		engine := newEngine(c)
		cluster := engine.open(t, "")
		retrying := cluster.engine.(retryingEngine)
		retrying.APIClient = failingEngine{engine, outage}
		retrying.policy.Limit = outage.RetryLimit()
		cluster.engine = retrying
		return holdtest.Subject{
			Cycle:    func() error { return holdtest.Cycle(t, cluster, func() bool { return c.State.Running }) },
			GiveBack: func(error) error { return engine.open(t, "").members[0].Release(t.Context()) },
			IsAsBefore: func() bool {
				return c.State.Running && c.HostConfig.RestartPolicy.IsAlways() && len(engine.volumes) == 0
			},
		}
	})
}

func TestAStoppedContainerLosesItsPolicyOnlyWhileItIsHeld(t *testing.T) {
	for _, ran := range []bool{true, false} {
		c := newMember("shop", "a", "a")
		c.State.Running = ran
		c.HostConfig.RestartPolicy.Name = "always"
		m := newEngine(c).open(t, "").members[0]
		must(t, m.Hold(t.Context()))
		if c.HostConfig.RestartPolicy.IsAlways() {
			t.Errorf("ran: %t: a reboot would start it", ran)
		}
		must(t, m.LeaveStopped(t.Context()))
		if c.State.Running || c.HostConfig.RestartPolicy.IsAlways() == ran {
			t.Errorf("ran: %t: it is left with %+v and %v", ran, c.State, c.HostConfig.RestartPolicy)
		}
	}
}

func TestDisasterRecoveryIsRefused(t *testing.T) {
	for value, isRefused := range map[string]bool{"Yes": true, "no": false} {
		all := newProject("shop")
		all[1].Config.Env = []string{supervisor.DisasterRecovery + "=" + value}
		if err := newEngine(all...).open(t, "").Check(t.Context()); (err != nil) != isRefused {
			t.Errorf("%s: %v", value, err)
		}
	}
}
