package endpoint

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestTheLeaderAndAMajorityMustBeWithinReach(t *testing.T) {
	leader := lab.Status{Up: true, Role: "leader", Leader: "a"}
	follower := lab.Status{Up: true, Role: "follower", Leader: "a"}
	learner := lab.Status{Up: true, Role: "learner", Leader: "a"}
	var silent lab.Status
	for name, c := range map[string]struct {
		statuses  []lab.Status
		isRefused bool
	}{
		"a majority":                     {statuses: []lab.Status{leader, follower, silent}},
		"only the leader":                {statuses: []lab.Status{leader, silent, silent, learner}, isRefused: true},
		"only followers":                 {statuses: []lab.Status{silent, follower, follower}, isRefused: true},
		"nobody":                         {statuses: []lab.Status{silent, silent, silent}, isRefused: true},
		"no quorum is the planner's job": {statuses: []lab.Status{{Up: true, Role: "none"}, silent, silent}},
	} {
		if err := refuseOutOfReach(etcd.Membership{Members: make([]etcd.Listed, 3)}, c.statuses); (err != nil) != c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestMembersBehindAProxyAreNotAddressed(t *testing.T) {
	for _, c := range []*Cluster{{Proxy: "http://127.0.0.1:1"}, {}} {
		if _, err := c.AddressMembers(t.Context()); err == nil {
			t.Errorf("%+v was accepted without a member list", c)
		}
	}
}
