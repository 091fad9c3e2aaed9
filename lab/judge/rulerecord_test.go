package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// parseRuleOps reads operations such as "put k=a @2; get k=a @2 #2; end @2 k=a#2". Each takes 5 ms, and begins 10 ms after the
// one before. "end" is the final read with its rows. The other words are:
//
//	@2 revision    #2 mod revision    <a value compared with    10-15 call and return in ms    c-1 client
//	? no answer    ! refused          + swapped or deleted      ~ serializable                 :text error
func parseRuleOps(text string) (ops []lab.Op) {
	var call int64
	for line := range strings.SplitSeq(text, ";") {
		words := strings.Fields(strings.ReplaceAll(line, "#", " #"))
		if len(words) == 0 {
			continue
		}
		call += 10e6
		o := lab.Op{Client: 1, Kind: words[0], Call: call, Return: call + 5e6, Outcome: lab.OK}
		switch o.Kind {
		case "end":
			o.Kind, o.Client = lab.OpFinal, lab.ClientCloser
		case lab.OpMarker:
			o.Client = lab.ClientCloser
		case lab.OpEvent, lab.OpWatch:
			o.Client, o.Return = lab.ClientWatcher, call
		}
		for _, word := range words[1:] {
			if o.Kind == lab.OpFinal && strings.Contains(word, "=") {
				ops = append(ops, o)
			}
			applyRuleWord(&o, word)
		}
		if o.Client <= lab.ClientWatcher {
			o.Member = fmt.Sprint("m", lab.ClientWatcher-o.Client+1)
		}
		call = o.Call
		ops = append(ops, o)
	}
	return ops
}

func applyRuleWord(o *lab.Op, word string) {
	number, _ := strconv.ParseInt(word[1:], 10, 64)
	switch word[0] {
	case '@':
		o.Revision = number
	case '#':
		o.Mod = number
	case 'c':
		o.Client = int(number)
	case '<':
		o.Prev = word[1:]
	case ':':
		o.Error = word[1:]
	case '?':
		o.Outcome = lab.Unknown
	case '!':
		o.Outcome = lab.Refused
	case '~':
		o.Serializable = true
	case '+':
		o.Swapped = o.Kind == lab.OpTxn
		o.Deleted = !o.Swapped
	default:
		var call, end int64
		if _, err := fmt.Sscanf(word, "%d-%d", &call, &end); err == nil {
			o.Call, o.Return = call*1e6, end*1e6
			return
		}
		o.Key, o.Value, _ = strings.Cut(word, "=")
	}
}

// ruleRun is the record of a run, which a test writes event by event.
type ruleRun struct {
	t      *testing.T
	drill  *lab.Drill
	info   *lab.RunInfo
	events []lab.Event
	ops    []lab.Op
}

func newRuleRun(t *testing.T, expectations ...string) *ruleRun {
	r := &ruleRun{t: t, drill: &lab.Drill{Name: "d", File: "d.yaml"}}
	r.info = &lab.RunInfo{Drill: r.drill, Driver: "local", Seed: 7}
	for _, text := range expectations {
		e, err := drill.ParseExpect(text)
		if err != nil {
			t.Fatal(err)
		}
		r.drill.Expect = append(r.drill.Expect, e)
	}
	return r.at(0, lab.Event{Kind: lab.EventRun, Run: r.info})
}

func ruleTime(seconds float64) time.Time { return time.Unix(1e9, int64(seconds*1e9)) }

func (r *ruleRun) at(seconds float64, events ...lab.Event) *ruleRun {
	for _, e := range events {
		e.T, e.Wall = seconds, ruleTime(seconds)
		r.events = append(r.events, e)
	}
	return r
}

// with adds operations, of a load whose resolution is 250 ms.
func (r *ruleRun) with(ops string) *ruleRun {
	r.drill.Load = cmp.Or(r.drill.Load, &lab.LoadSpec{Probe: 200 * time.Millisecond, Backoff: 50 * time.Millisecond})
	r.ops = append(r.ops, parseRuleOps(ops)...)
	return r
}

// probing adds a request every 250 ms for 10 s. Those strictly between two times of a pair get no answer.
func (r *ruleRun) probing(request string, gaps ...float64) *ruleRun {
	for at := 0; at <= 10_000; at += 250 {
		outcome := ""
		for gap := range slices.Chunk(gaps, 2) {
			if gap[0]*1000 < float64(at) && float64(at) < gap[1]*1000 {
				outcome = "?"
			}
		}
		r.with(fmt.Sprintf("%s p%d %[2]d-%[2]d %s", request, at, outcome))
	}
	return r
}

// fault is never healed if that time is 0.
func (r *ruleRun) fault(name string, injected, healed float64) *ruleRun {
	r.at(injected, lab.Event{Kind: lab.EventFault, Fault: name}, lab.Event{Kind: lab.EventActive, Fault: name})
	if healed == 0 {
		return r
	}
	return r.at(healed, lab.Event{Kind: lab.EventHeal, Fault: name}, lab.Event{Kind: lab.EventHealed, Fault: name})
}

func (r *ruleRun) step(line int, verdict lab.Verdict) *ruleRun {
	index := fmt.Sprint(line)
	r.at(1, lab.Event{Kind: lab.EventStep, Step: index, Line: line, StepKind: "check", Name: "leader"})
	return r.at(3, lab.Event{Kind: lab.EventDone, Step: index, Verdict: verdict, Error: "why"})
}

// judge lets the run pass, unless it has an end already.
func (r *ruleRun) judge() *lab.Report {
	events := slices.Clone(r.events)
	if events[len(events)-1].Kind != lab.EventEnd {
		events = append(events, lab.Event{T: 20, Kind: lab.EventEnd, Verdict: lab.Pass})
	}
	return Report(r.t.Context(), events, r.ops)
}

func (r *ruleRun) verdict() string {
	rep := r.judge()
	return ruletest.Show("verdict", rep.Verdict+":", rep.Reason, rep.Warnings)
}

// measured has a line for each expectation that the drill names.
func (r *ruleRun) measured() (text string) {
	for _, e := range r.judge().Expect {
		if !e.Standard {
			text += fmt.Sprintf("%s is %s: %s\n", e.Text, e.Verdict, e.Measured)
		}
	}
	return text
}

// instantOps repeats an operation of parseRuleOps, which takes no time, at some seconds.
func instantOps(op string, times ...float64) (ops string) {
	for _, at := range times {
		ops += fmt.Sprintf("%s %.0f-%.0f;", op, at*1000, at*1000)
	}
	return ops
}
