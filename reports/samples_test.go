package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// passing is the drill of the design document, passed.
func passing() *sample {
	s := &sample{}
	d := theDrill()
	s.add(0, lab.Event{Kind: lab.EventRun, Run: &lab.RunInfo{ID: "leader-kill-20261112-140307-7f3a", Drill: d, Driver: "local", Seed: 42,
		Command:     []string{"etcdrill", "run", "leader-kill", "--seed", "42", "--out", "my runs"},
		Environment: map[string]string{"etcd": "3.7.3", "os": "linux", "cpus": "2"}}})
	s.add(.01, lab.Event{Kind: lab.EventPhase, Text: "up"})
	s.add(2.38, lab.Event{Kind: lab.EventUp, Seconds: 2.37, Statuses: []lab.Status{member("m1", "leader", 2), member("m2", "follower", 2), member("m3", "follower", 2)}})
	s.add(2.39, lab.Event{Kind: lab.EventPhase, Text: "steady"})
	s.add(2.6, lab.Event{Kind: lab.EventPhase, Text: "load"})
	s.add(3.15, lab.Event{Kind: lab.EventPhase, Text: "steps"})
	rates := []float64{398, 392, 61, 297, 384, 140, 0, 0, 10, 405, 399, 398}
	for i, r := range rates {
		s.add(3.6+float64(i), lab.Event{Kind: lab.EventLoad, Rate: r})
	}
	steps := []struct {
		at, took float64
		target   *lab.Selector
		text     string
	}{
		{3.2, .031, nil, ""},
		{4.1, .062, ptr(role("leader")), d.Steps[1].Why},
		{4.17, 1.243, nil, ""},
		{7.0, .071, ptr(role("leader")), ""},
		{7.08, 3.0, nil, ""},
		{10.09, .412, nil, ""},
		{10.51, .824, nil, ""},
		{12.2, .386, nil, ""},
		{12.6, 1.31, nil, ""},
	}
	for i, st := range steps {
		ds := d.Steps[i]
		s.add(st.at, lab.Event{Kind: lab.EventStep, Step: fmt.Sprint(i + 1), Line: ds.Line, StepKind: ds.Kind, Name: ds.Name, Selector: st.target, Text: st.text})
		s.add(st.at+st.took, lab.Event{Kind: lab.EventDone, Step: fmt.Sprint(i + 1), Verdict: lab.Pass, Seconds: st.took})
	}
	cmd := func(t float64, step, host string, took float64, exit int, out string, argv ...string) {
		s.add(t, lab.Event{Kind: lab.EventCommand, Step: step, Host: host, Argv: argv, Exit: exit, Output: out, Seconds: took})
	}
	cmd(3.23, "1", "m2", .028, 0, "OK\n", "/lab/hosts/m2/bin/etcdctl", "--endpoints=https://127.0.0.1:32379", "--", "put", "Gabon", "Bona nit")
	s.add(4.102, lab.Event{Kind: lab.EventResolved, Step: "2", Selector: &lab.Selector{Text: "leader", Names: []string{"m1"}}})
	s.add(4.11, lab.Event{Kind: lab.EventFault, Step: "2", Fault: "first", Name: "crash", Selector: &lab.Selector{Text: "leader", Names: []string{"m1"}}})
	s.add(4.16, lab.Event{Kind: lab.EventActive, Step: "2", Fault: "first", Text: "process 4711 of m1 is gone, its client port refuses", Seconds: .05})
	s.add(4.2, lab.Event{Kind: lab.EventStatus, Host: "m1", Status: ptr(member("m1", "", 0))})
	s.add(5.1, lab.Event{Kind: lab.EventStatus, Host: "m2", Status: ptr(member("m2", "none", 2))})
	s.add(5.11, lab.Event{Kind: lab.EventStatus, Host: "m3", Status: ptr(member("m3", "none", 2))})
	s.add(5.38, lab.Event{Kind: lab.EventStatus, Host: "m3", Status: ptr(member("m3", "leader", 3))})
	s.add(5.4, lab.Event{Kind: lab.EventStatus, Host: "m2", Status: ptr(member("m2", "follower", 3))})
	s.add(7.002, lab.Event{Kind: lab.EventResolved, Step: "4", Selector: &lab.Selector{Text: "leader", Names: []string{"m3"}}})
	s.add(7.01, lab.Event{Kind: lab.EventFault, Step: "4", Fault: "second", Name: "crash", Selector: &lab.Selector{Text: "leader", Names: []string{"m3"}}})
	s.add(7.06, lab.Event{Kind: lab.EventActive, Step: "4", Fault: "second", Text: "process 4733 of m3 is gone, its client port refuses", Seconds: .05})
	s.add(7.1, lab.Event{Kind: lab.EventStatus, Host: "m3", Status: ptr(member("m3", "", 0))})
	s.add(8.1, lab.Event{Kind: lab.EventStatus, Host: "m2", Status: ptr(member("m2", "none", 3))})
	cmd(9.0, "5", "m2", 1.0, 1, "{\"level\":\"warn\",\"msg\":\"retrying of unary invoker failed\"}\nError: context deadline exceeded\n", "etcdctl", "--command-timeout", "1s", "put", "probe", "1")
	s.add(10.1, lab.Event{Kind: lab.EventHeal, Step: "6", Fault: "first"})
	cmd(10.14, "6", "m1", .03, 0, "", "etcd", "--config-file", "/lab/m1/etcd.yaml")
	s.add(10.48, lab.Event{Kind: lab.EventHealed, Step: "6", Fault: "first", Text: "process 4790 of m1 listens", Seconds: .38})
	s.add(10.5, lab.Event{Kind: lab.EventStatus, Host: "m1", Status: ptr(member("m1", "none", 3))})
	s.add(11.2, lab.Event{Kind: lab.EventStatus, Host: "m2", Status: ptr(member("m2", "leader", 5))})
	s.add(11.22, lab.Event{Kind: lab.EventStatus, Host: "m1", Status: ptr(member("m1", "follower", 5))})
	s.add(12.21, lab.Event{Kind: lab.EventHeal, Step: "8", Fault: "second"})
	s.add(12.56, lab.Event{Kind: lab.EventHealed, Step: "8", Fault: "second", Text: "process 4801 of m3 listens", Seconds: .35})
	s.add(12.6, lab.Event{Kind: lab.EventStatus, Host: "m3", Status: ptr(member("m3", "follower", 5))})
	s.add(13.95, lab.Event{Kind: lab.EventPhase, Text: "heal"})
	s.add(13.96, lab.Event{Kind: lab.EventPhase, Text: "end"})
	s.add(14.4, lab.Event{Kind: lab.EventPhase, Text: "down"})
	s.add(14.7, lab.Event{Kind: lab.EventEnd, Verdict: lab.Pass})
	s.traffic(2.65, 13.9, 400, 4, 1, [2]float64{4.11, 5.42}, [2]float64{7.01, 11.29})

	r := &lab.Report{SchemaVersion: 1, ID: "leader-kill-20261112-140307-7f3a", Drill: d.Name, Title: d.Title, Why: d.Why, Tags: d.Tags, Driver: "local",
		Verdict: lab.Pass, Reason: "9 steps and 6 expectations passed", Seed: 42, Started: began, Duration: 14.7,
		Resolution: .022, Repeat: []string{"etcdrill", "run", "leader-kill", "--seed", "42"}, LostWrites: ptr(0), Linearizable: "yes", WriteOutage: ptr(4.283),
		Outages: []lab.Outage{
			{Kind: "write", Start: 4.112, End: 5.428, Duration: 1.316, During: "first"},
			{Kind: "read", Start: 4.112, End: 5.411, Duration: 1.299, During: "first"},
			{Kind: "write", Start: 7.012, End: 11.295, Duration: 4.283, During: "second"},
			{Kind: "read", Start: 7.012, End: 11.281, Duration: 4.269, During: "second"},
		},
		Faults: []lab.FaultReport{
			{Name: "first", Kind: "crash", Targets: []string{"m1"}, Start: 4.11, Active: ptr(4.16), Heal: ptr(10.1), Healed: ptr(10.48), ActiveEvidence: "process 4711 of m1 is gone, its client port refuses", HealedEvidence: "process 4790 of m1 listens"},
			{Name: "second", Kind: "crash", Targets: []string{"m3"}, Start: 7.01, Active: ptr(7.06), Heal: ptr(12.21), Healed: ptr(12.56), ActiveEvidence: "process 4733 of m3 is gone, its client port refuses", HealedEvidence: "process 4801 of m3 listens"},
		},
		Expect: []lab.ExpectReport{
			{Text: "outage.first < 5s", Measured: "1.316s ± 0.022s", Verdict: lab.Pass},
			{Text: "lost == 0", Measured: "0 of 1,902 acknowledged writes", Verdict: lab.Pass},
			{Text: "linearizable", Measured: "yes, 64 keys, 2,707 operations", Verdict: lab.Pass},
			{Text: "resurrected == 0", Measured: "0", Verdict: lab.Pass, Standard: true},
			{Text: "revisions", Measured: "never went back", Verdict: lab.Pass, Standard: true},
			{Text: "watch", Measured: "3 watchers saw all 1,910 events", Verdict: lab.Pass, Standard: true},
		},
		Latency: map[string]lab.Latency{"write": {Count: 1902, P50: .0021, P95: .0038, P99: .0062, Max: .91}, "read": {Count: 805, P50: .00095, P95: .0018, P99: .0031, Max: .9}},
		Members: []lab.MemberReport{
			{Name: "m1", ID: "8e9e05c521646941", Version: "3.7.3", Terms: []uint64{2}},
			{Name: "m2", ID: "8e9e05c521646942", Version: "3.7.3", Terms: []uint64{5}},
			{Name: "m3", ID: "8e9e05c521646943", Version: "3.7.3", Terms: []uint64{3}},
		},
		Environment: map[string]string{"etcd": "3.7.3 (embedded)", "etcdrill": "0.1.0", "os": "linux/amd64", "kernel": "6.1.0", "cpus": "2", "filesystem": "ext4", "fsync p99": "3.1ms", "go": "go1.26.8"},
	}
	for i, st := range steps {
		ds := d.Steps[i]
		sr := lab.StepReport{Index: fmt.Sprint(i + 1), Line: ds.Line, Kind: ds.Kind, Name: ds.Name, Why: ds.Why, Verdict: lab.Pass, Start: st.at, Duration: st.took}
		if st.target != nil {
			sr.Selector = "leader (" + r.Faults[i/3].Targets[0] + ")"
		}
		sr.Arguments = strings.Join(drill.DescribeStep(&ds, nil), ", ")
		r.Steps = append(r.Steps, sr)
	}
	s.count(r)
	measureOutages(r)
	s.report = r
	return s
}

// measureOutages fills in the longest ones of the run and of its faults.
func measureOutages(r *lab.Report) {
	ofs := []string{""}
	r.LongestOutages = lab.LongestOutages{}
	if r.EtcdOutage != nil {
		ofs = []string{lab.OfKubernetes, lab.OfEtcd}
	}
	for i := range r.Faults {
		r.Faults[i].LongestOutages = lab.LongestOutages{}
	}
	for _, of := range ofs {
		for _, kind := range []string{"write", "read"} {
			longest := func(fault string) *lab.OutageLength {
				l := &lab.OutageLength{AtMost: ptr(.021)}
				for _, o := range r.Outages {
					if o.Kind == kind && o.Of == of && (fault == "" || o.During == fault || o.After == fault) {
						l.Add(lab.OutageLength{AtLeast: o.Duration, AtMost: &o.Duration})
					}
				}
				return l
			}
			*r.Of(kind, of) = longest("")
			for i := range r.Faults {
				*r.Faults[i].Of(kind, of) = longest(r.Faults[i].Name)
			}
		}
	}
}

// kubernetes is the same with two API servers, of which m1's is killed later, a
// controller manager on both, and a balancer.
func kubernetes() *sample {
	s := passing()
	r := s.report
	d := s.events[0].Run.Drill
	d.Cluster.Kube, d.Load.API = lab.Kubernetes{ControlPlanes: 2, Controllers: true, Balancer: "haproxy"}, true
	process := func(t, since float64, host, program, state, why string) {
		s.add(t, lab.Event{Kind: lab.EventProcess, Host: host, Process: program, Text: state, Error: why, Seconds: since})
	}
	lease := func(t, since float64, holder, state, why string) {
		s.add(t, lab.Event{Kind: lab.EventLease, Name: lab.ProgramControllers, Host: holder, Text: state, Error: why, Seconds: since})
	}
	process(2.4, 0, "m2", lab.ProgramAPIServer, lab.StateReady, "")
	process(2.5, 0, "m1", lab.ProgramAPIServer, lab.StateReady, "")
	process(2.6, 0, "lb1", lab.ProgramHAProxy, lab.StateReady, "")
	lease(2.7, 0, "m1", lab.StateReady, "")
	process(6.2, 2, "m1", lab.ProgramAPIServer, lab.StateNotReady, "etcd")
	process(9.1, 2, "m2", lab.ProgramAPIServer, lab.StateNotReady, "etcd")
	lease(10.1, 3, "", lab.StateSilent, "context deadline exceeded")
	process(11.3, 0, "m2", lab.ProgramAPIServer, lab.StateReady, "")
	lease(11.4, .1, "m1", lab.StateNotReady, "not renewed since 14:03:14")
	process(12.3, .1, "m1", lab.ProgramAPIServer, lab.StateSilent, "connection refused")
	lease(13, 0, "m2", lab.StateReady, "")

	r.Faults[1].Kind, r.Faults[1].Process = "crash", lab.ProgramAPIServer
	r.Faults[1].Targets, r.Faults[1].Start, r.Faults[1].Active, r.Faults[1].Heal, r.Faults[1].Healed = []string{"m1"}, 12.21, ptr(12.3), ptr(13.8), ptr(13.9)
	r.WriteOutage, r.EtcdOutage = ptr(1.4), ptr(1.316)
	for i, of := range []string{lab.OfEtcd, lab.OfEtcd, lab.OfKubernetes, lab.OfKubernetes} {
		r.Outages[i].Of = of
	}
	r.Outages[2] = lab.Outage{Kind: "write", Of: lab.OfKubernetes, Start: 4.11, End: 5.51, Duration: 1.4, During: "first"}
	r.Outages[3] = lab.Outage{Kind: "read", Of: lab.OfKubernetes, Start: 12.21, End: 12.91, Duration: .7, During: "second"}
	measureOutages(r)
	return s
}

// hostile is text that every format must survive.
const hostile = "\x1b[31mred\x1b[0m </script><img src=x onerror=alert(1)> | `tick` *bold* \x07\x00 \u202eevil ]]> &amp; \x1b]0;title\x07end"

const privateKey = "-----BEGIN EC PRIVATE KEY-----\nMHcCAQEEIIDsecretsecretsecretAAA\n-----END EC PRIVATE KEY-----"

// failing lost writes and answered out of order, and foreign text is hostile.
func failing() *sample {
	s := passing()
	r := s.report
	r.Verdict, r.Reason = lab.Fail, "3 acknowledged writes are gone after step 8, and what clients saw is not linearizable"
	r.LostWrites, r.Linearizable = ptr(3), "no"
	r.Lost = []lab.Finding{
		{Judge: "lost", Key: "k17", What: "value 2-001893 was acknowledged at revision 1903 and is not there in the end", At: 9.96, Client: 2},
		{Judge: "lost", Key: "k09", What: "value 1-001894 was acknowledged at revision 1904 and is not there in the end", At: 9.97, Client: 1},
		{Judge: "lost", Key: "k55", What: "value 3-001899 was acknowledged at revision 1905 and is not there in the end", At: 9.99, Client: 3},
	}
	r.Findings = []lab.Finding{
		{Judge: "linearizable", Key: "k17", What: "client 1 read 1-001640 after client 2 had written 2-001893", At: 10.6, Client: 1},
		{Judge: "watch", Key: hostile, What: "an event for " + hostile, At: 11.4},
	}
	r.Expect[1].Measured, r.Expect[1].Verdict = "3 of 1,902 acknowledged writes", lab.Fail
	r.Expect[2].Measured, r.Expect[2].Verdict = "no, key k17", lab.Fail
	r.Expect[5].Measured, r.Expect[5].Verdict = "1 event of unknown origin", lab.Inconclusive
	r.Steps[8].Source = "  - check: members\n    healthy: 3\n    equal: hash\n    within: 10s"
	r.AtFailure = []lab.Status{member("m1", "follower", 5), member("m2", "leader", 5), member("m3", "", 0)}
	r.Steps[8].Verdict, r.Steps[8].Reason = lab.Fail, "members: want the same hash on 3 members, got 9a3c17f2 on m1 and m2, 77d0e1b5 on m3 at revision 1911 "+hostile
	r.Picture = &lab.Picture{Judge: "linearizable", Key: "k17", Bad: 5, Cut: 12,
		Text: "Client 1 reads a value that was overwritten before its read began.",
		Ops: []lab.Op{
			{Client: 1, Kind: lab.OpPut, Key: "k17", Value: "1-001640", Call: 9_800_000_000, Return: 9_804_000_000, Outcome: lab.OK, Revision: 1880},
			{Client: 3, Kind: lab.OpGet, Key: "k17", Value: "1-001640", Call: 9_801_000_000, Return: 9_806_000_000, Outcome: lab.OK, Revision: 1880},
			{Client: 4, Kind: lab.OpPut, Key: "k17", Value: "4-001700", Call: 9_805_000_000, Return: 10_805_000_000, Outcome: lab.Unknown, Error: "context deadline exceeded"},
			{Client: 2, Kind: lab.OpPut, Key: "k17", Value: "2-001893", Call: 9_955_000_000, Return: 9_960_000_000, Outcome: lab.OK, Revision: 1903},
			{Client: 3, Kind: lab.OpGet, Key: "k17", Value: "2-001893", Call: 9_970_000_000, Return: 9_972_000_000, Outcome: lab.OK, Revision: 1903},
			{Client: 1, Kind: lab.OpGet, Key: "k17", Value: "1-001640", Call: 10_600_000_000, Return: 10_602_000_000, Outcome: lab.OK, Revision: 1902},
			{Client: 2, Kind: lab.OpTxn, Key: "k17", Prev: "2-001893", Value: "2-001999", Call: 10_601_000_000, Return: 10_640_000_000, Outcome: lab.OK, Revision: 1906},
		}}
	r.Left = []string{"process 4801 (m3) " + hostile, "directory /lab/m3"}
	r.Faults[1].Healed = nil
	s.add(12.9, lab.Event{Kind: lab.EventCommand, Step: "9", Host: "m3", Argv: []string{"etcdctl", "--user", "root:hunter2", "--password", "hunter3", "get", "it's", "</script>"},
		Env: []string{"ETCDCTL_PASSWORD=hunter4"}, Exit: 1, Output: hostile + "\n" + privateKey + "\ntoken: abcdef.0123456789abcdef\n", Seconds: .2})
	s.add(13.2, lab.Event{Kind: lab.EventCommand, Step: "9", Host: "m3", Argv: []string{"etcdctl", "endpoint", "hashkv"}, Output: "m3, 77d0e1b5\n", Seconds: .02})
	for i, e := range s.events {
		if e.Kind == lab.EventDone && e.Step == "9" {
			s.events[i].Verdict, s.events[i].Error = lab.Fail, r.Steps[8].Reason
		}
		if e.Kind == lab.EventHealed && e.Fault == "second" {
			s.events[i] = lab.Event{T: e.T, Kind: lab.EventStuck, Fault: "second", Error: "m3 exited with 1: " + hostile}
		}
	}
	s.add(14.5, lab.Event{Kind: lab.EventLeft, Text: r.Left[0]})
	return s
}

// broken could not be set up: hardly any data, and no history.
func broken() *sample {
	s := &sample{}
	d := theDrill()
	s.add(0, lab.Event{Kind: lab.EventRun, Run: &lab.RunInfo{ID: "leader-kill-x", Drill: d, Driver: "docker", Seed: 7, Environment: map[string]string{}}})
	s.add(.01, lab.Event{Kind: lab.EventPhase, Text: "up"})
	s.add(1.2, lab.Event{Kind: lab.EventCommand, Host: "m1", Argv: []string{"docker", "pull", "node"}, Exit: 1, Output: "no space left on device\n", Seconds: 1.1})
	s.add(1.3, lab.Event{Kind: lab.EventEnd, Verdict: lab.Error, Error: "bring up: m1: docker pull node: exit 1: no space left on device"})
	s.report = &lab.Report{SchemaVersion: 1, ID: "leader-kill-x", Drill: d.Name, Title: d.Title, Driver: "docker", Verdict: lab.Error,
		Reason: "the lab could not be brought up: m1: docker pull node: exit 1: no space left on device", Seed: 7, Repeat: []string{"etcdrill", "run", "leader-kill", "--driver", "docker", "--seed", "7"}, Started: began, Duration: 1.3, Linearizable: "unknown"}
	return s
}

// skipped was not possible.
func skipped() *sample {
	s := &sample{events: []lab.Event{}}
	s.report = &lab.Report{SchemaVersion: 1, ID: "slow-disk-x", Drill: "slow-disk", Title: "A disk that takes its time", Driver: "local", Verdict: lab.Skipped,
		Reason: "the local driver cannot do it here: trace: strace is not installed", Seed: 1, Started: began, Linearizable: "unknown"}
	return s
}

// long ran ten minutes at 500 operations a second, with many faults, steps and
// commands.
func long() *sample {
	s := passing()
	r := s.report
	r.Duration, r.Title = 620, "Ten minutes of pauses"
	s.events = slices.DeleteFunc(s.events, func(e lab.Event) bool { return e.T > 3.1 })
	s.ops, r.Steps, r.Faults, r.Outages, r.Ops, r.AckedWrites, r.UnknownWrites = nil, nil, nil, nil, 0, 0, 0
	term := uint64(2)
	lead, second, third := "m1", "m2", "m3"
	var gaps [][2]float64
	for i := range 40 {
		t := 10 + float64(i)*15
		n := 3*i + 1
		term++
		end := t + 1.2 + float64(i%7)*.3
		gaps = append(gaps, [2]float64{t, end})
		for k, kind := range []string{"break", "check", "heal"} {
			at := t + []float64{0, .1, 8}[k]
			name := []string{"pause", "leader", fmt.Sprintf("pause-%d", i+1)}[k]
			r.Steps = append(r.Steps, lab.StepReport{Index: fmt.Sprintf("1.%d", n+k), Line: 10 + k, Kind: kind, Name: name, Verdict: lab.Pass, Start: at, Duration: .5 + float64(k)})
			for range 6 {
				s.add(at+.2, lab.Event{Kind: lab.EventCommand, Step: fmt.Sprintf("1.%d", n+k), Host: lead, Argv: []string{"etcdctl", "endpoint", "status", "--cluster", "-w", "table"}, Output: string(make([]byte, 0)) + fmt.Sprintf("%04000d\n", i), Seconds: .03})
			}
		}
		r.Faults = append(r.Faults, lab.FaultReport{Name: fmt.Sprintf("pause-%d", i+1), Kind: "pause", Targets: []string{lead}, Start: t, Active: ptr(t + 1), Heal: ptr(t + 8), Healed: ptr(t + 8.2), ActiveEvidence: "m1 does not answer", HealedEvidence: "m1 answers"})
		r.Outages = append(r.Outages, lab.Outage{Kind: "write", Start: t, End: end, Duration: end - t, During: fmt.Sprintf("pause-%d", i+1)})
		s.add(t+.1, lab.Event{Kind: lab.EventStatus, Host: lead, Status: ptr(member(lead, "", 0))})
		s.add(end, lab.Event{Kind: lab.EventStatus, Host: second, Status: ptr(member(second, "leader", term))})
		s.add(end+.01, lab.Event{Kind: lab.EventStatus, Host: third, Status: ptr(member(third, "follower", term))})
		s.add(t+8.1, lab.Event{Kind: lab.EventStatus, Host: lead, Status: ptr(member(lead, "follower", term))})
		lead, second, third = second, third, lead
	}
	s.add(618, lab.Event{Kind: lab.EventPhase, Text: "down"})
	s.traffic(3, 617, 500, 8, 3, gaps...)
	s.count(r)
	r.WriteOutage = ptr(3.0)
	measureOutages(r)
	return s
}
