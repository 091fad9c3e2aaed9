package judge

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

const soundOps = "put k=a @2; get k=a @2 #2; marker z=z @3; end @3 k=a#2 z=z#3;"

func TestAPassNeedsAWholeRunWithoutDoubt(t *testing.T) {
	check := ruletest.Open(t).Check
	run := func(expectations ...string) *ruleRun { return newRuleRun(t, expectations...) }
	end := func(verdict lab.Verdict, text string) lab.Event {
		return lab.Event{Kind: lab.EventEnd, Verdict: verdict, Text: text}
	}
	check("steps", run().step(1, lab.Pass).step(0, lab.Pass).step(2, lab.Skipped).verdict(), "pass: 2 steps passed")
	check("a load", run().with(soundOps).verdict(), "pass: 0 steps and 4 expectations")
	check("a failed step", run().step(1, lab.Fail).verdict(), "fail: step 1")
	check("the end says it once", run().step(1, lab.Fail).at(9, end(lab.Fail, "")).verdict(), "fail: a step ended fail [")
	check("a worse step", run().step(1, lab.Fail).at(9, end(lab.Inconclusive, "")).verdict(), "fail: step 1")
	check("an end without a verdict", run().step(1, lab.Inconclusive).at(9, end("", "")).verdict(), "inconclusive")
	check("an interrupt", run("acked > 0").at(9, end(lab.Pass, lab.EndInterrupted)).verdict(), "error: the run was interrupted [")
	check("a lab that broke", run().step(1, lab.Fail).at(9, end(lab.Error, lab.EndHalted)).verdict(), "error")
	r := run("acked > 0").at(9, end(lab.Skipped, ""))
	check("a skipped run", r.measured()+r.verdict(), "is skipped", "verdict skipped")
	check("a kill", Report(t.Context(), run().fault("f", 1, 0).events, nil).Reason, "no end", "!fault")
	check("no drill", Report(t.Context(), []lab.Event{end(lab.Pass, "")}, nil).Verdict, "error")
	check("a fault without effect", run().at(1, lab.Event{Kind: lab.EventFault, Fault: "f"}).verdict(), "error: fault f had no effect")
	check("one without an end", run().fault("f", 1, 0).verdict(), "error")
	check("one that has lapsed", run().at(1, lab.Event{Kind: lab.EventLapsed}).verdict(), "inconclusive")
	check("it may explain a failure", run().at(1, lab.Event{Kind: lab.EventLapsed}).step(1, lab.Fail).verdict(), "why; fault")
	check("no load", run("lost == 0").verdict(), "error", "no load")
	check("no final read", run().with("put k=a @2").verdict(), "error", "no final read")
	check("no request", run().with("get k ! :denied; get k c-2; marker z=z @2; end @2 z=z#2").verdict(), "error: no request", "denied")
	check("no put", run().with(strings.Repeat("put k=a !;", 10)+"get k; end @1").verdict(), "error: no put")
	check("few puts", run().with(strings.Repeat("put k=a !;", 9)+"get k; end @1").verdict(), "pass")
	r = run("outage < 9s", "outage.f < 9s", "outage > 9s").probing("put c-1").fault("f", 1, 2)
	check("a load at its limit", r.at(10, lab.Event{Kind: lab.EventLoad, Text: lab.LoadFull}).measured(), "e < 9s is inconclusive", "is pass")
	warning := lab.Event{Kind: lab.EventWarning, Text: lab.LoadFull}
	r = run().at(1, warning, warning, lab.Event{Kind: lab.EventLoad}, lab.Event{Kind: lab.EventCacheKept})
	r.info.Environment = map[string]string{lab.UntestedHosts: "hosts.yaml"}
	check("what was not tested", r.verdict(), "verdict pass", "hosts.yaml were not tested", "Durability")
	check("a long reason", len(oneLine(strings.Repeat("x", 301)))+len(oneLine(strings.Repeat("x", 300))), "604")
	check("one with lines", oneLine("a\rb\nc"), "a; b; c")

	r = run("acked > 99").with(soundOps)
	r.drill.Load.Rate = 266
	check("half the rate", r.verdict(), "!reached")
	r.drill.Load.Rate = 267
	check("less", r.verdict(), "reached only 133")
	r.drill.Load.NoMinRate = true
	check("any rate will do", r.verdict(), "!reached")
	r.drill.Load.NoMinRate, r.drill.Load.MinRate = false, 133
	check("the required rate", r.verdict(), "fail", "!reached")
	r.drill.Load.MinRate = 134
	check("a slow machine proves no failure", r.verdict(), "error: this machine is too slow")
	check("but a loss", r.with("put j=lost @9 c-1").verdict(), "fail")
	burst := "get k 1000-1000; get k 1950-1950; get k 2000-2000; get k 2900-2900; get k ?; get k c0; get k 3000-3000; get k 1-4000 c0"
	for _, c := range [][2]float64{{1, 0}, {1.3, 3.33}, {1.95, 2.11}, {2, 2}, {9, 2}} {
		check(fmt.Sprint("the best second until ", c[0]), roundRate(Reached(newHistory(parseRuleOps(burst)), c[0])), fmt.Sprint(c[1]))
	}

	r = run("outage < 4s", "outage >= 0s", "acked > 1").with(soundOps).probing("put c-1")
	r.drill.Cluster.Slower = 1
	check("limits as written", r.verdict(), "!--slow")
	r.drill.Cluster.Slower = 2
	check("raised limits", r.judge().Environment, "outage < 4s instead of 2s]")
	for _, text := range []string{"undone == 0", "lost == 0", "watch", "revisions"} {
		failed := upgradeExpectation(lab.ExpectReport{Text: text, Standard: true, Verdict: lab.Fail}, nil)
		failed.Measurement.Unknown, failed.Measurement.AtLeast, failed.Measurement.AtMost = "", 3, new(3.0)
		check("the origin of "+text, ExplainOrigin(failed), text+" is")
	}
	check("no other has one", ExplainOrigin(lab.ExpectReport{Standard: true})+ExplainOrigin(lab.ExpectReport{Verdict: lab.Fail}), `""`)
	for _, unread := range []*Run{{EventsError: io.EOF}, {HistoryError: io.EOF}} {
		check("an unread record", ruletest.Show(unread.Judge(t.Context())), "EOF")
		check("answers no question", ruletest.Show(unread.MeasureQuestion(t.Context(), nil)), "EOF")
	}
}

func TestTheReportShowsTheFirstViolation(t *testing.T) {
	check := ruletest.Open(t).Check
	const watched = soundOps + "event k=a #2; event z=z #3;"
	describe := func(r *ruleRun) string {
		rep := r.judge()
		return r.measured() + ruletest.Show(rep.Verdict, rep.Linearizable, "lost", rep.LostWrites, "undone", rep.UndoneWrites,
			rep.ProbeWrites, describeRuleFindings(rep.Findings, rep.Picture))
	}
	for _, rule := range []historyRule{
		{"no load", "", "unknown lost nil"},
		{"no final read", "put k=a @2 c-1; put k=b ? c-1; put k=d @3", "yes lost nil undone 0 {Acked:1 Unknown:1}"},
		{"a loss", "put k=a @2; put k=b ?; end @2", "lost 1"},
		{"stale reads", "get k=x; get j=x; end @1", "no ordering explains"},
		{"a revision", "get k @2; end @1", "picture"},
		{"an event", watched + "event k=x #4", "watch is fail"},
		{"all watchers", watched, "saw everything"},
		{"no watcher", soundOps + "event k=a #2", "watch is inconclusive"},
	} {
		check(rule.name, describe(newRuleRun(t, "watch").with(rule.ops)), rule.want)
	}
	r := newRuleRun(t, "watch").with(watched + "watch @2 c-11")
	for _, st := range []lab.Status{{}, {Up: true, Absent: true}, {Up: true, Role: "learner"}} {
		check("a member that can't serve", r.at(1, lab.Event{Kind: lab.EventStatus, Host: "m2", Status: &st}).measured(), "is pass")
	}
	check("one that can", r.at(2, lab.Event{Kind: lab.EventStatus, Host: "m2", Status: &lab.Status{Up: true}}).measured(), "inconclusive")
	r = newRuleRun(t).with(soundOps)
	r.drill.Load.Watch = true
	check("watchers that never ran", r.verdict(), "error", "no watcher ran")

	back := func(revision, from int64) lab.Event {
		return lab.Event{Kind: lab.EventReturn, Return: &lab.Return{Revision: revision, From: from}}
	}
	const twoLives = "put k=a @2; put k=b @3; get k=b @3; get k=a @10; put j=x @11;"
	restoredRun := func(ops string, returns ...lab.Event) string {
		return describe(newRuleRun(t, "linearizable").with(ops).at(1, returns...))
	}
	check("a restore", restoredRun(twoLives+"end @11 k=a#2 j=x#11", back(2, 10), back(2, 10)), "fail yes lost 0 undone 1")
	check("it excuses nothing in the snapshot", restoredRun(twoLives+"end @11 j=x#11", back(2, 10)), "lost 1")
	check("nor an earlier violation", restoredRun("put k=a @3; get k @3; end @10", back(2, 10)), "fail no", "picture")
	check("nor a later one", restoredRun("get k=x @10; end @10", back(2, 10)), "fail no")
	check("it is taken back", restoredRun(twoLives+"end @20 k=b#3", back(2, 10), back(3, 20)), "lost 0 undone 1")
	check("a later snapshot", restoredRun(twoLives+"end @20 k=a#2", back(2, 10), back(10, 20)), "lost 0 undone 2")
	check("an earlier watcher", restoredRun("event k=x #3; end @10", back(2, 10)), "no client wrote")
}

func TestTheJournalIsRetoldStepByStep(t *testing.T) {
	check := ruletest.Open(t).Check
	r := newRuleRun(t)
	for _, kind := range []string{lab.EventRun, lab.EventFitted, lab.EventStatus, lab.EventResolved, lab.EventDone, lab.EventAsk,
		lab.EventReveal, lab.EventTurnout, lab.EventAnswer, lab.EventExercise, lab.EventHelp, lab.EventReturned, lab.EventReturn,
		lab.EventRaft, lab.EventHealed, lab.EventUp, lab.EventReset} {
		r.at(1, lab.Event{Kind: kind})
	}
	leader := &lab.Selector{Text: "leader", Names: []string{"m1"}}
	r.at(1, lab.Event{Kind: lab.EventResolved, Selector: leader}, lab.Event{Kind: lab.EventNote, Name: lab.NoteRemark},
		lab.Event{Kind: lab.EventTurnout, Turnout: &lab.Turnout{}})
	check("events without their beginning", ruletest.Show(r.verdict(), r.judge().Environment), "verdict pass", "!links")
	check("the start is that of the first event", Report(t.Context(), r.events[1:], nil).Started.Unix(), "1000000000")

	r = newRuleRun(t)
	r.info.Environment = map[string]string{"etcd": "3.7"}
	fitted := &lab.Drill{Source: " - a\n   b\n - c\n    \n - d" + strings.Repeat("\n   e", 9) + "\n - f"}
	fitted.Steps = []lab.Step{{Kind: "do", Name: "put", Line: 99, Args: &struct{ Key string }{"k"}}}
	r.at(0, lab.Event{Kind: lab.EventFitted, Run: &lab.RunInfo{Drill: fitted}},
		lab.Event{Kind: lab.EventUp, Text: "proxy", Statuses: []lab.Status{{Name: "m1", ID: "a", Version: "3"}, {Name: "m2", Absent: true}, {}}},
		lab.Event{Kind: lab.EventStatus, Status: &lab.Status{Name: "m1", Error: "down"}})
	r.step(1, lab.Pass).step(1, lab.Fail).step(3, lab.Fail).step(5, lab.Fail).step(15, lab.Fail).step(16, lab.Fail).step(0, lab.Fail)
	r.at(4, lab.Event{Kind: lab.EventStep, Step: "x", Selector: leader}, lab.Event{Kind: lab.EventResolved, Step: "x"},
		lab.Event{Kind: lab.EventDone, Step: "x", Statuses: []lab.Status{{Name: "later"}}},
		lab.Event{Kind: lab.EventStep, StepKind: "do", Name: "put", Line: 99}, lab.Event{Kind: lab.EventResolved, Selector: leader},
		lab.Event{Kind: lab.EventNote, Name: lab.NoteRemark, Text: "a remark"}, lab.Event{Kind: lab.EventNote, Text: "a note"},
		lab.Event{Kind: lab.EventFault, Selector: leader}, lab.Event{Kind: lab.EventEarlyEnd, Seconds: 1})
	rep := r.fault("other", 5, 6).judge()
	check("steps", rep.Steps, "Duration:2", "- a\n   b", "a remark", "it did not end", "key k", "!a note")
	check("members", ruletest.Show(rep.Members, rep.AtFailure, rep.Environment), "ID:a", "Error:down", "etcd:3.7 links:proxy", "!later")
	check("faults", rep.Faults, "Targets:[m1]", "After:3 Before:4")

	for _, c := range [][2]string{
		{"", "run d --driver ssh --seed 7"}, {"e run --tag a", "run d --driver"}, {"e rehearse x", "[etcdrill rehearse x]"},
		{"e run d --seed 7", "--driver ssh]"}, {"e run d.yaml --times 7", "7 --driver ssh --seed 7"}, {"e run d --seed 6", "--seed 7"},
	} {
		r = newRuleRun(t)
		r.info.Driver, r.info.Command = "ssh", strings.Fields(c[0])
		check("the repetition of "+c[0], r.judge().Repeat, c[1])
	}
	check("that of a local lab", newRuleRun(t).judge().Repeat, "!--driver")
	r.info.Repeat = []string{"recorded"}
	check("a recorded one", r.judge().Repeat, "[recorded]")

	ask := func(step, measure string) lab.Event {
		return lab.Event{Kind: lab.EventAsk, Step: step, Question: &lab.Question{Measure: measure}}
	}
	shown := &lab.Reveal{Step: "1", Measure: "acked", Measured: "as shown"}
	r = newRuleRun(t).with(soundOps).at(1, ask("1", "acked"), ask("2", "acked"), ask("3", "outage"), ask("4", "?"), ask("5", ""))
	r.at(2, lab.Event{Kind: lab.EventAnswer, Text: "yes"}, lab.Event{Kind: lab.EventReveal, Reveal: shown})
	check("questions", r.judge().Predictions, "as shown", "Measured:1}", "not known: not measured", "Answer:yes}")

	exercise := func(events ...lab.Event) string {
		r := newRuleRun(t).probing("put c-1", 1, 9).with("put k=a @3").fault("before", 0.25, 0.5).step(1, lab.Pass)
		r.at(1, lab.Event{Kind: lab.EventStep, StepKind: "exercise"}).fault("f", 1, 0).at(2, lab.Event{Kind: lab.EventExercise})
		for i, e := range events {
			r.at(float64(5+i), e)
		}
		rep := r.judge()
		return ruletest.Show(rep.Exercises, rep.Outages, "undone", rep.UndoneWrites, len(rep.Expect), rep.Faults[0].Reset, rep.Faults[1].Reset)
	}
	solved := lab.Event{Kind: lab.EventReturned, Verdict: lab.Pass}
	hint := lab.Event{Kind: lab.EventHelp, Text: lab.HelpHint}
	restore := lab.Event{Kind: lab.EventReturn, Return: &lab.Return{Revision: 2, From: 9}}
	check("an exercise that is left", exercise(), "Duration:18")
	check("one that is not solved", exercise(lab.Event{Kind: lab.EventReturned}), "Duration:3")
	check("thinking is no outage", exercise(lab.Event{Kind: lab.EventTyped, Seconds: 1}, solved), "Waited:2")
	check("a hint repairs nothing", exercise(hint, solved), "!Waited", string(lab.SolvedWithHelp))
	check("the solution does", exercise(lab.Event{Kind: lab.EventHelp, Text: lab.HelpSolve}, solved), "Waited:3")
	check("so does a later step", exercise(solved, lab.Event{Kind: lab.EventStep, StepKind: "do"}), "Waited:3")
	check("a class", exercise(lab.Event{Kind: lab.EventTurnout, Turnout: &lab.Turnout{}}), string(lab.InClass))
	check("a reset costs nothing", exercise(restore, lab.Event{Kind: lab.EventReset, Seconds: 2}), "undone 0", "false true")
}
