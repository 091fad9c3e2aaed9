package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/kube"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
)

// killable is an operation that is killed.
type killable struct {
	members, spares int
	servers         int                       // API servers of Kubernetes
	up              []string                  // more arguments for the lab
	lanes           int                       // how many labs share its records; 0 is one
	to              []string                  // the members afterwards; nil when they stay the same
	prepare         func(b *raised)           // before the first time
	args            func(b *raised) []string  // the command
	newCluster      bool                      // it makes another cluster
	loses           bool                      // with the data of the time of prepare
	thorough        bool                      // only ETCDRILL_DRILLS=all kills it
	also            func(b *raised, w string) // what has to hold each time
}

// The operations that write down what they do.
var killables = map[string]killable{
	"replace": {members: 3, spares: 1, to: []string{"m4", "m2", "m3"}, args: func(b *raised) []string {
		return []string{"member", "replace", "--member", b.here[0], "--with", b.there[0]}
	}},
	"switch": {members: 3, spares: 3, lanes: 4, to: []string{"m4", "m5", "m6"}, args: func(b *raised) []string {
		return []string{"switch", "--no-backup", "--to", strings.Join(b.there, ",")}
	}},
	"switch under API servers": {members: 2, spares: 2, servers: 2, lanes: 3, to: []string{"m3", "m4"}, also: serversRunOn, args: func(b *raised) []string {
		return []string{"switch", "--no-backup", "--to", strings.Join(b.there, ",")}
	}},
	"switch by snapshot": {members: 2, spares: 2, lanes: 2, to: []string{"m3", "m4"}, newCluster: true, args: func(b *raised) []string {
		return []string{"switch", "--no-backup", "--method", "snapshot", "--to", strings.Join(b.there, ",")}
	}},
	"restore": {members: 3, lanes: 2, newCluster: true, loses: true,
		prepare: func(b *raised) { b.must("do", "snapshot", "--member", "m1", "--file", "saved/first.db") },
		args: func(*raised) []string {
			return []string{"restore", "--from", "m1", "--file", "saved/first.db", "--force", "--no-backup"}
		}},
	"backup restore": {members: 3, newCluster: true, loses: true,
		prepare: func(b *raised) { b.must("backup", "save", "--label", "first", "--no-boot") },
		args:    func(*raised) []string { return []string{"backup", "restore", "first", "--force", "--no-backup"} }},
	"upgrade": {members: 3, prepare: twoBuilds, also: oneBuild, args: func(b *raised) []string {
		return []string{"upgrade", "--to", b.builds[1]}
	}},
	"update-peer-urls": {members: 3, thorough: true, args: mislist, also: checkListed},
}

// An operation is killed with SIGKILL after each record of its journal, and then
// resumed, and in a second pass rolled back, by another process, which is killed as
// well every third time. Each time the
// members are those of the end, or of the beginning, with all the data that was
// promised, as one cluster, and nothing is left of what was begun.
//
//test:needs kills
func TestKilledOperations(t *testing.T) {
	kills(t, 1, nil, func(t *testing.T, b *raised) {
		way, other := "rollback", "resume"
		b.each(func(n int) {
			b.kill(n, way)
			if b.growth == 1 {
				b.kill(n, other)
			} else {
				way, other = other, way
			}
		})
	})
}

// A host dies together with the command that works on it, after each record, or each
// fourth with ETCDRILL_KILLED_HOSTS=4. So it is missing when the operation is resumed, and
// comes back later.
//
//test:needs kills
func TestKilledHosts(t *testing.T) {
	every, _ := strconv.Atoi(os.Getenv("ETCDRILL_KILLED_HOSTS"))
	kills(t, max(1, every), []string{"replace", "switch by snapshot", "restore"}, func(t *testing.T, b *raised) {
		b.each(b.killWithHost)
	})
}

// kills runs a test for each operation, on this machine or, with ETCDRILL_MUST=docker,
// in containers. With ETCDRILL_DRILLS=cover it is for a few records: the first, third,
// seventh, fifteenth and so on, and an operation that was killed there is resumed and
// rolled back by turns. Then it is also only for the operations in few, unless that is nil.
func kills(t *testing.T, every int, few []string, test func(t *testing.T, b *raised)) {
	which := os.Getenv("ETCDRILL_DRILLS")
	if which != "all" && which != "cover" {
		t.Skip("make test-kills runs it; it takes minutes")
	}
	on := here
	if testenv.Requires("docker") {
		on = func(t *testing.T) *backend { return elsewhere(t, "docker") }
	} else {
		t.Parallel() // or processors idle while the last labs of the other test end
	}
	for name, op := range killables {
		movesData := strings.HasPrefix(name, "switch") || strings.HasPrefix(name, "restore")
		if testenv.Requires("docker") && !movesData {
			continue
		}
		if which == "cover" {
			if op.thorough || few != nil && !slices.Contains(few, name) {
				continue
			}
			op.lanes = 1
		}
		for lane := range max(1, op.lanes) {
			t.Run(fmt.Sprintf("%s %d", name, lane+1), func(t *testing.T) {
				if why := provision.WhyMissing(provision.FindCommands("", lab.ProgramAPIServer)); op.servers > 0 && why != "" {
					if which == "all" {
						t.Fatal(why)
					}
					t.Skip(why)
				}
				t.Parallel()
				backend, id := on(t), "killed"
				if backend.driver == "docker" { // its labs have no home of their own
					id = ownName(fmt.Sprintf("killed-%s-%d", strings.ReplaceAll(name, " ", "-"), lane+1))
				}
				b := raise(t, backend, id, op)
				b.first, b.step, b.growth = every*(lane+1), every*max(1, op.lanes), 1
				if which == "cover" {
					b.first, b.step, b.growth = 1, 2, 2
				}
				test(t, b)
				b.leaves()
			})
		}
	}
}

// each calls do with the numbers of records that are this lab's.
func (b *raised) each(do func(n int)) {
	for n, step := b.first, b.step; !b.over; n, step = n+step, step*b.growth {
		do(n)
	}
}

// begin runs the operation until it has written n records.
func (b *raised) begin(n int) {
	b.t.Helper()
	if b.loses {
		b.must("do", "put", "--key", "later", "--value", fmt.Sprint("written before the one killed after ", n))
		_, b.now = b.look()
	}
	args, before := b.args(b), countRecords(b.home())
	out, code := b.killed(n, args...)
	b.over = countRecords(b.home())-before <= n && b.last().Over
	if code != -1 && (code != exit.Pass || n == b.first) { // it may end before it is killed
		b.t.Fatalf("%q was to die after %d records: exit %d\n%s", args, n, code, out)
	}
	if open, err := operation.Unfinished(b.cluster); err != nil || open != nil && open.Back {
		b.t.Fatalf("%q was to die going forward: %v, %v: %s\n%s", args, err, open, open.Reason, out)
	}
}

// last is the operation as its journal tells.
func (b *raised) last() operation.State {
	b.t.Helper()
	all, err := operation.List(b.cluster)
	if err != nil || len(all) == 0 {
		b.t.Fatalf("operations: %d, %v", len(all), err)
	}
	return all[len(all)-1]
}

// kill kills the operation after n records, and ends it one way or the other.
func (b *raised) kill(n int, way string) {
	b.t.Helper()
	if b.over {
		return
	}
	b.begin(n)
	if !b.last().Over {
		if n%3 == 0 { // the command that continues it is killed, too
			b.killed(2, way)
		}
		out, code := b.command(way)
		if code == exit.Usage && strings.Contains(out, "--lose-writes") { // members of the new cluster run
			out, code = b.command(way, "--lose-writes")
		}
		if code != exit.Pass && strings.Contains(out, "can't be rolled back past step") {
			out, code = b.command("resume") // the new cluster serves: there is only the way forward
		}
		if code != exit.Pass && !b.last().Over {
			b.t.Fatalf("killed after %d records: %s: exit %d\n%s", n, way, code, out)
		}
	}
	b.stands(fmt.Sprintf("killed after %d records, then %s", n, way))
}

// killWithHost kills the operation after n records, and everything on one host,
// another host each time. The command that continues the operation must name the
// error or do without the host. When the host is back, the operation ends.
func (b *raised) killWithHost(n int) {
	b.t.Helper()
	b.begin(n)
	if b.last().Over {
		b.stands(fmt.Sprintf("killed after %d records", n))
		return
	}
	var running []*lab.Node
	for _, m := range b.cluster.Nodes {
		if b.runs(m) {
			running = append(running, m)
		}
	}
	when := fmt.Sprintf("killed after %d records, when no host ran anything", n)
	var dead *lab.Node
	if len(running) > 0 {
		dead = running[n%len(running)]
		die := func(ctx context.Context) error { return dead.Etcd.Signal(ctx, "KILL") }
		if b.hasPower() {
			die = dead.Power.PowerOff
		}
		if err := die(b.t.Context()); err != nil {
			b.t.Fatal(err)
		}
		when = fmt.Sprintf("killed after %d records, with %s", n, dead.Name)
	}
	said, code := b.command("resume")
	when += fmt.Sprintf(", then resume: exit %d", code)
	if code != exit.Pass && code != exit.Fail && code != exit.Trouble { // an error is that a host could not be worked on
		b.t.Fatalf("%s\n%s", when, said)
	}
	b.without = ""
	if state := b.last(); dead != nil && state.Over && !state.Back && !slices.Contains(b.there, dead.Name) {
		b.without = dead.Name
	}
	back := func() {
		if dead == nil {
			return
		}
		b.powerOn(dead)
		// What starts with the host is what has a configuration.
		if !b.runs(dead) {
			if _, err := settings.Read(b.t.Context(), dead); err == nil {
				b.must("do", "start", "--member", dead.Name)
			}
		}
	}
	if state := b.last(); !state.Over || !state.Back {
		if !state.Over {
			back()
		}
		for try := 0; !b.last().Over; try++ {
			if try == 3 {
				b.t.Fatalf("%s; the host is back, and resume: exit %d\n%s", when, code, said)
			}
			if said, code = b.command("resume"); code != exit.Pass {
				b.t.Logf("%s; the host is back, and resume: exit %d\n%s", when, code, said)
			}
		}
	}
	if dead != nil && slices.Contains(b.members(b.last()), dead.Name) {
		back()
	}
	if dead != nil {
		b.powerOn(dead)
	}
	b.stands(when)
}

// members are the members after the operation.
func (b *raised) members(s operation.State) []string {
	if s.Back {
		return b.here
	}
	return b.there
}

// stands wants what the operation promises for the way it took: these members
// and no other, their data, one cluster, and no process elsewhere.
func (b *raised) stands(when string) {
	b.t.Helper()
	state := b.last()
	if !state.Over {
		b.t.Fatalf("%s: %s", when, state)
	}
	when += ": " + state.Where()
	if !state.Back {
		b.here, b.there = b.there, b.here
		b.builds[0], b.builds[1] = b.builds[1], b.builds[0]
		b.now = b.saved
	}
	for _, m := range b.cluster.Nodes {
		if !slices.Contains(b.here, m.Name) && b.runs(m) {
			b.t.Errorf("%s: %s runs, and is no member", when, m.Name)
		}
	}
	id, keys := b.look()
	if newCluster := b.newCluster && !state.Back; (id != b.clusterID) != newCluster {
		b.t.Errorf("%s: cluster %s became %s, another one: want %v", when, b.clusterID, id, newCluster)
	}
	if keys != b.now {
		b.t.Errorf("%s: %s, want %s", when, keys, b.now)
	}
	b.clusterID, b.now = id, keys
	if b.also != nil {
		b.also(b, when)
	}
	if left := b.find("restore-*"); slices.ContainsFunc(left, func(f string) bool { return filepath.Ext(f) != ".ndjson" }) {
		b.t.Errorf("%s: left %q", when, left)
	}
	b.t.Logf("%s: %q are the members, with all the data", when, b.here)
}

// leaves wants nothing left on the hosts after the end.
func (b *raised) leaves() {
	b.must("operations", "--discard", "--yes")
	for _, name := range []string{"before-*", "left-*", "undone-*", "back-*"} {
		if left := b.find(name); len(left) > 0 {
			b.t.Errorf("left after all was discarded: %q", left)
		}
	}
	b.must("gc")
	b.must("down", b.id)
	if b.driver == "docker" {
		if left := inEngine(b.t, b.id); len(left) > 0 {
			b.t.Errorf("left in the engine: %q", left)
		}
	} else if left := labelled(b.t, b.home()); len(left) > 0 {
		b.t.Errorf("processes left: %q", left)
	}
}

// serversRunOn wants that each API server is ready, and the process that it was at first,
// unless its host had no power.
func serversRunOn(b *raised, when string) {
	ctx, cancel := context.WithTimeout(b.t.Context(), time.Minute)
	defer cancel()
	for _, p := range kube.Servers(b.cluster) {
		if p.Node.Name == b.without {
			continue // its disk is to be wiped
		}
		if err := lab.Until(ctx, p.String()+" to be ready", func(ctx context.Context) error {
			// An API server that finds no etcd after its start ends, and a kubelet would start it again.
			if b.starts[p.String()] > 0 {
				b.start(p)
			}
			return kube.WaitReady(ctx, p)
		}); err != nil {
			b.t.Errorf("%s: %v", when, err)
		}
		log, err := p.Log(ctx, 16<<20)
		starts, want := bytes.Count(log, []byte("] Version: v")), 1+b.starts[p.String()]
		if err != nil || starts < 1 || starts > want {
			b.t.Errorf("%s: %s was started %d times, want 1 to %d, %v", when, p, starts, want, err)
		}
	}
}

// twoBuilds makes two builds of one release, told apart by their last bytes.
func twoBuilds(b *raised) {
	first := b.cluster.Nodes[0]
	data, err := lab.ReadFile(b.t.Context(), first.Host, path.Join(first.Etcd.Bin, "etcd"))
	if err != nil {
		b.t.Fatal(err)
	}
	for i, build := range [][]byte{data, append(slices.Clone(data), "another build"...)} {
		b.builds[i] = filepath.Join(b.dir, fmt.Sprint("build-", i))
		for _, tool := range []string{"etcd", "etcdctl", "etcdutl"} {
			file := filepath.Join(b.builds[i], tool)
			if err := errors.Join(os.MkdirAll(b.builds[i], 0o700), testenv.WriteProgram(file, build, 0o700)); err != nil {
				b.t.Fatal(err)
			}
		}
	}
}

// oneBuild wants the same build on all hosts, and no file of the other.
func oneBuild(b *raised, when string) {
	want, err := os.Stat(filepath.Join(b.builds[0], "etcd"))
	if err != nil {
		b.t.Fatal(err)
	}
	for _, m := range b.cluster.Nodes {
		said, err := m.Host.Run(b.t.Context(), lab.Cmd{Argv: []string{"find", m.Etcd.Bin, "-type", "f", "-printf", "%f %s\n"}})
		files := strings.Split(strings.TrimSpace(string(said.Stdout)), "\n")
		if err != nil || !slices.Contains(files, fmt.Sprint("etcd ", want.Size())) || len(files) != 3 {
			b.t.Errorf("%s: %s has %q, %v; want 3 files, and etcd of %d bytes", when, m.Name, files, err, want.Size())
		}
	}
}
