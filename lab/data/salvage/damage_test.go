package salvage_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
)

const pageSize = 4096

// wreck is a copy of the data directory of m1, to be damaged.
type wreck struct {
	t        *testing.T
	r        *recording
	random   *rand.Rand
	dir      string
	db       string
	wals     []string
	done     []string
	dbHit    bool
	walHit   bool
	flipped  string // the key
	fromZero bool   // the WAL has its first file
}

func (r *recording) copyMember(t *testing.T, m int, purged bool) *wreck {
	t.Helper()
	w := &wreck{t: t, r: r, random: r.random, dir: must(os.MkdirTemp(t.TempDir(), ""))(t), fromZero: !purged}
	for _, from := range must(filepath.Glob(r.data(m) + "/member/*/*"))(t) {
		to := filepath.Join(w.dir, strings.TrimPrefix(from, r.data(m)))
		if strings.HasSuffix(to, ".tmp") || purged && strings.HasSuffix(to, datadir.FirstWAL) {
			continue
		}
		if copyFile(t, from, to); strings.HasSuffix(to, ".wal") {
			w.wals = append(w.wals, to)
		}
	}
	w.db = datadir.DatabasePath(w.dir)
	return w
}

func (w *wreck) edit(file string, change func(data []byte) []byte) {
	if data, err := os.ReadFile(file); err == nil && len(data) > 0 {
		data = change(data)
		testenv.Must(w.t, os.WriteFile(file, trimZeros(data), 0o600))
		testenv.Must(w.t, os.Truncate(file, int64(len(data))))
	}
}

// damageDatabase does what a power cut or a bad disk does.
func (w *wreck) damageDatabase() {
	old := must(os.ReadFile(w.r.oldFiles[w.random.IntN(len(w.r.oldFiles))]))(w.t)
	kind := []string{"zeroed", "torn", "stale", "swapped", "zeroed", "torn", "stale", "swapped", "cut", "missing", "old"}[w.random.IntN(11)]
	w.dbHit = true
	w.edit(w.db, func(data []byte) []byte {
		used := max(1, len(trimZeros(data))/pageSize)
		page := func(of []byte, n int) []byte {
			if (n+1)*pageSize > len(of) {
				return make([]byte, pageSize)
			}
			return of[n*pageSize : (n+1)*pageSize]
		}
		for range []int{1, 1, 1, 2, 5, 30}[w.random.IntN(6)] {
			n := w.random.IntN(used)
			switch w.random.IntN(4) {
			case 0: // a meta page
				n = w.random.IntN(2)
			case 1: // one that was written last
				last := must(os.ReadFile(w.r.oldFiles[len(w.r.oldFiles)-1]))(w.t)
				for i := 0; i < used && string(page(data, n)) == string(page(last, n)); i++ {
					n = (n + 1) % used
				}
			}
			w.done = append(w.done, fmt.Sprint(kind, " page ", n))
			switch kind {
			case "zeroed":
				clear(page(data, n))
			case "torn":
				at := 512 * (1 + w.random.IntN(7))
				copy(page(data, n)[at:], page([][]byte{old, nil}[w.random.IntN(2)], n)[at:])
			case "stale":
				copy(page(data, n), page(old, n))
			case "swapped":
				other, was := page(data, w.random.IntN(used)), slices.Clone(page(data, n))
				copy(page(data, n), other)
				copy(other, was)
			case "cut":
				return data[:min(len(data), n*pageSize)]
			case "old":
				return old
			default:
				return nil
			}
		}
		return data
	})
	if kind == "missing" {
		_ = os.Remove(w.db)
	}
}

// outdateEnd leaves a database that lacks the last few requests before its index, in all pages or in some.
func (w *wreck) outdateEnd() {
	recent := w.r.recent
	from := w.random.IntN(len(recent))
	to := min(len(recent)-1, from+1+w.random.IntN(8))
	data := setIndex(recent[from], recent[to])
	if w.random.IntN(3) > 0 {
		data = w.mixPages(recent[from], recent[to])
	}
	w.edit(w.db, func([]byte) []byte { return data })
	w.dbHit = true
	w.done = append(w.done, fmt.Sprint("without the requests ", from+1, " to ", to))
}

// mixPages is what a disk leaves that has lost some of its last writes.
func (w *wreck) mixPages(old, data []byte) []byte {
	data = bytes.Clone(data)
	oneIn := 2 + w.random.IntN(5)
	for at := 0; at+pageSize <= min(len(old), len(data)); at += pageSize {
		if page := old[at:][:pageSize]; !bytes.Equal(page, data[at:][:pageSize]) && w.random.IntN(oneIn) == 0 {
			copy(data[at:], page)
			w.done = append(w.done, fmt.Sprint("stale page ", at/pageSize))
		}
	}
	return data
}

// flipBit changes one bit of a current value, in all pages that have it.
func (w *wreck) flipBit() {
	_, changed := w.r.at(w.r.revision)
	for w.flipped == "" {
		kv := w.r.events[w.random.IntN(len(w.r.events))].Kv
		if changed[string(kv.Key)] != kv.ModRevision || len(kv.Value) < 20 {
			continue
		}
		wrong := bytes.Clone(kv.Value)
		wrong[w.random.IntN(len(wrong))] ^= 1 << w.random.IntN(8)
		w.edit(w.db, func(data []byte) []byte { return bytes.ReplaceAll(data, kv.Value, wrong) })
		w.flipped = string(kv.Key)
	}
	w.dbHit = true
	w.done = append(w.done, "a flipped bit in "+w.flipped)
}

// judgeConfirmed wants no wrong key among the confirmed ones. Without lost revisions, it wants all of which there is a second copy.
func (w *wreck) judgeConfirmed(a *salvage.Account, snapshots []string) (untrue []string) {
	got, _ := readSnapshot(w.t, a.File)
	want, _ := w.r.at(a.Revision)
	var log []byte
	if !w.walHit && !w.fromZero {
		log = trimZeros(must(os.ReadFile(w.wals[0]))(w.t))
	}
	second := state{}
	if len(snapshots) > 0 {
		second, _ = readSnapshot(w.t, snapshots[0])
	}
	lostRevisions := slices.ContainsFunc(a.Doubts, func(d salvage.Doubt) bool { return d.From > 0 })

	for key := range got {
		value := got.value(key)
		isRight := want[key] != "" && value == want.value(key)
		switch {
		case lostRevisions && w.r.putsLater(key, value, a.Revision): // the result counts too few revisions
		case a.IsConfirmed(key) && !isRight:
			untrue = append(untrue, fmt.Sprintf("%s is counted as confirmed: %.40q, want %.40q", key, got[key], want[key]))
		case a.IsConfirmed(key), !isRight, lostRevisions:
		case second[key] == got[key], value != "" && bytes.Contains(log, []byte(value)):
			untrue = append(untrue, key+" has a second copy, and is not counted as confirmed")
		}
	}
	return untrue
}

// countRight counts the keys of a snapshot that have their last value. A file that was not written has none.
func (r *recording) countRight(t *testing.T, file string) (n int) {
	t.Helper()
	if _, err := os.Stat(file); err != nil {
		return 0
	}
	got, _ := readSnapshot(t, file)
	want, _ := r.at(r.revision)
	for key := range want {
		if got[key] != "" && got.value(key) == want.value(key) {
			n++
		}
	}
	return n
}

// compareRelease wants no fewer keys than the etcdrill that ETCDRILL_RELEASE names recovers.
func (r *recording) compareRelease(t *testing.T, tally map[string]int, a *salvage.Account, paths []string) (untrue []string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "release.db")
	_ = exec.Command(os.Getenv("ETCDRILL_RELEASE"), append([]string{"salvage", "--save", file}, paths...)...).Run()
	theirs := r.countRight(t, file)
	ours := 0
	if a != nil {
		ours = r.countRight(t, a.File)
	}
	tally["keys"] += ours
	tally["keys by the release"] += theirs
	if ours < theirs {
		return []string{fmt.Sprintf("%d keys are right, and %d with the release", ours, theirs)}
	}
	return nil
}

func (w *wreck) damageLog() {
	file, kind := w.wals[w.random.IntN(len(w.wals))], []string{"cut", "spoiled", "spoiled", "zeroed", "missing"}[w.random.IntN(5)]
	w.walHit = true
	w.edit(file, func(data []byte) []byte {
		at := w.random.IntN(len(trimZeros(data)))
		if w.random.IntN(2) == 0 { // near the end
			at = max(0, len(trimZeros(data))-1-w.random.IntN(40_000))
		}
		switch w.done = append(w.done, fmt.Sprint(kind, " WAL at ", at)); kind {
		case "cut":
			return data[:at]
		case "spoiled":
			copy(data[at:], "garbage")
		case "zeroed":
			clear(data[at/pageSize*pageSize : min(len(data), at/pageSize*pageSize+pageSize)])
		}
		return data
	})
	if kind == "missing" {
		_ = os.Remove(file)
	}
}

func (w *wreck) damageRaftSnapshots() {
	for _, file := range must(filepath.Glob(w.dir + "/member/snap/*.snap"))(w.t) {
		switch w.random.IntN(3) {
		case 0:
			testenv.Must(w.t, os.Remove(file))
		case 1:
			w.edit(file, func(data []byte) []byte { return data[:len(data)/2] })
		default:
			w.edit(file, func(data []byte) []byte { return append(data[:len(data)/2], make([]byte, len(data)/2)...) })
		}
	}
	w.done = append(w.done, "snap files")
}

func salvageFiles(t *testing.T, until int64, paths ...string) (*salvage.Account, error) {
	t.Helper()
	files, err := salvage.Open(t.Context(), paths, salvage.Options{})
	if err != nil {
		return nil, err
	}
	defer func() { testenv.Must(t, files.Close()) }()
	return files.Save(t.Context(), filepath.Join(t.TempDir(), "saved.db"), until)
}

// listVersions are the directories of ETCDRILL_OLD_ETCDS, and that of the embedded etcd.
func listVersions(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{"embedded": embedded(t)}
	for dir := range strings.FieldsSeq(os.Getenv("ETCDRILL_OLD_ETCDS")) {
		all[filepath.Base(dir)] = dir
	}
	return all
}

// tryOnVersions tries all cases on all versions, in parallel.
func tryOnVersions[Case any](t *testing.T, cases map[string]Case, try func(t *testing.T, bin string, c Case)) {
	t.Helper()
	for version, bin := range listVersions(t) {
		for name, c := range cases {
			t.Run(version+"/"+name, func(t *testing.T) {
				t.Parallel()
				try(t, bin, c)
			})
		}
	}
}

// ETCDRILL_DAMAGED says how many directories each history gives. Then stock etcd and etcdutl are tried on them too,
// or the etcdrill that ETCDRILL_RELEASE names.
//
//test:needs labs old-etcds speed
func TestDamagedDirectories(t *testing.T) {
	t.Parallel()
	shapes := map[string]shape{"one member": {members: 1, requests: 600, long: true},
		"three members": {members: 3, requests: 600, long: true, login: true}}
	shapes["restored"] = shape{members: 1, requests: 600, long: true, restored: true}
	shapes["repeats"] = shape{members: 1, requests: 600, long: true, repeats: true}
	shapes["restored, guarded, repeats"] = shape{members: 1, requests: 600, long: true, restored: true, repeats: true, guarded: true}
	shapes["old last page"] = shape{members: 1, requests: 600, long: true, login: true, repeats: true, recent: 150}
	cases, err := strconv.Atoi(os.Getenv("ETCDRILL_DAMAGED"))
	compare := err == nil
	if !compare {
		cases = 8
		shapes = map[string]shape{"one member": shapes["one member"]}
	}
	tryOnVersions(t, shapes, func(t *testing.T, bin string, s shape) {
		r, tally := record(t, bin, newRandom(t), s), map[string]int{}
		for i := range cases {
			t.Run(strconv.Itoa(i), func(t *testing.T) { r.tryDamage(t, tally, compare) })
		}
		t.Run("undamaged", func(t *testing.T) { r.tryUndamaged(t, tally) })
		t.Logf("of %d: %v", cases, tally)
	})
}

func (r *recording) tryUndamaged(t *testing.T, tally map[string]int) {
	t.Helper()
	purged := r.copyMember(t, 1, true)
	r.judgeSound(t, tally, r.data(1))
	r.judgeSound(t, tally, purged.dir)
	r.judgeSound(t, tally, purged.dir, r.snapshots[2])
}

// isInvisible tells whether a complaint is about damage within the only copy of a value, which leaves a file like a sound one:
// a flipped bit, or a later page of a large value. Such a key must not count as confirmed, and the large one must be named.
func (w *wreck) isInvisible(a *salvage.Account, complaint string) bool {
	key, _, _ := strings.Cut(complaint, ",")
	return key == w.flipped || w.dbHit && slices.Contains(a.Unverified, key)
}

func (r *recording) tryDamage(t *testing.T, tally map[string]int, compare bool) {
	t.Helper()
	w := r.copyMember(t, 1, r.random.IntN(4) > 0)
	r.damageAnything(w)
	paths, reaches := []string{w.dir}, w.fromZero && !r.shape.restored || !w.dbHit
	if r.random.IntN(4) == 0 {
		i := r.random.IntN(len(r.snapshots))
		if r.shape.restored && (!w.fromZero || w.walHit) {
			i = max(i, 1) // the first is from before the restore, and refused
		}
		paths, reaches = append(paths, r.snapshots[i]), reaches || i > 0 // the first is older than the second WAL file
	}
	a, err := salvageFiles(t, 0, paths...)
	var untrue []string
	complete := false
	if refused := (*exit.Error)(nil); errors.As(err, &refused) && refused.Code == exit.Fail {
		tally["nothing usable"]++
	} else if err != nil {
		untrue = append(untrue, err.Error())
	} else if untrue, complete = r.judge(t, a); a.Exact {
		tally["exact"]++
	}
	if err == nil {
		before := len(untrue)
		untrue = slices.DeleteFunc(untrue, func(text string) bool { return w.isInvisible(a, text) })
		if len(untrue) < before && w.flipped == "" {
			tally["exact, with a wrong value among the unverified"]++
		}
		untrue = append(untrue, w.judgeConfirmed(a, paths[1:])...)
	}
	if os.Getenv("ETCDRILL_RELEASE") != "" {
		untrue = append(untrue, r.compareRelease(t, tally, a, paths)...)
		compare = false
	}
	if complete {
		tally["complete"]++
	} else if reaches && !w.walHit {
		untrue = append(untrue, "incomplete, although a whole WAL reaches back to a whole state")
	}
	if len(untrue) > 0 {
		t.Errorf("%v, first WAL file: %v, %d paths: %s\n%.1500s", w.done, w.fromZero, len(paths), lab.JoinFirst(untrue, 3), fmt.Sprintf("%+v", a))
	}
	if compare && w.restoresInFull() {
		tally["complete by etcdutl"]++
	}
	if compare && w.startsInFull() {
		tally["complete by etcd"]++
	}
}

func (w *wreck) restoresInFull() bool {
	tool, to := w.r.findRestoreTool(), w.t.TempDir()+"/data"
	ctx, cancel := context.WithTimeout(w.t.Context(), 20*time.Second)
	defer cancel()
	if exec.CommandContext(ctx, tool, "snapshot", "restore", w.db, "--skip-hash-check", "--data-dir", to, "--name=m1",
		"--initial-cluster=m1=http://127.0.0.1:1", "--initial-advertise-peer-urls=http://127.0.0.1:1").Run() != nil {
		return false
	}
	return w.serves(to)
}

func (w *wreck) startsInFull() bool { return w.serves(w.dir, "--force-new-cluster") }

// serves tells whether stock etcd starts on a directory, and has all that clients wrote.
func (w *wreck) serves(dir string, flags ...string) bool {
	c := newCluster(w.t, w.r.bin)
	testenv.Must(w.t, os.Symlink(dir, c.data(1)))
	c.start(1, []int{1}, append(flags, "--heartbeat-interval=10", "--election-timeout=100")...)
	ctx, cancel := context.WithTimeout(w.t.Context(), 30*time.Second)
	defer cancel()
	cmd := c.running[1]
	delete(c.running, 1)
	defer func() { _ = cmd.Process.Kill() }()
	go func() { _ = cmd.Wait(); cancel() }()
	got := state{}
	err := lab.Until(ctx, "etcd", func(ctx context.Context) error {
		if open, _ := lab.IsListening(ctx, testenv.Host{}, c.network+"1:12379"); !open {
			return errors.New("closed")
		}
		client, err := c.dial(map[bool]string{true: "root"}[w.r.login])
		if err != nil {
			return err
		}
		defer func() { _ = client.Close() }()
		all, err := client.Get(ctx, "", clientv3.WithPrefix())
		for i := 0; err == nil && i < len(all.Kvs); i++ {
			got.put(all.Kvs[i])
		}
		return err
	})
	want, _ := w.r.at(w.r.revision)
	return err == nil && maps.Equal(got, want)
}

func (r *recording) damageAnything(w *wreck) {
	if len(r.recent) > 0 { // nothing would show that if the WAL lost the same writes
		w.outdateEnd()
		return
	}
	n := r.random.IntN(10)
	if n < 2 {
		w.flipBit()
	} else if n < 7 {
		w.damageDatabase()
	}
	if n >= 5 && n < 9 {
		w.damageLog()
	}
	if n == 9 || r.random.IntN(8) == 0 {
		w.damageRaftSnapshots()
	}
}
