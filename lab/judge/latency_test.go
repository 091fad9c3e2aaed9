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
		"some dropped":      {load: usual, more: repeatPuts(40, probe, 7000*ms, lab.Unknown), verdict: pass, says: "40% unanswered"},
		"most dropped":      {load: usual, more: repeatPuts(90, probe, 7000*ms, lab.Unknown), verdict: unknown, says: "60% unanswered"},
		"most refused":      {load: usual, more: repeatPuts(90, probe, ms, lab.Refused), verdict: unknown, says: "60% unanswered"},
		"own timeout":       {load: written, more: repeatPuts(40, probe, 1000*ms, lab.Unknown), verdict: unknown, says: "timeout: 1s"},
		"rare own timeout":  {load: written, more: repeatPuts(1, probe, 1000*ms, lab.Unknown), verdict: pass, says: "2% unanswered"},
		"large values":      {load: large, more: repeatPuts(9, 1, 300*ms, lab.OK), verdict: fail, says: "300ms"},
		"one blocked write": {load: unprobed, more: repeatPuts(1, 1, 900*ms, lab.OK), verdict: fail, says: "900ms"},
	} {
		meters := measureLatencies(&lab.Drill{Load: &c.load}, newHistory(slices.Concat(quick, c.more)))
		says, verdict := meters["write"].weigh(lab.Expect{Arg: "p95", Op: "<", Value: 0.1}, "write")
		if verdict != c.verdict || !strings.Contains(says, c.says) {
			t.Errorf("%s: %s, %q; want %s, %q", name, verdict, says, c.verdict, c.says)
		}
	}
}
