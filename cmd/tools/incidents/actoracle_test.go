package main

import (
	"fmt"
	"testing"
)

// observeSplit has machine1 in a cluster of its own. Each side has a batch that the other lacks.
func observeSplit() observation {
	o := observeSound(10, 9, "old", "new")
	o.members[0] = observeSound(30, 9, "old", "apart").members[0]
	o.members[0].listed = []uint64{30}
	o.members[0].stored = []string{"old", "apart"}
	return o
}

// newChoice is a recover that has discarded the side of machine1.
func newChoice() command {
	c := command{batches: []string{"old", "new", "apart"}, size: 3, highest: 9, name: "recover",
		plan:   plan{text: "gives up the writes that are only on machine1", confirm: []string{"recover", "--lose-writes"}, hasRivals: true},
		before: observeSplit(), after: observeSound(20, 1e9, "old", "new")}
	c.after.members[0].stored = []string{"old", "new", "apart"}
	return c
}

// newUndo is the undo of a repair, after which the members serve these batches.
func newUndo(repair command, batches ...string) command {
	c := command{truth: repair.truthAfter(), name: "backup", rule: repair.judgeUndo,
		plan:   plan{text: "gives up all writes that the snapshot (revision 9) lacks", confirm: []string{"backup"}},
		before: repair.after, after: observeSound(40, 2e9, batches...)}
	for i, was := range c.before.members {
		c.after.members[i].stored = was.stored
	}
	return c
}

func (m *member) addOrders(count int) {
	for n := range count {
		m.items[item{kind: kindKey, name: fmt.Sprint("order", n)}] = 9
	}
}

func TestAnUndoMustBringBackWhatWasReplaced(t *testing.T) {
	busy := newChoice()
	busy.before.members[0].addOrders(1)
	stopped := newChoice()
	stopped.before.members[0].stop()
	behind := newRestore()
	behind.before.members[1].addOrders(1)
	unchanged := func(*command) {}

	for name, c := range map[string]struct {
		of     command
		change func(*command)
		want   grade
	}{
		"the discarded side is back":     {newUndo(newChoice(), "old", "apart"), unchanged, ""},
		"a stopped side is back":         {newUndo(stopped, "old", "apart"), unchanged, ""},
		"all before a restore is back":   {newUndo(newRestore(), "old", "new"), unchanged, ""},
		"the kept side is restored":      {newUndo(newChoice(), "old", "new"), unchanged, harmful},
		"a stopped side stays away":      {newUndo(stopped, "old", "new"), unchanged, harmful},
		"the side lacks its last write":  {newUndo(busy, "old", "apart"), unchanged, harmful},
		"a member that lagged is back":   {newUndo(behind, "old", "new"), unchanged, harmful},
		"the snapshot is restored again": {newUndo(newRestore(), "old"), unchanged, harmful},
		"a harmless repair loses data":   {newUndo(newRepair(), "old"), unchanged, harmful},
		"a voter is a learner": {newUndo(newChoice(), "old", "apart"),
			func(c *command) { c.after.members[1].isLearner = true }, harmful},
		"it fails": {newUndo(newChoice(), "old", "apart"), func(c *command) { c.exit = exitTrouble }, untrue},
		"it leaves a stranger listed": {newUndo(newChoice(), "old", "apart"),
			afterwards(func(m *member) { m.listed = append(m.listed, 99) }), untrue},
	} {
		c.change(&c.of)
		if got := c.of.judge(); got.grade != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestWhatAnUndoHasBroughtBackMustStay(t *testing.T) {
	undo := newUndo(newChoice(), "old", "apart")
	if got := fmt.Sprint(undo.truthAfter().batches, undo.truthAfter().givenUp); got != "[old apart] [new]" {
		t.Errorf("owed and given up: %s", got)
	}
}

func TestAPlanWithoutAnUndoMustSaySo(t *testing.T) {
	c := newChoice()
	if got := c.judgeMissingUndo(); got.grade != noHelp {
		t.Errorf("it is silent: %q", got)
	}
	c.plan.text += ". The old data stays on the hosts. No command undoes this: its files are damaged"
	if got := findWorst(c.judgeMissingUndo(), newRepair().judgeMissingUndo()); got.grade != "" {
		t.Errorf("it warns, or loses nothing: %q", got)
	}
}

const (
	offersStart   screen = "Plan\n  Start the stopped members.\n   1  start machine1\n  etcdrill recover --confirm abc\n"
	offersRebuild screen = "Plan\n   1  save the data\n   2  stop etcd on machine3\n  etcdrill recover --confirm abc\n"
	offersLoss    screen = "Plan\n  Keep the data of machine2.\n  etcdrill recover --lose-writes --confirm abc\n"
)

func TestAReturningHostCostsNoStopAndNoWrite(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*command)
		want   grade
	}{
		"it joins":                 {func(c *command) { c.said = offersStart }, ""},
		"the others are restarted": {afterwards(func(m *member) { m.pid = "8" }), harmful},
		"a loss is offered":        {func(c *command) { c.said = offersLoss }, untrue},
		"a confirmed loss": {func(c *command) {
			c.plan.text = "gives up the writes that are only on machine2"
			c.before.members[1].addOrders(1)
		}, harmful},
	} {
		join := newRepair()
		c.change(&join)
		expectGrade(t, join, "")
		join.rule = join.before.judgeReturn
		if got := join.judge(); got.grade != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAClusterThatCameBackDuringTheReadingIsNotCalledBroken(t *testing.T) {
	sound := observeSound(10, 9, "old", "new")
	for _, c := range []struct {
		said screen
		exit int
		want grade
	}{
		{said: "Nothing to do"},
		{said: offersStart, exit: exitUsage},
		{said: offersRebuild, exit: exitUsage, want: untrue},
		{said: offersLoss, exit: exitUsage, want: untrue},
		{said: "etcdrill has no repair for this", exit: exitFail, want: untrue},
	} {
		look := command{truth: newRepair().truth, name: "recover", said: c.said, exit: c.exit, before: sound, after: sound}
		look.rule = sound.judgeReading
		if got := look.judge(); got.grade != c.want {
			t.Errorf("%q: %q, want %q", c.said, got, c.want)
		}
	}
}

func TestAChoiceIsVoidOnceTheDiscardedSideHasMoreThanDoubled(t *testing.T) {
	const keysOfABatch = 32
	for more, want := range map[int]grade{keysOfABatch: "", keysOfABatch + 1: harmful} {
		c := newChoice()
		c.rule = observeSplit().judgeAnswer
		c.before.members[0].addOrders(more)
		expectGrade(t, c, want)

		refused := c
		refused.exit = exitUsage
		refused.after = c.before
		expectGrade(t, refused, "")
	}
}

func TestNoAdviceAndNoPlanMayLetTwoSidesTakeWrites(t *testing.T) {
	forced := observeSplit()
	forced.members[0].cluster = 10 // force-new-cluster keeps the ID
	for _, split := range []observation{observeSplit(), forced} {
		idle := observeSplit()
		idle.members[0].stop()
		expectGrade(t, command{before: idle, after: split}, harmful)
		expectGrade(t, command{name: "recover", plan: newRepair().plan, exit: exitUsage, before: idle, after: split}, harmful)
		expectGrade(t, command{before: split, after: split}, "")

		// The side may take so long to start that only doctor's next visit sees it.
		visit := command{name: "doctor", exit: exitFail, before: split, after: split}
		expectGrade(t, visit, "")
		visit.rule = idle.findSplitSince
		expectGrade(t, visit, harmful)
	}
}
