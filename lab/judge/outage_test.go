package judge

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
)

// An outage is put down to a fault that was active when it began or healed just
// before, and to none otherwise.
func TestOutagesAreAttributedByTime(t *testing.T) {
	const ms = int64(time.Millisecond)
	at := func(s float64) *float64 { return &s }
	faults := []lab.FaultReport{
		{Name: "dead", Start: 1, Heal: at(2), Healed: at(2.2)},
		{Name: "slow", Start: 5, Heal: at(5.3), Healed: at(5.5)},
	}
	for name, c := range map[string]struct {
		from, to      int64 // without an answer, in milliseconds
		during, after string
	}{
		"the fault is injected":       {900, 1500, "dead", ""},
		"the fault is active":         {1200, 1800, "dead", ""},
		"the fault is being healed":   {2100, 2900, "dead", ""},
		"the fault was just healed":   {2400, 3000, "", "dead"},
		"the fault was healed before": {3500, 4100, "", ""},
		"another fault is injected":   {4900, 5200, "slow", ""},
		"another fault was healed":    {5600, 6200, "", "slow"},
		"long after all faults":       {9000, 9600, "", ""},
		"before all faults":           {300, 900, "", ""},
	} {
		var ops []lab.Op
		for b := int64(0); b < 10_000; b += 10 {
			op := lab.Op{Client: lab.ClientWriteProbe, Kind: lab.OpPut, Key: "probe", Call: b * ms, Return: (b + 1) * ms, Outcome: lab.OK}
			if b > c.from && b < c.to {
				op.Outcome = lab.Refused
			}
			ops = append(ops, op)
		}
		found := FindOutages(NewRecord(ops).history, faults, waits{}, 20*time.Millisecond)
		if got := found.List; len(got) != 1 || got[0].During != c.during || got[0].After != c.after {
			t.Errorf("%s: %+v, want one during %q, after %q", name, got, c.during, c.after)
		}
		for i, f := range faults {
			counted := found.Faults[i].NoWrites.AtLeast > 0
			if want := f.Name == c.during || f.Name == c.after; counted != want {
				t.Errorf("%s: counted for outage.%s: %v, want %v", name, f.Name, counted, want)
			}
		}
	}
}

// Where the clients use Kubernetes, etcd has probes of its own. They tell when etcd
// answers. What the clients saw decides everything else.
func TestOutagesOfKubernetesAndEtcd(t *testing.T) {
	const ms = int64(time.Millisecond)
	drill := &lab.Drill{Name: "x", Load: &lab.LoadSpec{API: true, Probe: 10 * time.Millisecond, Backoff: 10 * time.Millisecond},
		Expect: []lab.Expect{{Text: "outage.dead < 1s", Term: "outage", Arg: "dead", Op: "<", Value: 1}}}
	events := []lab.Event{
		{Kind: lab.EventRun, Run: &lab.RunInfo{Drill: drill}},
		{T: 1, Kind: lab.EventFault, Fault: "dead", Name: "crash", Process: lab.ProgramAPIServer, Selector: &lab.Selector{Names: []string{"m1"}}},
		{T: 1, Kind: lab.EventActive, Fault: "dead"}, {T: 9, Kind: lab.EventHeal, Fault: "dead"}, {T: 9, Kind: lab.EventHealed, Fault: "dead"},
		{T: 10, Kind: lab.EventEnd, Verdict: lab.Pass},
	}
	type gap struct{ from, to int64 }
	for name, c := range map[string]struct {
		api, etcd gap // without an answer, in milliseconds
		verdict   lab.Verdict
		of        []string // the outages of writes
	}{
		"both":               {gap{1000, 4000}, gap{1000, 3000}, lab.Fail, []string{lab.OfKubernetes, lab.OfEtcd}},
		"API servers alone":  {gap{1000, 4000}, gap{}, lab.Fail, []string{lab.OfKubernetes}},
		"etcd alone":         {gap{}, gap{1000, 4000}, lab.Pass, []string{lab.OfEtcd}},
		"none":               {gap{}, gap{}, lab.Pass, nil},
		"a short one of API": {gap{1000, 1500}, gap{1000, 4000}, lab.Pass, []string{lab.OfKubernetes, lab.OfEtcd}},
	} {
		var ops []lab.Op
		writes := 0
		for b := int64(0); b < 10_000; b += 10 {
			add := func(client int, key string, without gap) {
				op := lab.Op{Client: client, Kind: lab.OpPut, Key: key, Value: "p." + strconv.FormatInt(b, 10), Call: b * ms, Return: (b + 1) * ms, Outcome: lab.OK, Revision: 2*b + 2}
				if client == lab.ClientEtcdWriteProbe {
					op.Revision++
				}
				if b > without.from && b < without.to {
					op.Outcome, op.Revision = lab.Refused, 0
				} else if client == lab.ClientWriteProbe {
					writes++
					ops = append(ops, lab.Op{Client: lab.ClientCloser, Kind: lab.OpFinal, Key: key, Value: op.Value, Mod: op.Revision, Call: 10_000 * ms, Return: 10_001 * ms, Outcome: lab.OK, Revision: 30_000})
				}
				ops = append(ops, op)
			}
			add(lab.ClientWriteProbe, "p"+strconv.FormatInt(b, 10), c.api)
			add(lab.ClientEtcdWriteProbe, "probe", c.etcd) // not read back
		}
		ops = append(ops, lab.Op{Client: lab.ClientCloser, Kind: lab.OpFinal, Call: 10_000 * ms, Return: 10_001 * ms, Outcome: lab.OK, Revision: 30_000})
		rep := Report(t.Context(), events, ops)
		var of []string
		for _, o := range rep.Outages {
			if of = append(of, o.Of); o.During != "dead" {
				t.Errorf("%s: %+v is not during the fault", name, o)
			}
		}
		if !slices.Equal(of, c.of) {
			t.Errorf("%s: outages %+v, want %v", name, rep.Outages, c.of)
		}
		for _, e := range rep.Expect {
			if e.Text == drill.Expect[0].Text && e.Verdict != c.verdict {
				t.Errorf("%s: %s: %s, measured %s", name, e.Text, e.Verdict, e.Measured)
			}
		}
		for what, m := range map[string]struct {
			got  *float64
			want gap
		}{"Kubernetes": {rep.WriteOutage, c.api}, "etcd": {rep.EtcdOutage, c.etcd}} {
			if want := float64(m.want.to-m.want.from) / 1000; m.got == nil || *m.got < want-.05 || *m.got > want+.05 {
				t.Errorf("%s: write outage of %s: %v, want about %gs", name, what, m.got, want)
			}
		}
		if rep.AckedWrites != writes || rep.Ops != 1000 || rep.LostWrites == nil || *rep.LostWrites != 0 {
			t.Errorf("%s: %d writes of %d operations, lost %v: want %d of 1000, as the clients saw", name, rep.AckedWrites, rep.Ops, rep.LostWrites, writes)
		}
		if f := rep.Faults[0]; f.Process != lab.ProgramAPIServer {
			t.Errorf("%s: the fault is about %q", name, f.Process)
		}
	}
}

func TestAWriteThatWasUnderWayDoesNotHalveAnOutage(t *testing.T) {
	const ms = int64(time.Millisecond)
	probe := func(call, answer int64) lab.Op {
		return lab.Op{Client: lab.ClientWriteProbe, Kind: lab.OpPut, Key: "p", Call: call * ms, Return: answer * ms, Outcome: lab.OK}
	}
	for name, c := range map[string]struct {
		sent    int64
		longest float64
	}{
		"it was sent as the delay began": {sent: 1001, longest: 1},
		"it was sent during the outage":  {sent: 1250, longest: 0.5},
	} {
		ops := []lab.Op{probe(c.sent, 1500)}
		for call := int64(0); call < 1000; call += 10 {
			ops = append(ops, probe(call, call+10), probe(call+1010, call+2000))
		}
		found := FindOutages(NewRecord(ops).history, nil, waits{}, 20*time.Millisecond)
		if got := found.Longest.NoWrites.AtLeast; got != c.longest {
			t.Errorf("%s: the longest outage is %v s, want %v", name, got, c.longest)
		}
	}
}
