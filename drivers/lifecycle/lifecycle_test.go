package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
)

func TestFindRoot(t *testing.T) {
	t.Setenv("ETCDRILL_HOME", "/from/home")
	t.Setenv("XDG_STATE_HOME", "/from/state")
	t.Setenv("HOME", "/from/user")
	for _, c := range []struct{ given, unset, want string }{
		{"/given", "", "/given"},
		{"", "", "/from/home"},
		{"", "ETCDRILL_HOME", "/from/state/etcdrill"},
		{"", "XDG_STATE_HOME", "/from/user/.local/state/etcdrill"},
	} {
		if c.unset != "" {
			t.Setenv(c.unset, "")
		}
		if got, err := FindRoot(c.given); err != nil || got != c.want {
			t.Errorf("root(%q) without %s: %s, %v, want %s", c.given, c.unset, got, err, c.want)
		}
	}
}

// Causes come first: no home, a full disk.
func TestCauses(t *testing.T) {
	full := func(context.Context, Record) (*lab.Cluster, func(), error) {
		return nil, nil, fmt.Errorf("copy a to b: %w", &fs.PathError{Op: "write", Path: "b", Err: syscall.ENOSPC})
	}
	l := fake(t, Parts{Make: full})
	if _, err := l.Up(t.Context(), "x", spec); err == nil || !strings.HasPrefix(err.Error(), "lab x: no space left on device at "+l.root) {
		t.Errorf("full disk: %v", err)
	}
	for _, name := range []string{"ETCDRILL_HOME", "XDG_STATE_HOME", "HOME"} {
		t.Setenv(name, "")
	}
	if _, err := FindRoot(""); err == nil || !strings.HasPrefix(err.Error(), "$HOME is not defined") {
		t.Errorf("no home: %v", err)
	}
}

func TestCheckID(t *testing.T) {
	for _, id := range []string{"", "..", "a/b", "-x", "a b", "a%n"} {
		if CheckID(id) == nil {
			t.Errorf("%q was taken", id)
		}
	}
	testenv.Must(t, CheckID("leader-kill-20261121-080000-ab12"))
}

// fake is a driver whose labs are nothing but their directories.
func fake(t *testing.T, p Parts) *Labs {
	p.Driver, p.Drill, p.Shared = "fake", "test", true
	if p.Root == "" {
		p.Root = t.TempDir()
	}
	if p.Make == nil {
		p.Make = func(_ context.Context, r Record) (*lab.Cluster, func(), error) {
			return &lab.Cluster{ID: r.ID, Dir: r.Dir}, nil, nil
		}
	}
	if p.Remove == nil {
		p.Remove = func(context.Context, Record) error { return nil }
	}
	if p.Find == nil {
		p.Find = func(context.Context, Found) error { return nil }
	}
	return New(p)
}

var spec = lab.Spec{Members: 1, Spares: 1, TLS: "off", Peers: "lab", Heartbeat: 1e8, Election: 1e9}

func TestOwner(t *testing.T) {
	l := fake(t, Parts{})
	c, err := l.Up(t.Context(), "x", spec)
	testenv.Must(t, err)
	r, err := ReadRecord(c.Dir)
	testenv.Must(t, err)
	me := r.Owner
	if !me.Alive() || me.PID != os.Getpid() || me.Machine == "" {
		t.Errorf("this process is not the owner, or not alive: %+v", me)
	}
	if r.ID != "x" || r.Driver != "fake" || r.Drill != "test" || r.Keep || !reflect.DeepEqual(r.Spec, spec) {
		t.Errorf("record: %+v", r)
	}
	past := me
	past.Started = "before"
	if past.Alive() {
		t.Error("a process of the same number is taken for the owner")
	}
	if past.Machine = "elsewhere"; !past.Alive() {
		t.Error("an owner on another machine is said to be gone")
	}
	if (Owner{}).Alive() {
		t.Error("what has no owner is owned")
	}
	other := r
	if other.Owner = past; r.SameLab(other) || !r.SameLab(r) {
		t.Error("two labs with one name are taken for one")
	}
}

// What was made is removed when the lab does not come up, and the error says
// what could not be.
func TestUpFails(t *testing.T) {
	var released, removed atomic.Int32
	stuck := true
	l := fake(t, Parts{
		Make: func(_ context.Context, r Record) (*lab.Cluster, func(), error) {
			if _, err := ReadRecord(r.Dir); err != nil {
				t.Errorf("there is no record yet: %v", err)
			}
			return nil, func() { released.Add(1) }, errors.New("no luck")
		},
		Remove: func(ctx context.Context, r Record) error {
			if removed.Add(1); ctx.Err() != nil || r.ID != "x" || r.Created.IsZero() {
				t.Errorf("remove: %v, %+v", ctx.Err(), r)
			}
			if stuck {
				return errors.New("it is stuck")
			}
			return nil
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // the lab is removed all the same
	_, err := l.Up(ctx, "x", spec)
	if err == nil || !strings.Contains(err.Error(), "no luck") || !strings.Contains(err.Error(), "it is stuck") {
		t.Errorf("got %v", err)
	}
	if released.Load() != 1 || removed.Load() != 1 {
		t.Errorf("released %d times, removed %d times", released.Load(), removed.Load())
	}
	if found, err := l.ListLabs(t.Context()); err != nil || len(found) != 1 {
		t.Errorf("what could not be removed is not found: %v, %v", found, err)
	}
	stuck = false
	testenv.Must(t, l.Down(t.Context(), "x"))
	if found, err := l.ListLabs(t.Context()); err != nil || len(found) > 0 {
		t.Errorf("left: %v, %v", found, err)
	}
	if _, err := l.Open(t.Context(), "x"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("open: %v", err)
	}
}

// Of several that want one name at the same time, one gets it, and nothing is
// left of the others.
func TestOneNameOnce(t *testing.T) {
	root := t.TempDir()
	const n = 8
	errs := make(chan error, n)
	for range n {
		l := fake(t, Parts{Root: root})
		go func() {
			_, err := l.Up(t.Context(), "x", spec)
			errs <- err
		}()
	}
	made := 0
	for range n {
		if err := <-errs; err == nil {
			made++
		} else if !strings.Contains(err.Error(), "already exists") {
			t.Error(err)
		}
	}
	if made != 1 {
		t.Errorf("%d labs have one name", made)
	}
	entries, err := os.ReadDir(filepath.Join(root, "fake"))
	if err != nil || len(entries) != 1 {
		t.Errorf("left: %v, %v", entries, err)
	}
}

// The spec of a cluster that is adopted does not say how many members it has.
func TestUpAdopts(t *testing.T) {
	l := fake(t, Parts{})
	if _, err := l.Up(t.Context(), "x", lab.Spec{Adopt: &lab.Adopt{Name: "prod", Unit: "etcd"}}); err != nil {
		t.Error(err)
	}
	if _, err := l.Up(t.Context(), "y", lab.Spec{Adopt: &lab.Adopt{Name: "prod", Unit: "etcd", Confirmed: "other"}}); err == nil || !strings.Contains(err.Error(), "prod") {
		t.Errorf("another name: %v", err)
	}
	if _, err := l.Up(t.Context(), "z", lab.Spec{}); err == nil {
		t.Error("a cluster without members was made")
	}
}

// The backups of a cluster that exists outlive its lab. Those of a lab go with it, as its data does.
func TestDownKeepsBackups(t *testing.T) {
	for name, c := range map[string]struct {
		spec   lab.Spec
		record string // if not empty, it replaces the record
		kept   int
	}{
		"adopted":          {spec: lab.Spec{Adopt: &lab.Adopt{Name: "prod", Unit: "etcd"}}, kept: 1},
		"made by etcdrill": {spec: spec},
		"not known":        {spec: spec, record: "{", kept: 1},
	} {
		t.Run(name, func(t *testing.T) {
			var said []string
			l := fake(t, Parts{Say: func(what string) { said = append(said, what) }})
			for range 2 {
				lost, err := l.Up(t.Context(), "prod", c.spec)
				testenv.Must(t, err)
				testenv.Must(t, os.Mkdir(filepath.Join(lost.Dir, lab.BackupsDir), 0o700))
				testenv.Must(t, os.WriteFile(filepath.Join(lost.Dir, lab.BackupsDir, "monday.db"), []byte("data"), 0o400))
				if c.record != "" {
					testenv.Must(t, os.WriteFile(recordFile(lost.Dir), []byte(c.record), 0o600))
				}
				testenv.Must(t, l.Down(t.Context(), "prod"))
				if _, err := os.Stat(lost.Dir); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("the lab is not gone: %v", err)
				}
			}
			files, err := filepath.Glob(filepath.Join(l.root, "kept", "prod-*", "monday.db"))
			testenv.Must(t, err)
			if len(files) != 2*c.kept || len(said) != len(files) {
				t.Fatalf("kept %q, said %q", files, said)
			}
			for i, file := range files {
				if !strings.HasSuffix(said[i], filepath.Dir(file)) {
					t.Errorf("%q doesn't name %s", said[i], file)
				}
			}
			if labs, err := l.ListLabs(t.Context()); err != nil || len(labs) > 0 {
				t.Errorf("labs: %v, %v", labs, err)
			}
		})
	}
}

// A lab is found by its directory, by what it has elsewhere, or by both. The
// first record counts.
func TestListLabs(t *testing.T) {
	l := fake(t, Parts{Find: func(_ context.Context, found Found) error {
		found.Add(Record{ID: "x", Drill: "other"}, "a container")
		found.Add(Record{ID: "elsewhere", Drill: "theirs", Keep: true}, "a container")
		return errors.New("one host does not answer")
	}})
	c, err := l.Up(t.Context(), "x", spec)
	testenv.Must(t, err)
	testenv.Must(t, os.MkdirAll(filepath.Join(filepath.Dir(c.Dir), "half"), 0o700))
	found, err := l.ListLabs(t.Context())
	if err == nil || len(found) != 3 {
		t.Fatalf("found %+v, %v", found, err)
	}
	if e := found[0]; e.ID != "elsewhere" || !e.Keep || e.Owned || e.Drill != "theirs" || len(e.What) != 1 {
		t.Errorf("elsewhere: %+v", e)
	}
	if h := found[1]; h.ID != "half" || h.Owned || h.Created.IsZero() || len(h.What) != 1 {
		t.Errorf("half removed: %+v", h)
	}
	if x := found[2]; x.ID != "x" || !x.Owned || x.Drill != "test" || len(x.What) != 2 {
		t.Errorf("x: %+v", x)
	}
}
