package recovery

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/move"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
	"github.com/etcdrill/etcdrill/lab/recovery/upgrade"
)

// bare is a lab of which only the nodes matter.
func bare(n int) *lab.Env {
	c := &lab.Cluster{ID: "test"}
	for i := range n {
		name := "m" + string(rune('1'+i))
		c.Nodes = append(c.Nodes, &lab.Node{Name: name, Etcd: lab.Etcd{DataDir: "/lab/" + name + "/data", Config: "/lab/" + name + "/etcd.yaml",
			PeerURL: "https://" + name + ":2380", ClientURL: "https://" + name + ":2379"}})
	}
	return &lab.Env{Cluster: c}
}

// standing is a cluster with members under ids of their own, the first leading.
func standing(down string, names ...string) state.Cluster {
	s := state.Cluster{Cluster: "c1", Leader: names[0], Version: "3.7.3", Token: "tok"}
	for i, n := range names {
		s.Members = append(s.Members, state.Member{Name: n, ID: strings.Repeat("a", i+1), Down: n == down})
	}
	return s
}

// foresee checks the steps of an operation against the survey from which its Decided.Was could be.
func foresee(op operation.Operation, steps []operation.Step) error {
	was := reflect.ValueOf(op).Elem().FieldByName("Decided").FieldByName("Was").Interface().(state.Cluster)
	s := &survey.Cluster{}
	for i, node := range bare(6).Nodes {
		r := &survey.Record{Name: node.Name}
		s.Records = append(s.Records, r)
		if m, isMember := was.Members.Find(node.Name); isMember {
			r.Answer.Status.Up = !m.Down
			s.List.Members = append(s.List.Members, etcd.Listed{ID: uint64(i + 1), Node: node})
		}
	}
	return operation.Foresee(s, steps, false)
}

// StepNames is also for the tests of package recovery_test.
func StepNames(steps []operation.Step) []string {
	var out []string
	for _, s := range steps {
		out = append(out, s.Name)
	}
	return out
}

// Every plan keeps the quorum at every step, names each step once, and says
// how to take it back.
func TestPlans(t *testing.T) {
	three := standing("", "m1", "m2", "m3")
	for what, c := range map[string]struct {
		op   operation.Operation
		want string
	}{
		"a dead member goes first": {
			&members.Replace{Decided: plan.Replace{Was: standing("m2", "m1", "m2", "m3"), Out: "m2", In: "m4", Dead: true}},
			"fence m2, remove m2, clear m4, add m4 as a learner, start m4, promote m4, verify the cluster"},
		"one that lives goes last": {
			&members.Replace{Decided: plan.Replace{Was: three, Out: "m1", In: "m4"}},
			"clear m4, add m4 as a learner, start m4, promote m4, move leadership from m1 to m4, remove m1, fence m1, verify the cluster"},
		"nothing to replace": {&members.Replace{}, ""},
		"grow": {
			&members.Grow{Decided: plan.Grow{Was: standing("", "m1"), Join: []string{"m2"}}},
			"clear m2, add m2 as a learner, start m2, promote m2, verify the cluster"},
		"shrink to one": {
			&members.Shrink{Decided: plan.Shrink{Was: three, Leave: []string{"m3", "m2"}, Heir: "m1"}},
			"remove m3, fence m3, remove m2, fence m2, verify the cluster"},
		"nothing to switch": {&move.Switch{Method: "snapshot"}, ""},
		"switch of one": {
			&move.Switch{Decided: move.SwitchPlan{Was: standing("", "m1"), Join: []string{"m2"}, Leave: []string{"m1"}}},
			"clear m2, add m2 as a learner, start m2, promote m2, move leadership from m1 to m2, remove m1, fence m1, verify the cluster"},
		"rolling restart": {
			&members.RollingRestart{Decided: plan.MemberOrder{Was: three, Order: []string{"m2", "m3", "m1"}}},
			"stop m2, start m2 again, stop m3, start m3 again, move leadership from m1 to m2, stop m1, start m1 again, verify the cluster"},
		"suspend the leader": {
			&members.Suspend{Decided: plan.MemberOrder{Was: three, Order: []string{"m1"}}},
			"move leadership from m1 to m2, stop m1, verify the cluster"},
		"unsuspend": {
			&members.Unsuspend{Decided: plan.MemberOrder{Was: standing("m2", "m1", "m2", "m3"), Order: []string{"m2"}}},
			"start m2, verify the cluster"},
		"upgrade": {
			&upgrade.Upgrade{Decided: upgrade.UpgradePlan{Was: three, Order: []string{"m2", "m1"}, From: "3.6.16", To: "3.7.3", Tools: []upgrade.Binary{{Name: "etcd"}}}},
			"copy etcd 3.7.3 to m1, m2, stop m2, replace the binaries of m2, start m2 with etcd 3.7.3, move leadership from m1 to m2, stop m1, replace the binaries of m1, start m1 with etcd 3.7.3, verify the versions, verify the cluster, clean up"},
		"downgrade": {
			&upgrade.Upgrade{Down: true, Decided: upgrade.UpgradePlan{Was: three, Order: []string{"m2"}, From: "3.7.3", To: "3.6.16", Tools: []upgrade.Binary{{Name: "etcd"}}}},
			"copy etcd 3.6.16 to m2, convert the data to the format of 3.6, stop m2, replace the binaries of m2, start m2 with etcd 3.6.16, verify the versions, verify the cluster, clean up"},
		"new certificates": {
			&upgrade.Rotate{Decided: upgrade.RotatePlan{Was: three, Order: []string{"m2", "m3", "m1"}, By: "old"}},
			"save the old certificates, renew the certificates of m1, renew the certificates of m2, renew the certificates of m3, " +
				"renew the certificates of m4, renew the certificates of m5, renew the certificates of m6, renew the certificate of the clients, verify the cluster, clean up"},
		"defragmentation": {
			&members.DefragAll{Decided: plan.MemberOrder{Was: three, Order: []string{"m2", "m1"}}},
			"defragment m2, move leadership from m1 to m2, defragment m1, verify the cluster"},
		"free space": {
			&members.FreeSpace{Decided: plan.FreeSpace{Was: three, Revision: 7, Order: []string{"m2"}}},
			"compact the history below revision 7, defragment m2, disarm the alarms, write a key and verify that no alarm returns, verify the cluster"},
		"nothing to repair": {&members.Repair{}, ""},
		"an alarm without damage": {
			&members.Repair{Decided: plan.Repair{Was: three, Heir: "m1", Alarm: true}},
			"disarm the alarms, verify that the alarm does not return, verify the cluster"},
		"who is wrong is stopped first": {
			&members.Repair{Decided: plan.Repair{Was: standing("m4", "m1", "m2", "m3", "m4", "m5"), Wrong: []string{"m4", "m1"}, Heir: "m2"}},
			"fence m4, fence m1, remove m4, remove m1, disarm the alarms, clear m4, add m4 as a learner, start m4, promote m4, " +
				"clear m1, add m1 as a learner, start m1, promote m1, verify that the alarm does not return, verify the cluster"},
		"unless his vote is needed": {
			&members.Repair{Decided: plan.Repair{Was: standing("m3", "m1", "m2", "m3"), Wrong: []string{"m3", "m2"}, Heir: "m1"}},
			"fence m3, remove m3, remove m2, fence m2, disarm the alarms, clear m3, add m3 as a learner, start m3, promote m3, " +
				"clear m2, add m2 as a learner, start m2, promote m2, verify that the alarm does not return, verify the cluster"},
	} {
		steps, err := c.op.Steps(bare(6))
		if err != nil {
			t.Errorf("%s: %s", what, err)
			continue
		}
		if got := strings.Join(StepNames(steps), ", "); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", what, got, c.want)
		}
		if err := foresee(c.op, steps); err != nil {
			t.Errorf("%s: %s", what, err)
		}
	}
}

// What is written down is enough to compute the same steps again.
func TestPlansSurviveTheJournal(t *testing.T) {
	for name, op := range map[string]operation.Operation{
		"replace": &members.Replace{CatchUp: time.Minute,
			Decided: plan.Replace{Was: standing("m2", "m1", "m2", "m3"), Out: "m2", In: "m4", Dead: true}},
		"switch": &move.Switch{To: []string{"m4"},
			Decided: move.SwitchPlan{Was: standing("", "m1", "m2"), Join: []string{"m4"}, Leave: []string{"m2", "m1"}}},
	} {
		data, err := json.Marshal(op)
		if err != nil {
			t.Fatal(err)
		}
		again, ok := Operations().New(name)
		if !ok {
			t.Fatalf("no kind %s", name)
		}
		if err := json.Unmarshal(data, again); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(op, again) {
			t.Errorf("%s: %+v became %+v", name, op, again)
		}
	}
	for _, k := range Operations() {
		if again, ok := Operations().New(k.Name); !ok || again == k.New() {
			t.Errorf("%s: an operation is to be a new one each time", k.Name)
		}
	}
	if _, ok := Operations().New("nosuch"); ok {
		t.Error("an unknown kind is known")
	}
}

// What etcd's guard would refuse is foreseen (FE21), and what would lose the
// quorum shows in the forecast.
func TestForeseen(t *testing.T) {
	_, err := (&members.Grow{Decided: plan.Grow{Was: standing("m2", "m1", "m2", "m3"), Join: []string{"m4"}}}).Steps(bare(4))
	var f *lab.Failure
	if !errors.As(err, &f) || !strings.Contains(err.Error(), "3 of 3 voting members are up") {
		t.Errorf("a learner beside a dead voter of three: %v", err)
	}
	toSix := plan.Grow{Was: standing("m2", "m1", "m2", "m3", "m4", "m5"), Join: []string{"m6"}}
	if _, err := (&members.Grow{Decided: toSix}).Steps(bare(6)); err != nil {
		t.Errorf("five can spare one: %s", err)
	}
	restart := &members.RollingRestart{Decided: plan.MemberOrder{Was: standing("", "m1", "m2"), Order: []string{"m2"}}}
	if steps, err := restart.Steps(bare(2)); err != nil || lab.VerdictOf(foresee(restart, steps)) != lab.Fail {
		t.Errorf("one of two is stopped: %v", err)
	}
	if got := strings.Join(state.OrderForRemoval(standing("m2", "m1", "m2", "m3", "m4")), " "); got != "m2 m4 m3 m1" {
		t.Errorf("in order of who can be spared: %s", got)
	}
}

// A member list is compared by node, role and id, not in order or in number.
func TestMemberList(t *testing.T) {
	e := bare(3)
	list := func(change func(*etcd.Membership)) etcd.Membership {
		l := etcd.Membership{Members: []etcd.Listed{
			{ID: 0xaa, Name: "m2", Node: e.Nodes[1]}, {ID: 0xa, Name: "m1", Node: e.Nodes[0]}, {ID: 0x77, Node: e.Nodes[2], Learner: true}}}
		change(&l)
		return l
	}
	r := standing("", "m1", "m2").Members.WithMember(state.Member{Name: "m3", Learner: true})
	if l := list(func(*etcd.Membership) {}); !r.Matches(l) {
		t.Errorf("%s is not %s", state.DescribeMembership(l), r)
	}
	for what, change := range map[string]func(*etcd.Membership){
		"one less":           func(l *etcd.Membership) { l.Members = l.Members[1:] },
		"another id":         func(l *etcd.Membership) { l.Members[0].ID = 0xbb },
		"a voter":            func(l *etcd.Membership) { l.Members[2].Learner = false },
		"a stranger instead": func(l *etcd.Membership) { l.Members[2].Node = nil },
	} {
		if l := list(change); r.Matches(l) {
			t.Errorf("%s: %s is taken for %s", what, state.DescribeMembership(l), r)
		}
	}
	if got := r.WithoutMember("m1").String(); got != "m2 (aa), m3 (new, learner)" {
		t.Error(got)
	}
}

// During the whole rotation each member accepts each other one: all trust both
// authorities before the first certificate is replaced, and all have new certificates
// before the first member trusts the new authority alone.
func TestRotationOrder(t *testing.T) {
	op := &upgrade.Rotate{CA: true, Decided: upgrade.RotatePlan{Was: standing("", "m1", "m2"), Order: []string{"m2", "m1"}, By: "new"}}
	steps, err := op.Steps(bare(3))
	if err != nil {
		t.Fatal(err)
	}
	round := 0
	for i, name := range StepNames(steps) {
		was := round
		switch {
		case strings.Contains(name, "trust both"):
			round = 1
		case strings.Contains(name, "renew the certificate"):
			round = 2
		case strings.Contains(name, "only the new CA"):
			round = 3
		}
		if round < was {
			t.Errorf("step %d, %s, is of round %d and comes after one of round %d", i+1, name, round, was)
		}
	}
	for _, want := range []string{"make the clients trust both CAs", "make m3 trust both CAs", "start m1 with only the new CA", "make the clients trust only the new CA"} {
		if !strings.Contains(strings.Join(StepNames(steps), ", "), want) {
			t.Errorf("no step %q in %q", want, StepNames(steps))
		}
	}
}

// No removal of a repair can be rolled back. No member joins before all wrong members
// are removed and the alarm is off, because it would copy wrong data from a wrong leader.
func TestRepairOrder(t *testing.T) {
	twoWrong := plan.Repair{Was: standing("", "m1", "m2", "m3", "m4", "m5"), Wrong: []string{"m2", "m1"}, Heir: "m3"}
	steps, err := (&members.Repair{Decided: twoWrong}).Steps(bare(5))
	if err != nil {
		t.Fatal(err)
	}
	joined := false
	for _, s := range steps {
		removal := strings.HasPrefix(s.Name, "remove ")
		if removal != (s.NoReturn != "") {
			t.Errorf("%s: point %q", s.Name, s.NoReturn)
		}
		if removal && s.Undo == nil {
			t.Errorf("%s: half done, it cannot be taken back", s.Name)
		}
		joined = joined || strings.HasPrefix(s.Name, "add ")
		if joined && (removal || strings.HasPrefix(s.Name, "fence ") || s.Name == "disarm the alarms") {
			t.Errorf("%s comes after a member has joined", s.Name)
		}
	}
	if !joined {
		t.Errorf("nobody joins: %q", StepNames(steps))
	}
}

// Who deletes what the way back would need comes after the point from which there
// is only the way forward: half of it may be done, and the way back asked for.
func TestNothingIsClearedBeforeThePoint(t *testing.T) {
	was := standing("m1", "m1", "m2", "m3")
	names := []string{"m2", "m3", "m1"}
	for name, op := range map[string]operation.Operation{
		"upgrade":   &upgrade.Upgrade{Decided: upgrade.UpgradePlan{Was: was, Order: names, From: "3.7.2", To: "3.7.3", Tools: []upgrade.Binary{{Name: "etcd"}}}},
		"downgrade": &upgrade.Upgrade{Down: true, Decided: upgrade.UpgradePlan{Was: was, Order: names, From: "3.7.3", To: "3.6.1", Tools: []upgrade.Binary{{Name: "etcd"}}}},
		"rotate":    &upgrade.Rotate{CA: true, Decided: upgrade.RotatePlan{Was: was, Order: names}},
	} {
		steps, err := op.Steps(bare(3))
		if err != nil {
			t.Fatal(err)
		}
		last := len(steps) - 1
		if steps[last].Name != "clean up" || steps[last-1].NoReturn == "" {
			t.Errorf("%s: %s, point %q before it", name, steps[last].Name, steps[last-1].NoReturn)
		}
	}
}
