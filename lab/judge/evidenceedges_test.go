package judge

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

func TestARestoreExcusesLossesOnlyWithEvidence(t *testing.T) {
	check := ruletest.Phrases(t)
	h := newHistory(parseRuleOps(instantOps("put k=a @2", 10, 11, 15, 19, 20)))
	check("the first of the longest silences", seconds(h.findSilence(0, forever)), "^13")
	check("one that is over doesn't count", seconds(h.findSilence(15e9, forever)), "^17")

	disaster := lab.Event{T: 11, Kind: lab.EventMilestone, Name: lab.MilestoneDisaster}
	accepted := lab.Event{Acceptance: &lab.Acceptance{StartedEmpty: true, HealthyAt: ruleTime(20)}}
	unhealthy := lab.Event{Acceptance: &lab.Acceptance{StartedEmpty: true}}
	check("an accepted empty start", len(findRestores([]lab.Event{disaster, accepted}, h)), "^1")
	check("one that never got healthy", len(findRestores([]lab.Event{disaster, unhealthy}, h)), "^0")
	check("a step of that name is no disaster", len(findRestores([]lab.Event{{Name: disaster.Name}, accepted}, h)), "^0")
	check("no outage", len(findRestores([]lab.Event{disaster, accepted}, newHistory(nil))), "^0")
	check("no acceptance, no game day", newBareEvaluation(t, "").readGameDay([]lab.Event{disaster}), "^nil")

	events := []lab.Event{{Kind: lab.EventStatus}}
	var ops string
	for i := range 12 {
		leader := &lab.Status{Role: "leader", Cluster: fmt.Sprint(i % 2), Revision: 9}
		events = append(events, lab.Event{T: float64(i + 1), Kind: lab.EventStatus, Status: leader})
		ops += instantOps("put k=a @2", float64(i+1))
	}
	h = newHistory(parseRuleOps(ops))
	check("ten new clusters", len(findRestores(events[:12], h)), "^10")
	check("more are a split brain", len(findRestores(events, h)), "^0")
	before := &lab.Status{Revision: 9, Index: 5000}
	check("the same revision is no bump", findEvidence(before, before, &lab.Status{Revision: 9, Index: 5}), "began anew")

	twice := []lab.Return{{Revision: 5, From: 100}, {Revision: 7, From: 200}}
	check("a later return brings writes back", countTakenBack(newHistory(parseRuleOps("put k=a @6")), twice, twice[1]), "^0")
	thrice := []lab.Return{{Revision: 5, From: 100}, {Revision: 5, From: 200}, {Revision: 150, From: 300}}
	check("one to the same state doesn't", wasTakenBack(thrice, 6), "true")
	for _, answers := range [][3]string{{"no", "unknown", "no"}, {"unknown", "yes", "unknown"}} {
		l := Linear{Answer: answers[0]}
		l.join(Linear{Answer: answers[1]})
		check("the worse life decides", l.Answer, "^"+answers[2])
	}
	c := newBareEvaluation(t, soundOps+"get j=never @3 #3")
	check("a life with a wrong read fits no snapshot", c.isConsistent(t.Context(), nil), "false")

	c = newBareEvaluation(t, "")
	c.ran, c.undone, c.restores, c.gameDay = true, 1, []restore{{}}, &lab.GameDayReport{}
	c.story.run.Drill.Expect = []lab.Expect{{Text: "rpo < 1s", Term: "rpo"}}
	check("a game day's rpo allows no undone writes", c.report().Expect, "undone == 0")
	a := lab.Acceptance{Survivors: &lab.Survivors{}}
	check("a restore was needed", len(c.findLateLoss(a)), "^0")
	a.Survivors.Majority = true
	check("a majority had the writes", len(c.findLateLoss(a)), "^1")
	a.Mistakes = c.findLateLoss(a)
	check("that is said once", len(c.findLateLoss(a)), "^0")
}

func TestASwapWithoutAnAnswerHappensOnlyOnItsValue(t *testing.T) {
	check := ruletest.Phrases(t)
	swap := item{kind: itemMaybeSwap, prev: 1, value: 2, ret: forever}
	for start, want := range map[text]string{1: "^true true", 3: "^false true"} {
		s := segment{start: start, items: []item{swap, {kind: itemRead, value: 2, call: 1, ret: 2}}}
		check("its value is read", ruletest.Show(s.check(t.Context(), 99)), want)
		_, next := swap.step(start)
		check("the state after it", next == 2, fmt.Sprint(start == 1))
	}
	check("a budget that places each item once", []int{budget(1, 0), budget(5, 5), budget(6, 5)}, "^[1 5 0]")
	check("the memory of a search", budget(448, budgetSteps), fmt.Sprint(searchBytes/256))
	for _, ops := range []string{
		"put k=a @2 10-20; put k=b @3 20-30; get k=a 40-50",
		"put k=a ?; txn k=b <a ?; get k=b @3 #3",
	} {
		check(ops, linearizable(t.Context(), NewRecord(parseRuleOps(ops)), budgetSteps, false).Answer, "^yes")
	}
	r := NewRecord(parseRuleOps("put k=a @2; end @2 k=a#2; get k=never @3 #3"))
	check("a read after the final one counts too", Linearizable(t.Context(), r, budgetSteps).Answer, "^no")
	for _, ops := range []string{
		"put k=a @2; get k=b @3 #3 20-50; put k=b @3 30-40; delete k + @4 60-70",
		"put k=a @2; get k @3 20-50; delete k + @3 30-40",
		"put k=a @2; get k @3 20-50; delete k @3 30-40",
		"put k=a ?; get k=a @9 #2 20-90; get k=a @3 #2 30-40",
	} {
		k := newRegister(NewRecord(parseRuleOps(ops)), 0)
		check("revisions spare the search: "+ops, k.followsRevisions(k.count()), "true")
	}
}

func TestElectionsHaveAnUpperBoundOnlyIfTheLastLeaderStayed(t *testing.T) {
	check := ruletest.Phrases(t)
	leaders := leaderships{{Term: 2, id: "a", cluster: "c"}, {Term: 5, id: "b", cluster: "c"}}
	for name, change := range map[string]func(*lab.Status){
		"it stayed":       func(*lab.Status) {},
		"it is down":      func(s *lab.Status) { s.Up = false },
		"another member":  func(s *lab.Status) { s.ID = "a" },
		"another term":    func(s *lab.Status) { s.Term = 6 },
		"another cluster": func(s *lab.Status) { s.Cluster = "d" },
	} {
		end := lab.Status{Up: true, Role: "leader", ID: "b", Term: 5, Cluster: "c"}
		change(&end)
		m := &memberRecord{}
		m.addStatus(9, end)
		members := []*memberRecord{{}, m}
		check(name, countElections(members, leaders).AtMost != nil, fmt.Sprint(name == "it stayed"))
		check("more leaders than terms", countElections(members, slices.Repeat(leaders, 3)).AtMost, "^nil")
	}
	restored := polledStatus{Leader: "a", Term: 2, Cluster: "d"}
	check("a new cluster elects anew", len(leaders.addUncommitted([]polledStatus{restored})), "^3")
	check("its terms are its own", leaders.has("a", 2, "d"), "false")
}

func TestRaftLinesTellLeadersAndCampaigns(t *testing.T) {
	lines := []struct {
		kind, campaign lab.RaftKind
		leader         string
	}{
		{kind: lab.RaftLostLeader},
		{kind: lab.RaftFoundLeader, leader: "other"},
		{kind: lab.RaftFollower, leader: "other"},
		{kind: lab.RaftPreCandidate, campaign: lab.RaftPreCandidate},
		{kind: lab.RaftLostLeader, campaign: lab.RaftPreCandidate},
		{kind: lab.RaftCandidate, campaign: lab.RaftCandidate},
		{kind: lab.RaftLeader, leader: "self"},
		{kind: lab.RaftFollower},
	}
	m := &memberRecord{}
	for _, line := range lines {
		m.states = append(m.states, raftState{Kind: line.kind, Member: "self", Leader: "other"})
	}
	m.resolveLeaders("other")
	m.resolveCampaigns()
	for i, want := range lines {
		if got := m.states[i]; got.leader != want.leader || got.campaign != want.campaign {
			t.Errorf("line %d: %+v, want %+v", i, got, want)
		}
	}
	late := lab.Event{T: 5, Wall: ruleTime(5), Raft: &lab.RaftEvent{Logged: ruleTime(3)}}
	ruletest.Phrases(t)("a line counts from when it was logged", DateLine(late), "^3")
}

func TestAWriteUnderWayEndsNoOutageThatGoesOn(t *testing.T) {
	for ops, want := range map[string]bool{
		"put k 950-1051; put k 1100-1102":                                      true,
		"put k 1010-1051; put k ! 1052-1053; put k 1000-1054; put k 1100-1102": true,
		"put k 1000-1050; put k 1100-1102":                                     false,
		"put k 1000-1051; put k 1100-1101":                                     false,
	} {
		h := newHistory(parseRuleOps(ops))
		if got := h.isStraggler(h.returned, 1000e6, 10e6); got != want {
			t.Errorf("%s: %t", ops, got)
		}
	}
}

func TestARecordCountsEachThingOnce(t *testing.T) {
	check := ruletest.Phrases(t)
	check("unknown kinds and the final read are no requests", len(slices.Collect(newHistory(parseRuleOps(soundOps+"odd k")).requests)), "^2")
	check("one put is a load", explainIdleLoad(newHistory(parseRuleOps(strings.Repeat("put k !;", 10)+"put k"))), `^""`)
	var o Orders
	for range maxFindings + 2 {
		o.add(func() ([]lab.Op, lab.Finding) { return nil, lab.Finding{} })
	}
	check("findings beyond the limit", o.withCount("watch"), "and 2 more")
	alert := []lab.Event{{T: 1, Kind: lab.EventFault}, {T: 2, Text: lab.AlertFiring}, {T: 4, Kind: lab.EventAlert, Text: lab.AlertFiring}}
	check("an alert counts from its fault", readAlerts(alert), "^[{Fired:3}]")
	c := newBareEvaluation(t, "")
	c.watched.Watchers = 1
	c.watched.Orders = o
	c.ran = true
	check("a violation counts, whoever has asked for watchers", c.checkExpectation(lab.Expect{Term: "watch", Standard: true}).Verdict, "fail")
}

func TestOnlyWritesOverruleWrites(t *testing.T) {
	check := ruletest.Phrases(t)
	lost := func(ops string) int { return Lost(NewRecord(parseRuleOps(ops))).Count }
	check("without a revision, a later deletion excuses", lost("put k=a; delete k +; end @9"), "^0")
	check("an earlier one doesn't", lost("delete k +; put k=a; end @9"), "^1")
	check("no revision is shared with another key", lost("put k=a; put k=b; put j=x; end @9 k=b j=x"), "^0")
	check("nor does it overrule any", lost("put j=x @5; put k=a; put k=b @7; end @9 j=x#5 k=b#7"), "^0")
	overruled := func(ops string) []bool { return findOverruled(NewRecord(parseRuleOps(ops)))[:3] }
	check("a revision is given out once", overruled("put j=x @5; get j=x @5; put k=a @5; end @9 j=x#5"), "^[false false true]")
	check("what the final read shows is there", overruled("put j=x @5; get j=x @5; put k=a @4; end @9 j=x#5 k=a#4"), "^[false false false]")
	check("it overrules what was before the fall", lost("put i=x @2; put j=x @6; put i=y @5; put k=a @4; put i=z @8;"+
		"end @9 j=x#6 k=a#4 i=z#8"), "^1")
}

func TestAPictureKeepsWhatItsOperationsHaveSeen(t *testing.T) {
	check := ruletest.Phrases(t)
	write := item{kind: itemWrite, pending: true, value: 1}
	others := []item{{kind: itemRead, value: 2, ret: 1}, {kind: itemSwap, prev: 2, value: 1, ret: 2}, {kind: itemMaybeSwap, prev: 1, ret: 3}}
	for _, witness := range []item{{kind: itemRead, value: 1, ret: 9}, {kind: itemSwap, prev: 1, value: 3, ret: 9}} {
		check("a write has happened once it is seen", boundPendingWrites(append([]item{write, witness}, others...))[0].ret, "^9")
		check("so it can't be left out", isSelfContained([]item{witness}, nil, 0), "false")
	}
	deletion := item{kind: itemDelete, pending: true, ret: forever}
	absent := []item{deletion, {kind: itemRead, ret: 9}}
	check("an absent key proves no deletion", boundPendingWrites(absent)[0].ret == forever, "true")
	check("it needs all of them", isSelfContained(absent, absent, 0), "true")
	check("a deletion needs no other", isSelfContained(absent[:1], []item{deletion, deletion}, 0), "true")
	check("nothing is no picture", isSelfContained(nil, nil, 0), "false")
}

func TestTheNumberAtTheEndOfATextTakesNoMemory(t *testing.T) {
	for s, want := range map[string]int{"19": 0, "k0": 1, "k109": 1, "k007": 3, "a-long-key-5": 11, strings.Repeat("1", maxDigits+1): 1} {
		if cut, _ := cutNumber(s); cut != want {
			t.Errorf("%s is cut at %d, want %d", s, cut, want)
		}
	}
}

func TestWatchersAreJudgedInEachLife(t *testing.T) {
	check := ruletest.Phrases(t)
	h := newHistory(parseRuleOps("put k=a @2; put k=b @3; delete k + @4; event k=a #2; event k + #4"))
	upTo := func(last int64) Watched {
		return Watch(newRecord(h, func(revision, _ int64) bool { return revision <= last }))
	}
	check("a missed event", upTo(9), "never got the event of revision 3", "Call:50000000", "Deleted:true")
	check("no event of that life", upTo(1).Watchers, "^0")
	watch := func(ops string) Watched { return Watch(NewRecord(parseRuleOps(ops))) }
	check("one that only another watcher knows", watch("put k=a ?; put k=b ?; put k=d ?; event k=a #2; event k=d #4; event k=b #3 c-11"),
		"never got the event of revision 3")
	check("a value for a deletion", watch("delete k + @2; event k=a #2"), "but a deletion of k was acknowledged")
}

func TestAFaultGetsNoFigureForTimesOutsideIt(t *testing.T) {
	check := ruletest.Phrases(t)
	faults := []lab.FaultReport{healedFault("a", 1, 2), healedFault("b", 5, 5.5), healedFault("c", 6, 9)}
	s := newShare(faults, waits{}, 250*time.Millisecond)
	s.add(2, 5, 5, true)
	check("an outage at the moment of the heal", s.outages, "During:a")
	check("a fault after it", s.each[1], "^nil")
	s.add(5, 6.25, 6.25, false)
	s.finish(0, 6)
	check("one that is over before the load", s.each[1], "AtMost")
	check("one that begins after it", s.each[2], "^nil")
	check("a wait excuses no outage that ends by itself", waits{spans: [][2]float64{{1, 3}}, acts: []float64{5}}.of(1, 5, 5), "^0")
}
