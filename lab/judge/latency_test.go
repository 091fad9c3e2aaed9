package judge

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func repeatPuts(n, client int, took time.Duration, outcome lab.Outcome) []lab.Op {
	return slices.Repeat([]lab.Op{{Client: client, Kind: lab.OpPut, Key: "k", Return: int64(took), Outcome: outcome}}, n)
}

func TestLatencyIsWhatANewRequestSees(t *testing.T) {
	const ms, probe = time.Millisecond, lab.ClientWriteProbe
	usual := lab.LoadSpec{Clients: 1, Rate: 100, Probe: 10 * ms, Timeout: time.Second, EtcdTimeoutFor: lab.OnlyProbes}
	written, large, unprobed := usual, usual, usual
	written.EtcdTimeoutFor = ""
	large.Size = 1 << 20
	unprobed.Probe = 0
	quick := slices.Concat(repeatPuts(60, probe, 20*ms, lab.OK), repeatPuts(60, 1, 20*ms, lab.OK))

	for name, c := range map[string]struct {
		load    lab.LoadSpec
		more    []lab.Op
		verdict lab.Verdict
		says    string
	}{
		"quick":             {load: usual, verdict: pass, says: "20ms of 60 writes, 0% unanswered"},
		"slow for a while":  {load: usual, more: repeatPuts(40, probe, 2000*ms, lab.OK), verdict: fail, says: "2.00s"},
		"some hang":         {load: usual, more: repeatPuts(40, probe, 7000*ms, lab.Unknown), verdict: fail, says: "over 7.00s of 100 writes"},
		"some refused":      {load: usual, more: repeatPuts(40, probe, ms, lab.Refused), verdict: pass, says: "20ms of 60 writes, 40%"},
		"most refused":      {load: usual, more: repeatPuts(90, probe, ms, lab.Refused), verdict: unknown, says: "60% unanswered"},
		"own timeout":       {load: written, more: repeatPuts(40, probe, 1000*ms, lab.Unknown), verdict: fail, says: "over 1.00s"},
		"rare own timeout":  {load: written, more: repeatPuts(1, probe, 1000*ms, lab.Unknown), verdict: pass, says: "2% unanswered"},
		"large values":      {load: large, more: repeatPuts(9, 1, 300*ms, lab.OK), verdict: fail, says: "300ms"},
		"one blocked write": {load: unprobed, more: repeatPuts(1, 1, 900*ms, lab.OK), verdict: fail, says: "900ms"},
	} {
		r := newRuleRun(t, "latency.p95 < 100ms")
		r.drill.Load, r.ops = &c.load, slices.Concat(quick, c.more)
		if e := r.judge().Expect[0]; e.Verdict != c.verdict || !strings.Contains(e.Measured, c.says) {
			t.Errorf("%s: %s, %q; want %s, %q", name, e.Verdict, e.Measured, c.verdict, c.says)
		}
	}
}

func TestARequestThatHungWasAtLeastAsSlowAsItsWait(t *testing.T) {
	for name, c := range map[string]struct{ error, hopeful string }{
		"our timeout":    {error: "no answer within 7s", hopeful: "inconclusive over 7.00s"},
		"etcd's timeout": {error: "rpc error: code = Unavailable desc = etcdserver: request timed out", hopeful: "inconclusive over 7.00s"},
		"a late error":   {error: "rpc error: code = Unavailable desc = etcdserver: leader changed", hopeful: "pass 7.00s"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newProbedRun(nil)
			r.change(during{3000, 3010}, "", func(o *lab.Op) { o.Outcome, o.Return, o.Error = lab.Unknown, o.Call+7e9, c.error })
			r.expect(t, map[string]string{"latency.max < 5s": "fail", "latency.max < 8s": c.hopeful, "latency.p99 < 2ms": "pass"})
		})
	}
}
