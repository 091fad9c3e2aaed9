package check_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/steps/action"
	"github.com/etcdrill/etcdrill/lab/steps/check"
)

func newLearnerScene() scene {
	addLearner := func(t *testing.T, s *stage) {
		s.bench = up(t, 1, 2, nil)
		s.do(t, &action.MemberAdd{}, "member=m2", "start=false")
	}
	const got = "got voters m1 (learners: m2)"
	return scene{name: "learner", setUp: addLearner, pairs: []pair{
		{step: "membership learners=m2", key: "voters", holds: "m1", fails: "m3,m1", says: "want voters m1, m3 (learners: m2), " + got},
		{step: "membership voters=m1", key: "learners", holds: "m2", fails: "m3", says: "want voters m1 (learners: m3), " + got},
	}}
}

//test:needs labs
func TestMembershipNeedsTheListOfEveryVoter(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0, nil)
	b.holds(t, &check.Membership{}, "voters=m3,m1,m2")
	b.signal(t, b.Nodes[2], "KILL")

	// A wrong list has the sign by which a hunt knows it. It also shows that the others answer again.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must(t, lab.Until(ctx, "a wrong list", func(context.Context) error {
		if err := b.one(t, &check.Membership{}, "voters=m1,m2"); lab.SignOf(err) != lab.SignMemberList {
			return lab.Failf("got %v", err)
		}
		return nil
	}))

	err := b.one(t, &check.Membership{}, "voters=m1,m2,m3")
	if lab.VerdictOf(err) != lab.Error || !strings.Contains(err.Error(), "m3") {
		t.Errorf("without an answer of m3: %v", err)
	}
}
