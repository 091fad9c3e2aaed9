package docker

import (
	"context"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/hostfs"
	"github.com/etcdrill/etcdrill/lab/inspect/found"
)

// readBehindScript finds out how the start script of a container runs etcd. From 3.5 on, etcd logs that at each start.
func readBehindScript(ctx context.Context, h lab.Host, c inspected, began *found.Command) {
	command := strings.Join(append([]string{c.Path}, c.Args...), " ")
	if len(c.Mounts) == 0 || !strings.Contains(command+c.Config.Image+c.Name, "etcd") {
		return
	}

	const script = `timeout 20 docker logs -- "$1" 2>&1 | grep -aF -e "$2" -e "$3" | tail -n 300`
	out, _ := h.Run(ctx, hostfs.Read(script, c.ID, found.LogsVariable, found.LogsArguments)) // without a log, its settings stay unknown
	began.Argv = []string{command}
	if !began.FollowScript(string(out.Stdout)) {
		began.Argv = nil
	}
}
