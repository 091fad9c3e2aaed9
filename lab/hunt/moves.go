package hunt

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// move is a few steps that belong together. It may be made if can says so.
type move struct {
	weight int
	can    func(d *draft) bool
	do     func(d *draft)
}

var moves = []move{
	{8, nil, (*draft).hit},
	{3, func(d *draft) bool { return d.away == "" && len(d.voters) > 2 }, (*draft).hitForLong},
	{2, func(d *draft) bool { return d.away == "" && len(d.voters) > 1 }, (*draft).hitOften},
	{1, func(d *draft) bool { return d.away == "" && len(d.voters) > 1 }, (*draft).slowLinks},
	{2, func(d *draft) bool { return d.away == "" && len(d.voters) > 2 && d.target.SlowDisks }, (*draft).slowDisk},
	{5, nil, (*draft).write},
	{6, func(d *draft) bool { return d.away == "" && !d.load }, (*draft).watch},
	{3, nil, (*draft).compact},
	{2, func(d *draft) bool { return d.away == "" && len(d.voters) > 2 }, (*draft).crashAfterCompaction},
	{3, nil, (*draft).readCompacted},
	{6, nil, (*draft).defragment},
	{3, func(d *draft) bool { return d.away == "" && d.target.PowerCuts }, (*draft).cutDefragmentation},
	{1, nil, (*draft).saveSnapshot},
	{2, nil, (*draft).grantLease},
	{1, nil, (*draft).addUser},
	{2, func(d *draft) bool { return len(d.up()) > 1 }, (*draft).moveLeader},
	{2, func(d *draft) bool { return d.away == "" }, (*draft).restart},
	{2, func(d *draft) bool { return d.away == "" && !d.upgraded && d.target.UpgradeTo != "" }, (*draft).upgrade},
	{5, func(d *draft) bool { return d.away == "" && d.learner == "" && len(d.spares) > 0 }, (*draft).addMember},
	{1, func(d *draft) bool { return d.away == "" && d.learner != "" }, (*draft).promote},
	{2, func(d *draft) bool { return len(d.voters) > 1 && len(d.up()) > lab.Quorum(len(d.voters)-1) }, (*draft).removeMember},
	{2, func(d *draft) bool { return d.away == "" && len(d.voters) > 2 }, (*draft).loseDisk},
	{2, func(d *draft) bool { return d.away == "" && d.learner == "" && len(d.voters) > 1 && !d.load }, (*draft).startAgainFromOne},
	{1, func(d *draft) bool { return d.away == "" && d.learner == "" && !d.restored }, (*draft).restore},
}

// movesBetweenRequests leave keys, leases and users as they are.
var movesBetweenRequests = []move{
	{5, nil, (*draft).hit},
	{3, func(d *draft) bool { return d.away == "" && len(d.voters) > 2 }, (*draft).hitForLong},
	{2, nil, (*draft).defragment},
	{1, func(d *draft) bool { return len(d.up()) > 1 }, (*draft).moveLeader},
	{5, func(d *draft) bool { return d.away == "" && d.learner == "" && len(d.spares) > 0 }, (*draft).addMember},
	{1, func(d *draft) bool { return d.away == "" && d.learner != "" }, (*draft).promote},
}

// chooseFault chooses what happens to members for some time.
func (d *draft) chooseFault() string {
	if len(d.voters) == 1 {
		return pick(d.r, "crash", d.chooseCrash(), "stop", "pause")
	}
	return pick(d.r, "crash", d.chooseCrash(), "stop", "pause", "cut")
}

func (d *draft) chooseCrash() string {
	if d.target.PowerCuts && !isOneIn(d.r, 3) {
		return "power-off"
	}
	return "crash"
}

// isolateLeader keeps the leader away until there is another one.
func (d *draft) isolateLeader() {
	d.add("break", pick(d.r, "cut", "pause"), "member", "leader", "for", "900ms", "as", d.number("fault"))
	d.unsure = true
}

// relieve lets a follower fall behind, and brings it back just when the leader is gone.
func (d *draft) relieve() {
	behind := d.number("fault")
	gone := d.number("fault")
	d.add("break", pick(d.r, "cut", "pause"), "member", "follower", "as", behind)
	d.add("do", "wait", "for", "300ms")
	d.add("break", pick(d.r, "pause", d.chooseCrash()), "member", "leader", "as", gone)
	d.add("heal", behind)
	d.add("do", "wait", "for", "800ms")
	d.add("heal", gone)
	d.unsure = true
}

func (d *draft) hitAll() { d.crashSoon("all") }

// cutDefragmentation cuts the power while a member writes its new database.
func (d *draft) cutDefragmentation() {
	d.write()
	m := pick(d.r, d.voters...)
	fault := d.number("fault")
	d.add("break", "power-off", "member", m, "when", newFile("logs", "defragmenting"), "as", fault)
	d.add("do", "defrag", "member", m, "may-fail", true)
	d.add("heal", fault)
	d.unsure = true
}

// cutSnapshotTransfer cuts the power of a member that gets the leader's database, because it has missed too much.
func (d *draft) cutSnapshotTransfer() {
	m := pick(d.r, d.voters...)
	behind := d.number("fault")
	fault := d.number("fault")
	d.add("break", "cut", "member", m, "mode", "reject", "as", behind)
	d.unsure = true
	d.serve()
	d.add("do", "wait", "for", "3s")
	d.add("break", "power-off", "member", m, "as", fault,
		"when", newFile("logs", pick(d.r, "receiving database snapshot", "saved database snapshot", "applying snapshot", "applied snapshot")))
	d.add("heal", behind)
	d.add("heal", fault)
	d.unsure = true
}

// hit breaks some members for a short time.
func (d *draft) hit() {
	who := pick(d.r, d.up()...)
	if d.away == "" && isOneIn(d.r, 2) {
		who = pick(d.r, "leader", "leader", "majority", "all")
	}
	fault := d.chooseFault()
	if fault == "cut" && who == "all" {
		who = "leader"
	}
	d.add("break", fault, "member", who, "for", pick(d.r, "50ms", "200ms", "500ms", "1s", "2s"), "as", d.number("fault"))
	d.unsure = true
}

// hitForLong breaks a member. The next moves are made without it.
func (d *draft) hitForLong() {
	d.away, d.fault, d.unsure = pick(d.r, d.voters...), d.number("fault"), true
	d.add("break", d.chooseFault(), "member", d.away, "as", d.fault)
}

// hitOften breaks one member after the other.
func (d *draft) hitOften() {
	step := newFile("break", d.chooseFault(), "member", pick(d.r, "random", "leader"), "for", pick(d.r, "50ms", "200ms", "500ms"), "as", d.number("fault"))
	d.steps = append(d.steps, withSteps(newFile("repeat", pick(d.r, 2, 3, 5)), "steps", []file{step}))
	d.unsure = true
}

func (d *draft) slowLinks() {
	d.add("break", "slow", "member", pick(d.r, d.voters...), "delay", pick(d.r, "20ms", "100ms", "300ms"), "for", pick(d.r, "1s", "3s"), "as", d.number("fault"))
	d.unsure = true
}

// slowDisk delays what a member stores. The next moves are made meanwhile.
func (d *draft) slowDisk() {
	d.away, d.fault, d.unsure = pick(d.r, d.voters...), d.number("fault"), true
	d.add("break", "slow-disk", "member", d.away, "file", pick(d.r, "wal", "db", "db"), "call", pick(d.r, "sync", "write"), "delay", pick(d.r, "5ms", "20ms", "100ms"), "as", d.fault)
}

// write writes many keys, and may delete them.
func (d *draft) write() {
	d.serve()
	d.written = true
	keys := d.number("keys") + "/"
	d.add("do", "seed", "count", pick(d.r, 30, 100, 300, 1000), "size", pick(d.r, "16B", "64B", "1KiB"), "prefix", keys)
	if isOneIn(d.r, 3) {
		d.add("do", "delete", "key", keys, "prefix", true)
	}
}

// watch opens watches of all that write writes. judgeWatches looks at what they got. Clients have watches
// of their own, and what they write can't be told from what is missing once it is compacted.
func (d *draft) watch() {
	d.serve()
	name := d.number("watch")
	from, future := pick(d.r, 0, 1, 2), !d.written && isOneIn(d.r, 2)
	if future {
		from = 10
	}
	d.add("do", "watch", "name", name, "key", "keys", "prefix", true, "from-revision", from, "copies", pick(d.r, 1, 1, 1, 100), "progress", isOneIn(d.r, 4))
	d.watches = append(d.watches, name)
	if future { // each write has a revision of its own
		d.written = true
		d.add("do", "seed", "count", 30, "size", "16B", "single", true, "prefix", d.number("keys")+"/")
	}
}

// judgeWatches compares what watches got with what was written. It comes before steps that end the
// history of the cluster, or the members that serve the watches.
func (d *draft) judgeWatches() {
	if len(d.watches) == 0 {
		return
	}
	d.heal()
	d.serve()
	for _, name := range d.watches {
		d.add("check", "watch", "name", name, "complete-or-ended", true)
	}
	d.watches = nil
}

func (d *draft) compact() {
	if !d.load && !d.written {
		d.write() // an empty store can't be compacted twice
	}
	d.serve()
	d.add("do", "compact", "physical", isOneIn(d.r, 2))
	if isOneIn(d.r, 3) {
		d.crashSoon(pick(d.r, d.up()...))
	}
}

// crashAfterCompaction kills a member when it has removed old revisions, and may not have stored that.
func (d *draft) crashAfterCompaction() {
	if !d.load && !d.written || isOneIn(d.r, 2) {
		d.write()
	}
	d.serve()
	fault := d.number("fault")
	d.add("break", "crash", "member", "follower", "when", newFile("logs", "finished scheduled compaction"), "as", fault)
	d.add("do", "compact")
	d.add("heal", fault)
	d.unsure = true
}

// readCompacted writes in a transaction that must be refused as a whole, because it also reads a revision
// that is gone.
func (d *draft) readCompacted() {
	d.write()
	d.add("do", "compact")
	d.add("do", "txn", "key", d.number("refused"), "then", "written", "read", "color", "read-revision", 1, "through", pick(d.r, d.up()...), "refused", "has been compacted")
}

func (d *draft) defragment() {
	if d.kinds == nil && isOneIn(d.r, 2) {
		d.write()
	}
	d.serve()
	m := pick(d.r, d.up()...)
	d.add("do", "defrag", "member", m)
	if isOneIn(d.r, 2) {
		d.crashSoon(m)
	}
}

// crashSoon kills a member that has just done something.
func (d *draft) crashSoon(m string) {
	d.add("break", d.chooseCrash(), "member", m, "for", "50ms", "as", d.number("fault"))
	d.unsure = true
}

// saveSnapshot saves from the leader: another member may be behind, and that is no bug.
func (d *draft) saveSnapshot() {
	d.serve()
	d.add("do", "snapshot", "member", "leader", "file", d.number("saved")+".db")
}

func (d *draft) grantLease() {
	d.serve()
	name := d.number("lease")
	d.add("do", "lease", "name", name, "ttl", pick(d.r, "3s", "5s", "60s"), "key", name, "value", "short")
}

func (d *draft) addUser() {
	d.serve()
	user, role := d.number("user"), d.number("role")
	for _, args := range [][]any{{"user", "add", user, "--no-password"}, {"role", "add", role}, {"user", "grant-role", user, role}} {
		d.add("do", "etcdctl", "args", args)
	}
}

func (d *draft) moveLeader() {
	d.serve()
	d.add("do", "move-leader", "to", pick(d.r, d.up()...))
}

func (d *draft) restart() {
	d.add("do", "restart", "member", strings.Join(d.voters, ", "), "rolling", isOneIn(d.r, 4), "within", "60s")
	d.unsure = true
}

func (d *draft) upgrade() {
	d.serve()
	d.add("do", "upgrade", "to", d.target.UpgradeTo, "within", "2m")
	d.upgraded, d.unsure = true, true
}

// addMember adds a learner. Something may happen to it, or to the leader that sends it a snapshot.
func (d *draft) addMember() {
	d.serve()
	i := d.r.IntN(len(d.spares))
	d.learner = d.spares[i]
	d.spares = slices.Delete(slices.Clone(d.spares), i, i+1)
	d.add("do", "member-add", "member", d.learner)
	if isOneIn(d.r, 3) {
		d.crashSoon(pick(d.r, d.learner, "leader"))
	}
	if !isOneIn(d.r, 4) {
		d.promote()
	}
}

func (d *draft) promote() {
	d.serve()
	d.add("do", "member-promote", "member", d.learner)
	d.voters, d.learner = append(slices.Clone(d.voters), d.learner), ""
}

func (d *draft) removeMember() {
	d.judgeWatches()
	d.serve()
	d.remove(pick(d.r, d.up()...))
}

func (d *draft) remove(m string) {
	d.add("do", "member-remove", "member", m)
	d.add("check", "process", "member", m, "running", false, "within", "20s")
	d.drop(m)
}

// drop makes a member a spare node.
func (d *draft) drop(m string) {
	d.voters = slices.DeleteFunc(slices.Clone(d.voters), func(v string) bool { return v == m })
	d.spares = append(slices.Clone(d.spares), m)
	d.unsure = true
}

// loseDisk wipes a member for good, and removes it.
func (d *draft) loseDisk() {
	d.judgeWatches()
	m, fault := pick(d.r, d.voters...), d.number("fault")
	d.serve()
	d.add("break", "wipe", "member", m, "permanent", true, "as", fault)
	d.unsure = true
	d.serve()
	d.add("do", "member-remove", "member", m)
	d.add("heal", fault)
	d.drop(m)
}

// startAgainFromOne makes one member a cluster of its own, and adds another one. It needs a cluster
// without clients, because the latest writes may be lost then.
func (d *draft) startAgainFromOne() {
	d.judgeWatches()
	d.serve()
	i := d.r.IntN(len(d.voters))
	one, others := d.voters[i], slices.Delete(slices.Clone(d.voters), i, i+1)
	d.add("do", "stop", "member", strings.Join(others, ", "))
	d.add("do", "force-new-cluster", "member", one)
	d.voters, d.spares = []string{one}, append(others, d.spares...)
	d.learner = d.spares[0]
	d.spares = d.spares[1:]
	d.add("do", "member-add", "member", d.learner)
	d.promote()
}

// restore puts the cluster back to a snapshot of some moments ago.
func (d *draft) restore() {
	d.judgeWatches()
	d.serve()
	from, saved := pick(d.r, d.voters...), fmt.Sprint(d.number("saved"), ".db")
	if len(d.voters) > 1 {
		d.add("do", "move-leader", "to", from)
	}
	d.add("do", "snapshot", "member", from, "file", saved)
	hosts := make([]any, len(d.voters)) // else nodes that were members before are members again
	for i, m := range d.voters {
		hosts[i] = m
	}
	d.add("do", "restore", "from", from, "file", saved, "hosts", hosts, "force", true, "within", "90s")
	d.restored, d.unsure = true, true
}
