package recovery

import (
	"slices"

	"github.com/etcdrill/etcdrill/lab"
)

// RefuseContainers refuses an operation that would have to change the settings of members in containers.
func RefuseContainers(c *lab.Cluster, operation string) error {
	allowed := []string{"readdress", "unsuspend", "resume", "rollback"}
	for _, m := range c.Nodes {
		switch {
		case !m.Etcd.InContainer || slices.Contains(allowed, operation):
		case m.Etcd.Container == "":
			return lab.Failf("its members run in containers, and a unit makes that of %s. etcdrill can only start it and give it new addresses",
				m.Name)
		case !slices.Contains([]string{"restore", "backup-restore", "recover-quorum", "free-space"}, operation):
			return lab.Failf("its members run in containers, whose settings etcdrill leaves as they are. " +
				"It can restore all members, but can't add one")
		}
	}
	return nil
}
