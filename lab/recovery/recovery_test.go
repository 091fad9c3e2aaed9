package recovery_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

//test:needs labs
func TestRestore(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 1)
	b.Put(t, "kept", "1")
	lease := b.lock("lock/worker", 300)
	saved := b.snapshot(0, "first.db")
	b.Put(t, "later", "2")
	old, _ := b.cluster()

	// What must not be tried.
	b.refused(b.run(&restore.Restore{File: saved}, operation.Options{}), "the cluster is running")
	data := testenv.ReadFile(t, saved)
	for text, spoil := range map[string]func([]byte) []byte{
		"an empty file":   func([]byte) []byte { return nil },
		"SHA-256":         func(d []byte) []byte { d[len(d)/2] ^= 1; return d },
		"trailer":         func(d []byte) []byte { return d[:len(d)-32] },
		"it is truncated": func(d []byte) []byte { return d[:len(d)/2+7] },
	} {
		bad := testenv.TempFile(t, "bad.db", spoil(slices.Clone(data)))
		b.refused(b.run(&restore.Restore{File: bad, Force: true}, operation.Options{}), text)
	}
	b.says(b.run(&restore.Restore{File: saved + ".not", Force: true}, operation.Options{}), "not a file on this machine")
	b.says(b.run(&restore.Restore{File: saved, Hosts: []string{"m9"}, Force: true}, operation.Options{}), `no member "m9"`)

	// Something is in the way on one of three hosts: all go back.
	obstacle := path.Join(b.Nodes[1].Etcd.DataDir, "before-blocked")
	if err := lab.WriteFile(t.Context(), b.Nodes[1].Host, obstacle, 0o600, nil); err != nil {
		t.Fatal(err)
	}
	wd, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	relative, err := filepath.Rel(wd, saved)
	if err != nil {
		t.Fatal(err)
	}
	blocked := &restore.Restore{File: relative, Force: true, Token: "blocked"}
	b.says(b.run(blocked, operation.Options{}), "all steps were undone")
	if blocked.File != saved {
		t.Errorf("the plan has file %s, which another directory has not: want %s", blocked.File, saved)
	}
	b.serves(old, 3)
	b.Has(t, "later", "2")
	b.onHost(b.Nodes[1], "rm", obstacle)

	// As it should be; on one host fewer, and a fresh one.
	op := &restore.Restore{From: "m1", File: "first.db", Force: true, Hosts: []string{"m1", "m3", "m4"}}
	if err := b.run(op, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	now, voters := b.cluster()
	if now == old || voters != 3 || etcd.HexID(now) != op.Decided.Cluster {
		t.Errorf("cluster %x serves with %d voters, want %s with 3", now, voters, op.Decided.Cluster)
	}
	b.Has(t, "kept", "1")
	b.Has(t, "later", "")
	if said, want := b.Notes(), fmt.Sprintf("%x (5m0s, keys: lock/worker", lease); !strings.Contains(said, want) {
		t.Errorf("want it said that a lock comes back, %q:\n%s", want, said)
	}
	if ok, err := settings.Configured(t.Context(), b.Nodes[1]); ok || err != nil {
		t.Errorf("m2 is out and configured: %v, %v", ok, err)
	}
	// Without its data, a member must not found the cluster again.
	if s, err := settings.Read(t.Context(), b.Nodes[0]); err != nil || s.Get("initial-cluster-state") != settings.StateExisting {
		t.Errorf("m1 starts with the state %v, want %s (%v)", s.Get("initial-cluster-state"), settings.StateExisting, err)
	}
	// A token, and so a cluster, is used once.
	b.refused(b.run(&restore.Restore{File: saved, Force: true, Token: op.Decided.Token}, operation.Options{}), "was used before")
	// What lies aside goes when it is said.
	if err := gate.PassUnasked(t.Context(), b.Env, &recovery.Discard{}); err != nil {
		t.Error(err)
	}
	if left := b.left("before-*", "restore-*"); left != "" {
		t.Errorf("left: %s", left)
	}
	// The same snapshot again goes above what the restored cluster has given out.
	again := &restore.Restore{File: saved, Force: true}
	if err := again.Decide(t.Context(), b.Env, survey.New(b.Env)); err != nil {
		t.Fatal(err)
	}
	if first := op.Decided; again.Decided.Bump < first.Bump+1_000_000_000 {
		t.Errorf("second bump %d does not clear the first, %d", again.Decided.Bump, first.Bump)
	}
	if first := op.Decided; again.Decided.Bump > first.Bump+1_000_100_000 {
		t.Errorf("second bump %d counts the first, %d, as lost writes", again.Decided.Bump, first.Bump)
	}
}

// Two of three are lost; what the third knows is saved. Then a majority is only down.
//
//test:needs labs
func TestRecoverQuorum(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0)
	b.Put(t, "kept", "1")
	old, _ := b.cluster()

	b.says(b.recoverQuorum("", operation.Options{}), "the cluster is serving")
	b.kill(b.Nodes...)
	if err := b.recoverQuorum("", operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.serves(old, 3)
	b.Has(t, "kept", "1")
	b.Put(t, "kept", "2")
	b.Put(t, "after", "x")
	b.knows(2, "after", "x")

	b.kill(b.Nodes...)
	for _, m := range b.Nodes[:2] {
		b.onHost(m, "mv", m.Etcd.DataDir, m.Etcd.DataDir+".lost")
	}
	if err := b.recoverQuorum("", operation.Options{}); err != nil {
		t.Fatal(err)
	}
	if now, voters := b.cluster(); now == old || voters != 3 {
		t.Errorf("cluster %x with %d voters, want another one than %x with 3", now, voters, old)
	}
	b.Has(t, "kept", "2")
	if said := b.Notes(); !strings.Contains(said, "continues with the data of m3. No other member has data") || !strings.Contains(said, "saved ") {
		t.Errorf("it did not say what it saved:\n%s", said)
	}
	if left := b.left("*.copy.*"); left != "" {
		t.Errorf("left of the copy: %s", left)
	}
}

// troubled is a host that some things go wrong on.
type troubled struct {
	lab.Host
	full error                                              // of each Put
	run  func(context.Context, lab.Cmd) (lab.Output, error) // instead of the host; may be nil
}

func (h troubled) Put(ctx context.Context, p string, mode fs.FileMode, from io.Reader) error {
	if h.full != nil {
		return h.full
	}
	return h.Host.Put(ctx, p, mode, from)
}

func (h troubled) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	if h.run != nil {
		return h.run(ctx, c)
	}
	return h.Host.Run(ctx, c)
}

// The second of three hosts is full, or away in the middle: all three are
// back on the old data, and it serves under the old id.
//
//test:needs labs
func TestRestoreHalfFails(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 0)
	b.Put(t, "kept", "1")
	saved := b.snapshot(0, "first.db")
	b.Put(t, "later", "2")
	old, _ := b.cluster()
	second := b.Nodes[1]
	sound := second.Host
	// Whoever was away is back when it is undone.
	awayAt := func(words ...string) troubled {
		failed := false
		return troubled{Host: sound, run: func(ctx context.Context, c lab.Cmd) (lab.Output, error) {
			line := strings.Join(c.Argv, " ")
			if failed || slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(line, w) }) {
				return sound.Run(ctx, c)
			}
			failed = true
			return lab.Output{}, errors.New("connection lost")
		}}
	}
	for what, c := range map[string]struct {
		host troubled
		says string
	}{
		"full before": {troubled{Host: sound, run: func(ctx context.Context, c lab.Cmd) (lab.Output, error) {
			if !strings.Contains(strings.Join(c.Argv, " "), "df -Pk") {
				return sound.Run(ctx, c)
			}
			return lab.Output{Stdout: []byte("/dev/vda1 100 100 0 100% /\n0 0\n0 0\n")}, nil
		}}, "nothing was changed"},
		"full while it is copied to": {troubled{Host: sound, full: syscall.ENOSPC}, "all steps were undone"},
		"away while it restores":     {awayAt("etcdutl", "--data-dir"), "all steps were undone"},
		"away while data is moved":   {awayAt(`move "$data/member"`), "all steps were undone"},
	} {
		second.Host = c.host
		err := b.run(&restore.Restore{File: saved, Force: true}, operation.Options{})
		second.Host = sound
		t.Log(what)
		b.says(err, c.says, "m2")
		b.serves(old, 3)
		b.Has(t, "later", "2")
		if left := b.left("before-*", "restore-*"); left != "" {
			t.Errorf("%s: left: %s", what, left)
		}
	}
}

// A copy of a database file is refused, unless it is said what it is; a
// snapshot is no such copy, and neither is one whose pages make no sense.
//
//test:needs labs
func TestRestoreCopy(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0)
	b.Put(t, "kept", "1")
	m := b.Nodes[0]
	saved := b.snapshot(0, "first.db")
	b.refused(b.run(&restore.Restore{File: saved, Force: true, Copy: true}, operation.Options{}), "restore it as one")
	if err := etcd.Stop(t.Context(), b.Env, m); err != nil {
		t.Fatal(err)
	}
	data := testenv.ReadFile(t, path.Join(m.Etcd.DataDir, "member", "snap", "db"))
	torn := append([]byte(nil), data...)
	for i := 2 * 4096; i < len(torn); i++ {
		torn[i] = 0xff
	}
	file := testenv.TempFile(t, "db", torn)
	b.refused(b.run(&restore.Restore{File: file, Force: true, Copy: true}, operation.Options{}), "pages")
	file = testenv.TempFile(t, "db", data[:3*4096])
	b.refused(b.run(&restore.Restore{File: file, Force: true, Copy: true}, operation.Options{}), "it is truncated")
	file = testenv.TempFile(t, "db", data)
	b.refused(b.run(&restore.Restore{File: file, Force: true}, operation.Options{}), "a copy of a member's database file")
	if err := b.run(&restore.Restore{File: file, Force: true, Copy: true}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.Has(t, "kept", "1")
}

// On a slow machine a look takes long, and one that is cut short sees nobody:
// that makes nobody dead.
//
//test:needs labs
func TestSlowLooks(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 1)
	b.kill(b.Nodes[2])
	look := b.Observe
	b.Observe = func(ctx context.Context, c *lab.Cluster) []lab.Status {
		seen := look(ctx, c)
		select {
		case <-time.After(800 * time.Millisecond):
		case <-ctx.Done():
			for i := range seen {
				seen[i].Up = false
			}
		}
		return seen
	}
	op := &members.Replace{Member: lab.Selector{Names: []string{"m3"}}, With: lab.Selector{Names: []string{"m4"}}}
	if err := op.Decide(t.Context(), b.Env, survey.New(b.Env)); err != nil {
		t.Fatal(err)
	}
	for _, m := range op.Decided.Was.Members {
		if m.Down != (m.Name == "m3") {
			t.Errorf("%s is taken for down: %v", m.Name, m.Down)
		}
	}
}

// A store without any record has no revision that etcdutl could count from.
//
//test:needs labs
func TestRestoreEmptyStore(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0)
	saved := b.snapshot(0, "empty.db")
	b.Put(t, "later", "1")
	if err := b.run(&restore.Restore{File: saved, Force: true}, operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.Has(t, "later", "")
}

// An encrypted snapshot of a store needs its key, also when another process resumes.
//
//test:needs labs
func TestRestoreEncrypted(t *testing.T) {
	t.Parallel()
	b := up(t, 1, 0)
	file := filepath.Join(t.TempDir(), "key")
	recipient, err := backup.NewIdentity(file)
	testenv.Must(t, err)
	b.Put(t, "kept", "1")
	save := &backup.SaveSnapshot{Label: "secret", Recipients: []string{recipient}, NoBoot: true}
	if _, _, err := save.Do(t.Context(), b.Env); err != nil {
		t.Fatal(err)
	}
	b.Put(t, "kept", "2")
	b.refused(b.run(&restore.Restore{File: "secret", Force: true}, operation.Options{}), "is encrypted")
	err = b.run(&restore.Restore{File: "secret", Identity: file, Force: true}, operation.Options{Written: operation.Cut(3)})
	if !operation.WasCut(err) {
		t.Fatal(err)
	}
	if err := operation.Resume(t.Context(), b.Env, recovery.Operations(), operation.Options{}); err != nil {
		t.Fatal(err)
	}
	b.Has(t, "kept", "1")
}
