package judge

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

func TestBalancedClientsThatAllHangAreAnOutage(t *testing.T) {
	const ms = int64(time.Millisecond)
	for name, c := range map[string]struct {
		through      string
		hanging      int   // of two clients, from 2 s to 5 s
		probeLatency int64 // in milliseconds
		want         int   // outages of writes
	}{
		"all hang":                  {through: lab.ThroughBalanced, hanging: 2, probeLatency: 1, want: 1},
		"one goes on":               {through: lab.ThroughBalanced, hanging: 1, probeLatency: 1},
		"each has its own member":   {hanging: 2, probeLatency: 1},
		"all requests take as long": {through: lab.ThroughBalanced, hanging: 2, probeLatency: 3000},
	} {
		put := func(client int, call, length int64) lab.Op {
			return lab.Op{Client: client, Kind: lab.OpPut, Key: "k", Call: call * ms, Return: (call + length) * ms, Outcome: lab.OK}
		}
		var ops []lab.Op
		for call := int64(0); call < 8000; call += 10 {
			ops = append(ops, put(lab.ClientWriteProbe, call, min(c.probeLatency, 1+2*call)))
		}
		for client := range c.hanging {
			ops = append(ops, put(client+1, 2000, 3000))
		}
		load := &lab.LoadSpec{Clients: 2, Probe: 10 * time.Millisecond, Backoff: 10 * time.Millisecond, Through: lab.Selector{Text: c.through}}
		events := []lab.Event{{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: &lab.Drill{Load: load}}}}
		if got := Report(t.Context(), events, ops).Outages; len(got) != c.want {
			t.Errorf("%s: %+v, want %d", name, got, c.want)
		}
	}
}
