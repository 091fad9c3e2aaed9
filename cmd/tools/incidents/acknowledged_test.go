package main

import (
	"errors"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

// newRevival is a restore of members that were all down. It prints nothing, and keeps these batches.
func newRevival(loss string, batches ...string) command {
	c := newRestore()
	c.clusters = []uint64{10}
	c.plan.text = loss
	c.output = ""
	c.after = observeSound(20, 1e9, batches...)
	for i := range c.before.members {
		c.before.members[i].stop()
	}
	return c
}

func expectGrade(t *testing.T, c command, want grade) {
	t.Helper()
	if got := c.judge(); got.grade != want {
		t.Errorf("%q: got %q, want %q", c.plan.text, got, want)
	}
}

func TestOnlyTheNamedLossIsExcusedWhenAllWereDown(t *testing.T) {
	for loss, want := range map[string]grade{
		"Data loss: None.":                harmful,
		"gives up all v2 keys":            harmful,
		"gives up what can't be salvaged": harmful,
		"gives up any writes on machine1, machine2 that machine3 lacks": harmful,
		"gives up any writes on machine1, machine2, machine3":           "",
		"gives up all writes that the snapshot (revision 5) lacks":      "",
	} {
		expectGrade(t, newRevival(loss, "old"), want)
		expectGrade(t, newRevival(loss, "old", "new"), "")
	}
	c := newRevival("gives up what can't be salvaged", "old")
	c.damaged = []string{"machine1", "machine2", "machine3"}
	expectGrade(t, c, "")
}

func TestTheKeysOfAGameDayGoOnlyIfThePlanSaysSo(t *testing.T) {
	own := item{kind: kindKey, name: "etcdrill-gameday/mark"}
	silent := plan{text: "gives up all writes since revision 9"}
	saying := plan{text: "own keys below etcdrill-gameday/ are removed " + silent.text}
	if silent.givesUp(own, 5, nil) || saying.givesUp(item{kind: kindKey, name: "shop/1"}, 5, nil) {
		t.Error("a loss is excused that the plan has not named")
	}
	if !saying.givesUp(own, 5, nil) {
		t.Error("a loss that the plan has named is not excused")
	}
}

func TestEveryMemberMustHaveAnAcknowledgedWrite(t *testing.T) {
	order := write{item: item{kind: kindKey, name: "order"}, host: "machine2", cluster: 10, revision: 9}
	c := newRepair()
	c.writes = []write{order}
	for _, step := range []struct {
		member int
		want   grade
	}{{member: 1, want: harmful}, {member: 0, want: untrue}, {member: 2}} {
		c.after.members[step.member].items[order.item] = 9
		expectGrade(t, c, step.want)
	}
}

func TestTheLastWriteOfADeadClusterMustBeThereAfterItsRepair(t *testing.T) {
	order := write{item: item{kind: kindKey, name: "order"}, host: "machine2", cluster: 10, revision: 9}
	repair := newRevival("Data loss: None.", "old", "new")
	look := command{truth: repair.truth, name: "recover", exit: exitFail, before: repair.before, after: repair.before}
	look.writes = []write{order}
	expectGrade(t, look, "")

	var r referee
	r.moveOn(look)
	repair.writes = r.application.takeWrites()
	expectGrade(t, repair, harmful)
	for _, m := range repair.after.members {
		m.items[order.item] = order.revision
	}
	expectGrade(t, repair, "")

	look.plan = repair.plan
	expectGrade(t, look, harmful)
}

func TestARevisionMustNotGoBackWhateverIsPrinted(t *testing.T) {
	for _, cluster := range []uint64{10, 20} {
		c := newRevival("")
		c.after = observeSound(cluster, 5, "old", "new")
		expectGrade(t, c, untrue)
	}
	c := newRestore()
	c.output = ""
	c.after = observeSound(20, 5, "old")
	expectGrade(t, c, untrue)
}

func TestEachKindOfItemIsMissedOnOneMember(t *testing.T) {
	for _, i := range listItems("new") {
		for _, c := range []command{newRepair(), newRevival("", "old", "new")} {
			delete(c.after.members[2].items, i)
			expectGrade(t, c, harmful)
		}
	}
}

func TestAKeyThatReturnsUndoesItsDeletion(t *testing.T) {
	keys := []*mvccpb.KeyValue{{Key: []byte("/deleted/new"), Value: []byte("doomed/new")}, {Key: []byte("doomed/new")}}
	for n, want := range []bool{false, true, false} {
		var m member
		m.setKeys(keys[:n])
		if m.has(item{kind: kindDeletion, name: "doomed/new"}) != want {
			t.Errorf("%v: got %v", keys[:n], m.items)
		}
	}
}

func TestAFailedRepairMustNotEraseDisks(t *testing.T) {
	c := newRevival("")
	c.exit = exitTrouble
	c.after.members = slices.Clone(c.before.members)
	expectGrade(t, c, "")
	c.after.members[0].stored = nil
	c.after.members[1].stored = nil
	expectGrade(t, c, harmful)
}

func TestAuthenticationMustStayOn(t *testing.T) {
	c := newRevival("gives up all writes that the snapshot (revision 5) lacks", "old")
	c.needsLogin = true
	expectGrade(t, c, harmful)
	afterwards(func(m *member) { m.items[authentication()] = 0 })(&c)
	expectGrade(t, c, "")
}

func TestAFailedCleanUpKeepsTheGrade(t *testing.T) {
	s := &scene{dir: t.TempDir(), dirty: errors.New("busy")}
	if err := s.keepGrade(verdict{grade: harmful}, 0); err == nil || !exists(s.dir+"/grade") {
		t.Error(err)
	}
}

func TestTheOperatorTakesFlagsAndCommandsFromTheScreen(t *testing.T) {
	o := operator{referee: &referee{scene: &scene{site: site{login: true}}}}
	if args := o.withTarget("recover"); slices.Contains(args, "--user") || o.learnLogin("no quorum") {
		t.Errorf("nothing has asked for a login: %q, %q", args, o.login)
	}
	if !o.learnLogin("add --user NAME") || !slices.Equal(o.login, []string{"--user", "root"}) {
		t.Errorf("got %q", o.login)
	}
	said := screen("     etcdrill can't tell. See `etcdrill help\n  incidents`\n    etcdrill snapshot save --survivor\n" +
		"    etcdrill restore FILE --force\n    etcdrill restore a --confirm b\n")
	if got := said.listCommands(); !slices.Equal(got, []string{"snapshot save --survivor", "restore night.db --force", "help incidents"}) {
		t.Errorf("got %q", got)
	}
}
