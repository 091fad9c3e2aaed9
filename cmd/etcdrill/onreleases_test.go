package main

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/base/versions"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// trial tries one operation. Its lab has the members m1, m2 and m3 and some data, and has them
// again at the end.
type trial struct {
	operation    string // as the table in docs/versions.md calls it
	often        bool   // it is tried in CI
	certificates bool   // it needs a lab with certificates
	try          func(b *attempt)
}

// trials are in the order in which they run on one lab.
var trials = []trial{
	{operation: "suspend, unsuspend", try: func(b *attempt) {
		b.operate("member", "suspend", "m2")
		b.must("do", "put", "--key", "while", "--value", "m2 is suspended")
		b.operate("member", "unsuspend", "m2")
		b.must("do", "delete", "--key", "while")
	}},
	{operation: "rolling-restart", try: func(b *attempt) { b.operate("member", "rolling-restart") }},
	{operation: "defrag-all", try: func(b *attempt) { b.operate("member", "defrag-all") }},
	{operation: "free-space", try: func(b *attempt) {
		b.must("break", "fill", "--as", "full")
		b.operate("member", "free-space")
		b.must("heal", "full")
	}},
	{operation: "rotate", certificates: true, try: func(b *attempt) {
		b.operate("rotate")
		b.operate("rotate", "--ca")
	}},
	{operation: "grow, shrink", try: func(b *attempt) {
		b.operate("member", "grow", "5")
		b.operate("member", "shrink", "3")
	}},
	{operation: "replace", often: true, try: func(b *attempt) {
		b.must("break", "crash", "m2", "--as", "dead")
		b.operate("member", "replace", "m2", "--with", "m4")
		b.operate("member", "replace", "m4", "--with", "m2")
	}},
	{operation: "repair", often: true, try: func(b *attempt) {
		b.must("break", "corrupt", "m3", "--what", "db-value", "--key", "color", "--as", "rot")
		b.must("do", "start", "m3")
		b.must("check", "members", "--healthy", "3", "--within", "20s")
		b.operate("member", "repair")
	}},
	{operation: "switch", try: func(b *attempt) {
		b.operate("switch", "m4,m5,m6")
		b.operate("switch", "m1,m2,m3")
	}},
	{operation: "switch --method snapshot", try: func(b *attempt) {
		b.operate("switch", "--method", "snapshot", "m4,m5,m6")
		b.operate("switch", "--method", "snapshot", "m1,m2,m3")
	}},
	{operation: "restore", often: true, try: func(b *attempt) {
		b.must("snapshot", "save", "--label", "before")
		b.must("do", "put", "--key", "later", "--value", "lost by the restore")
		b.operate("restore", "before", "--force")
	}},
	{operation: "backup save, backup restore", often: true, try: func(b *attempt) {
		b.must("backup", "save", "--label", "monday")
		b.must("do", "put", "--key", "later", "--value", "lost by the restore")
		b.operate("backup", "restore", "monday", "--force")
	}},
	{operation: "recover-quorum from a majority", often: true, try: func(b *attempt) {
		b.must("break", "crash", "all", "--as", "power")
		b.operate("recover-quorum")
	}},
	{operation: "recover-quorum from one survivor", often: true, try: func(b *attempt) {
		b.must("do", "put", "--key", "last", "--value", "in the log of the survivor")
		b.must("break", "crash", "all", "--as", "crash")
		b.must("break", "wipe", "m1,m2", "--permanent", "--as", "loss")
		b.must("backup", "save", "--label", "remains")
		b.operate("recover-quorum")
		b.hasLast()
		b.operate("backup", "restore", "remains", "--force")
		b.hasLast()
	}},
	{operation: "upgrade, upgrade --down", try: func(b *attempt) {
		up, down := []string{"upgrade", "--to"}, []string{"upgrade", "--down", "--to"}
		switch versions.Minor(b.release) {
		case "3.4":
			b.operate(append(up, museum("3.5.35"))...)
			b.operate(append(down, museum(b.release))...)
		case "3.5":
			b.operate(append(up, museum("3.6.16"))...)
			b.operate(append(down, museum(b.release))...)
		case "3.6":
			b.operate(append(up, museum("3.7.4"))...)
			b.operate(append(down, museum(b.release))...)
		default:
			b.operate(append(down, museum("3.6.16"))...)
			b.operate(append(up, museum(b.release))...)
		}
	}},
}

// museum is the directory with the binaries of a release.
func museum(release string) string { return filepath.Join(os.Getenv("ETCDRILL_MUSEUM"), "v"+release) }

// listReleases returns those of ETCDRILL_RELEASES, or skips the test.
func listReleases(t *testing.T) []string {
	t.Helper()
	releases := strings.Fields(os.Getenv("ETCDRILL_RELEASES"))
	if len(releases) == 0 {
		t.Skip("make test-museum runs it")
	}
	return releases
}

// attempt is a lab on which operations are tried.
type attempt struct {
	*raised
	release string // of etcd
	refused string // why the operation was refused
}

// TestOperationsOnReleases tries the operations on the releases of etcd that ETCDRILL_RELEASES
// names, with and without passwords. ETCDRILL_MUSEUM has their binaries. With ETCDRILL_DRILLS=cover
// it tries only the most used operations, and passwords on every other release.
//
// The table in docs/versions.md has what works. -update writes the file it is made from.
//
//test:needs old-etcds
func TestOperationsOnReleases(t *testing.T) {
	releases := listReleases(t)
	known, found := readOutcomes(t), outcomes{}
	var mu sync.Mutex
	t.Cleanup(func() {
		if *update {
			now := readOutcomes(t) // another run may have written it
			maps.Copy(now, found)
			now.write(t)
		}
	})
	for i, release := range releases {
		for j, login := range []string{passwords, openCluster} {
			if os.Getenv("ETCDRILL_DRILLS") == "cover" && i%2 != j {
				continue
			}
			t.Run(release+" "+login, func(t *testing.T) {
				t.Parallel()
				tryAll(t, release, login, func(operation, outcome string) {
					mu.Lock()
					defer mu.Unlock()
					key := trialOn{operation, release, login}
					found[key] = outcome
					if !*update && known[key] != outcome && outcome != fails { // its subtest says why
						t.Errorf("%s: %q, but releases.txt has %q", operation, outcome, known[key])
					}
				})
			})
		}
	}
}

// tryAll tries all operations on a release, and calls found with the outcome of each.
func tryAll(t *testing.T, release, login string, found func(operation, outcome string)) {
	var b *attempt
	for _, x := range trials {
		if !x.often && os.Getenv("ETCDRILL_DRILLS") == "cover" || x.certificates && login == passwords {
			continue
		}
		if b == nil {
			b = newAttempt(t, release, login)
		}
		ran := false // -run may leave it out
		ok := t.Run(x.operation, func(t *testing.T) {
			start := time.Now()
			ran = true
			b.t, b.refused = t, ""
			x.try(b)
			if b.refused == "" {
				b.same()
			}
			t.Log(time.Since(start).Round(100 * time.Millisecond))
		})
		switch b.t = t; {
		case !ran:
		case !ok: // the next operation gets a lab that works
			b.command("down", b.id)
			b = nil
			found(x.operation, fails)
		case b.refused != "": // perhaps after its first half
			found(x.operation, "refused: "+b.refused)
			b.command("down", b.id)
			b = nil
		default:
			found(x.operation, works)
		}
	}
}

// newAttempt brings up a lab of a release.
func newAttempt(t *testing.T, release, login string) *attempt {
	t.Helper()
	op := killable{members: 3, spares: 3, up: []string{"--etcd", museum(release), "--quota", "16MiB"}}
	op.prepare = func(b *raised) {
		b.must("do", "put", "--key", "color", "--value", "blue")
		if login == passwords {
			b.askForPasswords()
		}
	}
	if login == passwords { // otherwise the certificates of clients would do
		op.up = append(op.up, "--tls", "off")
	}
	return &attempt{raised: raise(t, here(t), "museum", op), release: release}
}

// askForPasswords enables authentication. The commands log in as root.
func (b *raised) askForPasswords() {
	b.t.Helper()
	const password = "correct horse"
	failOn(b.t, labtest.EnableAuth(inTime(b.t), labtest.Connect(b.t, b.cluster), password))
	if err := etcd.SaveLogin(b.cluster.Dir, etcd.Login{User: "root", Password: password}); err != nil {
		b.t.Fatal(err)
	}
}

// unchanged is the answer of an operation that was refused.
var unchanged = regexp.MustCompile(`nothing was changed: (.*)`)

// operate runs a command that has to succeed, or to refuse before it has changed anything.
func (b *attempt) operate(args ...string) {
	b.t.Helper()
	if b.refused != "" {
		return
	}
	start := time.Now()
	out, code := b.command(args...)
	if why := unchanged.FindStringSubmatch(out); code != exit.Pass && why != nil {
		b.t.Logf("%q was refused: %s", args, out)
		b.refused = why[1]
		return
	}
	if code != exit.Pass {
		b.t.Fatalf("%q: exit %d\n%s", args, code, out)
	}
	b.t.Logf("%q took %s", args, time.Since(start).Round(100*time.Millisecond))
}

// hasLast wants the last write before a crash on all members, and deletes it.
func (b *attempt) hasLast() {
	b.t.Helper()
	if b.refused == "" {
		b.must("check", "value", "--key", "last", "--is", "in the log of the survivor", "--through", "all", "--within", "10s")
	}
	b.must("do", "delete", "--key", "last")
}

// same wants the members and the keys of the beginning, the same data on all members, and no
// other etcd that runs.
func (b *attempt) same() {
	b.t.Helper()
	b.must("check", "members", "--voters", "3", "--healthy", "3", "--equal", "hash", "--within", "20s")
	if _, keys := b.look(); keys != b.saved {
		b.t.Errorf("the lab has %s, want %s", keys, b.saved)
	}
	for _, m := range b.cluster.Nodes {
		if !slices.Contains(b.here, m.Name) && b.runs(m) {
			b.t.Errorf("%s runs, and is no member", m.Name)
		}
	}
}
