package etcd

import (
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
)

// Lag returns the number of raft entries that a member is behind the leader. It
// returns an error if there is no leader, or if the member did not answer.
func Lag(look []lab.Status, name string) (int, error) {
	member, exists := lab.FindStatus(look, name)
	leader, led := lab.FindLeader(look)
	switch {
	case !exists:
		return 0, fmt.Errorf("no member %q in this cluster", name)
	case !led:
		return 0, fmt.Errorf("the cluster has no leader")
	case !member.Up:
		return 0, fmt.Errorf("%s does not answer: %s", name, member.Error)
	case member.Applied >= leader.Index:
		return 0, nil
	}
	return int(leader.Index - member.Applied), nil
}
