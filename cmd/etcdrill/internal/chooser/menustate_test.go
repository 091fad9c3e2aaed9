package chooser

import (
	"fmt"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
)

// No more members are killed than the quorum needs now.
func TestFindQuorumLoss(t *testing.T) {
	member := func(name, follows string) lab.Status {
		s := lab.Status{Name: name, ID: name, Up: true, Leader: follows, Role: "follower", Term: 3}
		if name == follows {
			s.Role = "leader"
		}
		return s
	}
	down := func(name string) lab.Status { return lab.Status{Name: name} }
	spare := lab.Status{Name: "m9", Absent: true}
	learner := lab.Status{Name: "m8", Up: true, Role: "learner", Leader: "m2"}
	old := lab.Status{Name: "m1", ID: "m1", Up: true, Role: "leader", Leader: "m1", Term: 2} // cut off, and doesn't know that it was replaced
	for _, c := range []struct {
		what, want string
		look       []lab.Status
	}{
		{"all are up", "[m2 m1]", []lab.Status{member("m1", "m2"), member("m2", "m2"), member("m3", "m2"), spare, learner}},
		{"one is down", "[m2]", []lab.Status{down("m1"), member("m2", "m2"), member("m3", "m2"), learner}},
		{"one of five is down", "[m3 m2]", []lab.Status{down("m1"), member("m2", "m3"), member("m3", "m3"), member("m4", "m3"), member("m5", "m3")}},
		{"one is cut off", "[m2]", []lab.Status{old, member("m2", "m2"), member("m3", "m2")}},
		{"two are down", "[]", []lab.Status{down("m1"), down("m2"), member("m3", "")}},
		{"a single member", "[m1]", []lab.Status{member("m1", "m1")}},
	} {
		s := situation{look: c.look}
		s.leader, _ = lab.FindLeader(c.look)
		if got := fmt.Sprint(s.findQuorumLoss()); got != c.want {
			t.Errorf("%s: got %s, want %s", c.what, got, c.want)
		}
	}
}
