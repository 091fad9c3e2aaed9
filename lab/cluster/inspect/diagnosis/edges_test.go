package diagnosis

import (
	"context"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/health"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/fakemember"
)

func (s *ruleSite) cluster() *cluster { return s.listClusters()[0] }

func (s *ruleSite) server(n int) server { return s.listServers()[n-1] }

func TestAServerBelongsToAClusterOnlyByEvidence(t *testing.T) {
	check := ruletest.Phrases(t)
	s := newRuleSite().thirdRemoved()
	s.m3.Wanted = false
	check("a disabled unit counts while it runs", len(s.cluster().servers), "^3")
	check("but would not join again", len(s.cluster().listCandidates()), "^2")
	s = newRuleSite()
	s.m1.Wanted, s.m2.Wanted = false, false
	check("neither its own list nor that of an old unit makes it a member", isListed(s.Hosts, s.m3), "false")

	s = newRuleSite().listing([]etcd.Listed{{PeerURLs: []string{"http://127.0.0.1:2380"}}})
	s.m2.Settings.All["initial-advertise-peer-urls"] = "http://127.0.0.1:2380"
	check("loopback leads to no other host", s.server(1).expects(s.server(2)), "false")
	check("but to a neighbour", s.server(1).expects(server{s.m2, s.h1}), "true")
	s.m2.Problem = "denied"
	check("an unread server at an unlisted address", s.server(1).expects(s.server(2)), "false")

	s = newRuleSite()
	c := s.cluster()
	other := etcd.Listed{ID: 9, Name: "nine", PeerURLs: []string{"https://10.0.0.1:2382"}}
	s.m1.Problem = "denied"
	check("a known member stands for no other one on its host", c.findServer(other) == nil, "true")
	check("the other one is named after the host", c.locate(other).name, "^m1")
	s.m1.Member = ""
	check("an unread one stands for none on another host", c.findServer(c.members[1]).host.Name, "^m2")
	s.m1.Problem, s.h1.Servers, other.Name = "", nil, ""
	check("an unstarted member on a vacant host", c.locate(other).name, "^m1")
	s.m3.Answer.Status.Role = "learner"
	check("its own answer makes a learner", c.isLearner(c.servers[2]), "true")
	s.m3.DataDir = ""
	check("a host that was read is more than a port", c.servers[2].hasOnlyClientPort(), "false")
	check("a lab's nodes are all members", newRuleSite().through(ByNodes).cluster().complete, "true")

	for name, change := range map[string]func(*ruleSite){
		"wiped":              func(*ruleSite) {},
		"of another cluster": func(s *ruleSite) { s.m3.Cluster = "d" },
		"disabled":           func(s *ruleSite) { s.m3.Wanted = false },
		"unrelated":          func(s *ruleSite) { s.m3.Settings.All = nil },
	} {
		s := newRuleSite().wiped(3)
		change(s)
		check("in a split brain: "+name, s.server(3).isInSplitOf(s.server(1)), fmt.Sprint(name == "wiped"))
	}
}

func TestAMemberIsLostOnlyIfNobodyHearsIt(t *testing.T) {
	for _, c := range []struct {
		name, id  string
		connected map[string]bool
		isLost    bool
	}{
		{name: "no connection", id: "3", connected: map[string]bool{}, isLost: true},
		{name: "a connection", id: "3", connected: map[string]bool{"3": true}},
		{name: "no metrics", id: "3"},
		{name: "no ID to look for", connected: map[string]bool{}},
	} {
		s := newRuleSite().through(ByEndpoints).refusing(etcd.NoAnswer, 3)
		s.m3.Member, s.m3.Problem = c.id, "no answer"
		s.Tests = map[string]health.Report{s.cluster().key(): {Samples: []health.Sample{{Connected: c.connected}}}}
		s.cluster().markLost()
		if s.m3.Lost != c.isLost || s.m1.Lost {
			t.Errorf("%s: m3 is lost: %t, m1: %t", c.name, s.m3.Lost, s.m1.Lost)
		}
	}
}

func TestWhatIsUnknownIsNeitherGoneNorWell(t *testing.T) {
	check := ruletest.Phrases(t)
	one := []string{"a"}
	check("two gaps don't cancel out", Evidence{Proved: one, NotChecked: one, Fragile: one}.IsComplete(), "false")
	check("a member elsewhere is not gone", newRuleSite().wiped(2).onlyHosts(2, found.Open).cluster().tally().gone, "^0")
	check("a voter counts once", newRuleSite().stopped(1, 2, 3).cluster().tally().othersWithData, "^0")
	s := newRuleSite().thirdLearns().stopped(1, 2, 3)
	s.m3.Lost = true
	check("a lost learner has no data to offer", s.cluster().tally().othersWithData, "^0")
	s = newRuleSite().stopped(2, 3)
	check("the last leader serves no longer", s.cluster().isServingVoter(s.server(1)), "false")
	s.m2.Starting = true
	check("a member that is starting is not stopped", s.cluster().isMostlyStopped(), "false")
	s = newRuleSite().thirdLearns().refusing(etcd.NeedsClient, 1, 2, 3)
	check("a silent learner says nothing about the quorum", s.cluster().explainLearners(), "^[]")
	s = newRuleSite().thirdRemoved().refusing(etcd.NeedsClient, 2)
	check("the size can wait until all serve", s.cluster().explainWhole(), "^[]")
	s.m1.Answer.Status.Version = "3.6.1"
	check("silence is no release", len(s.cluster().listReleases()), "^1")
	s = newRuleSite().all(func(m *found.Server) { m.Answer.Status.Revision = 1 })
	c := s.cluster()
	s.h1.Servers = append(s.h1.Servers, &found.Server{})
	var e Evidence
	c.explainTests(&e)
	check("another etcd on these hosts may have keys", e.Empty, "false")
	s = newRuleSite().stopped(3)
	s.h3.Certificates = []found.Certificate{{File: "/expired"}}
	check("an expired certificate hides no stopped member", s.diagnose(), "now m3 [Start]")
}

func TestOnlyDataThatWasSeenOutweighsACopy(t *testing.T) {
	check := ruletest.Phrases(t)
	copyAt := func(revision int64) found.Copy {
		files := datadir.DataFiles{WAL: true, Database: revision > 0, Revision: revision}
		return found.Copy{Member: fmt.Sprintf("/%d/member", revision), Files: files}
	}
	s := newRuleSite().refusing(etcd.NoAnswer, 1, 2).blank(3)
	check("members without a known WAL", s.cluster().mayBeNewer(stored{copyAt(0), s.server(3)}), "true")
	s = newRuleSite().failed(cause.WALDamaged, 3)
	x := stored{copyAt(5000), s.server(3)}
	check("a member's damage is not that of its old copy", x.flaws(), "^1")
	x.InUse = true
	check("data in use is no forgotten copy", s.cluster().mayBeNewer(x), "false")
	s.m3.Supervision.NoShell = true
	check("no etcd starts on damaged data to save it", adviseSave(x), "^[]")
	s.stopped(1, 2).m3.Copies = []found.Copy{x.Copy}
	check("its own directory is not the lost one", s.cluster().adviseSearch(s.server(3)), "!set data-dir")

	c := s.cluster()
	c.split = &survey.Split{}
	x.Copy = copyAt(9)
	x.Parted = true
	check("another side may have its history", c.mayBeNewer(x), "false")
	check("the split brain is more urgent", c.explainNewer(x).Urgency, "^soon")
	s = newRuleSite().leaderless(1, 2, 3)
	s.m3.Copies = []found.Copy{copyAt(9)}
	check("without a quorum, the copies are listed", s.diagnose(), "the copies of the data")
	s.m3.Copies = []found.Copy{copyAt(1), copyAt(5000)}
	s.m3.Copies[0].Parted = true
	check("an empty database says nothing of its WAL", s.diagnose(), "lack: m3:/1/", "lack: m3:/5000/")
}

func TestAPeerURLIsCorrectedOnlyForTheOneServerThatWouldJoin(t *testing.T) {
	for name, change := range map[string]func(*ruleSite){
		"alone":       func(*ruleSite) {},
		"disabled":    func(s *ruleSite) { s.m3.Wanted = false },
		"a member":    func(s *ruleSite) { s.m3.Member = "2" },
		"a neighbour": func(s *ruleSite) { s.h3.Servers = append(s.h3.Servers, s.m2) },
		"two URLs":    func(s *ruleSite) { s.m3.Settings.All["initial-advertise-peer-urls"] += ",https://m3:2380" },
	} {
		s := newRuleSite().thirdRemoved().wiped(3)
		c := s.cluster()
		change(s)
		_, isMislisted := c.findMislisted(member{PeerURLs: []string{"https://10.0.0.3:9"}})
		if isMislisted != (name == "alone") {
			t.Errorf("%s: %t", name, isMislisted)
		}
	}
}

func TestAdviceNamesTheRightMemberAndPlace(t *testing.T) {
	check := ruletest.Phrases(t)
	s := newRuleSite()
	s.m1.Supervision.NoShell = true
	s.m1.ClientLinks = []survey.Link{{Failed: survey.LayerPort}}
	check("a Pod has no firewall to check", s.diagnose(), "in its definition", "!firewall")
	s.m1.ClientLinks[0].Failed = survey.LayerCertificate
	check("its certificates can't be signed", s.diagnose(), "server certificate", "!recover can sign")
	link := survey.Link{To: "m2", Failed: survey.LayerCertificate, Instead: "https://new"}
	broken := brokenLink{link, s.server(1), s.server(2)}
	check("a wrong URL is that of its member", broken.culprit(), "^m2")
	s.m2.Member = ""
	check("no update without an ID", s.cluster().adviseLink(broken), "back to")
	s.m1.Links = []survey.Link{link}
	check("a link that gets as far as TLS", s.server(1).failsBelowTLS(), "false")

	s = newRuleSite().stopped(1, 2, 3)
	s.m2.Settings.All = nil
	model, _ := s.cluster().findModel(s.server(1))
	check("a model is another server with settings", model.Member, "^3")
	s = newRuleSite().stopped(3).all(func(m *found.Server) { m.Settings.All["name"] = "same" })
	check("a shared name blocks a voter", s.cluster().explainNames(), "Urgency:now")
	check("but no learner", s.thirdLearns().cluster().explainNames(), "Urgency:soon")
	s.m1.Settings.All["initial-advertise-peer-urls"] = "http://10.0.0.1:2380"
	check("https beside a peer without a CA", s.cluster().explainLonePeerTLS(s.server(2)), "no peer-trusted-ca-file on m1")
	check("http needs none", s.cluster().explainLonePeerTLS(s.server(1)), "^[]")
	check("etcdrill stands in for etcd's tools", adviseInstalling("etcdctl"), "copy of etcdrill")
	check("but for no others", adviseInstalling("ss"), "install that")

	s = newRuleSite()
	s.h1.API.PID = 0
	check("a stopped API server with a known etcd", explainEndpoints(s.h1, s.Hosts), "^[]")
	s.m1.Settings.All["quota-backend-bytes"] = "1"
	upgrades := []Upgrade{{Host: "m1", Args: map[string]string{}}}
	check("kubeadm rewrites its manifest", explainUpgrades(s.h1, upgrades), "--quota-backend-bytes=1")
	s.m1.Manifest = "/other.yaml"
	check("and no other", explainUpgrades(s.h1, upgrades), "^[]")
	way := &ruletest.Host{Prints: map[string]string{"kubeadm-config": "etcd: {local: {extraArgs: {a: b}}}"}}
	check("the settings that it knows", ReadUpgrades(t.Context(), s.Hosts[1:2], []lab.Host{way}), "Args:[a:b]")
}

func TestAMissingDataDirectoryGetsNoNewOwner(t *testing.T) {
	check := ruletest.Phrases(t)
	s := newRuleSite().wiped(3)
	s.m3.Cause = cause.Cause{Kind: cause.Permission, Line: "fatal: error listing data dir: /var/lib/etcd"}
	check("in the words of etcd 3.4", s.diagnose(), "[Rebuild]", "!chown")
	s.m3.Cause.Line = "open /key: permission denied"
	check("another file is denied", s.diagnose(), "make it readable", "Before:", "!chown")
	s.m3.CauseIsGone = true
	check("after the fix of another file", s.diagnose(), "seems to be fixed", "!chown")
}

func TestAClusterThatRunsWithoutItsDataDiskIsNotHealthy(t *testing.T) {
	check := ruletest.Phrases(t)
	s := newRuleSite()
	s.m3.Unmounted = "/var"
	check("the others have their disks", s.diagnose(), "verdict pass", "soon m3", "save a snapshot", "mount /var", "etcdrill recover")
	s.all(func(m *found.Server) { m.Answer.Status.Revision = 1 })
	check("the others are empty", s.diagnose(), "verdict fail", "now m3", "may have the cluster's data", "!save a snapshot")
	s = newRuleSite().all(func(m *found.Server) { m.Unmounted = "/var" })
	check("clients have written since all started empty", s.diagnose(), "verdict fail", "may have the cluster's data", "save a snapshot")
}

func TestACauseThatIsGoneNeedsNoFix(t *testing.T) {
	check := ruletest.Phrases(t)
	for kind, fix := range map[cause.Kind]string{
		cause.DiskFull:    "free some space",
		cause.PortInUse:   "stop the process",
		cause.MountPoint:  "a subdirectory",
		cause.UnknownFlag: "remove the flag",
		cause.Certificate: "restore the certificate",
	} {
		s := newRuleSite().failed(kind, 3)
		check("it remains", s.diagnose(), "[Start]", fix, "Before:", "!seems to be fixed")
		s.m3.CauseIsGone = true
		check("it is gone", s.diagnose(), "[Start]", "Its last start failed", "seems to be fixed", "!"+fix, "!Before:")
		s.m3.Restarting = true
		check("a restart loop may still meet it", s.diagnose(), "Its last start failed", fix, "Before:", "!seems to be fixed")
		s.m3.Restarting = false
		check("without a quorum", s.stopped(2).diagnose(), "[RecoverQuorum]", "!"+fix, "!Before:", "!Failed:true")
		check("without data", s.wiped(3).diagnose(), "seems to be fixed", "!"+fix, "!Before:")
	}
}

func TestANodeOutsideTheMemberListCountsOnlyInASplitBrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		discover := func(third lab.Status) string {
			opened := &lab.Cluster{}
			var members []*pb.Member
			for i, name := range []string{"m1", "m2", "m3"} {
				url := "http://" + name
				members = append(members, &pb.Member{ID: uint64(i + 1), Name: name, PeerURLs: []string{url + ":2380"}})
				connect := (&fakemember.Member{ID: uint64(i + 1), Leader: 1, Revision: 5, Members: members}).ServeInMemory(t)
				h := &ruletest.Host{Broken: io.EOF, Connect: func(ctx context.Context, _ string) (net.Conn, error) { return connect(ctx) }}
				urls := lab.Etcd{Service: stoppedService{}, PeerURL: url + ":2380", ClientURL: url + ":2379", LocalURL: url + ":2379"}
				opened.Nodes = append(opened.Nodes, &lab.Node{Name: name, Host: h, Etcd: urls})
			}
			look := []lab.Status{{Name: "m1", Up: true, ID: "1", Leader: "1", Cluster: "1", Revision: 5}, {Name: "m2"}, third}
			s := Take(t.Context(), Nodes{Cluster: opened, Look: look}, Options{Quick: true})
			text := fmt.Sprint("adopted ", s.Adopted)
			for _, x := range s.listServers() {
				text += fmt.Sprintf(", %s %t", x.Name, x.Split != nil)
			}
			return text
		}
		t.Cleanup(func() { time.Sleep(time.Hour) }) // All connections end.
		check := ruletest.Phrases(t)
		check("a spare node", discover(lab.Status{Name: "m3", Absent: true}), "^adopted false, m1 false, m2 false")
		apart := lab.Status{Name: "m3", Absent: true, Up: true, ID: "3", Leader: "3", Cluster: "2", Revision: 5}
		check("one that serves another cluster", discover(apart), "m1 true, m2 true, m3 true")
	})
}

type stoppedService struct{ lab.Service }

func (stoppedService) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{}, nil
}
func (stoppedService) Log(context.Context, int) ([]byte, error) { return nil, nil }

func TestAPlanReusesOnlyTheRecordOfASettledServer(t *testing.T) {
	for name, change := range map[string]func(*ruleSite, *lab.Env){
		"settled":           func(*ruleSite, *lab.Env) {},
		"another directory": func(s *ruleSite, _ *lab.Env) { s.m1.DataDir = "/other" },
		"two servers":       func(s *ruleSite, _ *lab.Env) { s.h1.Servers = append(s.h1.Servers, s.m2) },
		"a problem":         func(s *ruleSite, _ *lab.Env) { s.m1.Problem = "denied" },
		"a failed read":     func(s *ruleSite, _ *lab.Env) { s.m1.Unread = &survey.ReadFailure{} },
		"starting":          func(s *ruleSite, _ *lab.Env) { s.m1.Starting = true },
		"started by hand":   func(s *ruleSite, _ *lab.Env) { s.m1.NextStart.ByHand = true },
		"unknown data":      func(s *ruleSite, _ *lab.Env) { s.m1.Data = "" },
		"a held cluster":    func(_ *ruleSite, e *lab.Env) { e.Spec.Adopt.Confirmed = "a" },
	} {
		s := newRuleSite()
		s.m1.Name, s.m1.Links = "m1", []survey.Link{{To: "m2"}}
		node := &lab.Node{Name: "m1", Host: &ruletest.Host{}, Etcd: lab.Etcd{DataDir: s.m1.DataDir}}
		e := &lab.Env{Cluster: &lab.Cluster{Nodes: []*lab.Node{node}, Spec: lab.Spec{Adopt: &lab.Adopt{Name: "a"}}}}
		change(s, e)
		if isReused := len(s.Continue(e).Records[0].Links) > 0; isReused != (name == "settled") {
			t.Errorf("%s: reused: %t", name, isReused)
		}
	}
}

func TestOldDataAloneMakesNoNodeAMember(t *testing.T) {
	reader := survey.Glance(&lab.Cluster{Nodes: []*lab.Node{{Name: "m1"}, {Name: "m2"}}}, []lab.Status{{Name: "m2", Absent: true}})
	reader.Split.Sides = []survey.Side{{Hosts: []string{"m1"}}, {Hosts: []string{"m2"}}}
	s := &Survey{nodes: map[*found.Server]*lab.Node{}}
	s.addMembers(reader)
	if all := s.listServers(); len(all) != 1 || all[0].Split == nil {
		t.Errorf("got %d servers, want m1 with its side", len(all))
	}
}

func TestASilentMemberMayWaitForOthersThatAreUnknown(t *testing.T) {
	s := newRuleSite().listing(nil).refusing(etcd.NoAnswer, 1).onlyHosts(1, "")
	ruletest.Phrases(t)("no member list", s.diagnose(), "may be waiting for the other members")
}

func TestASurveyReadsTheHostsThatWereNotSeenYet(t *testing.T) {
	s := Take(t.Context(), Hosts{Ways: []lab.Host{&ruletest.Host{Broken: io.EOF}}}, Options{Quick: true})
	ruletest.Phrases(t)("one that fails", s.Diagnose(), "EOF", "!Verdict:pass")
}

func TestASplitBrainNamesAForcedStart(t *testing.T) {
	check := ruletest.Phrases(t)
	split := &survey.Split{Separate: true, Sides: []survey.Side{{Hosts: []string{"m1", "m2"}}, {Hosts: []string{"m3"}}}}
	s := newRuleSite().all(func(m *found.Server) { m.Split = split })
	s.m3.Members = s.m3.Members[2:]
	check("the setting is gone", s.diagnose(), "!force-new-cluster")
	s.m3.Settings.All["force-new-cluster"] = "true"
	check("it is still there", s.diagnose(), "soon m3", "force-new-cluster is set in")
}

func TestOnlyANewDatabaseMayBeGivenUpForAFreshStart(t *testing.T) {
	check := ruletest.Phrases(t)
	s := newRuleSite().failed(cause.DatabaseDamaged, 1).onlyHosts(1, found.Closed)
	s.m1.Configured = nil
	s.m1.Stored = datadir.DataFiles{Database: true, Size: 16 << 10, Damage: "torn"}
	check("its first start", s.diagnose(), "Only if it never held keys")
	s.m1.Stored.Size *= 2
	check("a later one", s.diagnose(), "!never held keys")
}

func TestOnlyAnExpiredPeerCertificateProvesAMemberDown(t *testing.T) {
	for _, forPeers := range []bool{false, true} {
		s := newRuleSite()
		s.m3.Answer = survey.Answer{Refusal: etcd.NeedsClient}
		s.h3.Certificates = []found.Certificate{{File: "/old.crt", Until: today.AddDate(0, 0, -1), ForPeers: forPeers}}
		if down := s.Diagnose().ListGroups()[0].Members[2].Down; down != forPeers {
			t.Errorf("an expired certificate, for peers %t: down is %t", forPeers, down)
		}
	}
}
