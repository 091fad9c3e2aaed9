package etcd

import (
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdrill/etcdrill/lab"
)

func TestMemberListFromEarlierTerm(t *testing.T) {
	for name, c := range map[string]struct {
		leader  uint64
		silence time.Duration
		want    int
	}{
		"a majority has older disks":   {leader: 1, silence: time.Hour, want: 3},
		"the later term still answers": {leader: 1, silence: -time.Hour, want: 2},
		"a member without a leader":    {leader: 0, silence: time.Hour, want: 2},
		"a follower that lags":         {leader: 2, silence: time.Hour, want: 2},
	} {
		t.Run(name, func(t *testing.T) {
			v := &view{c: &lab.Cluster{}}
			v.learn(Membership{Cluster: 9, Members: []Listed{{ID: 1}, {ID: 2}}}, &pb.StatusResponse{RaftTerm: 5})
			v.heard = v.heard.Add(-c.silence)

			earlier := &pb.StatusResponse{Header: &pb.ResponseHeader{MemberId: 1}, Leader: c.leader, RaftTerm: 4}
			v.learn(Membership{Cluster: 9, Members: []Listed{{ID: 1}, {ID: 2}, {ID: 3}}}, earlier)
			if got := len(v.list.Members); got != c.want {
				t.Errorf("%d members, want %d", got, c.want)
			}
		})
	}
}
