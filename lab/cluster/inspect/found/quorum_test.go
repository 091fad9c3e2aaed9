package found

import (
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestOnlyVotersThatReachEachOtherAreAQuorum(t *testing.T) {
	list := []etcd.Listed{{ID: 1, PeerURLs: []string{"a"}}, {ID: 2, PeerURLs: []string{"b"}}, {ID: 3, PeerURLs: []string{"c"}, Learner: true}}
	follows := survey.Answer{Status: lab.Status{Up: true, Leader: "1"}}
	campaigns := survey.Answer{Status: lab.Status{Up: true}}
	refuses := survey.Answer{Refusal: etcd.NeedsClient}
	for name, c := range map[string]struct {
		answers          map[string]survey.Answer // by member
		reached          map[string]Reach
		quorum, election bool
	}{
		"both voters serve":            {answers: map[string]survey.Answer{"1": follows, "2": follows}, quorum: true, election: true},
		"one refuses to say":           {answers: map[string]survey.Answer{"1": follows, "2": refuses}, quorum: true, election: true},
		"an election":                  {answers: map[string]survey.Answer{"1": campaigns, "2": campaigns}, election: true},
		"a learner with an old leader": {answers: map[string]survey.Answer{"2": campaigns, "3": follows}},
		"the leader has just gone":     {answers: map[string]survey.Answer{"2": follows, "3": follows}},
		"a new partition": {answers: map[string]survey.Answer{"1": follows, "2": follows},
			reached: map[string]Reach{"a": Silent}, election: true},
	} {
		var hosts []Host
		for id, answer := range c.answers {
			s := &Server{PID: 7, Member: id, Members: list, Answer: answer}
			hosts = append(hosts, Host{Servers: []*Server{s}, Reached: c.reached})
		}
		if MayHaveQuorum(hosts) != c.quorum || MayElect(hosts) != c.election {
			t.Errorf("%s: quorum %t, election %t", name, MayHaveQuorum(hosts), MayElect(hosts))
		}
	}
}
