package judge

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
)

func describeRuleOutages(rep *lab.Report) string {
	text := ruletest.Show(len(rep.Outages), "outages", rep.Outages, rep.LongestOutages, rep.WriteOutage, rep.EtcdOutage, rep.Resolution)
	for _, f := range rep.Faults {
		text += "\n" + f.Name + ": " + ruletest.Show(f.NoWrites)
	}
	return text
}

func TestEachMomentOfAnOutageCountsForOneFault(t *testing.T) {
	rules := ruletest.Open(t)
	check := func(rule string, r *ruleRun, phrases ...string) {
		t.Helper()
		rules.Check(rule, describeRuleOutages(r.judge()), phrases...)
	}
	down := func(gaps ...float64) *ruleRun { return newRuleRun(t).probing("put c-1", gaps...) }
	check("five intervals", down(2, 3.5), "0 outages")
	check("six", down(2, 3.75), "Start:2 End:3.75")
	check("two with a cause", down(2, 2.75).fault("a", 2, 9), "0 outages")
	check("three", down(2, 3).fault("a", 2, 9), "During:a")
	check("a healing is a cause", down(2, 3).fault("a", 1, 2), "During:a")
	check("not outside the gap", down(2, 3).fault("a", 1, 1.5).fault("b", 1.75, 3).fault("c", 3, 9), "0 outages")
	check("a second after a fault", down(3, 6).fault("a", 1, 2).fault("b", 1.25, 1.5), "After:a")
	check("later", down(3.25, 6).fault("a", 1, 2), "!After")
	check("it begins with its fault", down(2, 6).fault("a", 1, 9).fault("b", 3.25, 9), "1 outages", "Start:3.25")
	check("it had begun before", down(2, 6).fault("a", 3.5, 9), "2 outages", "Before:1.5")
	check("the answer was on its way", down(2, 6).fault("a", 2, 9).fault("b", 5.5, 9), "1 outages", "b: {AtMost:0.5}")
	check("two faults in a row", down(2, 6).fault("a", 2.25, 9).fault("b", 2.75, 9), "a: {AtMost:3.75}")
	check("either may be the cause", down(4, 6).fault("a", 0.5, 9).fault("b", 1, 9).fault("c", 2.25, 9), "a: {AtMost:0.25}", "b: {AtMost:2}")
	check("so may a healing", down(4, 6).fault("a", 1, 9).fault("b", 2, 3).fault("c", 2.25, 2.75), "b: {AtMost:2}", "c: {AtMost:0.25}")
	check("not one before the fault", down(4, 6).fault("a", 1, 3.5).fault("b", 3.5, 9), "a: {AtMost:0.25}")
	check("a fault inside a short gap", down().fault("a", 2.125, 2.1875), "a: {AtMost:0.125}")
	check("it never ends", down(2, 99).fault("a", 2, 0).fault("b", 6, 0), "Open:true", "a: {AtLeast:4}")
	check("the last write ends it", down(2, 99).with("marker z=z 11000-12000"), "AtLeast:8 AtMost:10")
	r := down(2, 99).with("marker z=z 11000-12000; get k c-2 0-0")
	r.ops[len(r.ops)-2].Member, r.ops[len(r.ops)-1].Member = "m9", "m9"
	check("not through another member", r, "{AtLeast:8}")
	r.ops[len(r.ops)-1].Client = 1
	check("unless a client uses that", r, "AtMost:10")
	check("faults beyond the load", down().fault("a", 1, 11.25).fault("b", 2, 11.5).fault("c", 8.5, 0).fault("d", 8.75, 0).fault("e", 10, 11),
		"a: {AtMost", "b: {}", "c: {AtMost", "d: {}", "e: nil")
	r = down().fault("a", 0.25, 1).fault("b", 0.5, 2).fault("c", 0.75, 9)
	r.ops = r.ops[8:]
	check("faults before it", r, "a: nil", "b: {}", "c: {AtMost")
	check("nobody has asked", newRuleRun(t).with("put a c-1 0-0; put b c-1 5000-5000"), "0 outages")
	check("a request that hangs has", newRuleRun(t).with("put a c-1 0-0; put b 5000-5000; put d ? 1000-9000"), "1 outages")
	check("no probe", newRuleRun(t).probing("put", 2, 6), "0 outages [] {}")
	check("a stale read is no answer", newRuleRun(t).probing("get c-2", 2, 6).with("get k ~ 4000-4000"), "Start:2 End:6")
	check("etcd behind Kubernetes", down(2, 6).probing("put c-3", 2, 5).probing("get c-4"), "2 outages")
	r = down(2, 9).fault("a", 1.75, 8).at(3, lab.Event{Kind: lab.EventAsk}).at(5, lab.Event{Kind: lab.EventAnswer})
	check("a question is no outage", r, "Duration:5", "a: {AtLeast:5 AtMost:5}")

	r = newRuleRun(t, "outage < 7.5s", "outage <= 8s", "outage > 7s", "outage == 8s", "outage == 10s", "outage == 11s", "outage == 0s",
		"outage.a == 0s", "outage.a == 100ms", "outage.late < 1s", "outage.never < 1s", "read-outage < 1s")
	r.probing("put c-1", 2, 99).fault("a", 0.25, 0.5).fault("late", 15, 16)
	rules.Check("an open outage", r.measured(), "< 7.5s is fail", "<= 8s is inconclusive", "> 7s is pass", "late < 1s is error")
	rules.Check("a bounded one", r.with("marker z=z 11000-12000").measured(), "10s is inconclusive", "11s is fail", "a == 0s is inconclusive")
	rules.Check("an exact one", newRuleRun(t, "outage == 2s").probing("put c-1", 2, 4).with("put w 2000-4000").measured(), "is pass")
}

func TestLatencyIsThatOfARandomMoment(t *testing.T) {
	check := ruletest.Open(t).Check
	measure := func(load lab.LoadSpec, ops string) string {
		r := newRuleRun(t, "latency.p50 < 50ms", "latency.max < 1s")
		for range lab.FewestSamples {
			r = r.with(ops)
		}
		r.drill.Load = &load
		return r.measured() + ruletest.Show(r.judge().Latency)
	}
	short := lab.LoadSpec{Timeout: time.Second}
	const quick = "put k c-1 0-10;"
	check("probes", measure(short, quick+"put k c-1 0-100; get k c-2; put k c-3 0-900; marker z c-1 0-900"), "P50:0.01", "Max:0.1")
	check("no answer", measure(short, "put k c-1 ?"), "is error", "[]")
	check("half are refused", measure(short, quick+"put k c-1 ! 0-899"), "!inconclusive")
	check("most are", measure(short, "put k c-1 0-100; put k c-1 !; put k c-1 !"), "50ms is fail", "1s is inconclusive")
	check("a timeout hides the slowest", measure(short, quick+"put k c-1 ? 0-900"), "50ms is pass", "hides slower")
	check("not that of etcd", measure(lab.LoadSpec{Timeout: time.Minute}, quick+"put k c-1 ? 0-60000"), "!hides")
	short.EtcdTimeoutFor = "latency"
	check("nor one that stands for it", measure(short, quick+"put k c-1 ? 0-900"), "!hides")
	const clients = "put k 0-10; put k 0-10; put k 0-60; put k ! 0-10"
	check("a client waits", measure(lab.LoadSpec{Backoff: 10 * time.Millisecond}, clients), "P50:0.06", "Unanswered:0.2")
	check("it has its turns", measure(lab.LoadSpec{Clients: 2, Rate: 50}, clients), "P50:0.01")
	check("shares", []string{lab.FormatShare(0), lab.FormatShare(0.001), lab.FormatShare(0.01)}, "[0% <1% 1%]")
}

func TestProbesOverlapOnlyIfThatIsCertain(t *testing.T) {
	check := ruletest.Open(t).Check
	// A try such as "a+ 1 2" has its target, whether it has held, its call and its return.
	measure := func(tries string, expectations ...string) string {
		r := newRuleRun(t, expectations...).fault("f", 2, 9)
		r.drill.Probes = map[string]lab.ProbeSpec{"p": {}, "q": {}}
		for try := range strings.SplitSeq(tries, ", ") {
			sample := &lab.ProbeSample{Probe: "p", Target: try[:1], Holds: try[1] == '+'}
			if _, err := fmt.Sscan(try[2:], &sample.Call, &sample.Return); err != nil {
				t.Fatal(err)
			}
			r.at(sample.Return, lab.Event{Kind: lab.EventProbe, Sample: sample})
		}
		return r.measured() + ruletest.Show(r.judge().Probes)
	}
	const alone = "overlap.p == 0s"
	check("a handover", measure("a+ 1 2, a+ 3 5, b+ 4 5, a- 6 7, b+ 6 7", alone, "outage.p == 0s"), "!is fail")
	check("an instant", measure("a+ 1 2, b+ 2 3, a+ 3 4, b- 5 6", alone), "is fail", "End:3.001")
	check("a slow answer", measure("a+ 2 3, b+ 1 4, a+ 5 6, b- 5 6", alone), "is inconclusive")
	check("a quick handover", measure("a+ 1 1, a+ 3 3.02, b+ 3 3.02, a- 3.1 3.1, b+ 6 6", alone, "outage.p == 0s"), "!fail", "!inconclusive")
	check("slow tries hide an overlap", measure("b- 1 1, a+ 1 1.8, a+ 3 3.8, b+ 3.1 3.9, a- 3.9 3.9, b+ 6 6.8", alone), "is inconclusive")
	check("a hang that ends well", measure("a+ 1 1, a+ 3 6, a+ 7 7", "outage.p.f < 1s", "outage.p == 0s"), "!pass")
	check("another target held meanwhile", measure("a+ 1 1, b+ 1 1, a+ 3 6, a+ 7 7, b+ 7 7", "outage.p == 0s"), "is pass")
	check("both to the end", measure("a+ 1 2, b+ 2 3, a+ 5 6, b+ 6 7", "overlap.p < 9s"), "is inconclusive")
	check("one gives up", measure("a+ 1 2, b+ 2 3, a+ 5 6, b+ 6 7, a- 7 8", "overlap.p < 9s"), "is pass")
	check("a gap", measure("a+ 2 2, a- 3 4, a+ 5 6", "outage.p.f < 4s", "outage.p.g < 9s", "outage.q < 9s"), "4s is fail", "!pass")
	check("an open gap", measure("a+ 2 3, a- 4 5", "outage.p < 9s", "outage.p.f < 9s"), "is inconclusive", "had not held yet")

	r := newRuleRun(t, "exits == 1", "exits.a == 0", "exits.c == 0")
	r.at(1, lab.Event{Kind: lab.EventApp, Host: "b", Text: lab.AppExited}, lab.Event{Kind: lab.EventApp, Host: "a"},
		lab.Event{Kind: lab.EventAppLog, Host: "b", Output: "log"}, lab.Event{Kind: lab.EventAppTTL, Host: "a", Seconds: 5},
		lab.Event{Kind: lab.EventAppAnswer, Host: "a", Text: "put"}, lab.Event{Kind: lab.EventAppAnswer, Host: "a", Text: "get"})
	check("applications", r.measured()+ruletest.Show(r.judge().Apps), "!fail", "c == 0 is error", "LeaseTTL:5", "[get:1 put:1]", "Log:log")
}

func TestProgressKeepsWhatIsNotOver(t *testing.T) {
	check := ruletest.Open(t).Check
	follow := func(r *ruleRun, now float64, last ...lab.Event) string {
		p := NewProgress()
		for _, e := range r.events {
			p.Tell(e)
		}
		for _, o := range r.ops {
			p.Add(o)
		}
		for _, e := range last {
			p.Tell(e)
		}
		rep, _ := p.Report(now)
		return ruletest.Show(rep.Drill, rep.Steps, describeRuleOutages(rep))
	}
	probed := func(gaps ...float64) *ruleRun { return newRuleRun(t).probing("put c-1", gaps...) }
	end := lab.Event{Kind: lab.EventPhase, Text: "end"}
	check("probes hang", follow(probed().at(9, lab.Event{Kind: lab.EventStep}), 12, lab.Event{Kind: lab.EventPhase}), "Open", "Duration:3")
	check("not yet for long", follow(probed(), 11.5), "0 outages")
	check("they have stopped", follow(probed(), 15, end), "0 outages")
	check("during an outage", follow(probed(2, 99), 15, end), "Start:2 End:10")
	check("no probe", follow(newRuleRun(t).probing("put", 2, 6), 10), "0 outages")
	r := newRuleRun(t).with("get k c-2 0-0; get k ? 1000-1000; get k ~ 2000-2000; get k c0; put k; get k c-4; get k 5000-5000")
	check("other answers end no outage", follow(r, 5), "End:5")
	r = newRuleRun(t).with("put k c-3 0-0; put k c-3 5000-5000; put k c-3 1000-4000")
	check("a request that is recorded late", follow(r, 5), "1 outages")

	p := NewProgress()
	status := func(name string, up bool) lab.Event {
		return lab.Event{Kind: lab.EventStatus, Host: name, Status: &lab.Status{Name: name, Up: up}}
	}
	check("what changes nothing", p.Tell(lab.Event{Kind: lab.EventLoad}) || p.Tell(lab.Event{Kind: lab.EventStatus}), "false")
	probe := lab.Event{Kind: lab.EventProbe, Sample: &lab.ProbeSample{}}
	for _, e := range []lab.Event{
		{Kind: lab.EventRun}, {Kind: lab.EventUp, Statuses: []lab.Status{{Name: "m1"}, {Name: "m2"}}},
		status("m1", true), status("m1", true), status("m3", false), probe, probe, {Kind: lab.EventProbe}, {Kind: lab.EventLoad, Text: "x"},
		{Kind: lab.EventStep, Step: "over"}, {Kind: lab.EventResolved, Step: "over"}, {Kind: lab.EventDone, Step: "over"},
		{Kind: lab.EventFault, Fault: "over"}, {Kind: lab.EventActive, Fault: "over"}, {Kind: lab.EventHealed, Fault: "over"},
		{Kind: lab.EventStep}, {Kind: lab.EventResolved}, {Kind: lab.EventFault}, {Kind: lab.EventActive},
	} {
		p.Tell(e)
	}
	_, events := p.Report(0)
	check("an equal status is no event", len(events), "18")
	for range maxEvents {
		p.Tell(lab.Event{Kind: lab.EventNote})
	}
	_, events = p.Report(0)
	check("old events", ruletest.Show(len(events), events[:11]), "!over", "Host:m2", "{Kind:step} {Kind:resolved} {Kind:fault} {Kind:active}")
}
