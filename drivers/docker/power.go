package docker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/drivers/internal/host"
	"github.com/etcdrill/etcdrill/lab"
)

// bootPatience is how long systemd may take to start what it starts.
const bootPatience = time.Minute

// booted waits until systemd has started what it starts.
func (h *Host) booted(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, bootPatience)
	defer cancel()
	awaitControlGroups(ctx, h.engine, h.container)
	return lab.Until(ctx, "systemd of "+h.Name(), func(ctx context.Context) error {
		out, err := h.Run(ctx, lab.Cmd{Argv: []string{"systemctl", "is-system-running", "--wait"}, Dir: "/"})
		switch state := strings.TrimSpace(string(out.Stdout)); {
		case state == "running", state == "degraded": // some unit of the image has failed, none of ours
			return nil
		case err == nil:
			return fmt.Errorf("%s: it printed %q", h.Name(), state)
		}
		if eerr := h.ended(ctx); eerr != nil {
			cancel() // it will not come up any more
			return eerr
		}
		return err
	})
}

// ended tells how a container's first process ended, nil when it has not.
func (h *Host) ended(ctx context.Context) error {
	found, err := h.engine.ContainerInspect(ctx, h.container, client.ContainerInspectOptions{})
	if err != nil {
		return err
	}
	s := found.Container.State
	if s.Running {
		return nil
	}
	said := &host.Tail{}
	last := client.ContainerLogsOptions{ShowStdout: true, ShowStderr: true, Tail: "5"}
	if logs, err := h.engine.ContainerLogs(ctx, h.container, last); err == nil {
		_, _ = stdcopy.StdCopy(said, said, logs)
		_ = logs.Close()
	}
	return fmt.Errorf("%s: its first process exited with code %d %s: %s", h.Name(), s.ExitCode, s.Error, lastLines(said.String(), 5))
}

// PowerOff kills the container: all its processes, its memory, /run and /tmp are
// lost. Its disk keeps all writes, also those that were not synced, because the
// kernel of the machine still has them (FF12).
func (h *Host) PowerOff(ctx context.Context) error {
	defer func() { _ = h.Close() }()
	h.unplug(ctx)
	_, err := h.engine.ContainerKill(ctx, h.container, client.ContainerKillOptions{Signal: "KILL"})
	if err != nil && !errdefs.IsConflict(err) { // it does not run
		return fmt.Errorf("%s: power off: %w", h.Name(), err)
	}
	err = lab.Until(ctx, "the end of "+h.container, func(ctx context.Context) error {
		found, err := h.engine.ContainerInspect(ctx, h.container, client.ContainerInspectOptions{})
		if err == nil && found.Container.State.Running {
			err = errors.New("it runs")
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: power off: %w", h.Name(), err)
	}
	return nil
}

// unplug takes the network of the container down. Otherwise the kernel would close the connections of the killed processes,
// which a dead machine can't do. A container that doesn't answer is killed all the same.
func (h *Host) unplug(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	_, _ = h.Run(ctx, lab.Cmd{Dir: "/", Argv: []string{"ip", "link", "set", "group", "default", "down"}})
}

// PowerOn starts the container and returns when its systemd is up.
func (h *Host) PowerOn(ctx context.Context) error {
	if _, err := h.engine.ContainerStart(ctx, h.container, client.ContainerStartOptions{}); err != nil {
		return fmt.Errorf("%s: power on: %w", h.Name(), err)
	}
	return h.booted(ctx)
}
