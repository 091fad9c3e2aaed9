package salvage_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

// Values, revisions, versions, leases and users are those that clients saw, from the first day and from a snapshot.
//
//test:needs labs old-etcds:all
func TestReplayIsExact(t *testing.T) {
	t.Parallel()
	testenv.SkipIfQuick(t)
	tries := 6
	if os.Getenv("ETCDRILL_DAMAGED") != "" {
		tries = 100
	}
	for version, bin := range listVersions(t) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			r := record(t, bin, newRandom(t), shape{members: 3, requests: 8*tries + 400, long: true, login: true})
			revisions := slices.Sorted(maps.Keys(r.others))
			r.random.Shuffle(len(revisions), func(i, j int) { revisions[i], revisions[j] = revisions[j], revisions[i] })
			ways := map[salvage.Source]int{}
			files := must(salvage.Open(t.Context(), []string{r.data(2), r.snapshots[0]}, salvage.Options{}))(t)
			defer func() { testenv.Must(t, files.Close()) }()
			for _, revision := range revisions[:tries] {
				a := must(files.Save(t.Context(), filepath.Join(t.TempDir(), "saved.db"), revision))(t)
				untrue, _ := r.judge(t, a)
				// A database is at a revision until the next write.
				if _, others := readSnapshot(t, a.File); others != r.others[revision] && a.Entries > 0 {
					untrue = append(untrue, fmt.Sprintf("leases and users %s, want %s", others, r.others[revision]))
				}
				if ways[a.Source]++; len(untrue) > 0 || !a.Exact || a.Revision != revision {
					t.Errorf("revision %d: %q\n%+v", revision, untrue, a)
				}
			}
			t.Logf("%d revisions of %d, by source: %v", tries, r.revision, ways)
			r.checkHistory(t, r.data(1))
			r.checkGap(t)
		})
	}
}

// checkHistory wants all events that a watch got, with their users.
func (r *recording) checkHistory(t *testing.T, paths ...string) {
	t.Helper()
	files := must(salvage.Open(t.Context(), paths, salvage.Options{}))(t)
	defer func() { testenv.Must(t, files.Close()) }()
	i, users := 0, map[string]bool{}
	coverage := must(files.History(t.Context(), func(c salvage.Change) error {
		if e := r.events[i]; c.Revision != e.Kv.ModRevision || !bytes.Equal(c.Key, e.Kv.Key) || !bytes.Equal(c.Value, e.Kv.Value) ||
			c.Deleted != (e.Type == clientv3.EventTypeDelete) {
			return fmt.Errorf("change %d is of %s at %d, want %s at %d", i, c.Key, c.Revision, e.Kv.Key, e.Kv.ModRevision)
		}
		if i++; c.User == "guest" && !bytes.HasPrefix(c.Key, []byte("key/0")) {
			return fmt.Errorf("guest may not write %s", c.Key)
		}
		users[c.User] = true
		return nil
	}))(t)
	if i != len(r.events) || coverage.Last != r.revision || len(coverage.Compacted) > 0 || users["root"] != r.login {
		t.Errorf("%d changes of %d by %v, %+v", i, len(r.events), users, coverage)
	}
}

// checkGap takes the databases away, and spoils each WAL in another place.
func (r *recording) checkGap(t *testing.T) {
	t.Helper()
	paths := []string{r.snapshots[1]}
	for m := 1; m <= 2; m++ {
		w := r.copyMember(t, m, true)
		testenv.Must(t, os.Remove(w.db))
		w.edit(w.wals[0], func(data []byte) []byte {
			copy(data[bytes.Index(data, r.findValue(r.revision-60*int64(m)).Kv.Value):], "garbage")
			return data
		})
		paths = append(paths, w.dir)
	}
	one := must(salvageFiles(t, 0, paths[:2]...))(t)
	if untrue, complete := r.judge(t, one); one.Exact || complete || len(untrue) > 0 || len(one.Missing) == 0 {
		t.Errorf("one member: %q, %+v", untrue, one)
	}
	both := must(salvageFiles(t, 0, paths...))(t)
	if untrue, _ := r.judge(t, both); len(untrue) > 0 || both.Revision < r.revision-1 {
		t.Errorf("two members: %q, %+v", untrue, both)
	}
}

// findValue returns the last put up to a revision that has a value of some length. No other put has
// that value, as one with WithIgnoreValue would.
func (r *recording) findValue(upTo int64) *clientv3.Event {
	for _, e := range slices.Backward(r.events) {
		repeats := func(other *clientv3.Event) bool { return other != e && bytes.Equal(other.Kv.Value, e.Kv.Value) }
		if e.Kv.ModRevision <= upTo && len(e.Kv.Value) > 50 && len(e.Kv.Value) < 700 && !slices.ContainsFunc(r.events, repeats) {
			return e
		}
	}
	return nil
}

func wantExit(t *testing.T, code int, says string, err error) {
	t.Helper()
	if got := (*exit.Error)(nil); !errors.As(err, &got) || got.Code != code || !strings.Contains(got.Text, says) {
		t.Errorf("got %v, want exit code %d and %q", err, code, says)
	}
}

//test:needs labs speed
func TestWhatPeopleBring(t *testing.T) {
	t.Parallel()
	bin, random := embedded(t), newRandom(t)
	r := record(t, bin, random, shape{members: 1, requests: 320, quiet: true})
	db := datadir.DatabasePath(r.data(1))
	want := func(t *testing.T, source salvage.Source, exact, complete bool, paths ...string) *salvage.Account {
		t.Helper()
		a := must(salvageFiles(t, 0, paths...))(t)
		untrue, whole := r.judge(t, a)
		if len(untrue) > 0 || a.Source != source || a.Exact != exact || complete && !whole {
			t.Errorf("%q, complete: %v, %+v", untrue, whole, a)
		}
		if info := must(os.Stat(a.File))(t); info.Mode().Perm() != 0o600 {
			t.Errorf("mode %v", info.Mode())
		}
		return a
	}
	t.Run("directories and archives", func(t *testing.T) {
		archive := t.TempDir() + "/backup.tgz"
		testenv.Must(t, exec.Command("tar", "-czSf", archive, "--exclude=*.tmp", "-C", r.dir, "m1").Run())
		for _, path := range []string{r.data(1), r.data(1) + "/member/", r.data(1) + "/member/wal", archive} {
			a := want(t, salvage.FromStart, true, true, path)
			if w := (&wreck{t: t, r: r, db: a.File}); path == archive && !w.restoresInFull() {
				t.Error("stock etcd doesn't serve the result")
			}
		}
		r.checkHistory(t, archive)
	})
	t.Run("lone files", func(t *testing.T) {
		want(t, salvage.FromDatabase, false, false, db)
		want(t, salvage.FromSnapshot, true, false, r.snapshots[0], r.snapshots[1])
	})
	t.Run("one leaf", func(t *testing.T) {
		w := r.copyMember(t, 1, false)
		lost := r.findValue(r.compacted + 40)
		w.edit(w.db, func(data []byte) []byte {
			for at := bytes.Index(data, lost.Kv.Value); at >= 0; at = bytes.Index(data, lost.Kv.Value) {
				clear(data[at/pageSize*pageSize:][:pageSize])
			}
			return data
		})
		want(t, salvage.FromStart, true, true, w.dir)
		if d := want(t, salvage.FromDatabase, false, false, w.db).Doubts[0]; d.From > lost.Kv.ModRevision || d.To < lost.Kv.ModRevision ||
			d.To-d.From > 30 {
			t.Errorf("revision %d is lost: %v", lost.Kv.ModRevision, d)
		}
	})
	t.Run("no meta page", func(t *testing.T) {
		w := r.copyMember(t, 1, false)
		w.edit(w.db, func(data []byte) []byte { return append(make([]byte, 2*pageSize), data[2*pageSize:]...) })
		if a := want(t, salvage.FromScan, false, false, w.db); a.Keys < 50 {
			t.Errorf("%d keys", a.Keys)
		}
	})
	t.Run("back in the history", func(t *testing.T) {
		a := must(salvageFiles(t, r.compacted+5, db))(t)
		if untrue, _ := r.judge(t, a); len(untrue) > 0 || !a.Rewound || a.Revision != r.compacted+5 || len(a.Doubtful) > 0 {
			t.Errorf("%q, %+v", untrue, a)
		}
		_, err := salvageFiles(t, r.compacted-1, db)
		wantExit(t, exit.Fail, "is compacted", err)
		_, err = salvageFiles(t, r.revision+1, r.data(1))
		wantExit(t, exit.Fail, "end at revision", err)
	})
	t.Run("strangers", func(t *testing.T) {
		other := record(t, bin, random, shape{members: 1, requests: 160})
		for name, paths := range map[string][]string{
			"two directories":        {r.data(1), other.data(1)},
			"directory and snapshot": {r.data(1), other.snapshots[2]},
			"WAL and snapshot":       {r.data(1) + "/member/wal", other.snapshots[0]},
			"database and snapshot":  {db, other.snapshots[0]},
		} {
			t.Run(name, func(t *testing.T) {
				_, err := salvageFiles(t, 0, paths...)
				wantExit(t, exit.Usage, "don't belong together", err)
			})
		}
	})
	t.Run("a restored cluster did not begin empty", func(t *testing.T) { testRestoredCluster(t, bin, r) })
	t.Run("a request that crashes etcd", func(t *testing.T) { testCrashingRequest(t, bin) })
	t.Run("any bytes", func(t *testing.T) { testAnyBytes(t, r, db) })
}

func testRestoredCluster(t *testing.T, bin string, r *recording) {
	c := newCluster(t, bin)
	c.restore(r.snapshots[0])
	must(c.client.Put(t.Context(), "new", "value"))(t)
	_, err := salvageFiles(t, 0, c.data(1))
	wantExit(t, exit.Usage, "in use by a running etcd", err)
	c.kill()
	a := must(salvageFiles(t, 0, c.data(1)))(t)
	if got, _ := readSnapshot(t, a.File); !a.Exact || a.Source != salvage.FromDatabase ||
		got["new"] == "" || len(got) < 20 {
		t.Errorf("%d keys, %+v", len(got), a)
	}
	_, err = salvageFiles(t, 0, c.data(1)+"/member/wal")
	wantExit(t, exit.Fail, "need a database or a snapshot", err)
}

func testCrashingRequest(t *testing.T, bin string) {
	c := startOne(newCluster(t, bin))
	must(c.client.Put(t.Context(), "color", "blue"))(t)
	if _, err := c.client.Txn(t.Context()).Then(clientv3.OpDelete("a", clientv3.WithFromKey()),
		clientv3.OpPut("color", "", clientv3.WithIgnoreValue())).Commit(); err == nil || errors.Is(err, rpctypes.ErrDuplicateKey) {
		t.Skip("this etcd survives it")
	}
	c.kill()
	a := must(salvageFiles(t, 0, c.data(1)))(t)
	if got, _ := readSnapshot(t, a.File); len(a.Damage) != 1 || !strings.HasSuffix(got["color"], " blue") {
		t.Errorf("%v, %+v", got, a)
	}
}

func testAnyBytes(t *testing.T, r *recording, db string) {
	random := r.random
	wal := trimZeros(must(os.ReadFile(filepath.Join(r.data(1), datadir.FirstWAL)))(t))
	for range 30 {
		dir := t.TempDir()
		for name, data := range map[string][]byte{"snap/db": must(os.ReadFile(db))(t), "wal/0-0.wal": slices.Clone(wal)} {
			for range random.IntN(200) { // mostly in the heads of pages
				at := random.IntN(len(data))
				data[min(len(data)-1, []int{at, at/pageSize*pageSize + random.IntN(80)}[min(1, random.IntN(4))])] = byte(random.Uint32())
			}
			testenv.Must(t, errors.Join(os.MkdirAll(filepath.Dir(dir+"/"+name), 0o700), os.WriteFile(dir+"/"+name, data, 0o600)))
		}
		if _, err := salvageFiles(t, 0, dir); err != nil && !errors.As(err, new(*exit.Error)) {
			t.Error(err)
		}
	}
}
