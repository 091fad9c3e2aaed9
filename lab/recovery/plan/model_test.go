package plan_test

import (
	"slices"
)

// The model is a cluster with just enough raft to tell who serves, and which writes survive. It imports nothing of etcdrill.

// entry is an entry of a raft log. Its write is a letter, or 0 if no client has sent it.
type entry struct {
	term  int
	write byte
}

// listing is a line of a member list.
type listing struct {
	id, host           int
	learner, unstarted bool
}

type damage int

const (
	intact damage = iota
	tornWAL
	tornDatabase
)

// disk is a data directory. The zero disk is an empty one. Its slices are never changed in place.
type disk struct {
	cluster, member int
	restored        string // the writes with which its cluster began
	log             []entry
	commit          int
	list            []listing
	damage          damage
	wrong, alarm    bool // its database has a wrong value, or the CORRUPT alarm
}

type reach int

const (
	readable   reach = iota
	unreadable       // its host was named, and doesn't answer
	gone             // its host was left out
)

type host struct {
	disk
	aside []disk
	reach reach

	running, looping bool
	serving          bool
	volatile         bool // its files are deleted, and end with the process
	diverged         bool // it follows a leader whose log only looks like its own
	cut              bool // from all peers
	expired          bool // its certificates, so that it serves nobody and hears no peer
	full             bool // its disk, so that it can't start
	fenced           bool // it has no settings, and is not meant to run
	expiring         bool // its certificates, which still work
	dispute          dispute
}

// world is all that there is.
type world struct {
	hosts    []host
	snapshot disk // zero if the user has none
	// showsAllHistories says that the databases show each difference, so that doctor sees it without a comparison of the logs.
	showsAllHistories bool
	isK3s, hasNoSpace bool
}

func nameOf(i int) string { return "m" + string(rune('1'+i)) }

func indexOf(name string) int { return int(name[1] - '1') }

func (w world) clone() *world {
	w.hosts = slices.Clone(w.hosts)
	return &w
}

// key is the same for worlds that differ only in what was set aside.
func (w world) key() string {
	key := []byte{byte(w.snapshot.cluster)}
	for _, h := range w.hosts {
		key = append(key, h.writes()...)
		key = append(key, 0, byte(h.cluster), byte(h.member), byte(len(h.log)), byte(h.commit), byte(h.damage), byte(h.reach), byte(len(h.list)))
		key = append(key, pack(h.wrong, h.alarm, h.running, h.looping, h.serving, h.volatile, h.diverged, h.cut), pack(h.fenced))
		key = append(key, h.dispute...)
		for _, l := range h.list {
			key = append(key, byte(l.id), pack(l.learner, l.unstarted))
		}
	}
	return string(key)
}

func pack(flags ...bool) (bits byte) {
	for i, isSet := range flags {
		if isSet {
			bits |= 1 << i
		}
	}
	return bits
}

func (d disk) exists() bool { return d.cluster != 0 }

func (d disk) isBlank() bool { return d.exists() && d.restored == "" && d.lastTerm() == 1 }

func (d disk) lastTerm() int { return d.log[len(d.log)-1].term }

func listWrites(log []entry) string {
	var writes []byte
	for _, e := range log {
		if e.write != 0 {
			writes = append(writes, e.write)
		}
	}
	return string(writes)
}

func (d disk) committed() string { return d.restored + listWrites(d.log[:d.commit]) }

// writes also has those that the member doesn't know to be committed. A leader may have acknowledged them.
func (d disk) writes() string { return d.restored + listWrites(d.log) }

// shared is the length of the beginning that two logs have in common.
func (d disk) shared(other disk) (n int) {
	for d.cluster == other.cluster && n < min(len(d.log), len(other.log)) && d.log[n] == other.log[n] {
		n++
	}
	return n
}

func (d disk) isBehind(other disk) bool {
	return d.lastTerm() < other.lastTerm() || d.lastTerm() == other.lastTerm() && len(d.log) < len(other.log)
}

func (d disk) find(member int) (listing, bool) {
	at := slices.IndexFunc(d.list, func(l listing) bool { return l.id == member })
	if at < 0 {
		return listing{}, false
	}
	return d.list[at], true
}

func (d disk) voters() []listing {
	return slices.DeleteFunc(slices.Clone(d.list), func(l listing) bool { return l.learner })
}

// hears tells that a member gets the messages of another one. It refuses those of a member that it knows to be removed.
func (w *world) hears(i, from int) bool {
	h := &w.hosts[i]
	sender := &w.hosts[from]
	if !h.running || h.expired || sender.expired || h.cluster != sender.cluster || i != from && (h.isCut() || sender.isCut()) {
		return false
	}
	_, isListed := sender.find(h.member)
	_, knowsSender := h.find(sender.member)
	return isListed && (knowsSender || sender.member >= firstAddedID)
}

// isCut takes a member that is listed at a wrong URL for one without links.
func (h *host) isCut() bool { return h.cut || isListedAtLoopback(*h) }

func isListedAtLoopback(h host) bool { return h.dispute == listedAtLoopback }

// firstAddedID is above the IDs of all members with which a cluster begins.
const firstAddedID = 1000

func (w *world) canLead(i int) bool {
	h := w.hosts[i]
	own, _ := h.find(h.member)
	follows := h.diverged && slices.ContainsFunc(w.hosts, func(o host) bool { return o.running && o.cluster == h.cluster && !o.diverged })
	if !h.running || own.learner || follows {
		return false
	}
	balance := 0
	for _, l := range h.list {
		switch voter := &w.hosts[l.host]; {
		case l.learner:
		case w.hears(l.host, i) && (voter.diverged || !h.isBehind(voter.disk)):
			balance++
		default:
			balance--
		}
	}
	return balance > 0
}

// leaders has one for each cluster that can elect one. A member that serves stays ahead of new ones. Otherwise the worst wins.
func (w *world) leaders() (leaders []int) {
	for i, h := range w.hosts {
		if !w.canLead(i) {
			continue
		}
		at := slices.IndexFunc(leaders, func(l int) bool { return w.hears(i, l) })
		if at < 0 {
			leaders = append(leaders, i)
			continue
		}
		if rival := w.hosts[leaders[at]]; !rival.serving && (h.serving || h.isBehind(rival.disk)) {
			leaders[at] = i
		}
	}
	return leaders
}

// leaderOf is -1 if the member has none.
func (w *world) leaderOf(i int) int {
	for _, l := range w.leaders() {
		if w.hears(i, l) {
			return l
		}
	}
	return -1
}

// settle lets raft run. A leader overwrites whatever its followers have.
func (w *world) settle() {
	for _, l := range w.leaders() {
		leader := &w.hosts[l]
		if leader.lastTerm() == 1 {
			leader.log = append(slices.Clip(leader.log), entry{term: 2})
		}
		leader.commit = len(leader.log)
		for i := range w.hosts {
			if w.hears(i, l) {
				w.hosts[i].follow(leader.disk)
			}
		}
	}
	leaders := w.leaders()
	for i := range w.hosts {
		w.hosts[i].serving = slices.ContainsFunc(leaders, func(l int) bool { return w.hears(i, l) })
	}
}

func (h *host) follow(leader disk) {
	h.list = leader.list
	h.alarm = leader.alarm
	if !h.diverged {
		h.log = leader.log
		h.commit = leader.commit
	}
}

// isHealthy tells that all hosts which are meant to run serve the same data, as all members of one cluster.
func (w *world) isHealthy() bool {
	leaders := w.leaders()
	if len(leaders) != 1 {
		return false
	}
	leader := w.hosts[leaders[0]]
	for i, h := range w.hosts {
		isListed := slices.ContainsFunc(leader.list, func(l listing) bool { return l.host == i })
		isWanted := isListed || h.reach != gone && !h.fenced
		isSound := h.serving && h.writes() == leader.writes() && h.wrong == leader.wrong && !h.alarm && !h.volatile
		if isWanted && !isSound {
			return false
		}
	}
	return true
}
