package plan_test

import (
	"fmt"
	"slices"
	"strings"
)

// The cluster has committed the writes a, b and c. The snapshot has a and b. A zero is an entry that no client has sent.

type data string

const (
	current   data = "current"
	ahead     data = "ahead" // it also has d, and doesn't know whether that is committed
	behind    data = "behind"
	blank     data = "blank"
	none      data = "none"
	badWAL    data = "torn-wal"
	badDB     data = "torn-db"
	alarmed   data = "alarmed"
	parted    data = "parted"  // the same cluster, with x and z in place of b and c
	foreign   data = "foreign" // a cluster of its own from the snapshot, with a write
	forcedOut data = "forced"  // force-new-cluster has made it the only member, with a write
)

type process string

const (
	running process = "running"
	stopped process = "stopped"
	looping process = "looping"
)

type oddity string

const (
	isLearner    oddity = "learner"
	isUnstarted  oddity = "unstarted"
	isRemoved    oddity = "removed"
	isVolatile   oddity = "volatile"
	isUnreadable oddity = "unreadable"
	isGone       oddity = "gone"
)

// dispute is a way in which the member list, the settings and the files of a member disagree.
type dispute string

const (
	listedAtLoopback dispute = "listed at localhost"
	copiedSettings   dispute = "advertises the next host" // etcd ignores that once it has data
	forcesNewCluster dispute = "force-new-cluster on disk"
	// The other manifest names an empty data directory.
	runsUsualManifest dispute = "runs etcd.yaml beside a copy"
	runsManifestCopy  dispute = "runs a copy beside etcd.yaml"
)

// memberState is how a disaster has left one member.
type memberState struct {
	data    data
	process process
	oddity  oddity
}

// listMemberStates has those that can occur. No etcd keeps running on torn files, or as a removed member.
func listMemberStates() (states []memberState) {
	add := func(odd oddity, processes []process, kinds ...data) {
		for _, d := range kinds {
			for _, p := range processes {
				states = append(states, memberState{data: d, process: p, oddity: odd})
			}
		}
	}
	add("", []process{running, stopped}, current, ahead, behind, blank, alarmed, parted, foreign, forcedOut)
	add("", []process{looping, stopped}, none, badWAL, badDB)
	add(isLearner, []process{running, stopped}, current)
	add(isLearner, []process{stopped}, none)
	add(isUnstarted, []process{stopped}, none)
	add(isRemoved, []process{looping}, behind)
	add(isRemoved, []process{stopped}, none)
	add(isVolatile, []process{running}, current)
	add(isUnreadable, []process{stopped}, current)
	add(isGone, []process{stopped}, current)
	return states
}

// combination is a disaster.
type combination struct {
	members     []memberState
	hasSnapshot bool
	cut         []int // hosts without links
	obstacle    obstacle
	disputes    map[int]dispute // by the host
	// Only the advice for people is tried with these.
	isK3s, hasNoSpace bool
}

func (c combination) String() string {
	var states []string
	for _, m := range c.members {
		states = append(states, strings.TrimSpace(fmt.Sprint(m.data, " ", m.process, " ", m.oddity)))
	}
	return fmt.Sprintf("%s; snapshot %t, cut %v %s, %v, k3s %t, NOSPACE %t",
		strings.Join(states, ", "), c.hasSnapshot, c.cut, c.obstacle, c.disputes, c.isK3s, c.hasNoSpace)
}

// canOccur asks for a voter that has run, and for a host that the user can name.
func (c combination) canOccur() bool {
	hasOtherThan := func(odd ...oddity) bool {
		return slices.ContainsFunc(c.members, func(m memberState) bool { return !slices.Contains(odd, m.oddity) })
	}
	return hasOtherThan(isLearner, isUnstarted, isRemoved) && hasOtherThan(isGone)
}

// foundDisk makes the disk with which a member of a new cluster starts.
func foundDisk(cluster, host int, list []listing, restored string) disk {
	log := slices.Repeat([]entry{{term: 1}}, len(list))
	return disk{cluster: cluster, member: 10*cluster + host, restored: restored, list: list, log: log, commit: len(log)}
}

func (d disk) with(term int, writes string) disk {
	d.log = slices.Clip(d.log)
	for _, write := range []byte(writes) {
		d.log = append(d.log, entry{term: term, write: write})
	}
	d.commit = len(d.log)
	return d
}

func newDisk(kind data, i int, list []listing) disk {
	empty := foundDisk(1, i, list, "")
	d := empty.with(2, "\x00a\x00bc")
	switch kind {
	case ahead:
		d = d.with(2, "d")
		d.commit--
	case behind:
		d = empty.with(2, "\x00a\x00")
	case blank:
		d = empty
	case none:
		d = disk{}
	case badWAL:
		d.damage = tornWAL
	case badDB:
		d.damage = tornDatabase
	case alarmed:
		d.wrong = true
	case parted:
		d = empty.with(2, "\x00a\x00xz")
	case foreign:
		d = foundDisk(2+i, i, []listing{{id: 10*(2+i) + i, host: i}}, "ab").with(2, "\x00"+string(rune('Q'+i)))
	case forcedOut:
		d = d.with(3, "\x00"+string(rune('F'+i)))
		d.list = []listing{{id: d.member, host: i}}
	}
	return d
}

func (c combination) build() *world {
	var list []listing
	for i, m := range c.members {
		if m.oddity != isRemoved {
			list = append(list, listing{id: 10 + i, host: i, learner: m.oddity == isLearner, unstarted: m.oddity == isUnstarted})
		}
	}
	hasAlarm := slices.ContainsFunc(c.members, func(m memberState) bool { return m.data == alarmed })

	w := &world{isK3s: c.isK3s, hasNoSpace: c.hasNoSpace}
	for i, m := range c.members {
		h := m.build(i, list)
		h.alarm = hasAlarm && h.cluster == 1 && h.committed() == "abc"
		h.cut = slices.Contains(c.cut, i)
		h.block(c.obstacle)
		if h.exists() && h.reach == readable && len(h.list) > 1 {
			h.dispute = c.disputes[i]
		}
		w.hosts = append(w.hosts, h)
	}
	if c.hasSnapshot {
		w.snapshot = foundDisk(1, 0, list, "").with(2, "\x00a\x00b")
	}
	w.meet()
	return w
}

func (m memberState) build(i int, list []listing) host {
	h := host{disk: newDisk(m.data, i, list), running: m.process == running, looping: m.process == looping}
	switch m.oddity {
	case isVolatile:
		h.volatile = true
	case isUnreadable:
		h.reach = unreadable
	case isGone:
		h.reach = gone
	case isRemoved:
		if h.exists() { // it has not learned of its removal
			h.commit--
			h.log = h.log[:h.commit]
			h.list = append(slices.Clip(list), listing{id: h.member, host: i})
		}
	}
	return h
}

// meet is the first settle. A member whose committed log the leader lacks keeps it, as etcd does.
func (w *world) meet() {
	for _, l := range w.leaders() {
		for i := range w.hosts {
			h := &w.hosts[i]
			h.diverged = h.diverged || w.hears(i, l) && h.shared(w.hosts[l].disk) < h.commit
		}
	}
	w.settle()
}

// age is what happens before anybody types a command. A removed member hears so and ends, and uncommitted entries no longer
// count once their cluster has gone on without them.
func (w *world) age() {
	for _, l := range w.leaders() {
		leader := w.hosts[l]
		for i := range w.hosts {
			h := &w.hosts[i]
			if h.cluster != leader.cluster {
				continue
			}
			h.log = h.log[:max(h.commit, h.shared(leader.disk))]
			_, isListed := leader.find(h.member)
			h.running = h.running && (isListed || h.serving || h.volatile || h.isCut() || leader.isCut())
		}
	}
}
