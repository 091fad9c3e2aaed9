package diagnosis

import (
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/health"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

func TestACopyThatMayHaveMoreIsNeverOverlooked(t *testing.T) {
	check := openSiteRules(t)
	add := func(s *ruleSite, dir string, revision int64) *ruleSite {
		files := datadir.DataFiles{WAL: true, Database: revision > 0, Revision: revision}
		place := datadir.Place{Member: dir, WAL: dir + "/wal"}
		s.m3.Copies = append(s.m3.Copies, found.Copy{Place: place, Files: files, Changed: today.Add(-time.Hour)})
		return s
	}
	const kept = "/d/before-0123abcd/member"
	check("the same revision", add(newRuleSite(), "/old", 4711), "all is well")
	check("etcdrill has set it aside", add(newRuleSite(), kept, 5000), "all is well")
	check("but the members have nothing", add(newRuleSite().blank(1, 2).wiped(3), kept, 5000), "now - [RestoreCopy]", "!set data-dir")
	check("the members' revision is unknown",
		add(newRuleSite(), "/old", 9).all(func(m *found.Server) { m.Answer.Status.Revision = 0 }), "well")
	check("a silent member hides nothing", add(newRuleSite().refusing(etcd.NoAnswer, 1), "/old", 5000), "[RestoreCopy]")
	check("only the best readable one counts", add(add(newRuleSite(), "/a", 5000), "/b", 6000), "lack: m3:/b", "!lack: m3:/a")
	check("an unreadable one counts too", add(add(newRuleSite().blank(1, 2, 3), "/a", 0), "/b", 2), "lack: m3:/b", "lack: m3:/a")
	check("unless others have kept their data", add(newRuleSite(), "/old", 0), "all is well")
	check("its own member doesn't show that", add(newRuleSite().blank(1, 2), "/old", 0), "[RestoreCopy]")
	check("it may be the lost directory", add(newRuleSite().wiped(2, 3), "/old/member", 9), "set data-dir")
	check("not if it is empty", add(newRuleSite().wiped(2, 3), "/old/member", 1), "!set data-dir")
	check("not under another name", add(newRuleSite().wiped(2, 3), "/old/bak", 9), "!set data-dir")
	check("not beside a quorum", add(newRuleSite().wiped(3), "/old/member", 9), "!set data-dir")

	s := add(newRuleSite(), "/old", 4712)
	check("a higher revision", s, "soon - [RestoreCopy]", "tar -czf - /old >")
	s.m3.Copies[0].Changed = today.Add(-24 * time.Hour)
	s.m3.Copies[0].WAL = "/wal"
	check("after a day it is only named", s, "soon - []", "/old /wal >")
	check("unless the cluster is empty", s.all(func(m *found.Server) { m.Answer.Status.Revision = 1 }), "now - [RestoreCopy]")
	s.m3.Supervision.NoShell = true
	check("or down", s.stopped(2, 3), "now - [RestoreCopy]", "!tar -czf")
	s.m3.Unmounted = "/var"
	s.h3.Unsearched = "denied"
	check("a disk is mounted first", s, "![RestoreCopy]", "copies of the data that could not be read")

	s = add(newRuleSite(), "/old", 9)
	s.m3.Copies[0].Parted = true
	s.h3.Unsearched = "denied"
	check("another history", s, "[RestoreCopy]", "!denied")
	s.m3.Answer.Status.Revision = 1_000_000_000
	check("a restore has given that up", s, "all is well")
	s.blank(1, 2).m3.Copies[0].Files.Damage = "torn"
	check("and a damaged copy", s, "![RestoreCopy]")
	s.m3.Copies[0].Parted = false
	check("a damaged copy may have anything", s.stopped(3), "[RestoreCopy]")
	s.m1.Stored.Revision = 0
	check("unless another member has its WAL", s, "![RestoreCopy]")
	s.blank(1).m3.Copies[0].Files.WAL = false
	check("or the copy has none", s, "![RestoreCopy]")

	s = add(newRuleSite().failed(cause.WALDamaged, 1), "/old", 4711)
	s.all(func(m *found.Server) {
		m.Copies = append(m.Copies, found.Copy{Member: "/d", InUse: true, Changed: today})
	})
	check("sound data comes first", s, "first: m2:/d (revision 4711", "ago), m1:/d", "another disk: save]")
	check("a stopped member is packed", s.stopped(2), "tar -czf")
	s.m2.Supervision.NoShell = true
	check("without a shell it is saved", s, "now: save]")
}

func TestDisagreementAndAlarmsGetTheirOwnRemedies(t *testing.T) {
	check := openSiteRules(t)
	split := &survey.Split{Sides: []survey.Side{{Hosts: []string{"m1", "m2"}}, {Hosts: []string{"m3"}}}}
	divided := func() *ruleSite { return newRuleSite().all(func(m *found.Server) { m.Split = split }) }
	check("all serve", divided(), "[Repair]")
	check("one is stopped", divided().stopped(3), "[KeepSide]", "![Start]")
	check("none serves", divided().stopped(2, 3), "[RecoverQuorum]: the members have different")
	split.Separate = true
	s := divided().failed(cause.PortInUse, 3)
	s.m3.Manager = &found.Manager{Rejoin: []lab.Advice{lab.Script("rejoin m3")}}
	s.m2.Cause.Kind = cause.PortInUse
	check("a split brain", s, "[KeepSide]", "etcdrill recover", "!rejoin m3", "now m3 []: etcd can't start", "!now m2")
	s.m3.Supervision.Restriction = found.RequestsOnly("no")
	check("nobody can join a side without a quorum", s, "restore that data on all members", "!rejoin m3")
	split.Sides[0].Members = s.m1.Members
	check("by hand, the other side stops first", s, "stop etcd on m3. Then make sure that it runs on m1, m2", "rejoin m3")
	s.m3.Supervision.Restriction, split.Sides[0].Members = lab.Restriction{}, nil
	s.m3.CauseIsGone = true
	s.wiped(2).m2.Split = nil
	s.m2.Cause.Kind = ""
	check("an empty host waits for the choice", s, "!now m2", "!now m3")
	s.Moves = []address.Change{{Node: "m1", Old: "a", New: "b"}}
	check("it comes before new addresses", s.through(ByNodes), "Fix:[etcdrill recover]", "![Readdress]")

	alarmed := func(alarm string) *ruleSite {
		return newRuleSite().all(func(m *found.Server) { m.Answer.Status.Alarms = []string{alarm} })
	}
	check("NOSPACE", alarmed("NOSPACE"), "now m1 [FreeSpace]", "--command-timeout=10m defrag", "!--cluster", "!now m2")
	check("NOSPACE without a quorum", alarmed("NOSPACE").leaderless(1, 2, 3), "![FreeSpace]", "no quorum")
	check("CORRUPT", alarmed("CORRUPT"), "[Repair]")
	check("CORRUPT with a stopped member", alarmed("CORRUPT").stopped(3), "![Repair]")
	check("an unknown alarm", alarmed("NEW"), "now m1 []")
}

func TestWhatWasNotProvedIsSaid(t *testing.T) {
	check := openSiteRules(t)
	s := newRuleSite().all(func(m *found.Server) { m.Answer.Status.Revision = 1 })
	check("an empty cluster", s, "never held a key")
	check("endpoints", s.through(ByEndpoints), "needs ssh", "!never held", "!quota")
	s = newRuleSite()
	s.m2.NextStart.Untested = "a script"
	s.report.Agreement.Result = health.NotTried
	check("untested parts", s, "a restart of m2 (a script)", "the same data", "!a restart would")
	s.m3.Data = survey.Missing
	check("a member that runs without its files", s, "not safe to restart m3", "Not checked:")
	s = newRuleSite().through(ByNodes)
	check("a lab", s, "all is well")
	s.report = health.Report{Agreement: health.Proof{Result: health.Proved}}
	check("no proof at all", s, "!all is well", "!Proved")
	s.Adopted = true
	check("an adopted cluster", s.thirdLearns(), "doctor tests that", "!advice")
	s.Moves = []address.Change{{Node: "m1", Old: "a", New: "b"}}
	check("nodes that have moved", s, "Fix:[etcdrill readdress]")
	s = newRuleSite()
	s.Hosts = []found.Host{{Name: "m1", Product: s.h1.Product}}
	check("no etcd", s, "inconclusive", "no etcd was found")
	s.Hosts[0].Problem = "timeout"
	check("an unread host may have one", s, "inconclusive", "!no etcd was found")
	s.Hosts[0] = found.Host{Product: &found.Manager{Name: found.K3s}}
	check("k3s may have another database", s, "!no etcd was found")

	s = newRuleSite().stopped(3)
	s.m3.Trial = &found.Trial{Started: true, Release: "3.6.1"}
	s.m3.Free, s.m3.Size = 64<<20, 0
	s.h3.Certificates = []found.Certificate{{File: "/ca", Key: "k3", Until: today.AddDate(1, 0, 0)}}
	check("what was ruled out", s, "unreadable data", "full disk (64 MiB", "expired certificates", "than m2 has")
	s.m3.Trial = &found.Trial{Problem: "no binary"}
	s.m3.Free = 1
	s.h1.Certificates = []found.Certificate{{File: "/ca", Key: "k1", Until: today.AddDate(1, 0, 0)}}
	s.h3.Certificates[0].Until = today
	s.m3.Settings.All["listen-peer-urls"] = "https://m3"
	s.all(func(m *found.Server) { m.Settings.All["peer-transport-security/trusted-ca-file"] = "/ca" })
	check("what differs", s.stopped(2), "shows nothing: no binary", "peer CA (k3, there k1)", "!ruled out", "!peer scheme")
}

func TestABrokenLinkIsBlamedOnTheHostThatNeedsTheFix(t *testing.T) {
	check := openSiteRules(t)
	link := func(s *ruleSite, l survey.Link) *ruleSite {
		l.To, l.URL = "m3", rulePeerURL(3)
		s.m2.Links = []survey.Link{l}
		return s
	}
	refused := func(flaw survey.Flaw) survey.Link {
		return survey.Link{Failed: survey.LayerCertificate, Refused: survey.RefusedCertificate{Flaw: flaw, Host: "m1", By: "m3"}}
	}
	moved := survey.Link{Failed: survey.LayerPort, Instead: "https://m3:1"}
	check("a name", link(newRuleSite(), survey.Link{Failed: survey.LayerName}), "soon -", "/etc/hosts on m2", "Member:m2")
	check("a scheme", link(newRuleSite(), survey.Link{Failed: survey.LayerScheme}), "soon -", "change listen-peer-urls", "Member:m3")
	check("a stranger", link(newRuleSite(), survey.Link{Failed: survey.LayerCluster}), "Delete neither")
	check("different CAs", link(newRuleSite(), refused(survey.DifferentCAs)), "Member:m1")
	check("the odd one doesn't serve", link(newRuleSite().leaderless(2), refused(survey.DifferentCAs)), "Member:m2 Before")
	check("a foreign CA", link(newRuleSite().leaderless(2), refused(survey.ForeignCA)), "now - []: m2 can't reach m3", "Member:m1")
	check("a new URL", link(newRuleSite(), moved), "now -", "member update 3", "Member:m3")
	check("a learner's new URL", link(newRuleSite().thirdLearns(), moved), "remove the learner")
	check("a learner's port", link(newRuleSite().thirdLearns(), survey.Link{Failed: survey.LayerPort}), "now -", "firewalls")
	check("a new URL without a quorum", link(newRuleSite().leaderless(1, 2, 3), moved), "back to", "!update 3")
	check("a server that is no member", link(newRuleSite().thirdRemoved(), moved), "!can't reach")
	s := link(newRuleSite(), refused(survey.Expired))
	s.h3.Certificates = []found.Certificate{{Problem: "denied"}, {Until: today.AddDate(1, 0, 0)}}
	check("an expiry that no file shows", s, "can't reach m3")
	s.h3.Certificates[0].Problem = ""
	check("an expiry is named once", s, "!can't reach m3")
	check("it hides no other flaw", link(s, refused(survey.LacksName)), "can't reach m3")
	s = link(newRuleSite(), survey.Link{Failed: survey.LayerPort})
	s.m3.Links = []survey.Link{{To: "m2", Failed: survey.LayerPort}, {To: "m1", Failed: survey.LayerPort}}
	check("both ways", s, "same layer fails from m3 to m1", "won't come back", "not safe to restart m2 and m3")
	check("both ways, and one end is down", s.leaderless(3), "!won't come back")

	s = link(newRuleSite(), survey.Link{Failed: survey.LayerScheme})
	s.m3.Links = []survey.Link{{To: "m2", Failed: survey.LayerScheme}}
	ruletest.Phrases(t)("a scheme both ways can never come back", s.diagnose(), "verdict fail", "won't come back")

	s = newRuleSite()
	s.h2.Reached = map[string]found.Reach{rulePeerURL(3): found.Closed, rulePeerURL(1): found.Open, "https://10.0.0.1:1": found.Silent}
	check("a firewall rejects", s, "soon - []: m2 can't connect to https://10.0.0.3:2380\n")
	check("the port of a stopped peer is closed", s.stopped(3), "!can't connect")
	s.h2.Reached[rulePeerURL(3)] = found.Silent
	check("a firewall drops", s.leaderless(2), "now - []: m2 can't connect")
	s.m2.Supervision.OwnAddresses = true
	check("a container has its own routes", s, "!can't connect")
	s.m2.Supervision.OwnAddresses = false
	check("a tested link knows better", link(s, survey.Link{}), "!can't connect")

	s = newRuleSite()
	s.m3.ClientLinks = []survey.Link{refused(survey.LacksName), {Failed: survey.LayerPort}}
	check("no client URL works", s, "verdict fail", "now m3 []: etcd advertises", "ServerCertificate:")
	for _, layer := range []survey.Layer{"", survey.LayerName, survey.LayerRoute} {
		s.m3.ClientLinks[1].Failed = layer
		check("another client URL may work", s, "verdict pass", "!ServerCertificate:")
	}
}

func TestNewAddressesExplainWhatFollowsFromThem(t *testing.T) {
	check := openSiteRules(t)
	s := newRuleSite()
	s.h3.Addresses[1] = "10.9.9.3"
	s.m2.Links = []survey.Link{{To: "m3", Failed: survey.LayerRoute}}
	check("behind a router", s, "all is well")
	check("perhaps one has moved", s.leaderless(3), "unknown m3 [Readdress]")
	s.m2.Links[0].Failed = survey.LayerScheme
	check("perhaps that costs the quorum", s.leaderless(1, 2), "That may be why etcd has no quorum", "m2 can't reach m3", "!unknown m3")
	s.m3.Settings.PeerURLs = []string{rulePeerURL(3)}
	s.m2.ClientLinks = s.m2.Links
	s.h1.API.Etcd = []string{"https://10.0.0.3:2379"}
	s.h1.Reached["https://10.0.0.3:2379"] = found.Silent
	s.h1.Stopped = []found.Program{{Name: "kube-scheduler"}}
	check("it has moved", s, "3 members are looking for m3 at 10.0.0.3", "!can't reach", "!advertises", "!API server", "!scheduler")
	s.m1.Answer.Status.Leader, s.m2.Answer.Status.Leader = "1", "1"
	s.m3.Supervision.Restriction = found.RequestsOnly("k3s")
	check("the others serve", s, "now m3 [Readdress]", "!no quorum", "!etcdrill recover")
	check("nobody could be asked", s.refusing(etcd.NeedsLogin, 1, 2, 3), "!no quorum")
	s.stopped(3).m3.Starting = true
	check("it hangs in its start", s, "no quorum, because hosts have new addresses")
	check("a single member", s.listing(s.m1.Members[2:]), "Its only member is still set up as m3")
}

func TestAFindingConcernsOnlyItsOwnCluster(t *testing.T) {
	s := newRuleSite().stopped(3)
	s.m1.Supervision.Service = "etcd"
	f := s.Diagnose().Findings[0]
	for node, concerns := range map[[2]string]bool{{"m1", "/var/lib/etcd"}: true, {"m1", "/events"}: false, {"m9", "/var/lib/etcd"}: false} {
		c := &lab.Cluster{Nodes: []*lab.Node{{Name: node[0], Etcd: lab.Etcd{DataDir: node[1]}}}}
		if f.Concerns(c) != concerns || !(Finding{}).Concerns(c) {
			t.Errorf("%v: want %t, and true for a finding about a host", node, concerns)
		}
	}
	if f.Unit() != "etcd" || (Finding{}).Unit() != "" {
		t.Errorf("got the unit %q", f.Unit())
	}
}
