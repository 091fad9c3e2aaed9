package main

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/cmd/internal/outcome"
	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/teach"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/scenarios"
)

// outside is what a drill needs from outside: a variable without a default.
var outside = regexp.MustCompile(`\$\{var:(\w+\}|ETCD_3\d:-)`)

// cover adds few drills to those that are picked, so that they together use everything that any drill
// uses. The next one is always that which adds most, the shortest of equals.
func cover(uses map[string][]string, picked ...string) []string {
	covered := map[string]bool{}
	for _, drill := range picked {
		for _, what := range uses[drill] {
			covered[what] = true
		}
	}
	for {
		best, most := "", 0
		for _, drill := range slices.Sorted(maps.Keys(uses)) {
			adds := map[string]bool{}
			for _, what := range uses[drill] {
				if !covered[what] {
					adds[what] = true
				}
			}
			if n := len(adds); n > most || n == most && n > 0 && len(uses[drill]) < len(uses[best]) {
				best, most = drill, n
			}
		}
		if most == 0 {
			return picked
		}
		picked = append(picked, best)
		for _, what := range uses[best] {
			covered[what] = true
		}
	}
}

func TestCover(t *testing.T) {
	uses := map[string][]string{"a": {"1", "2", "2", "2"}, "b": {"2", "3", "4"}, "c": {"4", "3", "2", "2"}, "d": {"1"}, "e": {}}
	if got := cover(uses); !slices.Equal(got, []string{"b", "d"}) {
		t.Errorf("%q", got)
	}
	if got := cover(uses, "a"); !slices.Equal(got, []string{"a", "b"}) {
		t.Errorf("beside a: %q", got)
	}
}

// uses lists the actions, faults and checks of a drill. Of drills that show
// damage one in each folder is enough.
func uses(d *lab.Drill, folder string) (out []string) {
	if d.Has("damage") {
		return []string{"damage in " + folder}
	}
	for s := range d.Each {
		if s.Args != nil {
			out = append(out, s.Kind+" "+s.Name)
		}
		if s.When != nil {
			out = append(out, "when")
		}
	}
	return out
}

// Every shipped drill passes, and every drill that shows damage fails for its own reason. It
// takes minutes, so it runs only where ETCDRILL_DRILLS says so (make
// test-drills): "all"; "cover", the lessons and few drills with each other action, fault and check; or
// the name or the tag of the drills to run. ETCDRILL_RECORDS is a directory that keeps the records.
//
//test:needs drills kube
func TestShippedDrills(t *testing.T) {
	which := os.Getenv("ETCDRILL_DRILLS")
	if which == "" {
		t.Skip("make test-drills runs it")
	}
	t.Parallel()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	records := os.Getenv("ETCDRILL_RECORDS") // for `make matrix`
	out, labs := cmp.Or(records, t.TempDir()), t.TempDir()
	var drills []*lab.Drill
	var lessons []string // those that run here; all are tried, because people meet them first
	used := map[string][]string{}
	needsHosts := func(d *lab.Drill) bool { // make test-docker and make test-kube have them
		return needsMachines(d) || slices.Contains(d.AllNeeds(), lab.CapKube) && !testenv.Requires("kube")
	}
	for _, f := range scenarios.All() {
		if outside.Match(f.Source) {
			continue // see make test-museum
		}
		d, err := drill.Parse(f.Path, f.Source, engine.NewCatalog(), nil)
		if err != nil {
			t.Fatal(err)
		}
		drills = append(drills, d)
		if !needsHosts(d) && !promisesLatency(d) && !outcome.DependsOnRace(d.Name) {
			used[d.Name] = uses(d, f.Group)
			if f.Group == teach.LessonGroup {
				lessons = append(lessons, d.Name)
			}
		}
	}
	covering := cover(used, lessons...)
	t.Cleanup(func() { refuseLeaks(t) })
	for _, d := range drills {
		switch {
		case which == "all" || which == d.Name || d.Has(which):
		case which == "cover" && slices.Contains(covering, d.Name):
		default:
			continue
		}
		t.Run(d.Name, func(t *testing.T) {
			t.Parallel()
			root := labs
			if d.Name == "leader-of-two-removed-bad" { // its damage lasts as long as an fsync, and TMPDIR may be in memory
				root = makeDirOnDisk(t)
			}
			drv, err := drivers.New("local", drivers.Options{Binary: exe, Root: filepath.Join(root, "home")})
			if err != nil {
				t.Fatal(err)
			}
			if needsHosts(d) {
				t.Skip(strings.Join(drv.Capabilities(t.Context()).Lacks(d.AllNeeds()), "; "))
			}
			judge := judgeOrSkip
			if testenv.Requires("trace") || testenv.Requires("kube") {
				judge = outcome.Check
			}
			r, ok := settle(t, judge, func(seed uint64) *lab.Report {
				r, err := engine.Run(t.Context(), d, drv, engine.Options{Out: out, ID: engine.NewID(d.Name, time.Now(), rand.Uint64()), Seed: seed})
				if err == nil && records != "" {
					err = reports.Write(filepath.Join(records, r.ID), r)
				}
				if err != nil {
					t.Fatal(err)
				}
				return r
			})
			if ok && r.Verdict == lab.Skipped {
				t.Skip(r.Reason)
			}
		})
	}
}

func makeDirOnDisk(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/var/tmp", "etcdrill-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// The drill of a known bug finds it in a release that has it, and raises no alarm in a later one.
//
//test:needs old-etcds:all
func TestKnownBugsOnReleases(t *testing.T) {
	if os.Getenv("ETCDRILL_MUSEUM") == "" {
		t.Skip("make test-museum runs it")
	}
	for _, c := range []struct{ bug, has, fixed string }{
		{"13766", "3.5.2", "3.5.35"}, {"14370", "3.5.4", "3.5.35"}, {"18667", "3.6.16", "3.7.4"},
		{"14009", "3.5.5", "3.5.35"}, {"14685", "3.5.5", "3.5.35"}, {"15220", "3.5.5", "3.5.35"}, {"15271", "3.5.5", "3.5.35"},
		{"17529", "3.5.5", "3.5.35"}, {"17780", "3.5.5", "3.5.35"}, {"18089", "3.5.5", "3.5.35"},
		{"14571", "3.5.5", "3.5.35"}, {"15247", "3.5.12", "3.5.35"}, {"19179", "3.5.17", "3.5.35"}, {"20221", "3.5.12", "3.5.35"},
		{"cve-2026-33343", "3.5.12", "3.5.35"}, {"cve-2026-33413", "3.5.12", "3.5.35"},
	} {
		drill := "known-bug-" + c.bug
		t.Run(drill, func(t *testing.T) {
			b := here(t)
			b.settle(t, outcome.CheckDamage, drill, "--etcd", c.has)
			for range 3 {
				b.settle(t, outcome.Check, drill, "--etcd", c.fixed)
			}
		})
	}
}

// A release that never reports the progress of a watch doesn't hide that the watch has missed an event.
//
//test:needs old-etcds:all
func TestKnownBugsOnReleasesWithoutProgress(t *testing.T) {
	if os.Getenv("ETCDRILL_MUSEUM") == "" {
		t.Skip("make test-museum runs it")
	}
	b := here(t)
	drill := `apiVersion: etcdrill/v1
kind: Drill
name: silent
title: The only event of a watch is missing
cluster: {members: 1}
steps:
  - {do: requests, send: [put a, del a, compact rev=now physical, watch a rev=compacted no-put]}
`
	file := testenv.TempFile(t, "silent.yaml", drill)
	b.expect(t, exit.Fail, "the deletion of a at revision 3", "run", file, "--etcd", "3.5.12", "-o", "json")
	b.expect(t, exit.Pass, "", "run", file, "--etcd", "3.5.35")
}

// A run that is killed at any moment leaves nothing that gc does not remove.
//
//test:needs labs drills:all
func TestKilledRunsLeaveNothing(t *testing.T) {
	testenv.SkipIfQuick(t)
	t.Parallel()
	b := here(t)
	drill := `apiVersion: etcdrill/v1
kind: Drill
name: killed
title: To be killed
cluster: {members: 3, heartbeat: 10ms, election: 100ms}
load: {clients: 2, rate: 50/s, warmup: 100ms}
steps:
  - {break: pause, member: follower, as: paused}
  - {break: crash, member: leader, as: crashed}
  - {do: wait, for: 300ms}
  - {heal: crashed}
  - {heal: paused}
  - {break: cut, member: leader, as: cut}
  - {do: wait, for: 300ms}
`
	b.kills(t, drill, 3, 4*time.Second, func() []string { return labelled(t, b.home()) })
}
