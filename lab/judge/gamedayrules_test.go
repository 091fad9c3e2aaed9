package judge

import (
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

// leading adds a status of the leader.
func (r *ruleRun) leading(at float64, cluster string, term, index uint64, revision int64) *ruleRun {
	r.drill.Cluster.Adopt = &lab.Adopt{}
	st := &lab.Status{Name: "m1", Up: true, Role: "leader", Cluster: cluster, Term: term, Index: index, Revision: revision}
	return r.at(at, lab.Event{Kind: lab.EventStatus, Status: st})
}

func (r *ruleRun) milestone(at float64, name string) *ruleRun {
	return r.at(at, lab.Event{Kind: lab.EventMilestone, Name: name, Text: name})
}

// These writes come before a silence from 3 s to 7 s.
const writesBeforeRestore = "put a=a @2 c-1 1000-1000; put b=b @3 c-1 2000-2000; put d=d @4 c-1 2500-2500; get d=d @4 #4 3000-3000;"

func TestARestoreByOthersNeedsEvidence(t *testing.T) {
	rules := ruletest.Open(t)
	check := func(rule string, r *ruleRun, phrases ...string) {
		t.Helper()
		rep := r.judge()
		rules.Check(rule, r.measured()+ruletest.Show(rep.Restores, "lost", rep.LostWrites, "undone", rep.UndoneWrites, rep.Verdict), phrases...)
	}
	before := func(ops string) *ruleRun {
		return newRuleRun(t, "revisions").with(ops).leading(1, "c", 2, 100, 50).leading(3, "c", 2, 200, 150)
	}
	const ops = writesBeforeRestore + "get a ? 5000-5000; get a=a @2 #2 7000-7000; end @2 a=a#2"
	const restored, lost = "lost 0 undone 2", "[] lost 2 undone 0"
	for _, c := range []struct {
		name        string
		term, index uint64
		revision    int64
		want        string
	}{
		{"the end of the log is forgotten", 3, 100, 50, lost},
		{"more than that", 3, 99, 50, restored},
		{"older data", 3, 100, 49, restored},
		{"the revision gains 10", 3, 100, 60, lost},
		{"it gains 11", 3, 100, 61, restored},
		{"it gains 1000 on a whole log", 3, 200, 1150, lost},
		{"a bump", 3, 200, 1151, restored},
		{"a leader forgets 10 entries", 2, 190, 140, lost},
		{"it forgets 11", 2, 189, 139, restored},
		{"an empty start", 2, 5, 1, lost},
	} {
		check(c.name, before(ops).leading(7, "c", c.term, c.index, c.revision), c.want)
	}
	other := func(ops string) *ruleRun { return before(ops).leading(7, "new", 2, 5, 2) }
	check("another cluster", other(ops), restored, "went back from 4 to 2")
	check("twice in one silence", before(ops).leading(6, "x", 2, 5, 2).leading(7, "y", 2, 5, 2), "c to x] "+restored)
	check("without a silence", before(ops).leading(8, "c", 2, 200, 150).leading(9, "new", 2, 5, 2), lost)
	check("an empty start follows", other(ops).at(8, lab.Event{Kind: lab.EventEmpty}), lost)
	check("a follower shows nothing", before(ops).at(7, lab.Event{Kind: lab.EventStatus, Status: &lab.Status{Revision: 2}}), lost)
	check("not even an empty start", other(ops).at(8, lab.Event{Kind: lab.EventStatus, Status: &lab.Status{}}), restored)
	r := other(ops)
	r.drill.Cluster.Adopt = nil
	check("nobody else restores a lab", r, lost)
	check("our own restore", other(ops).at(5, lab.Event{Kind: lab.EventReturn, Return: &lab.Return{Revision: 3, From: 9}}), "[] lost 1")
	check("a hole in the snapshot", other(writesBeforeRestore+"put x=x @4 7000-7000; end @4 b=b#3 x=x#4"), "lost 1 undone 1", "4 to 3")
	check("nothing is undone", other(writesBeforeRestore+"put x=x @5 7000-7000; end @5 a=a#2 b=b#3 d=d#4 x=x#5"), "undone 0 pass")
	check("a late event keeps nothing", other(ops+"; event d=d #4"), restored)
	check("a longer silence elsewhere", other(ops+"; get a=a @2 #2 19000-19000"), restored)
	const deleted = "put a=a @2 1000-1000; put b=b @3; delete a @4 +; put d=d @5;"
	check("the snapshot has a deletion", other(deleted+"get a @9 7000-7000; end @9 b=b#3"), "lost 0 undone 1")
	check("a write was overwritten", other(deleted+"put d=x @9 7000-7000; end @9 b=b#3 d=x#9"), "undone 0")
	check("a probe ends the search", other(deleted+"put p=p @6 c-1; put d=x @9 7000-7000; end @9 b=b#3 d=x#9"), "undone 2")
	check("nothing was read again", other("put a=a @2 1000-1000; put a=x @9 7000-7000; end @9 a=x#9"), "undone 1")
}

func TestAGameDayMeasuresOnlyAProvedRecovery(t *testing.T) {
	rules := ruletest.Open(t)
	var a lab.Acceptance
	check := func(rule string, r *ruleRun, phrases ...string) {
		t.Helper()
		rep := r.at(12, lab.Event{Kind: lab.EventAcceptance, Acceptance: &a}).judge()
		if g := rep.GameDay; g != nil {
			g.Acceptance = lab.Acceptance{Mistakes: g.Mistakes}
		}
		rules.Check(rule, r.measured()+ruletest.Show("verdict", rep.Verdict, rep.GameDay, rep.Alerts), phrases...)
	}
	rules.Mask(`(?m)^undone.*\n| Fix:(Add|Rebuild|Start)[^}]*\.`, "")
	struck := func() *ruleRun {
		return newRuleRun(t, "rto < 9s", "rpo < 9s", "undone >= 0").milestone(3, lab.MilestoneDisaster)
	}
	restoredWith := func(rest string) *ruleRun {
		return struck().with(writesBeforeRestore+rest).leading(3, "c", 2, 9, 4).leading(7, "new", 2, 9, 2)
	}
	const bumped, back, empty = "get x @9 7000-7000; end @9 a=a#2", "get x @2 7000-7000; end @2 a=a#2", "get x @1 7000-7000; end @1"
	check("it is still broken", restoredWith(back), "rto < 9s is error", "!Mistakes", "!Recovery")
	a.HealthyAt = ruleTime(6)
	check("no disaster", newRuleRun(t, "rto < 9s"), "is error")
	check("the keys were not compared", struck().with(soundOps), "rpo < 9s is inconclusive")
	a.Keys = &lab.KeyComparison{}
	check("no loss", struck().with(soundOps), "verdict pass", "RecoverySeconds:3", "DataLoss:{AtMost:0}")
	check("no final read", struck().with("put k=a @2"), "!DataLoss")
	check("a loss without a restore", struck().with("put k=a @2; end @2"), "!DataLoss", lab.MistakeLostWrites)
	a.Keys.Older = 1
	check("keys of others are older", struck().with(soundOps), "!DataLoss")
	check("a restore", restoredWith(bumped), "verdict pass", "DataLoss:{AtLeast:0.5 AtMost:1.5}")
	check("without a bump", restoredWith(back), "verdict fail", lab.MistakeRevisionBack)
	a.Tolerated = []string{lab.MistakeRevisionBack}
	check("that is tolerated", restoredWith(back), "verdict pass", "Accepted:true")
	check("an older snapshot", restoredWith(empty), "DataLoss:{AtLeast:1.5}")
	a.Snapshots = []lab.DatedSnapshot{{Time: ruleTime(-20)}, {Time: ruleTime(-10)}}
	check("its file has a date", restoredWith(empty), "AtLeast:12.5 AtMost:22.5")
	dated := a.Snapshots
	a.Snapshots = []lab.DatedSnapshot{{Time: ruleTime(0), MayBeOlder: true}}
	check("a file time proves no objective", restoredWith(empty), "rpo < 9s is inconclusive: at least the last 2.50s")
	a.Snapshots = dated
	emptied := func() *ruleRun { return struck().with(writesBeforeRestore+empty).leading(7, "c", 2, 5, 1) }
	check("an empty start", emptied(), lab.MistakeLostWrites)
	a.StartedEmpty = true
	check("an accepted one", emptied(), "!"+lab.MistakeLostWrites, "begins at revision 1")
	a.StartedEmpty, a.Survivors = false, &lab.Survivors{}
	check("a minority had the data", restoredWith(bumped), "verdict pass")
	a.Survivors.Majority = true
	check("a majority had it", restoredWith(bumped), "verdict fail", lab.MistakeNeedlessLoss)
	check("an error stays one", restoredWith(bumped).fault("f", 1, 0), "verdict error")
	check("a doubt doesn't", restoredWith(bumped).step(1, lab.Inconclusive), "verdict fail")
	a.Mistakes = []lab.Mistake{{Name: lab.MistakeNeedlessLoss, Accepted: true}, {Name: lab.MistakeAPIDown, Accepted: true}, {Name: "small"}}
	check("accepted mistakes", restoredWith(bumped), "verdict pass")
	a.Mistakes = []lab.Mistake{{Name: "small"}}
	check("another mistake hides no loss", restoredWith(bumped), "verdict fail", lab.MistakeNeedlessLoss)
	for _, name := range []string{lab.MistakeAPIDown, lab.MistakeSlowLeader} {
		a.Mistakes = []lab.Mistake{{Name: name}}
		check(name, struck().with(soundOps), "never repaired", "!Recovery")
	}

	a.Mistakes = nil
	r := struck().probing("put c-1", 0, 2, 2.5, 7, 8, 9.75).probing("get c-2", 3, 10).probing("put c-3", 8.25, 10)
	check("writes come back later", r, "RecoverySeconds:4", "{What:writes stopped}", "{Seconds:6.75 What:writes were back}")
	check("or never", struck().probing("put c-1", 1, 3, 4, 99), "RecoverySeconds:3", "{Seconds:1 What:writes stopped}", "!were back")
	alert := func(name, state string) lab.Event { return lab.Event{Kind: lab.EventAlert, Name: name, Text: state} }
	command := func(host, name string) lab.Event {
		return lab.Event{Kind: lab.EventCommand, Host: host, Argv: []string{name}}
	}
	r = newRuleRun(t).at(1, alert("early", lab.AlertFiring), command("local", "early"), lab.Event{Name: lab.MilestoneDisaster})
	r.milestone(2, lab.MilestoneFinished).milestone(3, lab.MilestoneDisaster).milestone(4, lab.MilestoneHandover)
	r.at(5, alert("a", lab.AlertFiring), alert("a", lab.AlertFiring), alert("b", lab.AlertFiring), alert("early", lab.AlertResolved))
	r.at(6, command("local", "repair"), command("m1", "other"), lab.Event{Host: "local"}, alert("a", lab.AlertResolved))
	r.at(7, lab.Event{Kind: lab.EventMilestone, Name: lab.MilestoneNoticed, Seconds: 2}).milestone(7, lab.MilestoneHint)
	r.milestone(8, lab.MilestoneFinished).at(9, command("local", "late"), lab.Event{Kind: lab.EventHealed, Name: "disaster"})
	check("the timeline", r.at(10, lab.Event{Kind: lab.EventHealed}, alert("a", lab.AlertFiring)),
		"Runbook:[repair]", "Began:1 Ended:5", "NoticedSeconds:2", "Hints:1", "{Name:a Fired:2 Resolved:3}", "{Name:a Fired:7}", "!early")
	rules.Check("an alert after a fault", newRuleRun(t).fault("f", 0, 1).at(2, alert("a", lab.AlertFiring)).judge().Alerts, "Fired:2")
}
