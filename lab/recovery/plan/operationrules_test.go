package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/ruletest"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/address"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/state"
)

// ruleCluster is a planner with what `recover` adds to it.
type ruleCluster struct {
	*plan.Planner
	plan.Incident
	m1, m2, m3 *survey.Record
	previews   map[plan.Action]plan.Preview
}

// parseStates takes the states of members, such as "up, behind, none removed". See modelstates_test.go for the words.
func parseStates(states string) (members []memberState) {
	for words := range strings.SplitSeq(states, ",") {
		m := memberState{data: current, process: stopped}
		for word := range strings.FieldsSeq(words) {
			switch oddity(word) {
			case "up":
				m.process = running
			case oddity(looping):
				m.process = looping
			case isLearner, isUnstarted, isRemoved, isVolatile, isUnreadable, isGone:
				m.oddity = oddity(word)
			default:
				m.data = data(word)
			}
		}
		members = append(members, m)
	}
	return members
}

func newRuleCluster(states string) *ruleCluster {
	w := combination{members: parseStates(states)}.build()
	c := &ruleCluster{Planner: &plan.Planner{Cluster: w.survey()}, previews: map[plan.Action]plan.Preview{}}
	c.m1, c.m2, c.m3 = c.Records.Find("m1"), c.Records.Find("m2"), c.Records.Find("m3")
	hosts, diagnosed := w.diagnose(c.Cluster)
	c.Incident = plan.Incident{Hosts: hosts, Findings: diagnosed.Findings}
	return c
}

// show prints a decision with the notes since the last one.
func (c *ruleCluster) show(results ...any) string {
	text := ruletest.Show(results...)
	for _, note := range c.Notes {
		text += "\nnote: " + strings.TrimSpace(note.Host+" "+note.Text)
	}
	c.Notes = nil
	return text
}

func openPlanRules(t *testing.T) *ruletest.Book {
	rules := ruletest.Open(t)
	rules.Mask(`Was:\{.*?\}\]\} ?| Config:true| Old:\{[^}]*\}| Version:3.7.4`, "")
	return rules
}

func TestMemberOperationsNeedAnOrderlyCluster(t *testing.T) {
	check := openPlanRules(t).Check
	c := newRuleCluster("up, up, current")
	slices.Reverse(c.List.Members)
	c.m1.Joined = []string{"b"}
	check("the members", c.show(c.Membership(plan.ToMoveData)), "Leader:m1 Members:[{Name:m1", "Down:true", "!Stays")
	for _, version := range []string{"3.6.4", "3.5.3", "4.6.3"} {
		c.m2.Answer.Status.Version = version
		check("a former learner may leave", c.show(c.Membership(plan.ToStart)), "!Stays")
	}
	c.m2.Answer.Status.Version = "3.6.3"
	check("but not before 3.6.4", c.show(c.Membership(plan.ToStart)), "3.6.3 Stays:true")
	c.m2.Unmovable = "its WAL is a mount"
	check("a WAL that can't move", c.show(c.Membership(plan.ToMoveData)), "fail: its WAL")
	check("it allows a restart", c.show(c.Membership(plan.ToRestart)), "Leader")
	c.Alarms = []string{"NOSPACE of a"}
	check("an alarm doesn't", c.show(c.Membership(plan.ToRestart)), "fail: the cluster has an alarm")
	check("nor a move", c.show(c.Membership(plan.ToMoveData)), "fail: the cluster has an alarm")
	third := &c.List.Members[0]
	third.Learner = true
	check("a learner", c.show(c.Membership(plan.ToMaintain)), "fail: m3 is a learner")
	third.Name = ""
	check("an unstarted member", c.show(c.Membership(plan.ToStart)), "fail: m3 was added")
	check("it may leave", c.show(c.Membership(plan.ToMaintain, "m3")), "Learner:true")
	third.Node = nil
	check("an unstarted member elsewhere", c.show(c.Membership(plan.ToStart)), "fail: member c was added")
	third.Name = "m3"
	check("a member elsewhere", c.show(c.Membership(plan.ToStart)), "not on any of these hosts")
	third.Node = &lab.Node{Name: "m2"}
	check("a host that is listed twice", c.show(c.Membership(plan.ToStart)), "twice")
	c = newRuleCluster("up")
	c.m1.Answer.Status = lab.Status{}
	check("no leader", c.show(c.Membership(plan.ToStart)), "error:")
	c = newRuleCluster("up, up, foreign up")
	check("a split brain", c.show(c.Membership(plan.ToStart)), "fail: split brain")

	c = newRuleCluster("up, current, current")
	for _, result := range []string{c.show(c.Unsuspend(nil)), c.show(c.Defragment(plan.DefragRequest{})), c.show(c.FreeSpace(false)),
		c.show(c.Replace("m2", "m2", true)), c.show(c.Grow(4, nil)), c.show(c.Shrink(1, nil, true)), c.show(c.Repair(nil, true))} {
		check("no quorum", result, "fail: the cluster has no quorum")
	}
}

func TestMaintenanceKeepsTheQuorum(t *testing.T) {
	check := openPlanRules(t).Check
	all := []string{"m1", "m2", "m3"}
	c := newRuleCluster("up, up, up")
	c.m1.Space = survey.Space{Size: 80, Used: 70, Quota: 100}
	c.m2.Space = survey.Space{Size: 80, Used: 71, Quota: 100}
	check("the leader comes last", c.show(c.Order(all[:2])), "Order:[m2 m1]")
	check("only members", c.show(c.Order([]string{"m9"})), "fail: m9 is not a member")
	check("only where it gains enough", c.show(c.Defragment(plan.DefragRequest{Members: all, Gain: 10})), "Order:[m1]")
	check("enough room", c.show(c.FreeSpace(false)), "nothing to do", "!Revision")
	c.m1.Space.NoQuota = "no metrics"
	check("unknown room", c.show(c.FreeSpace(false)), "error:")
	c = newRuleCluster("up")
	c.m1.Space = survey.Space{Size: 90, Quota: 100}
	check("a single member must pause", c.show(c.FreeSpace(false)), "Revision:4 Order:[m1]")
	c = newRuleCluster("up, up, current")
	c.m1.Space = survey.Space{Size: 90, Quota: 100}
	check("a bare quorum must not", c.show(c.FreeSpace(false)), "!Order", "would lose quorum")
	c.Alarms = []string{"NOSPACE of a"}
	check("unless it refuses writes anyway", c.show(c.FreeSpace(false)), "Order:[m2 m1]")
	c.Alarms = append(c.Alarms, "CORRUPT of a")
	check("corrupt data is not compacted", c.show(c.FreeSpace(false)), "fail:")
	check("stopped members are started", c.show(c.Unsuspend(all)), "Order:[m3]")
	c = newRuleCluster("up, up, none")
	check("not without data", c.show(c.Unsuspend(all)), "fail: m3 has lost its data")
	c.m3.Unmovable = "its WAL is elsewhere"
	check("a WAL elsewhere is not lost", c.show(c.Unsuspend(all)), "Order:[m3]")
	c = newRuleCluster("up, up, unreadable")
	check("not on an unread host", c.show(c.Unsuspend(all)), "error: no answer")
}

func TestMembersLeaveOnlyWithoutWritesOfTheirOwn(t *testing.T) {
	check := openPlanRules(t).Check
	c := newRuleCluster("up, up, parted")
	check("a replacement", c.show(c.Replace("m3", "m3", false)), "fail: the members have different histories")
	check("a forced replacement", c.show(c.Replace("m3", "m3", true)), "Dead:true Only:[{Member:m3")
	check("a removal", c.show(c.Shrink(2, nil, false)), "fail: the members have different histories")
	check("a repair", c.show(c.Repair(nil, true)), "fail: m3 is not running", "If you can do without that")
	check("a repair that names it", c.show(c.Repair([]string{"m3"}, false)), "Wrong:[m3] Heir:m1 Only:", "names it")
	c.m3.Differences["m1"] = survey.Difference{Has: datadir.OnlyCopy{Unknown: "compacted"}}
	check("what is unknown is named", c.show(c.Shrink(2, nil, false)), "Leave:[m3]", "Unknown:compacted")
	c.m3.Unread = &survey.ReadFailure{Why: "denied", Answered: true}
	check("also if a read has failed", c.show(c.Shrink(2, nil, false)), "Unknown:compacted")
	c.m3.Unread.Answered = false
	check("a lost host can leave", c.show(c.Shrink(2, nil, false)), "can't be inspected", "!Only")
	check("but not be repaired", c.show(c.Repair([]string{"m3"}, false)), "error: host of m3")
	check("it blocks other repairs", c.show(c.Repair(nil, false)), "the host of m3 can't be reached")
	check("the same size", c.show(c.Shrink(3, nil, false)), "nothing to do")
	check("a larger size", c.show(c.Shrink(4, nil, false)), "Use `grow`")
	check("too few names", c.show(c.Shrink(1, []string{"m3"}, false)), "want 2, to shrink")
	check("a name twice", c.show(c.Shrink(1, []string{"m3", "m3"}, false)), "each once")
	check("somebody must stay", c.show(c.Shrink(1, []string{"m1", "m2"}, false)), "none of the remaining")
	c = newRuleCluster("up, up, torn-db")
	check("a damaged member must be named", c.show(c.Repair(nil, false)), "m3 is not running: its database", "no known changes")
	c.m3.PID = 7
	check("so must a silent one", c.show(c.Repair(nil, false)), "m3 runs, but")

	c = newRuleCluster("up, up, up")
	check("equal data", c.show(c.Repair(nil, false)), "nothing to do", "!Alarm:")
	check("a sound member", c.show(c.Repair([]string{"m3"}, false)), "fail: m3 has the same data")
	check("a sound member, forced", c.show(c.Repair([]string{"m3"}, true)), "Wrong:[m3]", "!nothing to do")
	check("all members", c.show(c.Repair([]string{"m1", "m2", "m3"}, true)), "names all members")
	c.Alarms = []string{"CORRUPT of a"}
	check("only an alarm", c.show(c.Repair(nil, false)), "Alarm:true", "Only the alarm")
	c.Rounds[0].Hashes[0].Hash++
	check("the majority is right", c.show(c.Repair(nil, false)), "Wrong:[m1] Heir:m2", "is damaged")
	c.Rounds[0].Hashes[1].Hash--
	check("no majority", c.show(c.Repair(nil, false)), "fail: no majority")
	check("people name the wrong ones", c.show(c.Repair([]string{"m1", "m2"}, false)), "Wrong:[m2 m1] Heir:m3")
	c = newRuleCluster("up, up, parted up")
	check("a minority with its own writes", c.show(c.Repair(nil, true)), "won't choose for you")
	c.Rounds[0].Members = []string{"m1", "m2"}
	check("a missing hash", c.show(c.Repair(nil, false)), "error:", "!note")
	check("that of a named member", c.show(c.Repair([]string{"m3"}, false)), "Wrong:[m3]", "not compared")
}

func TestOnlyAVacantHostJoins(t *testing.T) {
	check := openPlanRules(t).Check
	c := newRuleCluster("up, none removed, behind removed")
	check("spare hosts", c.show(c.Grow(3, nil)), "Join:[m2 m3]", "was removed from this cluster", "!tolerate")
	check("an even size", c.show(c.Grow(2, nil)), "Join:[m2]", "as many failures as 1")
	check("the same size", c.show(c.Grow(1, nil)), "nothing to do")
	check("a smaller size", c.show(c.Grow(0, nil)), "Use `shrink`")
	check("too few hosts", c.show(c.Grow(4, nil)), "want 3")
	check("a member", c.show(c.Grow(2, []string{"m1"})), "already a member")
	check("an unknown host", c.show(c.Grow(2, []string{"m9"})), `no member "m9"`)
	check("a host twice", c.show(c.Grow(3, []string{"m2", "m2"})), "given twice")
	check("a replacement", c.show(c.Replace("m1", "m2", false)), "Out:m1 In:m2}")
	check("one that is done", c.show(c.Replace("m2", "m1", false)), "nothing to do")
	check("one of a stranger", c.show(c.Replace("m2", "m3", false)), "m2 is not a member")
	check("one in place", c.show(c.Replace("m1", "m1", false)), "m1 is running")
	c.m2.PID = 7
	check("a host that runs etcd", c.show(c.Replace("m1", "m2", false)), "this cluster. Stop it first")
	c.m2.Identity.Unknown = "torn"
	c.m2.Answer.Status = lab.Status{Up: true, Cluster: "f", Revision: 9}
	check("one that serves", c.show(c.Grow(2, nil)), "cluster f at revision 9. It has unreadable")
	c.m2.Unread = &survey.ReadFailure{Why: "denied"}
	check("an unread host", c.show(c.Grow(2, nil)), "error: host of m2")
	c = newRuleCluster("up, up, foreign removed")
	check("a replacement by a member", c.show(c.Replace("m1", "m2", false)), "m2 is already a member")
	check("foreign data is kept", c.show(c.Grow(3, nil)), "another cluster", "Join:[m3]")
	c = newRuleCluster("forced up, current, current")
	check("a runaway doesn't swallow its cluster", c.show(c.Grow(2, nil)), "fail: split brain")
	c.Split.Sides[0].Listed = 2
	check("unless that has dropped it", c.show(c.Grow(2, nil)), "Join:[m2]")
}

func TestARestoreNeedsForceIfItCostsWrites(t *testing.T) {
	check := openPlanRules(t).Check
	// The log has three entries for the members, and then the writes a, b and c at 5, 7 and 8.
	request := plan.RestoreRequest{Revision: 3, Index: 7, Members: []etcd.Listed{{ID: 10}, {ID: 11}}}
	restore := func(c *ruleCluster) string { return c.show(c.Restore(request)) }
	check("the cluster serves", restore(newRuleCluster("up, up, up")), "Served:true", "the cluster is running")
	check("a majority can start", restore(newRuleCluster("behind, behind, none")), "a majority of the 3")
	check("the only member can start", restore(newRuleCluster("current")), "the only member")
	check("a member is behind", restore(newRuleCluster("behind, none, none")), "End:6", "Down:true", "!Refusal")
	check("a log is damaged", restore(newRuleCluster("torn-wal, none, none")), "its log can't be read")
	check("data is volatile", restore(newRuleCluster("up volatile, none, none")), "fail: a stop of m1")
	check("a host is unread", restore(newRuleCluster("behind, none, unreadable")), "error: no answer. To restore without m3")
	check("hosts are lost", restore(newRuleCluster("behind, gone, gone")), "Away:true", "as a second cluster")
	c := newRuleCluster("current, none, none")
	check("a newer write", restore(c), "m1 has 1 write that the snapshot lacks")
	c.m1.Entries[7].Keys = nil
	check("newer entries without a write", restore(c), "!Refusal")
	c.m1.UnreadEntries = "torn"
	check("unread entries", restore(c), "lacks: torn")
	c.m1.Entries, c.m1.UnreadEntries = []datadir.Entry{{Index: 9, Keys: []string{"k"}}}, ""
	check("a log with a gap", restore(c), "at least 1 write")
	c.m1.Entries = nil
	check("a higher revision", restore(c), "m1 is at revision 4")
	c.m1.Stored.Revision = 3
	check("a log that begins later", restore(c), "begins after the snapshot")
	c.m1.Log.End.Index = 7
	check("a log that ends with the snapshot", restore(c), "!Refusal")
	c.m1.Identity = datadir.Identity{Unknown: "torn"}
	check("an unknown identity", restore(c), "its identity is")
	c.m1.Identity = datadir.Identity{}
	check("only a database", restore(c), "!Refusal")
	c.m1.Stored.Revision = 4
	check("a newer database", restore(c), "no WAL, but its database is at revision 4")
	c.m1.Stored.Damage = "torn"
	check("a damaged database", restore(c), "its database is damaged")
	c = newRuleCluster("none, none, current")
	check("another cluster", restore(c), "different clusters")
	request.Successors = []string{"1"}
	check("a successor", restore(c), "m3 has 3 writes")

	request.Force = true
	check("force", restore(c), "!Refusal", "!Remarks")
	request.NamesNewer = true
	check("force, with the loss", restore(c), "!Refusal", "Remarks:[m3 has 3 writes")
	check("a learner is fenced", restore(newRuleCluster("up, up, up learner")), "{Name:m3 Ran:true}", "!Refusal")
	check("a removed member is left out", restore(newRuleCluster("up, up, behind removed")), "{Name:m3}")
	added := newRuleCluster("up, up, none removed")
	added.List.Members = append(added.List.Members, etcd.Listed{ID: 9, PeerURLs: []string{"http://elsewhere:2379"}})
	check("a member that is added elsewhere doesn't bring it back", restore(added), "{Name:m3}", "is not a member")
	added.List.Members[len(added.List.Members)-1].PeerURLs = []string{"http://" + address.Host(added.m3.PeerURLs[0]) + ":2379"}
	check("one that is added with a wrong port is a target", restore(added), "{Name:m3 Target:true}")
	check("the original side is not", restore(newRuleCluster("forced up, current, current")), "{Name:m3 Target:true}")
	request.Members[1].Learner = true
	c.m1.HasConfig = false
	check("spares, and the snapshot's learners", restore(newRuleCluster("current, current")), "{Name:m1 Target:true} {Name:m2}")
	c.m3.HasConfig = false
	check("a host is a member's by its data or its settings", restore(c), "{Name:m1} {Name:m2 Target:true} {Name:m3 Target:true}")
	c.m1.Unfenceable = true
	check("a container is always a member", restore(c), "{Name:m1 Target:true}")
	request.Hosts = []string{"m2"}
	check("only named hosts", restore(newRuleCluster("none, none, unreadable")), "{Name:m1} {Name:m2 Target:true}", "is left out")
	check("a named host must be read", restore(newRuleCluster("none, unreadable")), "error: no answer")
	check("some host is needed", restore(newRuleCluster("none")), "fail: no host")
	request.MadeOf = []state.Node{{End: 8}}
	check("salvaged data is outdated by a quorum", restore(newRuleCluster("up, up")), "has a quorum again")
	check("otherwise it notes the ends of its logs", restore(newRuleCluster("torn-db, none")), "End:8", "Down:true")
}

func TestCertificatesAreRenewedOnceOneHasExpired(t *testing.T) {
	check := openPlanRules(t).Check
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	api := &found.APIServer{Manifest: "api.yaml"}
	hosts := []found.Host{{Name: "m1", API: api}, {Name: "m2", API: api}, {Name: "m3"}}
	hosts[0].Certificates = []found.Certificate{
		{File: "apiserver.crt", Renew: "a", Until: now, Manager: &found.Manager{Name: "k3s"}},
		{File: "late", Renew: "b", Until: now.AddDate(0, 0, 31)},
		{File: "ca"},
		{File: "unread", Problem: "denied"},
		{File: "own", Fix: []lab.Advice{lab.Script("by hand")}},
	}
	hosts[1].Certificates = []found.Certificate{{File: "peer", Renew: "c", Until: now}, {Renew: "d", Until: now.AddDate(0, 0, 30)}}
	choose := func() string { return ruletest.Show(plan.ChooseRenewal(hosts, now)) }
	check("none has expired", choose(), "{CAs:[{Node:m1 Path:ca}]}")
	hosts[0].Ahead = time.Second
	check("by the clock of its host", choose(), "apiserver.crt} {Node:m2 Path:peer}]", "Servers:[m1]")
	hosts[0].StoppedUnits = []string{"kubelet.service"}
	check("no kubelet restarts the API server", choose(), "!Servers")
	hosts[0].Certificates[0].Manager.Adopt = found.AdoptNothing
	check("its manager must do it", choose(), "fail: k3s manages")
	hosts[0].Ahead = 0
	check("but not yet", choose(), "{CAs")
}
