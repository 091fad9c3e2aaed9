package docker

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/moby/moby/client"

	"github.com/etcdrill/etcdrill/lab"
)

// awaitControlGroups waits from outside until systemd has started its first service. With cgroup v2, a command that enters the
// container earlier lands in its root group, and then systemd can enable no controller below that.
func awaitControlGroups(ctx context.Context, engine client.APIClient, container string) {
	about, err := engine.Info(ctx, client.InfoOptions{})
	if err != nil || about.Info.CgroupVersion != "2" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, bootPatience/3)
	defer cancel()
	for lab.Sleep(ctx, 100*time.Millisecond) == nil {
		top, err := engine.ContainerTop(ctx, container, client.ContainerTopOptions{})
		if err != nil { // The container has ended, or the engine has no ps. The attempt to enter it tells which.
			return
		}
		if strings.Contains(strings.Join(slices.Concat(top.Processes...), " "), "systemd-journal") {
			return
		}
	}
}
