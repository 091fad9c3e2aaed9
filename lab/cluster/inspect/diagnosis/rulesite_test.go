package diagnosis

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/health"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// ruleSite is the survey of three members whose health is proved, until a test spoils it. Members count from 1.
type ruleSite struct {
	Survey
	m1, m2, m3 *found.Server
	h1, h2, h3 *found.Host
	report     health.Report
}

func newRuleSite() *ruleSite {
	s := &ruleSite{Access: ByHosts, At: today, Hosts: newHosts()}
	s.report.Commits = health.Proof{Result: health.Proved, Detail: "commits"}
	s.report.Agreement = health.Proof{Result: health.Proved, Detail: "agreement"}
	manager := &found.Manager{Name: "unit", Look: []lab.Advice{lab.Script("look")}, Start: []lab.Advice{lab.Script("start")},
		Save: []lab.Advice{lab.Script("save")}, Rejoin: []lab.Advice{lab.Script("rejoin")}}
	for i, x := range s.listServers() {
		x.Manager = manager
		x.NextStart.Tested = true
		x.Supervision = found.Supervision{Title: "unit", Definition: "its definition"}
		x.Settings.ClientURLs = x.Settings.ClientURLs[:1]
		x.Settings.All["initial-advertise-peer-urls"] = rulePeerURL(i + 1)
		x.Answer.URL = "http://" + x.host.Name
		x.host.Certificates = nil
		s.report.Samples = append(s.report.Samples, health.Sample{Member: x.host.Name, Leads: i == 0, Quota: 1000})
	}
	s.h1, s.h2, s.h3 = &s.Hosts[0], &s.Hosts[1], &s.Hosts[2]
	s.m1, s.m2, s.m3 = s.h1.Servers[0], s.h2.Servers[0], s.h3.Servers[0]
	return s
}

func rulePeerURL(member int) string { return fmt.Sprintf("https://10.0.0.%d:2380", member) }

func (s *ruleSite) change(members []int, change func(*found.Server)) *ruleSite {
	for _, n := range members {
		change([]*found.Server{s.m1, s.m2, s.m3}[n-1])
	}
	return s
}

func (s *ruleSite) all(change func(*found.Server)) *ruleSite { return s.change([]int{1, 2, 3}, change) }

func (s *ruleSite) stopped(members ...int) *ruleSite {
	return s.change(members, func(m *found.Server) {
		m.PID = 0
		m.Answer = survey.Answer{}
		m.Stored = datadir.DataFiles{WAL: true, Database: true, Revision: 4711}
	})
}

func (s *ruleSite) failed(kind cause.Kind, members ...int) *ruleSite {
	return s.stopped(members...).change(members, func(m *found.Server) { m.Cause.Kind = kind })
}

func (s *ruleSite) wiped(members ...int) *ruleSite {
	return s.stopped(members...).change(members, func(m *found.Server) {
		m.Data = survey.Missing
		m.Stored = datadir.DataFiles{}
		m.Member, m.Cluster, m.Members = "", "", nil
		m.Settings.All["initial-cluster"] = "m1=" + rulePeerURL(1) + ",m2=" + rulePeerURL(2) + ",m3=" + rulePeerURL(3)
	})
}

func (s *ruleSite) blank(members ...int) *ruleSite {
	return s.stopped(members...).change(members, func(m *found.Server) { m.Stored.Revision = 1 })
}

func (s *ruleSite) leaderless(members ...int) *ruleSite {
	return s.change(members, func(m *found.Server) { m.Answer.Status.Leader = "" })
}

func (s *ruleSite) refusing(refusal etcd.Refusal, members ...int) *ruleSite {
	return s.change(members, func(m *found.Server) { m.Answer = survey.Answer{URL: m.Answer.URL, Refusal: refusal, Why: "no"} })
}

func (s *ruleSite) listing(list []etcd.Listed) *ruleSite {
	return s.all(func(m *found.Server) { m.Members = list })
}
func (s *ruleSite) thirdRemoved() *ruleSite { return s.listing(s.m1.Members[:2]) }

func (s *ruleSite) thirdLearns() *ruleSite {
	s.m1.Members[2].Learner = true
	return s
}

// onlyHosts leaves the later hosts out of the inventory. The first host has this result for their peer URLs.
func (s *ruleSite) onlyHosts(n int, reach found.Reach) *ruleSite {
	s.Hosts = s.Hosts[:n]
	for absent := n + 1; absent <= 3; absent++ {
		s.h1.Reached[rulePeerURL(absent)] = reach
	}
	return s
}

// through leaves what can be known without searching the hosts.
func (s *ruleSite) through(access Access) *ruleSite {
	s.Access = access
	for _, x := range s.listServers() {
		*x.host = found.Host{Name: x.host.Name, Servers: x.host.Servers}
		if access == ByEndpoints {
			x.PID, x.DataDir, x.Data = survey.SomePID, "", ""
		}
	}
	return s
}

// diagnose has a line such as "now m3 [Start]: …" for each finding, in their order.
func (s *ruleSite) diagnose() string {
	s.Tests = map[string]health.Report{}
	for _, x := range s.listServers() {
		s.Tests[x.key()] = s.report
	}
	kinds := map[RemedyKind]string{ReadLog: "ReadLog", Restart: "Restart", Start: "Start", FreeSpace: "FreeSpace", Readdress: "Readdress",
		Rebuild: "Rebuild", Join: "Join", Repair: "Repair", RecoverQuorum: "RecoverQuorum", KeepSide: "KeepSide", Salvage: "Salvage",
		Save: "Save", Restore: "Restore", RestoreCopy: "RestoreCopy"}

	d := s.Diagnose().Word() // The tests of package plan are about when an act must wait.
	lines := []string{"verdict " + string(d.Verdict)}
	if d.IsComplete() && len(d.Findings) == 0 {
		lines[0] += ", all is well"
	}
	for _, f := range d.Findings {
		lines = append(lines, fmt.Sprintf("%s %s [%s]: %s", f.Urgency, cmp.Or(f.Host, "-"), kinds[f.Remedy.Kind], f.What))
		f.Remedy.Kind = ByHand
		f.Remedy.Links = nil
		lines = append(lines, "    "+ruletest.Show(Finding{Fix: f.Fix, Detail: f.Detail, Remedy: f.Remedy}))
	}
	return strings.Join(append(lines, d.Describe()), "\n")
}

func openSiteRules(t *testing.T) func(rule string, s *ruleSite, phrases ...string) {
	rules := ruletest.Open(t)
	return func(rule string, s *ruleSite, phrases ...string) {
		t.Helper()
		rules.Check(rule, s.diagnose(), phrases...)
	}
}
