package plan_test

import (
	"bytes"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// adviceSite is a survey that a test may change before it asks for advice.
type adviceSite struct{ *diagnosis.Survey }

func newAdviceSite(states string, o obstacle) adviceSite {
	w := combination{members: parseStates(states), obstacle: o}.build()
	all, _ := w.examine(w.survey())
	return adviceSite{all}
}

func (s adviceSite) change(change func(*found.Server), hosts ...int) adviceSite {
	for _, n := range hosts {
		change(s.Hosts[n-1].Servers[0])
	}
	return s
}

func (s adviceSite) onK3s() adviceSite {
	k3s := supervisors.FindManager(found.K3s)
	for _, h := range s.Hosts {
		for i := range h.Certificates {
			h.Certificates[i].Manager = k3s
		}
		for _, server := range h.Servers {
			server.Manager = k3s
		}
	}
	return s
}

// advise has a line for each finding: its host and its fix.
func (s adviceSite) advise() string {
	var lines []string
	for _, f := range plan.Advise(s.Diagnose()).Findings {
		lines = append(lines, f.Host+": "+lab.JoinMessage(f.Fix, "; ").String())
	}
	return "\n" + strings.Join(lines, "\n") + "\n"
}

// held begins the fix of a member that must not start.
func held(host string) string {
	return host + ": journalctl -u etcd.service -n 50; # don't start it yet"
}

func TestMembersAreStoppedBeforeAFixLetsThemDoHarm(t *testing.T) {
	check := ruletest.Phrases(t)
	stopped := func(s adviceSite) (hosts []string) {
		findings := plan.Advise(s.Diagnose()).Findings
		for i, f := range findings {
			if f.Remedy.Kind == diagnosis.Stop && i == len(hosts) {
				hosts = append(hosts, f.Host)
			}
		}
		if (plan.RefuseBeforeStops(findings, "") != nil) != (len(hosts) > 0) {
			t.Errorf("the stops of %v and the refusal disagree", hosts)
		}
		return slices.Insert(hosts, 0, "stop")
	}
	expired := func(states string) adviceSite { return newAdviceSite(states, expiredCertificates) }

	check("both sides would take writes", stopped(expired("up, up, foreign up")), "^[stop m1 m2 m3]")
	check("the stopped side may be the one to keep", stopped(expired("up, up, foreign")), "^[stop m1 m2]")
	check("two minorities may vote for each other", stopped(expired("up, parted up, foreign")), "^[stop m1 m2]")
	check("hosts without data would found a cluster", stopped(newAdviceSite("none looping, none looping, forced", fullDisks)), "^[stop m1 m2]")
	check("a side that serves goes on", stopped(newAdviceSite("up, up, foreign up", firewalls)), "^[stop m1 m2]")
	check("two histories would form one quorum", stopped(expired("up, parted up, none")), "^[stop m1 m2]")
	check("old disks would outvote the newest", stopped(expired("behind up, behind up, up")), "^[stop m1 m2]")
	check("a leader would overwrite a learner", stopped(newAdviceSite("up learner, behind up", firewalls)), "^[stop m1]")
	check("one member may lag", stopped(expired("behind up, up, up")), "^[stop]")
	check("there is nothing to fix", stopped(newAdviceSite("up, parted, none", "")), "^[stop]")
	unread := expired("behind up, behind up, up").change(func(s *found.Server) { s.Log = datadir.Log{} }, 1, 2)
	check("an unread log is no reason", stopped(unread), "^[stop]")

	withCopy := func(s adviceSite) adviceSite {
		return s.change(func(s *found.Server) {
			s.Copies = []found.Copy{{Member: "/old/member", Files: datadir.DataFiles{Database: true, Revision: 99}}}
		}, 1)
	}
	check("a copy has more", stopped(withCopy(expired("up, up, current"))), "^[stop m1 m2]")
	check("and no member is started without it", withCopy(newAdviceSite("current", "")).advise(), held("m1"), "!systemctl start")
	check("volatile data is never stopped", newAdviceSite("up, up volatile, foreign up", firewalls).advise(),
		"\nm2: # a stop destroys its data", "!m2: systemctl stop")
	inPod := expired("forced up, forced up").change(func(s *found.Server) { s.Unit = "" }, 1)
	check("no unit stops a Pod", inPod.advise(), "m1: # stop its etcd", "m2: systemctl stop etcd.service")
}

func TestAdviceStopsAllSidesButOne(t *testing.T) {
	check := ruletest.Phrases(t)
	both := func() adviceSite { return newAdviceSite("up, up, foreign up", "") }
	check("both serve", both().advise(), "side of m1 and m2:; # on m1:; systemctl stop etcd.service", "on m3:; systemctl stop etcd.service")
	check("their units differ", both().change(func(s *found.Server) { s.Unit = "kv" }, 2).advise(), "on m2:; systemctl stop kv")
	check("one serves", newAdviceSite("up, up, foreign", "").advise(), "!systemctl")
	check("one is volatile", newAdviceSite("up, up volatile, foreign up", "").advise(), "don't stop the side of m1 and m2", "on m3:")
}

func TestProposedCommandsWaitForTheirPreconditions(t *testing.T) {
	check := ruletest.Phrases(t)
	check("a majority starts", newAdviceSite("current, behind, current", "").advise(), "m2: journalctl", "start 2 more", "!don't start")
	check("old disks don't", newAdviceSite("behind, behind, current", "").advise(),
		held("m1"), held("m2"), "m3: journalctl -u etcd.service -n 50; systemctl start", "!start 2 more")
	check("a blank member waits alone", newAdviceSite("current, blank, current", "").advise(), held("m2"), "start 2 more")
	check("a new cluster starts", newAdviceSite("blank, blank, blank", "").advise(), "systemctl start", "!don't start")
	check("a blank vote can't stand in for an unread host", newAdviceSite("behind, blank up, unreadable", "").advise(), held("m1"))
	check("without recover, the commands have a condition", newAdviceSite("behind, behind, current", "").onK3s().advise(),
		"only if you have chosen to continue with its data:; systemctl start k3s")
	check("so has a renewal that starts etcd", newAdviceSite("forced, forced", expiredCertificates).onK3s().advise(),
		"only if you have chosen to continue with its data:; systemctl stop k3s; k3s certificate rotate")

	check("a restore by hand", newAdviceSite("torn-db, torn-db, current", "").onK3s().advise(), "--cluster-reset")
	check("not beside an unread host", newAdviceSite("torn-db, torn-db, unreadable", "").onK3s().advise(),
		"m3 can't be read", "!--cluster-reset")
	check("nor beside volatile data", newAdviceSite("torn-db, torn-db, up volatile", "").onK3s().advise(),
		"destroy the data of m3", "!--cluster-reset")
	unmounted := newAdviceSite("torn-db, torn-db, none", "").change(func(s *found.Server) { s.Unmounted = "/data" }, 3)
	check("nor beside an unmounted disk", unmounted.onK3s().advise(), "/data is not mounted on m3", "!--cluster-reset")

	alarmed := func(alarms ...string) string {
		return newAdviceSite("up", "").change(func(s *found.Server) { s.Answer.Status.Alarms = alarms }, 1).advise()
	}
	check("space is freed", alarmed("NOSPACE"), "compaction --physical")
	noQuorum := newAdviceSite("up, current, current", "").change(func(s *found.Server) { s.Answer.Status.Alarms = []string{"NOSPACE"} }, 1)
	check("but not without a quorum", noQuorum.advise(), "quorum back first", "!defrag")
	check("nor during another alarm", alarmed("NOSPACE", "CORRUPT"), "CORRUPT alarm first", "!compaction --physical")
}

func TestALabStartsNoMemberThatMustWait(t *testing.T) {
	for states, want := range map[string]string{
		"behind, behind, current":  "etcdrill recover",
		"current, behind, current": "etcdrill do start m1",
	} {
		s := newAdviceSite(states, "").change(func(s *found.Server) { s.Cause.Kind = "disk-full" }, 1)
		s.Access = diagnosis.ByNodes
		findings := plan.Advise(s.Diagnose()).Findings
		f := findings[slices.IndexFunc(findings, func(f diagnosis.Finding) bool { return f.Host == "m1" })]
		ofStatus, ofDoctor := f.Remedy.Commands()[0].String(), f.Fix[len(f.Fix)-1].String()
		if ofStatus != want || ofDoctor != want {
			t.Errorf("%s: status advises %q and doctor %q, want %q", states, ofStatus, ofDoctor, want)
		}
	}
}

// Findings that have not passed Advise lack the stops that make their fixes safe.
func TestCommandsShowOnlyPlannedAdvice(t *testing.T) {
	calls := 0
	for _, pattern := range []string{"../*/*.go", "../../../cmd/etcdrill/internal/*/*.go"} {
		files, _ := filepath.Glob(pattern) // The count below notices a wrong pattern.
		for _, file := range slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") }) {
			for _, line := range regexp.MustCompile(`.*\.Diagnose\(\).*`).FindAll(testenv.ReadFile(t, file), -1) {
				calls++
				if !bytes.Contains(line, []byte("plan.Advise(")) {
					t.Errorf("%s: pass the findings through plan.Advise: %s", file, line)
				}
			}
		}
	}
	if calls < 3 {
		t.Errorf("found %d diagnoses, want those of doctor, status and recover", calls)
	}
}

func TestNoStartIsAdvisedForOlderDatabasesWhoseLogsAreUnread(t *testing.T) {
	s := newAdviceSite("up, current, current", "")
	s.change(func(m *found.Server) { m.Stored.Applied = 15 }, 1)
	s.change(func(m *found.Server) {
		m.Log = datadir.Log{}
		m.Stored.Applied = 11
	}, 2, 3)
	ruletest.Phrases(t)("two stale disks", s.advise(), held("m2"), "!systemctl start")
}
