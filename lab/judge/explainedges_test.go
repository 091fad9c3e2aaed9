package judge

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
)

// newBareEvaluation is that of a run of 20 s in which nothing is measured yet. A gap of up to 1.25 s is usual.
func newBareEvaluation(t *testing.T, ops string) *evaluation {
	r := newRuleRun(t).with(ops)
	c := &evaluation{steps: budgetSteps, story: &story{run: *r.info, duration: 20}, history: newHistory(r.ops), run: &Run{}}
	c.outages.Longest.NoWrites = &lab.OutageLength{AtMost: new(0.25)}
	return c
}

func spanOf(start, end float64) lab.Span { return lab.Span{Start: start, End: end} }

func periodOf(kind lab.PeriodKind, start, end float64) period {
	return period{name: "f", kind: kind, spans: []lab.Span{spanOf(start, end)}}
}

func healedFault(name string, start, end float64) lab.FaultReport {
	return lab.FaultReport{Name: name, Kind: name, Start: start, Heal: &end, Healed: &end}
}

func writeOutage(start, end float64, fault string) lab.Outage {
	return lab.Outage{Kind: "write", Start: start, End: end, Duration: end - start, During: fault}
}

func passedStep(kind, name, as string, start, end float64) lab.StepReport {
	return lab.StepReport{Index: "1", Kind: kind, Name: name, As: as, Start: start, Duration: end - start, Verdict: lab.Pass}
}

// locateTerm finds where an upper limit of 1 has failed.
func locateTerm(c *evaluation, term, arg string) *lab.Explanation {
	q := lab.Expect{Term: term, Arg: arg}.Quantity([]string{"p"})
	return c.locate(lab.ExpectReport{Measurement: lab.Measurement{Quantity: q}, Op: "<", Limit: 1})
}

func TestAFailureIsLocatedWhereItWasWorst(t *testing.T) {
	check := ruletest.Phrases(t)
	c := newBareEvaluation(t, instantOps("put k=a @2", 3, 4))
	locate := func(term, arg string) any { return locateTerm(c, term, arg) }
	const wholeRun = "^{End:20}"
	for _, term := range []string{"outage", "failed", "elections", "rto", "lost", "linearizable", "resurrected"} {
		check("nothing stands out for "+term, locate(term, ""), wholeRun)
	}

	c.periods = []period{periodOf(lab.PeriodFault, 1, 2)}
	c.outages.List = []lab.Outage{writeOutage(1, 2, "f"), writeOutage(4.5, 7, ""), writeOutage(8, 11, ""), writeOutage(15, 16, "")}
	c.outages.List[1].Before = 0.5
	check("the first of the longest outages", locate("outage", ""), "^{Start:4 End:7}")
	check("that of a fault", locate("outage", "f"), "^{Start:1 End:2}")
	check("reads have their own", locate("read-outage", ""), wholeRun)
	check("a recovery", locate("rto", ""), "End:7}")
	for _, op := range []string{">", ">="} {
		check("too little has no place", c.locate(lab.ExpectReport{Op: op}), wholeRun)
	}
	c.losses.all = []int32{0, 1}
	check("lost writes, and the outage that follows", locate("lost", ""), "Start:3 End:7", "the last 1.00s before an outage")
	c.outages.List = nil
	check("no outage follows", locate("lost", ""), "Start:3 End:4", "!outage")

	c.story.run.Drill.Cluster.Election = 2 * time.Second
	c.story.roles.Leaders = []Leadership{{}, {T: 9, Member: "m2"}}
	check("an election, and the silence before", locate("elections", ""), "^{Start:5 End:9 Members:[m2]}")
	c.story.apps = []lab.AppReport{{Name: "a", Exits: []lab.AppExit{{At: 1}}}, {Name: "b", Exits: []lab.AppExit{{At: 2}}}}
	check("any exit", locate("exits", ""), "a exited")
	check("that of one program", locate("exits", "b"), "b exited")
	c.linear.Picture = &lab.Picture{Ops: parseRuleOps("get k 1000-2000")}
	c.orders.Pair = parseRuleOps("get k; get k 3000-4000")
	c.watched.Pair = parseRuleOps("get k 5000-6000")
	c.losses.Resurrected = []lab.Finding{{At: 7}}
	for term, end := range map[string]int{"linearizable": 2, "revisions": 4, "watch": 6, "resurrected": 8, "acked": 20} {
		check(term, locate(term, ""), fmt.Sprint("End:", end))
	}

	both := lab.Span{Start: 8, End: 9, Targets: []string{"a", "b"}}
	c.story.probes = []lab.ProbeReport{{Name: "p", Outages: []lab.Span{spanOf(1, 3), spanOf(4, 6)}, Overlaps: []lab.Span{both}}}
	check("the outage of a probe", locate("outage", "p"), "^{Start:1 End:3}")
	check("its overlap", locate("overlap", "p"), "Start:8", "held for a and b")
}

func TestBadRequestsAreLocatedByTheirLargestBurst(t *testing.T) {
	check := ruletest.Phrases(t)
	c := newBareEvaluation(t, instantOps("put k c-1 ! :full", 3, 4, 7, 8)+"put k c-1 ? :late 10000-12000; get k ? 1000-1000;"+
		"put k c-1 14000-15000; get k c-2 16000-18000; put k 17000-19000")
	c.history.memberNames = slices.Repeat([]string{"m1"}, len(c.history.senders))
	locate := func(term string) any { return locateTerm(c, term, "") }
	check("failed probes", locate("failed"), "Start:3 End:4", "5 requests failed: all through m1", "includes 3 at other", "error: full")
	check("writes without an answer", locate("unknown"), "Start:10 End:10", "1 write got no answer: 1 through m1", "!other times")
	check("slow writes that count", locate("latency"), "Start:10 End:10", "2 writes took")
}

func TestAnExplanationHasOnlyWhatHappenedAtItsTime(t *testing.T) {
	check := ruletest.Phrases(t)
	c := newBareEvaluation(t, "")
	explain := func() *lab.Explanation {
		x := explainSpan(spanOf(5, 8))
		c.addCircumstances(x, "")
		return x
	}
	c.story.faults = []lab.FaultReport{healedFault("long", 1, 4), healedFault("short", 2, 3), healedFault("next", 8, 9)}
	check("no fault", explain(), "^{Start:5 End:8 Facts:[The last fault, long, had ended 1.00s earlier.]}")
	for name := range strings.FieldsSeq("a b c d e e") {
		c.story.faults = append(c.story.faults, healedFault(name, 6, 7))
	}
	c.story.steps = []lab.StepReport{passedStep("break", "e", "e", 6, 7), passedStep("do", "wait", "", 5, 8)}
	c.story.steps[0].Arguments = "as e, delay 1s, for 2s"
	check("the four newest faults", explain(), "^{Start:5 End:8 During:[b c d e, delay 1s]}")
	c.story.faults, c.story.steps = nil, []lab.StepReport{passedStep("do", "defrag", "brief", 7.5, 8)}
	for name := range strings.FieldsSeq("a b c d") {
		c.story.steps = append(c.story.steps, passedStep("check", "", name, 5, 6))
	}
	check("the four steps that cover most", explain().During, "^[a (check) b (check) c (check) d (check)]")

	up := lab.Status{Up: true}
	c.story.roles.Members = map[string][]RoleChange{
		"m1": {{T: 1}, {T: 5, Status: up}, {T: 9}},
		"m2": {{Status: up}, {T: 8}, {T: 9, Status: up}},
		"m3": {{Up: true, Alarms: []string{"NOSPACE"}}},
		"m4": {{Up: true, Role: "none"}},
	}
	check("members in trouble", explain(), "Members:[m2 m3 m4]", "[m2 did not answer; m4 lost the leader; m3 reported the alarm NOSPACE.]")
	c.story.roles.Leaders = []Leadership{{T: 6, Member: "a"}}
	check("the first leader is no news", explain(), "!elected")
	c.story.roles.Leaders = []Leadership{{}, {T: 4, Member: "a"}, {T: 5, Member: "b"}, {T: 8, Member: "c"}, {T: 9, Member: "m9"}}
	check("leaders", explain(), "was a. Then elected: b", "c.", "!m9")
}

type fixedQuery metrics.Query

func (q fixedQuery) Query(lab.Spec) metrics.Query { return metrics.Query(q) }

func TestAnOverloadExcusesNoLoss(t *testing.T) {
	check := ruletest.Phrases(t)
	c := newBareEvaluation(t, "")
	c.metrics = metrics.Record{{T: 20, Seconds: 20, Machine: &metrics.Machine{Busy: 1}}}
	for _, term := range []string{"outage", "lost", "rpo"} {
		rep := lab.ExpectReport{Verdict: lab.Fail, Measurement: lab.Measurement{Quantity: lab.Quantity{Term: term}}}
		c.explainExpectation(&rep)
		check(term, rep.Overload != "", fmt.Sprint(term == "outage"))
	}
}

func TestOnlyTheStepThatHasFailedIsExplained(t *testing.T) {
	check := ruletest.Phrases(t)
	c := newBareEvaluation(t, "")
	c.metrics = metrics.Record{{T: 20, Seconds: 20, Machine: &metrics.Machine{Busy: 1}}}
	c.periods = []period{periodOf(lab.PeriodFault, 2, 3)}
	explain := func(kind string, verdict lab.Verdict, q fixedQuery) any {
		c.story.run.Drill.Steps = []lab.Step{{Kind: kind, Args: q}}
		c.story.steps = []lab.StepReport{{Verdict: lab.Pass}, {Kind: kind, Start: 5, Duration: 1, Verdict: verdict}}
		c.explainSteps(c.story.steps)
		return c.story.steps[1].Explanation
	}
	check("a gauge", explain("check", lab.Fail, fixedQuery{During: "f"}), "Start:5 End:6", "overloaded")
	check("changes during a fault", explain("check", lab.Fail, fixedQuery{During: "f", IsAboutChanges: true}), "Start:2 End:3")
	check("one that never came", explain("check", lab.Fail, fixedQuery{During: "g", IsAboutChanges: true}), "Start:5 End:6")
	check("a skipped step", explain("check", lab.Skipped, fixedQuery{}), "^nil")
	check("a loop", explain("repeat", lab.Fail, fixedQuery{}), "^nil")
	check("a group", explain("parallel", lab.Fail, fixedQuery{}), "^nil")
	c.story.interrupted = true
	check("an interrupt", explain("check", lab.Error, fixedQuery{}), "^nil")
}

func TestALogExcerptPrefersCausesToSymptoms(t *testing.T) {
	check := ruletest.Phrases(t)
	for line, want := range map[lab.LogLine]relevance{
		{Level: "fatal"}:                       fatalLine,
		{Level: "panic"}:                       fatalLine,
		{Level: "info", Text: "lost leader"}:   causeLine,
		{Level: "warn"}:                        warningLine,
		{Level: "info", Text: "higher term"}:   symptomLine,
		{Level: "warn", Text: "request stats"}: routineLine,
		{Level: "debug"}:                       routineLine,
	} {
		check(fmt.Sprint(line), findRelevance(line) == want, "true")
	}
	c := newBareEvaluation(t, "")
	choose := func(text string, end float64, times ...float64) (chosen []float64) {
		c.log = nil
		for i, at := range times {
			c.log = append(c.log, lab.LogLine{At: at, Level: "warn", Text: text + strings.Repeat("!", i)})
		}
		for _, line := range c.chooseLogLines(spanOf(5, end)) {
			chosen = append(chosen, line.At)
		}
		return chosen
	}
	check("half a second around a short failure", choose("odd", 6, 4, 4.5, 6.5, 7), "^[4.5 6.5]")
	check("nothing around a long one", choose("odd", 8, 4.5, 5, 8, 8.5), "^[5 8]")
	check("but its causes", choose("lost leader", 8, 4.5, 8.5), "^[4.5 8.5]")

	const log = "panic: undated\n" + `{"ts":"2027-01-01T12:00:00Z","level":"warn","msg":"0123456789ab took 77"}` +
		"\nstack\nfatal error: oom\n"
	c.run.dir = t.TempDir()
	check("the log", os.CopyFS(c.run.dir, fstest.MapFS{"nodes/m1/etcd.log": {Data: []byte(log)}}), "^ok")
	c.story.members = []lab.MemberReport{{Name: "m1"}}
	c.story.roles.Members = map[string][]RoleChange{"m2": {{ID: "0123456789ab"}, {ID: "77"}}}
	check("names for long IDs, and crashes", c.readLogs(), "m2 took 77", "oom", "!stack", "!undated")
}
