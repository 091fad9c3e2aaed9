package diagnosis

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/health"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func TestTheLimitsOfAHost(t *testing.T) {
	check := openSiteRules(t)
	s := newRuleSite()
	s.m1.Free, s.m2.Free, s.m3.Free = 64<<20-1, 64<<20, 10<<30
	s.m3.Size = 1 << 40
	check("64 MiB and 10 GiB", s, "now m1", "soon m2", "!m3")
	s = newRuleSite()
	s.m1.Free, s.m1.Size = 1<<30, 10<<30
	s.report.Samples[0].Size, s.report.Samples[1].Size = 800, 810
	s.report.Samples[2] = health.Sample{Member: "m3", Size: 900}
	check("a tenth of the disk, and 80 % of the quota", s, "!m1", "soon m2 []: its database uses 81%", "!m3")
	s.report.Samples[1].Size = 1000
	check("a full quota whose alarm was disarmed", s, "verdict fail", "now m2 [FreeSpace]: its database uses 100%")
	s = newRuleSite()
	s.h1.Ahead, s.h2.Ahead, s.h3.Ahead = 2*time.Second, -2*time.Second, time.Hour
	s.h1.Margin, s.h2.Margin = time.Second, time.Second
	check("a second of the clock", s, "2s ahead", "2s behind", "!m3")

	s = newRuleSite().refusing(etcd.NeedsClient, 1, 2)
	kubeadm, other := s.h1.Product, &found.Manager{Renew: []lab.Advice{lab.Script("rotate")}}
	s.h1.Certificates = []found.Certificate{
		{File: "/ca"},
		{File: "/a", Renew: "a", Manager: kubeadm},
		{File: "/b", Renew: "b", Manager: kubeadm},
		{File: "/c", Renew: "c", Manager: kubeadm, Until: today},
		{File: "/late", Until: today.AddDate(0, 0, 30)},
		{Problem: "denied"},
	}
	s.h2.Certificates = []found.Certificate{{File: "/own", Fix: []lab.Advice{lab.Script("own fix")}, Until: today}}
	s.h3.Certificates = []found.Certificate{{Renew: "d", Manager: other}, {Renew: "e", Manager: other}, {Renew: "f"}}
	check("certificates", s, "/a. The same goes for b\n", "new CA", "own fix", "denied", "!/late", "unknown m2", "!m1 []: etcd is running")

	s = newRuleSite()
	s.h1.Notes = []found.Note{{What: "a probe", Blocks: true}}
	s.m1.Supervision.RecoverOnHost = "recover here"
	check("a note about a member that works", s, "soon m1", "!recover here")
	s.h1.Notes[0].LostData = true
	check("lost data, however well it works", s, "now m1 [Restore]")
}

func TestKubernetesIsBlamedOnlyIfEtcdWorks(t *testing.T) {
	check := openSiteRules(t)
	s := newRuleSite()
	s.h1.Manifests = []found.Manifest{{File: "a.bak", Pod: "a"}, {File: "a.yaml", Pod: "a"}, {File: "a.old", Pod: "a"}, {}, {}}
	check("spare manifests are moved", s, "numbered a.bak", "numbered a.old", "!mv a.yaml")
	s = newRuleSite()
	s.h1.Stopped = []found.Program{{Name: "kube-apiserver", Last: "boom"}}
	check("a program is down", s, "kube-apiserver is not running. Its log ends with: boom", "crictl ps")
	check("because of its member", s.stopped(1), "!kube-apiserver")
	s.m1.Use = found.UseEvents
	check("not because of another etcd", s, "kube-apiserver is not running")
	check("because of the quorum", s.stopped(2), "!kube-apiserver")
	s = newRuleSite().stopped(1).all(func(m *found.Server) { m.Unit = "kubelet.service" })
	for i := range s.Hosts {
		s.Hosts[i].StoppedUnits = []string{"kubelet.service"}
	}
	s.h2.Stopped = []found.Program{{Name: "kube-apiserver"}}
	check("because of the kubelet", s, "not running: etcd\n", "not running: kube-apiserver\n", "!crictl")

	s = newRuleSite()
	s.h1.API.Etcd = []string{"https://old:2379", "unix:///kine"}
	check("an API server that runs has its etcd", s, "all is well")
	s.h1.API.PID = 0
	check("one that doesn't may lack it", s, "unknown m1", "!kine")
	s.h1.Reached["https://old:2379"] = found.Closed
	s.h1.Stopped = []found.Program{{Name: "kube-apiserver"}}
	s.m1.Settings.ClientURLs = []string{"https://127.0.0.1:2379", "https://10.0.0.1:2379"}
	check("it should use its own member", s, "set --etcd-servers=https://127.0.0.1:2379 in", "!crictl")
	s.m1.Use = found.UseEvents
	check("not that for events", s, "not in the inventory")
	s.m1.Use, s.h1.Manifests = found.UseOther, nil
	check("its manifest may be missing", s, "manifest missing?")
	s.h1.API.Manifest = ""
	check("a unit has no manifests", s, "not in the inventory")
	s.h1.Servers, s.h1.Product = nil, nil
	s.m3.Use = found.UseEvents
	check("an external etcd", s, "needs --etcd-servers=https://10.0.0.2:2379]")
	s.h1.Product = s.m1.Manager
	check("a product has its own commands", s, "Fix:[look start]")

	s = newRuleSite().all(func(m *found.Server) { m.Settings.All["quota-backend-bytes"] = "9" })
	s.Upgrades = []Upgrade{
		{Host: "m1", Args: map[string]string{"quota-backend-bytes": "9"}},
		{Host: "m2", Args: map[string]string{"ETCD_QUOTA_BACKEND_BYTES": "9"}},
		{Host: "m3"},
	}
	check("an upgrade keeps what kubeadm knows", s, "all is well")
}

func TestSlownessIsBlamedOnItsCause(t *testing.T) {
	check := openSiteRules(t)
	const ms = time.Millisecond
	s := newRuleSite()
	samples := s.report.Samples
	samples[0].WALSync = health.Mean{Count: 3, Value: 100 * ms}
	samples[0].BackendSync = health.Mean{Count: 2, Value: time.Second}
	samples[1].BackendSync = health.Mean{Count: 3, Value: 101 * ms}
	samples[2].WALSync = health.Mean{Count: 9, Value: 2 * time.Second, SinceStart: true}
	check("disks", s, "!m1", "soon m2 []: its disk is slow: a database commit takes 101ms", "!m3")
	s.report.Commits.Result = health.Refuted
	s.m2.Pressure.CPU = found.CPU{Periods: 5, Throttled: 3}
	s.m1.Pressure.CPU = found.CPU{Turns: 5, Waited: 130 * ms}
	check("they stop the writes", s, "now m3", "since its start", "wait for a CPU may explain", "3 of 5 periods", "wait 26ms")
	s = newRuleSite()
	s.m1.Pressure.CPU = found.CPU{Periods: 4, Throttled: 4, Turns: 4, Waited: time.Second}
	s.m2.Pressure.CPU = found.CPU{Periods: 6, Throttled: 3, Turns: 5, Waited: 125 * ms}
	s.m3.Pressure.OOMKill = &found.OOMKill{Ago: 25 * time.Hour}
	check("too little evidence", s, "all is well")
	check("it is still down after an OOM kill", s.stopped(3), "now m3 []: etcd ran out of memory")
	s.m3.StoppedOnPurpose = true
	check("it was stopped since", s, "!out of memory")
	s.m3.Pressure = found.Pressure{OOMKill: &found.OOMKill{Ago: 24 * time.Hour, RSS: 5 << 20}, MemoryLimit: 6 << 20}
	check("a recent OOM kill", s, "soon m3", "at 5 MiB", "limit is 6 MiB")

	s = newRuleSite()
	samples = s.report.Samples
	samples[0].RoundTrips = map[string]health.Mean{"2": {Count: 1, Value: 100 * ms}, "3": {Count: 1, Value: 101 * ms}}
	check("round trips", s, "soon m3 []: its link is slow", "!m2")
	samples[0].Leads, samples[2].Leads = false, true
	samples[0].Delay, samples[1].Delay, samples[2].Delay = 110*ms, 131*ms, 10*ms
	samples[1].WALSync.Value = 20 * ms
	check("requests through followers", s, "soon m2", "101ms longer than through m3", "!m1")
	s.report.Samples = samples[1:]
	check("one follower doesn't blame the leader", s, "soon m2")
	s.report.Samples = samples
	s.report.Commits.Result = health.Refuted
	check("failed requests measure no link", s, "now m3 []: its link is slow", "!longer than")
	check("nor do failed probes", s.stopped(3), "!its link")

	s = newRuleSite()
	s.report.Samples = []health.Sample{{Member: "m1", Uptime: 30 * time.Minute, LeaderChanges: 8, Unsent: 2}, {LeaderChanges: 99}}
	check("seven leader changes in 30 minutes", s, "all is well")
	s.report.Samples[0].LeaderChanges = 9
	check("eight", s, "seen 8 changes", "2 messages")
	s.report.Samples[0].SlowApplies = 3
	check("eight, with slow applies", s, "3 late heartbeats")
}
