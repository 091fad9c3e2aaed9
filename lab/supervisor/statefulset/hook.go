package statefulset

import (
	"context"
	"fmt"
	"time"

	core "k8s.io/api/core/v1"
)

// A hold runs the container's stop hook, and the hooks of many charts remove the member from its cluster.

// findStopHook returns nil if there is none, or if it only sleeps.
func findStopHook(c core.Container) *core.LifecycleHandler {
	if c.Lifecycle == nil || c.Lifecycle.PreStop == nil || c.Lifecycle.PreStop.Sleep != nil {
		return nil
	}
	return c.Lifecycle.PreStop
}

// removalLog is the file to which the hook of Bitnami's chart redirects `member remove`. While that is a directory, the shell
// doesn't run the command.
const removalLog = `log=${ETCD_DATA_DIR%/*}/member_removal.log
`

// blockHookScript runs in etcd's container. Its argument is the hook's program.
const blockHookScript = removalLog + `[ -f "$1" ] && grep -qs member_removal.log "${1%/*}"/*.sh || exit 0
[ ! -f "$log" ] || mv -f -- "$log" "$log.old" || exit
mkdir -p -- "$log" && printf blocked`

// avoidHook returns when a hold won't let the hook do anything. A hook that can't be blocked needs a container that has ended.
func (p *pod) avoidHook(ctx context.Context, object *core.Pod) error {
	hook := findStopHook(p.set.etcdOf(object))
	if hook == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 90*time.Second)
	defer cancel()

	var failed error
	_, err := p.await(ctx, "to end without its stop hook", func(now *core.Pod) (bool, error) {
		status := p.statusIn(now)
		if status.State.Running == nil {
			return staysDown(status, time.Now()), nil
		}
		if hook.Exec != nil && len(hook.Exec.Command) > 0 {
			var said string
			said, failed = p.run(ctx, p.set.container, "sh", "-c", blockHookScript, "sh", hook.Exec.Command[0])
			if said == "blocked" || failed != nil {
				return failed == nil, nil
			}
		}
		// The kubelet restarts it at once the first time, and then waits.
		_, failed = p.run(ctx, p.set.container, "sh", "-c", endEtcdScript)
		return false, nil
	})
	if err != nil && failed != nil {
		return fmt.Errorf("%w: %w", err, failed)
	}
	return err
}

// endEtcdScript leaves the etcds of other containers alone, which it sees with hostPID.
const endEtcdScript = `for p in /proc/[0-9]*; do
	if read -r name <"$p/comm" && [ "$name" = etcd ] && [ "$p/ns/mnt" -ef /proc/self/ns/mnt ]; then kill "${p#/proc/}"; fi
done 2>/dev/null; sleep 1`

// staysDown tells that the kubelet won't start the container before a hold has reached it.
func staysDown(status core.ContainerStatus, now time.Time) bool {
	const margin = 3 * time.Second
	if cannotBeCreated(status) || waitsFor(status, "PodInitializing") {
		return true
	}
	end := lastEnd(status)
	if end == nil {
		return false
	}
	// After a long run the back-off begins anew, however many restarts there were.
	isLooping := waitsFor(status, "CrashLoopBackOff") || end.FinishedAt.Sub(end.StartedAt.Time) < time.Minute
	return isLooping && estimateBackOff(status, now) > margin
}

func (p *pod) unblockHook(ctx context.Context, object *core.Pod) error {
	if findStopHook(p.set.etcdOf(object)) == nil {
		return nil
	}
	tool, err := p.findTool(ctx)
	if err == nil {
		_, err = p.run(ctx, tool, "sh", "-c", removalLog+`[ ! -d "$log" ] || rmdir -- "$log"`)
	}
	return err
}
