package judge

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/metrics"
)

// measure returns what the report has for a term such as outage.first.
func (r *probedRun) measure(t *testing.T, term string) lab.Measurement {
	t.Helper()
	return r.expect(t, map[string]string{term + " >= 0": ""}).Expect[0].Measurement
}

func (r *probedRun) add(events ...lab.Event) *probedRun {
	r.Events = append(r.Events, events...)
	return r
}

// stopLoad leaves the requests up to a time in milliseconds.
func (r *probedRun) stopLoad(at int) *probedRun {
	r.ops = r.ops[:at/10+1]
	return r
}

func TestRecoveryCountsFromItsFaultToTheEndOfItsOutage(t *testing.T) {
	for name, c := range map[string]struct {
		outage   during
		stepsEnd float64
		want     string
	}{
		"soon after the fault":          {outage: during{1500, 2000}, want: "1.00s"},
		"a hiccup a second later":       {outage: during{2000, 2500}, want: "500ms"},
		"a relapse":                     {outage: during{3000, 4100}, want: "3.10s"},
		"the second round":              {outage: during{8000, 9000}, want: "1.00s"},
		"no fault":                      {outage: during{5500, 7500}, want: "2.00s"},
		"only the clean-up ends it":     {outage: during{8000, 11_000}, stepsEnd: 10, want: "over 3.00s"},
		"however short it is":           {outage: during{8000, 8750}, stepsEnd: 8.5, want: "over 750ms"},
		"it ends before the steps":      {outage: during{8000, 9990}, stepsEnd: 10, want: "1.99s"},
		"the clean-up has caused it":    {outage: during{10_000, 11_500}, stepsEnd: 10, want: "1.50s"},
		"the steps have healed a fault": {outage: during{8000, 11_500}, stepsEnd: 11, want: "3.50s"},
	} {
		r := newProbedRun([]during{c.outage}, breakage{"f", during{1000, 4000}}, breakage{"f", during{8000, 10_000}})
		if c.stepsEnd > 0 {
			r.add(lab.Event{T: c.stepsEnd, Kind: lab.EventPhase, Text: "heal"})
		}
		if got := r.measure(t, "rto"); got.Range() != c.want {
			t.Errorf("%s: %s, want %s", name, got.Range(), c.want)
		}
	}
}

func TestAnObjectiveNeedsItsEvidence(t *testing.T) {
	r := newProbedRun(nil)
	r.expect(t, map[string]string{"rto < 9s": "error no fault was injected"})
	r.Events[0].Run.Drill.Steps = []lab.Step{{Kind: "do", Name: "runbook"}, {Name: "recovered"}}
	r.expect(t, map[string]string{"rto < 9s": "error the cluster was not proved to have recovered"})
	r.ops = nil
	r.expect(t, map[string]string{"failed == 0": "error there was no load"})

	r = newProbedRun([]during{{2000, 2500}})
	r.readBack(during{1000, 4000})
	r.expect(t, map[string]string{"rpo < 2s": "fail the last 3.01s"}) // A write without an answer ends no loss.
}

func TestAStepHasTheGapsThatBeginInIt(t *testing.T) {
	measure := func(r *probedRun) string {
		r.addStep("s", during{2000, 5000})
		return r.measure(t, "outage.s").Range()
	}
	full := lab.Event{T: 3, Kind: lab.EventLoad, Text: lab.LoadFull}
	next := breakage{"next", during{5010, 9000}}
	check := ruletest.Phrases(t)
	check("a later gap", measure(newProbedRun([]during{{5500, 9000}})), "^under 20ms")
	check("one inside", measure(newProbedRun([]during{{3000, 4000}})), "^1.00s")
	check("one that had begun earlier", measure(newProbedRun([]during{{1000, 4000}})), "^2.00s")
	check("one that outlasts the step", measure(newProbedRun([]during{{4000, 9000}})), "^5.00s")
	check("one of the next fault", measure(newProbedRun([]during{{4990, 9000}}, next)), "^under 20ms")
	check("one that had begun before that", measure(newProbedRun([]during{{3000, 9000}}, next)), "^6.00s")
	check("the load ends early", measure(newProbedRun(nil).stopLoad(3000).add(full)), "^not measured to the end")
	check("but not too early", measure(newProbedRun(nil).stopLoad(4950).add(full)), "^under 50ms")
	newProbedRun(nil).expect(t, map[string]string{"read-outage < 1s": "error not measured: the load had no probe"})
}

func TestPeriodsBeginAndEndWithTheirFaultsAndSteps(t *testing.T) {
	list := func(r *probedRun) (text string) {
		for _, p := range r.expect(t, nil).Periods {
			text += fmt.Sprintf("%s %g-%g ", p.Name, p.Start, p.End)
		}
		return text
	}
	check := ruletest.Phrases(t)
	check("nothing happens", list(newProbedRun(nil)), `^""`)
	r := newProbedRun(nil, breakage{"f", during{6000, 9000}})
	r.addStep("calm", during{2000, 3000})
	r.change(during{1990, 2000}, "", delay)
	check("named steps and faults", list(r), "^before 0-2 calm 2-3 f 6-9")
	check("a request that the step has caught is not before", r.measure(t, "latency.max.before").Samples, "^199")
	check("nor is it sent in the step", r.measure(t, "latency.max.calm").Range(), "^1.0ms")

	r.add(lab.Event{T: 8, Kind: lab.EventEarlyEnd, Fault: "f"})
	check("an early end", list(r), "f 6-8")
	fault := slices.IndexFunc(r.Events, func(e lab.Event) bool { return e.Kind == lab.EventFault })
	r.Events[fault].Selector = &lab.Selector{Names: []string{"m1", "m2"}}
	check("it may have lasted on another member", list(r), "f 6-9")
	r.addStep("before", during{10_000, 11_000})
	check("the drill's own name wins", list(r), "before 10-11", "!before 0")
}

func TestOnlyAMemberThatCouldNotRunMayLackScrapes(t *testing.T) {
	for _, f := range []struct {
		kind, target string
		start        int64
		want         string
	}{
		{kind: "pause", target: "m1", start: 4000, want: "pass"},
		{kind: "power-off", target: "m1", start: 4000, want: "pass"},
		{kind: "slow-disk", target: "m1", start: 4000, want: "inconclusive"},
		{kind: "pause", target: "m2", start: 4000, want: "inconclusive"},
		{kind: "pause", target: "m1", start: 8000, want: "inconclusive"},
	} {
		r := newProbedRun(nil, breakage{"f", during{f.start, f.start + 1000}})
		fault := &r.Events[slices.IndexFunc(r.Events, func(e lab.Event) bool { return e.Kind == lab.EventFault })]
		fault.Name, fault.Selector = f.kind, &lab.Selector{Names: []string{f.target}}
		r.addLeader(0, "m1", 2)
		r.Metrics = metrics.Record{
			{T: 2, Seconds: 1, Member: "m1", Gauges: map[string]float64{metrics.Memory: 7}},
			{T: 7, Seconds: 3, Member: "m1", TimedOut: true},
		}
		if rep := r.expect(t, map[string]string{"memory < 1KiB": f.want}); (rep.PeakMemory == 7) != (f.want == "pass") {
			t.Errorf("%+v: the peak is %d", f, rep.PeakMemory)
		}
	}
}

func TestFewRequestsDecideOnlyWhatMoreCouldNotChange(t *testing.T) {
	const quick, slow, refused = "put k c-1 0-1;", "put k c-1 0-900;", "put k c-1 !;"
	times := strings.Repeat
	for _, c := range []struct {
		limit, ops string
		want       lab.Verdict
	}{
		{limit: "failed == 0", ops: times(quick, 10), want: lab.Pass},
		{limit: "failed == 0", ops: times(quick, 9), want: lab.Inconclusive},
		{limit: "failed == 0", ops: quick + refused, want: lab.Fail},
		{limit: "failed <= 10%", ops: refused + refused, want: lab.Fail},
		{limit: "failed <= 10%", ops: quick + refused, want: lab.Inconclusive},
		{limit: "failed > 0", ops: quick + quick, want: lab.Inconclusive},
		{limit: "failed < 1%", ops: times(quick, 99), want: lab.Inconclusive},
		{limit: "failed < 1%", ops: times(quick, 100), want: lab.Pass},
		{limit: "failed < 1%", ops: times(quick, 100) + times("put k !;", 9), want: lab.Fail},
		{limit: "latency.p50 < 500ms", ops: times(slow, 6), want: lab.Fail},
		{limit: "latency.p50 < 500ms", ops: times(slow, 5) + times(quick, 3), want: lab.Inconclusive},
		{limit: "latency.p50 < 500ms", ops: times(slow, 4), want: lab.Inconclusive},
		{limit: "latency.p50 > 500ms", ops: times(quick, 8), want: lab.Inconclusive},
	} {
		if e := newRuleRun(t, c.limit).with(c.ops).judge().Expect[0]; e.Verdict != c.want {
			t.Errorf("%s: %s with %s, want %s", c.limit, e.Verdict, e.Measured, c.want)
		}
	}
}

func TestAMemberFaredWorseOnlyIfEnoughRequestsShowIt(t *testing.T) {
	worse := func(length int64, slow during) any {
		r := newProbedRun(nil, breakage{"f", during{3000, 3000 + length}})
		r.change(slow, "m2", delay)
		return r.expect(t, nil).Periods[1].Worse
	}
	check := ruletest.Phrases(t)
	check("a slow member", worse(300, during{3000, 3300}), "m2", "write p50 was 300ms")
	check("too few requests", worse(270, during{3000, 3270}), "^[]")
}

func TestADeleteEndsNoOutageWhilePutsAreRefused(t *testing.T) {
	r := newProbedRun([]during{{2000, 8000}}, breakage{"full", during{2000, 8000}})
	r.addStep("meanwhile", during{3000, 7000})
	for at := int64(2500); at < 8000; at += 500 {
		r.ops = append(r.ops, lab.Op{Client: 1, Kind: lab.OpDelete, Key: "k", Call: at * 1e6, Return: (at + 2) * 1e6, Outcome: lab.OK})
	}
	r.expect(t, map[string]string{
		"outage.full < 5s": "fail 6.00s", "outage.meanwhile < 4s": "fail 5.00s", "rto < 5s": "fail", "total-outage < 5s": "fail",
		"throughput.meanwhile > 1/s": "fail 0/s",
	})
}

func TestCoarseProbesWidenTheRange(t *testing.T) {
	r := newProbedRun([]during{{2000, 5000}, {7000, 9000}}, breakage{"f", during{2000, 10_000}})
	load := r.Events[0].Run.Drill.Load
	load.Backoff = 5 * time.Second
	r.expect(t, map[string]string{"outage == 0s": "fail 3.00s", "total-outage < 4s": "fail 5.00s"}) // Probes don't back off.
	load.Probe = 5 * time.Second
	r.expect(t, map[string]string{
		"outage == 0s": "inconclusive under 3.0", "outage.f <= 0s": "inconclusive", "outage > 0s": "inconclusive", "outage < 4s": "pass",
		"total-outage < 4s": "inconclusive", "total-outage < 6s": "pass", "rto < 6s": "inconclusive", "rto < 8s": "pass",
	})

	load.Probe, load.Backoff = 200*time.Millisecond, 10*time.Millisecond
	r.expect(t, map[string]string{"outage < 2800ms": "fail 3.00s"}) // Requests were sent all the time.
	r.ops = slices.DeleteFunc(r.ops, func(o lab.Op) bool { return o.Call%2e8 != 0 })
	r.expect(t, map[string]string{"outage < 2800ms": "inconclusive 2.60s to 3.00s", "outage > 2800ms": "inconclusive", "outage < 2s": "fail"})

	r = newProbedRun(nil)
	r.Events[0].Run.Drill.Load.Probe = 5 * time.Second
	r.expect(t, map[string]string{"outage == 0s": "pass", "total-outage == 0s": "pass", "outage > 0s": "fail"})
}

func TestRareTriesOfAProbeProveNoAbsence(t *testing.T) {
	for every, want := range map[time.Duration]string{100 * time.Millisecond: "pass none", 5 * time.Second: "inconclusive under 5.00s"} {
		r := newProbedRun(nil).add(lab.Event{T: 1, Kind: lab.EventProbe, Sample: &lab.ProbeSample{Probe: "p", Holds: true, Call: 1, Return: 1}})
		r.Events[0].Run.Drill.Probes = map[string]lab.ProbeSpec{"p": {Every: every}}
		r.expect(t, map[string]string{"outage.p == 0s": want, "overlap.p == 0s": want})
	}
}

func TestALimitMayBeAMultipleOfAnotherPeriod(t *testing.T) {
	r := newProbedRun(nil, breakage{"disk", during{3000, 6000}})
	r.change(during{3000, 6000}, "", delay)
	r.addStep("short", during{8000, 8200})
	r.expect(t, map[string]string{
		"latency.p99.disk < 2x before":   "fail 300ms of 300 writes, 0% unanswered; before: 1.0ms of 300 writes",
		"latency.p99.disk < 400x before": "pass",
		"latency.p99.disk > 2x before":   "pass",
		"latency.p99.disk < 2x short":    "inconclusive",
		"latency.p99.disk < 2x never":    "error",
	})
}

func TestThroughputCountsTheClientsAcknowledgedWrites(t *testing.T) {
	r := newProbedRun(nil, breakage{"f", during{4000, 8000}})
	for at := int64(0); at < 12_000; at += 5 {
		o := lab.Op{Client: 1, Kind: lab.OpPut, Key: "k", Call: at * 1e6, Return: (at + 1) * 1e6, Outcome: lab.OK}
		switch isDuringFault := at >= 4000 && at < 8000; {
		case isDuringFault && at%20 == 0:
			o.Kind = lab.OpGet
		case isDuringFault && at%20 == 5:
			o.Outcome = lab.Refused
		}
		r.ops = append(r.ops, o)
	}
	r.addStep("instant", during{9000, 9010})
	r.expect(t, map[string]string{
		"throughput.before > 190/s": "pass 200/s", "throughput.f > 110/s": "fail 100/s (400 writes in 4.00s)",
		"throughput.f > 0.8x before": "fail", "throughput.instant > 1/s": "inconclusive",
	})
}

func TestAnEventThatNeverCameWasAtLeastAsLateAsTheRecordIsLong(t *testing.T) {
	const writes = "watch @2 0-0; put k=a @2 100-110; put k=b @3 200-210; put k=d @4 300-310; event k=a #2 105-105;"
	measure := func(ops string) string {
		return newRuleRun(t, "watch-delay.max < 1s", "watch-delay.max < 9s").with(writes + ops).measured()
	}
	check := ruletest.Phrases(t)
	check("on time", measure("event k=b #3 260-260; event k=d #4 311-311"), "1s is pass: 50ms of 3 events")
	check("late", measure("event k=b #3 2210-2210; event k=d #4 2210-2210"), "1s is fail: 2.00s", "9s is pass")
	check("never", measure("get k 5000-5210"), "1s is fail: over 5.00s of 3 events, 2 never delivered", "9s is inconclusive")
	check("compacted", measure("watch @4 :compacted 400-400; event k=d #4 410-410"), "1s is pass: 200ms")
}

func TestANewLeaderCountsOnlyIfWritesCameBackUnderIt(t *testing.T) {
	r := newProbedRun([]during{{2000, 6000}}, breakage{"f", during{2000, 5000}}, breakage{"calm", during{9000, 10_000}})
	r.addLeader(0, "m1", 2)
	r.addLeader(2.1, "m2", 3)
	r.add(lab.Event{T: 2.5, Kind: lab.EventStatus, Status: &lab.Status{Name: "m2"}})
	r.addLeader(5.9, "m3", 4)
	r.expect(t, map[string]string{"new-leader.f < 1s": "fail 3.90s", "new-leader < 4s": "pass", "new-leader.calm < 1s": "error no new leader"})
}

func TestTheClientsShareOfFailuresAllowsForTheirUnevenPace(t *testing.T) {
	r := newProbedRun([]during{{0, 2010}})
	r.Events[0].Run.Drill.Load.Size = 1 << 20
	const client, ms = 1, time.Millisecond
	probes := r.ops
	r.ops = slices.Concat(probes, repeatPuts(200, client, 0, lab.Refused), repeatPuts(100, client, 100*ms, lab.OK))
	r.expect(t, map[string]string{
		"failed < 20%": "pass 16.7% (200 of 1,200 requests)", "unanswered < 20%": "inconclusive 16.7% to 66.7% of 300 client",
	})
	r.ops = slices.Concat(probes, repeatPuts(1, client, 7000*ms, lab.Unknown), repeatPuts(99, client, 30*ms, lab.OK))
	r.expect(t, map[string]string{"failed < 20%": "pass", "unanswered < 20%": "inconclusive 16.7% to 70"})
	r.ops = slices.Concat(probes, repeatPuts(900, client, 0, lab.Refused), repeatPuts(100, client, 30*ms, lab.OK))
	r.expect(t, map[string]string{"failed < 20%": "fail 50% to 90% (900 of 1,000 client requests)"})

	r = newProbedRun(nil)
	r.ops = slices.Concat(r.ops, repeatPuts(4, client, 3000*ms, lab.Unknown), repeatPuts(6, client, ms, lab.OK))
	r.expect(t, map[string]string{"failed > 15%": "inconclusive", "failed < 15%": "inconclusive", "failed == 0": "fail"})
}

func TestATimeWithoutProbesWidensTheShareOfFailures(t *testing.T) {
	r := newProbedRun(nil, breakage{"f", during{2000, 4000}}, breakage{"f", during{8000, 10_000}})
	r.expect(t, map[string]string{"failed.f < 1%": "pass"})
	r.ops = slices.Delete(r.ops, 250, 350)
	r.expect(t, map[string]string{
		"failed.f < 1%": "inconclusive 0% to 25", "failed.f == 0": "inconclusive", "unanswered.f < 1%": "inconclusive", "failed.f < 30%": "pass",
	})

	r = newProbedRun([]during{{3000, 9000}})
	r.ops = slices.DeleteFunc(r.ops, func(o lab.Op) bool { return o.Outcome != lab.OK && o.Call%3e7 != 0 })
	r.expect(t, map[string]string{"failed < 30%": "inconclusive 24.9% to 49", "failed < 55%": "pass"})
}

func TestEvenAShortStallWidensShareAndLatency(t *testing.T) {
	r := newProbedRun(nil, breakage{"f", during{2000, 4000}})
	r.expect(t, map[string]string{"failed < 1%": "pass", "latency.p99 < 100ms": "pass", "latency.max.f < 100ms": "pass"})
	r.ops = slices.Delete(r.ops, 185, 215) // It spans the start of the fault.
	r.expect(t, map[string]string{
		"failed < 1%": "inconclusive 0% to 2.5%", "failed < 3%": "pass", "failed == 0": "pass", "failed.f < 5%": "inconclusive",
		"latency.p99 < 100ms": "inconclusive", "latency.max.f < 100ms": "inconclusive", "latency.max < 400ms": "pass",
		"latency.p90 < 2ms": "pass", "latency.max > 500us": "pass",
	})
}

func TestFiguresOfRequestsAreOpenOnceTheLoadIsFull(t *testing.T) {
	r := newProbedRun(nil, breakage{"early", during{1000, 3000}}, breakage{"late", during{8000, 11_000}})
	r.ops = r.ops[:1000]
	r.change(during{9000, 9100}, "", delay)
	r.Events = append(r.Events, lab.Event{T: 10, Kind: lab.EventLoad, Text: lab.LoadFull})
	r.expect(t, map[string]string{
		"latency.p50.early < 1s": "pass", "failed.early < 1%": "pass", "latency.max.late < 200ms": "fail",
		"latency.p50.late < 1s": "inconclusive", "failed.late < 1%": "inconclusive", "unanswered.late < 1%": "inconclusive",
	})
}

func TestAnElectionCountsForTheFaultThatCostTheLeader(t *testing.T) {
	run := func(lostAt float64) *probedRun {
		r := newProbedRun(nil, breakage{"f", during{2000, 2200}})
		r.ops = nil
		r.addLeader(0, "m1", 2)
		r.add(lab.Event{T: lostAt, Kind: lab.EventStatus, Status: &lab.Status{Name: "m1"}})
		r.addLeader(7, "m2", 3)
		return r
	}
	run(2.1).expect(t, map[string]string{"elections.f == 0": "fail 1", "new-leader.f < 3s": "fail 5.00s"})
	run(6).expect(t, map[string]string{"elections.f == 0": "pass 0"})
}

func TestAnElectionThatOnlyAStatusShowsMayBelongToTheStepBefore(t *testing.T) {
	r := newProbedRun(nil)
	r.addStep("a", during{3000, 3050})
	r.addStep("b", during{3051, 3200})
	r.addStep("quiet", during{5000, 6000})
	r.addLeader(0, "m1", 2)
	r.addLeader(3.1, "m2", 3)
	for _, e := range r.Events {
		if e.Status != nil {
			e.Status.ID, e.Status.Leader = e.Status.Name, e.Status.Name
		}
	}
	r.expect(t, map[string]string{
		"elections == 1": "pass", "elections.a == 0": "inconclusive", "elections.b == 0": "inconclusive", "elections.quiet == 0": "pass",
	})
}

func TestWithoutAProbeNothingShowsWhatARestoreByHandHasDropped(t *testing.T) {
	for probe, want := range map[time.Duration]string{0: "inconclusive", 10 * time.Millisecond: "pass"} {
		r := newProbedRun(nil)
		r.readBack()
		r.Events[0].Run.Drill.Load.Probe = probe
		r.Events = append(r.Events,
			lab.Event{T: 3, Kind: lab.EventStep, Step: "1", StepKind: "do", Name: "restore-alone"},
			lab.Event{T: 4, Kind: lab.EventDone, Step: "1", Verdict: pass})
		r.expect(t, map[string]string{"lost == 0": want, "undone == 0": want})
	}
}

func TestAnOutageThatOnlyTouchesAStepIsNotInIt(t *testing.T) {
	step := period{name: "compaction", spans: []lab.Span{{Start: 2, End: 4}}}
	for span, want := range map[[2]float64]int{{1, 2}: 0, {1, 3}: 1, {3, 5}: 1, {4, 5}: 0} {
		var c evaluation
		c.outages.List = []lab.Outage{{Kind: "write", Start: span[0], End: span[1]}}
		if got := c.listOutagesIn(step, ""); len(got) != want {
			t.Errorf("%v: %+v", span, got)
		}
	}
}
