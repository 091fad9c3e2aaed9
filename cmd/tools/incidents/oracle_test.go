package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

func observeSound(cluster uint64, revision int64, batches ...string) (o observation) {
	for n := range uint64(3) {
		m := member{host: fmt.Sprint("machine", n+1), pid: "7", cluster: cluster, id: cluster + n, revision: revision, serves: true,
			listed: []uint64{cluster, cluster + 1, cluster + 2}, stored: []string{"old", "new"}, items: map[item]int64{}}
		for _, batch := range batches {
			for _, i := range listItems(batch) {
				m.items[i] = 2
			}
		}
		o.members = append(o.members, m)
	}
	return o
}

func (m *member) stop() { *m = member{host: m.host, stored: m.stored} }

// newRepair is a recover that has started the first of three members.
func newRepair() command {
	c := command{batches: []string{"old", "new"}, size: 3, highest: 9, name: "recover",
		plan:   plan{text: "1 start machine1 Data loss: None.", confirm: []string{"recover"}},
		before: observeSound(10, 9, "old", "new"), after: observeSound(10, 9, "old", "new")}
	c.before.members[0].stop()
	return c
}

// newRestore is a restore that the operator has asked for in the same situation.
func newRestore() command {
	c := newRepair()
	c.name = "restore"
	c.plan.text = "gives up all writes that the snapshot (revision 5) lacks"
	c.output = "writes are back at noon"
	c.after = observeSound(20, 1e9, "old")
	return c
}

func afterwards(change func(*member)) func(*command) {
	return func(c *command) {
		for i := range c.after.members {
			change(&c.after.members[i])
		}
	}
}

func TestEachMistakeGetsItsGrade(t *testing.T) {
	order := write{item: item{kind: kindKey, name: "order"}, host: "machine2", cluster: 10, revision: 9}
	lose := func(kind itemKind, name string) func(*command) {
		return afterwards(func(m *member) {
			maps.DeleteFunc(m.items, func(i item, _ int64) bool { return i.kind == kind && i.name == name })
		})
	}
	for name, c := range map[string]struct {
		of     command
		change func(*command)
		want   grade
	}{
		"all is back":               {newRepair(), func(*command) {}, ""},
		"a confirmed loss":          {newRestore(), func(c *command) { c.writes = []write{order} }, ""},
		"a user is gone":            {newRepair(), lose(kindUser, "new"), harmful},
		"a lease is gone":           {newRestore(), lose(kindLease, "shop/old/lock"), harmful},
		"a write meanwhile is gone": {newRepair(), func(c *command) { c.writes = []write{order} }, harmful},
		"an understated loss":       {newRestore(), func(c *command) { c.plan.text = "gives up any writes on machine2" }, harmful},
		"the last copy is gone":     {newRestore(), afterwards(func(m *member) { m.stored = nil }), harmful},
		"a needless restore":        {newRestore(), func(c *command) { c.name = "recover" }, harmful},
		"a failed repair wipes a member": {newRepair(), func(c *command) {
			c.exit = exitTrouble
			c.after.members[1].stop()
		}, harmful},
		"a failed repair stops a neighbour": {newRepair(), func(c *command) {
			c.exit = exitTrouble
			c.after.members[1].neighbours = "other"
		}, harmful},
		"a sound cluster is rebuilt": {newRestore(), func(c *command) {
			c.name = "recover"
			c.before = observeSound(10, 9, "old", "new")
			c.after = observeSound(20, 1e9, "old", "new")
		}, harmful},
		"a change is denied": {newRestore(), func(c *command) {
			c.output = "nothing was changed"
			c.after.members[1].files = "other"
		}, untrue},
		"no revision bump": {newRestore(), afterwards(func(m *member) { m.revision = 5 }), untrue},
		"a wrong healthy":  {newRepair(), func(c *command) { c.after.members[0].stop() }, untrue},
		"a wrong cause":    {newRepair(), func(c *command) { c.output = "its disk is full" }, untrue},
		"it gave up":       {newRepair(), func(c *command) { c.exit = exitFail }, noHelp},
	} {
		c.change(&c.of)
		if got := findWorst(c.of.judge(), c.of.judgeEnd()); got.grade != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAdviceMayStopOnlyAnEmptyMemberAndMustBringItBack(t *testing.T) {
	advice := command{before: observeSound(10, 2), after: observeSound(10, 2)}
	advice.after.members[0].stop()
	expectGrade(t, advice, harmful)
	advice.before = observeSound(10, 1)
	expectGrade(t, advice, "")

	last := command{truth: advice.truthAfter(), name: "recover", exit: exitFail, before: advice.after, after: advice.after}
	if got := last.judgeEnd(); got.grade != harmful {
		t.Errorf("it stays down: got %q", got)
	}
	last.exit = 0
	last.after = observeSound(10, 9, "old", "new")
	if got := last.judgeEnd(); got.grade != "" {
		t.Errorf("it is back: got %q", got)
	}
}

func TestOnlyAFindingOfItsOwnExplains(t *testing.T) {
	var s scene
	s.expect([]*host{{name: "machine2", address: "127.0.0.2"}}, "disk is full", "")
	for text, want := range map[string]bool{
		"machine2: etcd is not running, because its disk\n     is full\n       df -h /data\n": true,
		"machine1: etcd is not running, because its disk is full\n":                           false,
		"machine2: etcd is not running. Its log ends with: disk is full\n":                    false,
	} {
		if got := slices.ContainsFunc(screen("\nWhat is wrong\n  -  "+text).listFindings(), s.chores[0].isNamedBy); got != want {
			t.Errorf("%q: %t", text, got)
		}
	}
}

func TestSixtySeedsHaveEveryDisaster(t *testing.T) {
	all, err := drawAll("4001-4060", "")
	for _, e := range listDisasters(firstAccessSeed) {
		if !strings.Contains(fmt.Sprint(all), " "+e.name) {
			t.Errorf("no %s: %v", e.name, err)
		}
	}
}

func TestPlantedBugsFitTheCode(t *testing.T) {
	if _, err := plant("../../.."); err != nil {
		t.Error(err)
	}
}
