package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/shlex"

	"github.com/etcdrill/etcdrill/drivers/local"
	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// operator uses etcdrill as people do on their own cluster: with --inventory or --lab, and without variables.
type operator struct {
	*backend
	t      *testing.T
	target []string
}

func newOperator(t *testing.T, target ...string) *operator {
	return &operator{backend: built(t, "", ""), t: t, target: target}
}

// raw runs a command as it is, and wants an exit code and a text. Line breaks in the output don't count.
func (o *operator) raw(code int, says string, args ...string) string {
	o.t.Helper()
	return o.expect(o.t, code, says, args...)
}

// run is raw for a command on the cluster.
func (o *operator) run(code int, says string, args ...string) string {
	o.t.Helper()
	return o.raw(code, says, slices.Concat(args, o.target)...)
}

var confirming = regexp.MustCompile(`(?m)^  etcdrill (.* --confirm \w+)$`)

// plan runs a change without a code, and returns the commands that it offers.
func (o *operator) plan(says string, args ...string) (commands [][]string) {
	o.t.Helper()
	out := o.run(exit.Usage, says, args...)
	for _, m := range confirming.FindAllStringSubmatch(out, -1) {
		words, _ := shlex.Split(m[1])
		commands = append(commands, words)
	}
	if len(commands) == 0 {
		o.t.Fatalf("%q offers no command:\n%s", args, out)
	}
	return commands
}

// change confirms the first plan of a command.
func (o *operator) change(planSays string, args ...string) string {
	o.t.Helper()
	return o.raw(0, "", o.plan(planSays, args...)[0]...)
}

// recoverKilled kills recover after some records of its operation, and repeats the very same command.
func (o *operator) recoverKilled(planSays string, records int, args ...string) string {
	o.t.Helper()
	confirmed := o.plan(planSays, append([]string{"recover"}, args...)...)[0]
	o.expectKilled(o.t, records, confirmed...)
	return o.raw(0, "Recovered", confirmed...)
}

// sickLab is a local lab with 120 keys, which a test then breaks.
func sickLab(t *testing.T, flags ...string) *operator {
	testenv.SkipIfQuick(t)
	t.Parallel()
	o := newOperator(t, "--lab", "sick")
	t.Cleanup(func() { removeLabs(t, o.home()) })
	o.raw(0, "", append([]string{"up", "sick"}, flags...)...)
	o.fill(1, 70)
	o.on("m1,m2", "cp data/member/snap/db old.db")
	o.fill(71, 120)
	return o
}

func (o *operator) fill(from, to int) {
	o.t.Helper()
	c, err := local.New(local.Options{Root: o.home()}).Open(o.t.Context(), "sick")
	if err != nil {
		o.t.Fatal(err)
	}
	cli := labtest.Connect(o.t, c)
	for i := from; i <= to; i++ {
		_, err := cli.Put(o.t.Context(), fmt.Sprint("shop/", i), fmt.Sprintf("item-%d-%0200d", i, 0))
		failOn(o.t, err)
	}
	o.run(0, "", "check", "members", "--equal", "hash", "--within", "30s")
}

func (o *operator) on(members, script string) (out string) {
	o.t.Helper()
	for member := range strings.SplitSeq(members, ",") {
		out += o.raw(0, "", "exec", member, "--", "sh", "-ec", script)
	}
	return out
}

func (o *operator) haveKeys(members string) {
	o.t.Helper()
	if got, want := strings.Count(o.on(members, "etcdctl get --prefix --keys-only shop/"), "shop/"), 120*len(strings.Split(members, ",")); got != want {
		o.t.Errorf("%s have %d of %d keys", members, got, want)
	}
}

// A wrong code changes nothing. The right one rebuilds the member, also after a kill, and the report tells of both runs.
//
//test:needs labs
func TestRecoverDamagedWAL(t *testing.T) {
	o := sickLab(t)
	o.run(0, `Nothing to do: lab sick is healthy`, "recover")
	o.run(0, "", "do", "stop", "m2")
	o.on("m2", `f=$(ls data/member/wal/*.wal); at=$(grep -abo item-118- $f | head -1 | cut -d: -f1); printf garbage | dd of=$f bs=1 seek=$((at+20)) conv=notrunc`)
	o.run(exit.Fail, "etcdrill member replace m2", "doctor")
	o.run(exit.Usage, "is not the code of this plan", "recover", "--confirm", "sick")
	o.run(0, "no operations yet", "operations")
	said := o.recoverKilled("its WAL is damaged", 4)
	o.haveKeys("m1,m2,m3")
	_, file, _ := strings.Cut(said, "Incident report: ")
	report := readAll(t, strings.TrimSpace(file))
	for _, want := range []string{"The cluster is healthy", "its WAL is damaged", "was interrupted", "replace: None", "m2:/", "member remove"} {
		if !strings.Contains(report, want) {
			t.Errorf("the report lacks %q:\n%s", want, report)
		}
	}
}

//test:needs labs
func TestRecoverDatabasesBehind(t *testing.T) {
	o := sickLab(t, "--snapshot-count", "50")
	o.run(0, "", "do", "stop", "m1,m2,m3")
	o.on("m1,m2", "cp old.db data/member/snap/db")
	if offered := o.plan("Rebuild the cluster from the data of m3", "recover"); slices.Contains(offered[0], "--lose-writes") {
		t.Errorf("m3 has all writes, but it offers %q", offered)
	}
	o.recoverKilled("", 8)
	o.haveKeys("m1,m2,m3")
}

// Only a snapshot that is given is restored.
//
//test:needs labs
func TestRecoverWithoutData(t *testing.T) {
	o := sickLab(t, "--members", "2")
	o.run(0, "", "snapshot", "save", "--no-boot")
	o.run(0, "", "snapshot", "export", "latest", "night.db")
	o.run(0, "", "do", "stop", "m1,m2")
	o.on("m1,m2", "rm -r data/member")
	o.run(exit.Fail, "add --snapshot FILE", "recover")
	o.change("Writes after the snapshot were lost", "recover", "--snapshot", "night.db")
	o.haveKeys("m1,m2")
}

// History is compacted away. Live keys are not, and then nothing is changed.
//
//test:needs labs
func TestRecoverFullDatabase(t *testing.T) {
	o := sickLab(t, "--members", "2", "--quota", "4MiB")
	o.on("m1", `head -c 300000 /dev/zero | tr '\0' x >value; while etcdctl put hot <value; do :; done`)
	o.change("Compact the history", "recover")
	// Writing until the alarm would not do: how much of the file is free pages by then depends on timing.
	o.on("m1", `head -c 50000 value >part; for i in $(seq 20); do etcdctl put big/$i <part; done`)
	o.run(0, "", "do", "reconfigure", "--member", "all", "--set", "quota-backend-bytes=1048576")
	o.on("m1", "! etcdctl put one more")
	before := o.run(0, "", "operations")
	o.run(exit.Fail, `"big/"`, "recover")
	if after := o.run(0, "", "operations"); after != before {
		t.Errorf("recover has changed a cluster whose keys fill the quota:\n%s", after)
	}
	o.haveKeys("m1")
}

// A side that was empty in the plan gets a user, which changes no revision, while the question waits. The backup before
// the repair must cope with the data of two clusters.
//
//test:needs labs
func TestRecoverCountsTheOtherSideAgain(t *testing.T) {
	o := sickLab(t)
	o.run(0, "", "do", "stop", "m1,m2,m3")
	o.on("m1", `rm -r data/member; sed 's/,m[23]=[^,"]*//g' etcd.yaml >new; mv new etcd.yaml`)
	o.run(0, "", "do", "start", "m1", "--empty", "--state", "new", "--ready")

	q := o.awaitQuestion("recover")
	if !strings.Contains(q.plan, "None.") {
		t.Fatalf("m1 is empty, but the plan is:\n%s", q.plan)
	}
	o.on("m1", "etcdctl user add late:secret")
	q.answer()
	if said, passed := q.wait(); passed || !strings.Contains(said, "needs --lose-writes") {
		t.Fatalf("it did not ask again:\n%s", said)
	}
	o.on("m1", "etcdctl user get late")

	o.change("Gives up the writes that are only on m1", "recover")
	o.haveKeys("m1,m2,m3")
	o.run(0, "isolate-side", "operations")
	o.run(0, "", "backup", "show", "before-replace")
}
