package judge

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/metrics"
)

// newBareEvaluation is that of a run of 20 s in which nothing is measured yet. A gap of up to 1.25 s is usual.
func newBareEvaluation(t *testing.T, ops string) *evaluation {
	r := newRuleRun(t).with(ops)
	c := &evaluation{steps: budgetSteps, story: &story{run: *r.info, duration: 20}, history: newHistory(r.ops), run: &Run{}}
	c.outages.Longest.NoWrites = &lab.OutageLength{AtMost: new(0.25)}
	return c
}

// instantOps repeats an operation of parseRuleOps, which takes no time, at some seconds.
func instantOps(op string, times ...float64) (ops string) {
	for _, at := range times {
		ops += fmt.Sprintf("%s %.0f-%.0f;", op, at*1000, at*1000)
	}
	return ops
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

func TestRecoveryCountsFromItsFaultToTheEndOfItsOutage(t *testing.T) {
	for name, c := range map[string]struct {
		outage   lab.Outage
		stepsEnd float64
		want     string
	}{
		"soon after the fault":          {outage: writeOutage(2.5, 3, "f"), want: "1.00s"},
		"a hiccup a second later":       {outage: writeOutage(3, 3.5, "f"), want: "500ms"},
		"a relapse":                     {outage: writeOutage(5, 6, "f"), want: "4.00s"},
		"the second round":              {outage: writeOutage(12, 14, "f"), want: "2.00s"},
		"no fault":                      {outage: writeOutage(5, 7, ""), want: "2.00s"},
		"it began earlier":              {outage: lab.Outage{Kind: "write", Start: 5, End: 7, Before: 1}, want: "3.00s"},
		"a wait for people":             {outage: lab.Outage{Kind: "write", Start: 5, End: 8, Waited: 1}, want: "2.00s"},
		"it outlasts the load":          {outage: lab.Outage{Kind: "write", Start: 15, End: 17, Open: true}, want: "2.00s to 5.00s"},
		"reads":                         {outage: lab.Outage{Kind: "read", Start: 5, End: 8}, want: "under 250ms"},
		"only the clean-up ends it":     {outage: writeOutage(12, 16, "f"), stepsEnd: 15, want: "over 3.00s"},
		"however short it is":           {outage: writeOutage(12, 12.75, "f"), stepsEnd: 12.5, want: "over 500ms"},
		"or without a fault":            {outage: writeOutage(14.5, 15.5, ""), stepsEnd: 15, want: "over 500ms"},
		"it ends with the steps":        {outage: writeOutage(12, 15, "f"), stepsEnd: 15, want: "3.00s"},
		"the clean-up has caused it":    {outage: writeOutage(15, 17, "f"), stepsEnd: 15, want: "2.00s"},
		"the steps have healed a fault": {outage: writeOutage(12, 17, "f"), stepsEnd: 16, want: "5.00s"},
	} {
		e := newBareEvaluation(t, "")
		e.story.faults = []lab.FaultReport{{Name: "f", Start: 2}, healedFault("f", 12, 15)}
		e.story.stepsEnd = c.stepsEnd
		e.outages.List = []lab.Outage{c.outage}
		text, verdict := e.measureOwnObjective(lab.Expect{Term: "rto", Op: "<", Value: 9})
		length, _, isStillDown := strings.Cut(text, ": writes were still down")
		if length != c.want || isStillDown != strings.HasPrefix(c.want, "over") || isStillDown == (verdict == lab.Pass) {
			t.Errorf("%s: %s, %s; want %s", name, verdict, text, c.want)
		}
	}
}

func TestAnObjectiveNeedsItsEvidence(t *testing.T) {
	check := ruletest.Phrases(t)
	c := newBareEvaluation(t, "")
	rto := lab.Expect{Term: "rto", Op: "<", Value: 9}
	check("no fault", ruletest.Show(c.measure(rto)), "no fault was injected error")
	check("no load", ruletest.Show(c.measure(lab.Expect{Term: "failed", Op: "=="})), "no load error")
	c.losses.Looked = true
	check("no loss", ruletest.Show(c.measure(lab.Expect{Term: "rpo", Op: "<", Value: 1})), "pass", "!0 acknowledged")
	c.story.run.Drill.Steps = []lab.Step{{Kind: "do", Name: "runbook"}, {Name: "recovered"}}
	check("no acceptance", ruletest.Show(c.measure(rto)), "not proved to have recovered error")
	check("a runbook may restore", c.story.othersMayRestore(), "true")
	c.story.ended, c.story.verdict = true, lab.Skipped
	check("a skipped run", c.measureTerm("lost"), "not known")

	c = newBareEvaluation(t, instantOps("put k=a @2 c-1", 1, 2, 4, 5, 6, 8)+instantOps("put k=a ? c-1", 3))
	c.losses.all = []int32{1, 2, 4, 5}
	check("a write without an answer ends no loss", ruletest.Show(c.measureGoneWrites()), "^{AtLeast:2 AtMost:3} {Start:2 End:4}")
}

func TestAStepHasTheGapsThatBeginInIt(t *testing.T) {
	check := ruletest.Phrases(t)
	measure := func(ops string, nextFault float64, full *float64) string {
		c := newBareEvaluation(t, ops)
		c.story.faults = []lab.FaultReport{{Start: nextFault}}
		c.full = full
		return c.findLongestOutage(periodOf(lab.PeriodStep, 2, 5), "write").String()
	}
	puts := func(times ...float64) string { return instantOps("put k=a", times...) }
	check("a later gap", measure(puts(3, 4, 5, 9), 19, nil), "^under 1.00s")
	check("reads end no gap", measure(puts(2, 5)+instantOps("get k", 3, 4), 19, nil), "^3.00s")
	check("one that outlasts the step", measure(puts(3, 4, 9), 9, nil), "^5.00s")
	check("one of the next fault", measure(puts(3, 3.75, 9), 5, nil), "^under 1.25s")
	check("one that had begun before that", measure(puts(3, 9), 5, nil), "^6.00s")
	check("the load ends early", measure(puts(3), 19, new(3.0)), "^not measured to the end")
	check("but not too early", measure(puts(3, 3.75), 19, new(4.0)), "^under 1.25s")

	c := newBareEvaluation(t, puts(3, 4, 5))
	check("no probe", c.findLongestOutage(periodOf(lab.PeriodStep, 2, 5), "read"), "^nil")
	c.story.faults = []lab.FaultReport{healedFault("f", 2, 2)}
	c.story.faults[0].NoWrites = &lab.OutageLength{AtLeast: 7}
	check("a fault has its own figure", c.findLongestOutage(periodOf(lab.PeriodFault, 2, 2), "write"), "AtLeast:7")
}

func TestPeriodsBeginAndEndWithTheirFaultsAndSteps(t *testing.T) {
	check := ruletest.Phrases(t)
	c := newBareEvaluation(t, "put a 1500-1600; put b 1000-2000; put d 1900-2100; put e 2000-2000")
	list := func() (text string) {
		c.periods = c.listPeriods()
		for _, p := range c.periods {
			text += fmt.Sprintf("%s %s ", p.name, ruletest.Show(p.spans))
		}
		return text
	}
	c.ran = true
	check("nothing happens", list()+ruletest.Show(c.reportPeriods()), "^before [{Start:1 End:20}] []")
	c.story.steps = []lab.StepReport{passedStep("do", "wait", "calm", 2, 3), passedStep("check", "leader", "", 3, 4),
		passedStep("do", "defrag", "", 4, 5), passedStep("break", "kill", "f", 6, 7)}
	c.story.faults = []lab.FaultReport{healedFault("f", 6, 9)}
	check("named steps and faults", list(), "^before [{Start:1 End:2}] calm [{Start:2 End:3}] f [{Start:6 End:9}]")
	check("one round is not listed", c.reportPeriods(), "Name:calm", "!Rounds")
	check("requests that are over before", slices.Sorted(maps.Keys(maps.Collect(c.history.sentIn(c.periods[0])))), "^[0 1]")
	check("requests sent in a step", slices.Sorted(maps.Keys(maps.Collect(c.history.sentIn(c.periods[1])))), "^[3]")
	check("waits and checks change nothing", c.story.findNextChange(1), "^4")
	check("an action at once", c.story.findNextChange(4), "^4")
	check("a fault", c.story.findNextChange(5), "^6")
	check("a step stands for a fault until the next change", c.listAsFaults("calm"), "^[{Name:calm Start:2 Healed:3} {Start:4}]")
	check("a fault stands for itself", c.listAsFaults("f"), "Kind:f")
	c.story.roles.Leaders = []Leadership{{}, {T: 1}, {T: 2}, {T: 3}, {T: 4}}
	check("elections", c.listElections(c.periods[1]), "^[{T:2} {T:3}]")
	c.ran = false
	check("no load, no figures", c.reportPeriods(), "^[]")

	f := &c.story.faults[0]
	f.EarlyEnd, f.Targets = &lab.EarlyEnd{Before: 8}, []string{"m1"}
	check("an early end", list(), "f [{Start:6 End:8}]")
	f.Targets = []string{"m1", "m2"}
	check("it may have lasted on another member", list(), "f [{Start:6 End:9}]")
	c.story.steps[0].As = "before"
	check("the drill's own name wins", list(), "!Start:1")
}

func TestOnlyAMemberThatCouldNotRunMayLackScrapes(t *testing.T) {
	check := ruletest.Phrases(t)
	c := newBareEvaluation(t, "")
	c.story.members = []lab.MemberReport{{Name: "m1", Version: "3.6.1"}, {Name: "spare"}}
	scrape := metrics.Sample{T: 2, Seconds: 1, Member: "m1", Gauges: map[string]float64{metrics.Memory: 7}}
	c.metrics = metrics.Record{scrape, {T: 7, Seconds: 3, Member: "m1", TimedOut: true}}
	for _, f := range []struct {
		kind, target string
		start        float64
		peak         string
	}{
		{kind: "pause", target: "m1", start: 4, peak: "^7"},
		{kind: "power-off", target: "m1", start: 4, peak: "^7"},
		{kind: "slow-disk", target: "m1", start: 4, peak: "^0"},
		{kind: "pause", target: "m2", start: 4, peak: "^0"},
		{kind: "pause", target: "m1", start: 8, peak: "^0"},
	} {
		c.story.faults = []lab.FaultReport{{Kind: f.kind, Targets: []string{f.target}, Start: f.start, Healed: new(f.start + 1)}}
		check(fmt.Sprint(f), c.reportPeakMemory(), f.peak)
	}
	c.metrics[1] = metrics.Sample{T: 9}
	for at, peak := range map[float64]string{0.5: "^0", 1: "^7", 9: "^7", 10: "^0"} {
		c.story.roles.Members = map[string][]RoleChange{"m1": {{T: at}, {T: 5, Status: lab.Status{Up: true}}}}
		check(fmt.Sprint("down at ", at), c.reportPeakMemory(), peak)
	}
}

// tallyOf has a write of the probe for each time in milliseconds.
func tallyOf(times ...[]int64) *tally {
	all := newTally(nil)
	for _, took := range slices.Concat(times...) {
		all.add(Request{Client: lab.ClientWriteProbe, Write: true, Return: took * 1e6, Outcome: lab.OK})
	}
	return all
}

func TestFewRequestsDecideOnlyWhatMoreCouldNotChange(t *testing.T) {
	check := ruletest.Phrases(t)
	weigh := func(op string, limit float64, failed, sent int) lab.Verdict {
		_, verdict := weighFailures(lab.Expect{Op: op, Value: limit}, lab.RequestCount{Failed: failed, Sent: sent})
		return verdict
	}
	check("ten are enough for none", weigh("==", 0, 0, 10), "^pass")
	check("one failure is too many", weigh("==", 0, 1, 2), "^fail")
	check("two of at most ten", weigh("<=", 0.1, 2, 2), "^fail")
	check("one of at most ten", weigh("<=", 0.1, 1, 2), "^inconclusive")
	check("a failure may still come", weigh(">", 0, 0, 2), "^inconclusive")
	check("or the exact share", weigh("==", 0.5, 0, 2), "^inconclusive")

	ofClients := func(probes, clients lab.RequestCount) bool {
		return (&tally{probes: probes, clients: clients}).countRequests() == clients
	}
	rare := lab.RequestCount{Failed: 1, Sent: 100}
	check("no probes", ofClients(lab.RequestCount{}, lab.RequestCount{Sent: 1}), "true")
	check("ten clients' requests", ofClients(rare, lab.RequestCount{Failed: 5, Sent: 10}), "true")
	check("nine", ofClients(rare, lab.RequestCount{Failed: 5, Sent: 9}), "false")
	check("the only failure", ofClients(lab.RequestCount{Sent: 100}, lab.RequestCount{Failed: 1, Sent: 2}), "true")

	quick, slow := slices.Repeat([]int64{1}, 20), slices.Repeat([]int64{900}, 20)
	median := func(op string, times ...[]int64) lab.Verdict {
		_, verdict := tallyOf(times...).writes.weigh(lab.Expect{Term: "latency", Arg: "p50", Op: op, Value: 0.5}, "write")
		return verdict
	}
	check("six slow ones of ten", median("<", slow[:6]), "^fail")
	check("five", median("<", slow[:5], quick[:3]), "^inconclusive")
	check("four", median("<", slow[:4]), "^inconclusive")
	check("a lower limit", median(">", quick[:8]), "^inconclusive")
	worse := func(a, b *tally) any { return findWorseMembers(map[string]*tally{"m1": a, "m2": b}) }
	check("a slow member", worse(tallyOf(quick), tallyOf(slow[:10])), "m2", "write p50 was 900ms")
	check("too few requests", worse(tallyOf(quick), tallyOf(slow[:9])), "^[]")
	check("a median that jumps by chance", worse(tallyOf(quick, slow[:19]), tallyOf(quick[:19], slow)), "^[]")
	check("only all is 100%", []string{FormatShare(0.99), FormatShare(0.999), FormatShare(1)}, "^[99% >99% 100%]")
}
