package plan_test

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/cause"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/diagnosis"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/health"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
)

// This file reads a world as the survey reads hosts. The generated incidents compare the real survey with what they have built.

const loopbackURL = "http://localhost:2380"

func addressOf(i int) string { return "192.0.2." + strconv.Itoa(i+1) }

func peerURLOf(i int) string { return "http://" + addressOf(i) + ":2380" }

func hexOf(id int) string { return etcd.HexID(uint64(id)) }

func listMembers(d disk) (list []etcd.Listed) {
	for _, l := range d.list {
		m := etcd.Listed{ID: uint64(l.id), PeerURLs: []string{peerURLOf(l.host)}, Learner: l.learner, Node: &lab.Node{Name: nameOf(l.host)}}
		if !l.unstarted {
			m.Name = nameOf(l.host)
		}
		list = append(list, m)
	}
	return list
}

// revisionOf has the leap of a restore by etcdrill.
func revisionOf(d disk) int64 {
	revision := int64(1 + len(d.committed()))
	if d.cluster >= 9 {
		revision += 1e9
	}
	return revision
}

func onlyCopyOf(writes string) datadir.OnlyCopy {
	return datadir.OnlyCopy{Count: len(writes), Keys: strings.Split(writes, "")}
}

// isNode is false for a host that was left out, and that no member lists.
func (w *world) isNode(i int) bool {
	return w.hosts[i].reach != gone || slices.ContainsFunc(w.hosts, func(h host) bool {
		return h.reach != gone && h.damage != tornDatabase && slices.ContainsFunc(h.list, func(l listing) bool { return l.host == i })
	})
}

func (w *world) survey() *survey.Cluster {
	s := &survey.Cluster{WantsAll: true, Unlisted: lab.Failf("the cluster has no quorum")}
	for i := range w.hosts {
		if w.isNode(i) {
			s.Records = append(s.Records, w.readMember(i))
		}
	}
	if leaders := w.leaders(); len(leaders) > 0 {
		w.readServing(s, w.hosts[leaders[0]])
	}

	haveParted := func(a, b *survey.Record) bool {
		one := w.hosts[indexOf(a.Name)].committed()
		other := w.hosts[indexOf(b.Name)].committed()
		// The reader compares only a few changes. Where the logs can tell, the model lets it miss some.
		isMissed := !w.showsAllHistories && a.HasLog() && b.HasLog() && (a.Name == "m3" || b.Name == "m3")
		isSeen := a.Stored.Revision > 0 && b.Stored.Revision > 0 && !isMissed
		return isSeen && !strings.HasPrefix(one, other) && !strings.HasPrefix(other, one)
	}
	s.Split = append(survey.FindSplits(s.Records, haveParted), survey.Split{})[0]
	s.RunningSplit = append(survey.FindSplits(s.Records.Where((*survey.Record).IsReachable), haveParted), survey.Split{})[0]
	return s
}

func (w *world) readServing(s *survey.Cluster, leader host) {
	s.Serves = true
	s.List = etcd.Membership{Cluster: uint64(leader.cluster), Members: listMembers(leader.disk)}
	s.Unlisted = nil
	if leader.alarm {
		s.Alarms = []string{"CORRUPT of 1"}
	}

	var round survey.HashRound
	for _, r := range s.Records {
		h := w.hosts[indexOf(r.Name)]
		r.Answer.Status.Absent = !h.running && !slices.ContainsFunc(leader.list, func(l listing) bool { return nameOf(l.host) == r.Name })
		if h.serving && r.Answer.Status.Role != "learner" {
			hash := uint32(etcd.Sum(fmt.Append(nil, h.committed(), h.wrong)))
			round.Members = append(round.Members, r.Name)
			round.Hashes = append(round.Hashes, etcd.Hash{Node: &lab.Node{Name: r.Name}, Hash: hash, Revision: revisionOf(h.disk)})
		}
	}
	s.Rounds = []survey.HashRound{round}
}

func (w *world) readMember(i int) *survey.Record {
	h := w.hosts[i]
	r := &survey.Record{Name: nameOf(i), MemberName: nameOf(i), PeerURLs: []string{peerURLOf(i)}, Wanted: !h.fenced}
	r.Answer.Status.Name = r.Name
	if h.reach != readable {
		r.PID = survey.SomePID
		r.Problem = "no answer"
		r.Unread = &survey.ReadFailure{Why: r.Problem}
		r.Lost = h.reach == gone
		return r
	}

	for other := range w.hosts {
		r.Configured = append(r.Configured, peerURLOf(other))
	}
	r.HasConfig = !h.fenced
	r.Starting = h.looping
	r.Restarting = h.looping
	r.Data = survey.Missing
	if h.running {
		w.readAnswer(r, i)
	}
	if h.full {
		r.Cause.Kind = cause.DiskFull
	}
	switch {
	case h.volatile:
		r.Volatile = survey.Volatile{Why: "its database file was deleted", Fix: "Once that has worked, stop etcd yourself", Database: "/proc/db"}
		w.compare(r, h)
	case h.exists():
		readFiles(r, h.disk)
		w.compare(r, h)
	}
	for at, m := range r.Members {
		if isListedAtLoopback(w.hosts[indexOf(m.Node.Name)]) {
			r.Members[at].PeerURLs = []string{loopbackURL}
		}
	}
	return r
}

func (w *world) readAnswer(r *survey.Record, i int) {
	h := w.hosts[i]
	status := lab.Status{Name: r.Name, Up: true, ID: hexOf(h.member), Cluster: hexOf(h.cluster), Role: "none", Version: "3.7.4",
		Revision: revisionOf(h.disk), Applied: uint64(h.commit)}
	leader := w.leaderOf(i)
	if leader >= 0 {
		status.Leader = hexOf(w.hosts[leader].member)
		status.Role = "follower"
	}
	if own, _ := h.find(h.member); own.learner {
		status.Role = "learner"
	}
	if leader == i {
		status.Role = "leader"
	}
	if h.alarm {
		status.Alarms = []string{"CORRUPT"}
	}
	if w.hasNoSpace {
		status.Alarms = append(status.Alarms, "NOSPACE")
	}
	if h.isBlank() || h.expired { // a blank one answers only once it has had a leader
		status = lab.Status{Name: r.Name}
	}
	r.PID = survey.SomePID
	r.SetStatus("http://127.0.0.1:2379", status)
	r.Members = listMembers(h.disk)
}

func readFiles(r *survey.Record, d disk) {
	r.Data = survey.Present
	r.Member = hexOf(d.member)
	r.Cluster = hexOf(d.cluster)
	r.Identity = datadir.Identity{Member: r.Member, Cluster: r.Cluster}
	r.Stored = datadir.DataFiles{WAL: true, Database: true}
	if d.damage == tornDatabase {
		r.Stored.Damage = "it is no database"
	} else {
		readDatabase(r, d)
	}
	if d.damage == tornWAL {
		r.Log.Damaged = true
		r.UnreadEntries = "it is damaged"
	} else {
		readLog(r, d)
	}
	r.Cause = cause.Explain(r.Stored, r.Log, r.Cause)
}

func readDatabase(r *survey.Record, d disk) {
	r.Members = listMembers(d)
	r.Stored.Revision = revisionOf(d)
	r.Stored.Applied = uint64(d.commit)
	for _, l := range d.list {
		r.Stored.PeerURLs = append(r.Stored.PeerURLs, peerURLOf(l.host))
	}
	if d.alarm {
		r.Outline.Alarms = []string{"CORRUPT"}
	}
}

func readLog(r *survey.Record, d disk) {
	for i := range d.log {
		write := listWrites(d.log[i : i+1])
		r.Entries = append(r.Entries, datadir.Entry{Index: uint64(i + 1), What: "put " + write, Keys: strings.Split(write, "")})
	}
	r.Log.End = datadir.Position{Term: uint64(d.lastTerm()), Index: uint64(len(d.log))}
	r.Log.Commit = uint64(d.commit)
	r.Log.Tail = r.Entries[d.commit:]
	for _, l := range d.voters() {
		r.Log.Voters = append(r.Log.Voters, uint64(l.id))
	}
}

func (w *world) compare(r *survey.Record, h host) {
	r.Overlaps = map[string]survey.Overlap{}
	r.Differences = map[string]survey.Difference{}
	for i, other := range w.hosts {
		if other.reach != readable || !other.exists() {
			continue
		}
		if h.damage != tornWAL && other.damage != tornWAL {
			shared := h.shared(other.disk)
			only := onlyCopyOf(listWrites(h.log[min(shared, h.commit):h.commit]))
			r.Overlaps[nameOf(i)] = survey.Overlap{Known: true, Shared: uint64(shared), Only: only}
		}
		if other.serving {
			only := onlyCopyOf(lacking(h.committed(), other.committed()))
			r.Differences[nameOf(i)] = survey.Difference{Has: only}
		}
		switch {
		case !other.running, nameOf(i) == r.Name:
		case h.cut || other.cut:
			r.Links = append(r.Links, survey.Link{To: nameOf(i), URL: peerURLOf(i), Failed: survey.LayerPort})
		case other.dispute == listedAtLoopback:
			link := survey.Link{To: nameOf(i), URL: loopbackURL, Failed: survey.LayerPort, IsLocal: true, Instead: peerURLOf(i)}
			r.Links = append(r.Links, link)
		}
	}
}

// diagnose has the findings as people see them.
func (w *world) diagnose(s *survey.Cluster) ([]found.Host, diagnosis.Diagnosis) {
	all, d := w.examine(s)
	return all.Hosts, plan.Advise(d)
}

// examine gives the records to the real diagnosis, as those of units on hosts.
func (w *world) examine(s *survey.Cluster) (*diagnosis.Survey, diagnosis.Diagnosis) {
	all := &diagnosis.Survey{Access: diagnosis.ByHosts, At: time.Unix(1, 0), Tests: map[string]health.Report{}}
	leader, _ := lab.FindLeader(s.Look())
	manager := supervisors.FindManager(found.Unit)
	if w.isK3s {
		manager = supervisors.FindManager(found.K3s)
	}
	for _, r := range s.Records.Where(func(r *survey.Record) bool { return !r.Lost }) {
		h := found.Host{Name: r.Name, Addresses: []string{addressOf(indexOf(r.Name))}, Problem: r.Problem, Reached: w.dial(indexOf(r.Name))}
		if only := r.Differences[leader.Name].Has; only.Any() && !r.Answer.Serves() {
			r.Only = survey.KeyNames(only.String())
		}
		if r.Unread == nil {
			h.Servers = []*found.Server{newServer(r, &s.Split)}
			h.Servers[0].Manager = manager
			w.readCertificate(&h)
			w.readDispute(&h)
		}
		all.Hosts = append(all.Hosts, h)
		all.Tests[r.Name+":/data"] = testHealth(s)
	}
	return all, all.Diagnose()
}

func (w *world) readCertificate(on *found.Host) {
	certificate := found.Certificate{For: "certificate", Renew: "by hand", Until: time.Unix(0, 0), ForPeers: true}
	if w.isK3s {
		certificate.Manager = on.Servers[0].Manager
	}
	switch h := w.hosts[indexOf(on.Name)]; {
	case h.expiring:
		certificate.Until = certificate.Until.Add(time.Hour)
	case !h.expired:
		return
	}
	on.Certificates = []found.Certificate{certificate}
}

const usualManifest, manifestCopy = "/manifests/etcd.yaml", "/manifests/etcd-backup.yaml"

func (w *world) readDispute(on *found.Host) {
	i := indexOf(on.Name)
	s := on.Servers[0]
	switch h := w.hosts[i]; h.dispute {
	case copiedSettings:
		s.Settings.All["initial-advertise-peer-urls"] = peerURLOf((i + 1) % len(w.hosts))
	case forcesNewCluster:
		next := *s
		next.Settings.All = maps.Clone(s.Settings.All)
		next.Settings.All["force-new-cluster"] = "true"
		s.OnDisk = &next
	case runsUsualManifest, runsManifestCopy:
		on.Manifests = []found.Manifest{
			{File: manifestCopy, Pod: "etcd", Checksum: 1, MatchesProcess: h.running && h.dispute == runsManifestCopy},
			{File: usualManifest, Pod: "etcd", Checksum: 2, MatchesProcess: h.running && h.dispute == runsUsualManifest},
		}
	}
}

func newServer(r *survey.Record, split *survey.Split) *found.Server {
	server := found.ServerOf(*r, "/data")
	server.Unit = "etcd.service"
	server.Settings.All = map[string]string{
		"name":                        r.Name,
		"initial-advertise-peer-urls": r.PeerURLs[0],
		"initial-cluster":             "m=" + strings.Join(r.Configured, ",m="),
	}
	server.Assign(supervisors.All())
	if split.SideOf(r.Name) >= 0 {
		server.Split = split
	}
	if server.Split != nil && split.Separate { // the survey tests links only within one cluster
		server.Links = nil
	}
	return server
}

func (w *world) dial(from int) map[string]found.Reach {
	reached := map[string]found.Reach{}
	for i, h := range w.hosts {
		switch {
		case i == from:
		case h.reach != readable || h.cut || w.hosts[from].cut:
			reached[peerURLOf(i)] = found.Silent
		case h.running:
			reached[peerURLOf(i)] = found.Open
		default:
			reached[peerURLOf(i)] = found.Closed
		}
	}
	return reached
}

// testHealth compares the members only if all voters serve without an alarm, as the real survey does.
func testHealth(s *survey.Cluster) (report health.Report) {
	if !s.Serves {
		return report
	}
	report.Commits.Result = health.Proved
	switch hashes := s.Rounds[0].Hashes; {
	case len(s.Alarms) > 0 || len(hashes) != s.List.Voters():
	case etcd.Equal(hashes):
		report.Agreement.Result = health.Proved
	default:
		report.Agreement.Result = health.Refuted
	}
	return report
}
