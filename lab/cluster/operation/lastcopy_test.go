package operation_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
)

// lastMember is the only member of an existing cluster that runs. It is also its service, and an operation that stops it.
type lastMember struct {
	lab.Service `json:"-"`
	t           *testing.T
	e           *lab.Env
	node        *lab.Node
	runs        bool
	onStop      func() error // what its supervisor does after etcd has ended
	next        error        // of the step after the stop
	undo        error
}

// wholeHost makes missing directories, as lab.Host promises.
type wholeHost struct{ testenv.Host }

func (h wholeHost) Put(ctx context.Context, file string, mode fs.FileMode, from io.Reader) error {
	return errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), h.Host.Put(ctx, file, mode, from))
}

func newLastMember(t *testing.T, voters ...string) *lastMember {
	testenv.NeedsLinux(t, "files are pinned through /proc")
	l := &lastMember{t: t, e: env(t), runs: true}
	home := t.TempDir()
	l.node = &lab.Node{Name: "m1", Host: wholeHost{testenv.Host{Home: home}}}
	l.node.Etcd = lab.Etcd{Service: l, DataDir: filepath.Join(home, "data")}
	l.e.Nodes = []*lab.Node{l.node}
	l.e.Spec.Adopt = &lab.Adopt{Name: "a", Confirmed: "a"}
	l.e.Journal = lab.NewJournal(nil, time.Now(), func(lab.Event) {})
	l.e.Observe = func(context.Context, *lab.Cluster) []lab.Status {
		return []lab.Status{{Name: "m1", Up: l.runs, Cluster: "c"}}
	}
	l.onStop = l.deleteFiles
	t.Cleanup(func() { testenv.Must(t, datadir.Unpin(context.WithoutCancel(t.Context()), l.node)) })

	join := settings.Join{Token: "t", Cluster: map[string]string{}}
	for _, name := range voters {
		join.Cluster[name] = "http://" + name + ":2380"
	}
	wals, err := datadir.SeedWAL(join)
	testenv.Must(t, err, os.MkdirAll(filepath.Dir(l.wal()), 0o700), os.MkdirAll(filepath.Dir(l.db()), 0o700))
	testenv.Must(t, os.WriteFile(l.wal(), wals["m1"], 0o600))
	testenv.UpdateDatabase(t, l.db(), func(tx *bbolt.Tx) error {
		_, keys := tx.CreateBucket([]byte("key"))
		meta, err := tx.CreateBucket([]byte("meta"))
		if err != nil {
			return err
		}
		return errors.Join(keys, meta.Put([]byte("consistent_index"), binary.BigEndian.AppendUint64(nil, 1)))
	})
	return l
}

func (l *lastMember) wal() string        { return filepath.Join(l.node.Etcd.DataDir, datadir.FirstWAL) }
func (l *lastMember) db() string         { return datadir.DatabasePath(l.node.Etcd.DataDir) }
func (l *lastMember) deleteFiles() error { return os.RemoveAll(l.node.Etcd.DataDir) }

// shredFiles also destroys what is held open.
func (l *lastMember) shredFiles() error {
	return errors.Join(os.Truncate(l.wal(), 0), os.Truncate(l.db(), 0), l.deleteFiles())
}

func (l *lastMember) readFiles() map[string]string {
	return map[string]string{"wal": string(testenv.ReadFile(l.t, l.wal())), "db": string(testenv.ReadFile(l.t, l.db()))}
}

func (l *lastMember) Server() *found.Server { return &found.Server{} }

func (l *lastMember) State(context.Context) (lab.ServiceState, error) {
	return lab.ServiceState{Running: l.runs}, nil
}

func (l *lastMember) Stop(context.Context) error {
	if !l.runs {
		return nil
	}
	l.runs = false
	return l.onStop()
}

func (*lastMember) Decide(context.Context, *lab.Env, *survey.Reader) error { return nil }

func (l *lastMember) Steps(*lab.Env) ([]operation.Step, error) {
	return []operation.Step{{
		Name:  "stop m1",
		Stops: l.e.Nodes,
		Do:    func(ctx context.Context, e *lab.Env) error { return etcd.Stop(ctx, e, l.node) },
		Undo:  func(context.Context, *lab.Env) error { return l.undo },
	}, {
		Name: "go on",
		Do:   func(context.Context, *lab.Env) error { return l.next },
	}}, nil
}

func (l *lastMember) table() operation.Table {
	return operation.Table{{Name: "op", New: func() operation.Operation { return l }}}
}

func (l *lastMember) run(ctx context.Context) error {
	return operation.Run(ctx, l.e, "op", l, operation.Options{})
}

func (l *lastMember) listCopies() (copies []operation.Copy) {
	all, err := operation.List(l.e.Cluster)
	testenv.Must(l.t, err)
	for _, s := range all {
		copies = append(copies, operation.ListLocalCopies(l.e.Cluster, s)...)
	}
	return copies
}

func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Fatalf("got %v, want an error with %q", err, text)
		}
	}
}

func TestAHarmlessStopLeavesNoCopyAndNoPin(t *testing.T) {
	t.Parallel()
	l := newLastMember(t, "m1", "m2", "m3")
	l.onStop = func() error {
		if len(l.listCopies()) != 1 {
			t.Error("it was stopped without a copy")
		}
		return nil
	}
	testenv.Must(t, l.run(t.Context()))
	if _, err := os.Stat(filepath.Join(l.node.Host.Dir(), "pinned")); err == nil || len(l.listCopies()) > 0 {
		t.Errorf("pins (%v) or copies are left: %v", err, l.listCopies())
	}
}

func TestAWriteBetweenTheCopyAndTheStopIsPutBack(t *testing.T) {
	t.Parallel()
	l := newLastMember(t, "m1")
	var want map[string]string
	l.onStop = func() error {
		err := os.WriteFile(l.wal(), append(testenv.ReadFile(t, l.wal()), make([]byte, 8)...), 0o600)
		want = l.readFiles()
		return errors.Join(err, l.deleteFiles())
	}
	testenv.Must(t, l.run(t.Context()))
	if !maps.Equal(l.readFiles(), want) {
		t.Error("the files are not as etcd has left them")
	}
}

func TestAnOperationContinuesFromItsCopyAfterAKill(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(context.Context, *lab.Env, operation.Table, operation.Options) error{
		"resume": operation.Resume, "rollback": operation.Rollback,
	} {
		t.Run(name, func(t *testing.T) {
			l := newLastMember(t, "m1", "m2", "m3")
			want := l.readFiles()
			ctx, kill := context.WithCancel(t.Context())
			l.onStop = func() error {
				kill()
				return errors.Join(l.shredFiles(), ctx.Err())
			}
			wantError(t, l.run(ctx), "unfinished")
			testenv.Must(t, end(t.Context(), l.e, l.table(), operation.Options{}))
			if !maps.Equal(l.readFiles(), want) || len(l.listCopies()) != 1 {
				t.Errorf("the files differ, or their copy is gone: %v", l.listCopies())
			}
		})
	}
}

func TestACopyThatMayLackWritesIsNotUsedSilently(t *testing.T) {
	t.Parallel()
	l := newLastMember(t, "m1")
	l.onStop = l.shredFiles
	err := l.run(t.Context())
	wantError(t, err, "may lack the last acknowledged writes", "rollback --abandon", "etcdrill salvage "+l.listCopies()[0].Path)
}

// failingDisk is a host that can't read its files a second time.
type failingDisk struct{ lab.Host }

func (h failingDisk) Run(ctx context.Context, c lab.Cmd) (lab.Output, error) {
	if strings.Contains(strings.Join(c.Argv, " "), "sha256sum snap/db") {
		return lab.Output{}, errors.New("input/output error")
	}
	return h.Host.Run(ctx, c)
}

func TestAStopWithoutAVerifiedCopyNeedsConsent(t *testing.T) {
	t.Parallel()
	l := newLastMember(t, "m1", "m2", "m3")
	sound := l.node.Host
	l.node.Host = failingDisk{sound}
	wantError(t, l.run(t.Context()), "m1 was not stopped", "input/output error", "all steps were undone")
	wantError(t, l.run(t.Context()), "nothing was changed", "all data of m1 if its stop deletes it", "not confirmed")
	if !l.runs {
		t.Fatal("it was stopped")
	}

	change := &operation.Change{Name: "op", New: func() operation.Operation { return l }}
	offer, err := gate.Preview(t.Context(), l.e, change)
	testenv.Must(t, err, l.consent().Pass(t.Context(), offer))
	if l.runs || len(offer.Loss.Writes) != 1 {
		t.Errorf("runs: %t, after a plan that gives up %q", l.runs, offer.Loss)
	}

	l.runs = true
	l.node.Host = sound
	offer, err = gate.Preview(t.Context(), l.e, change)
	if err != nil || len(offer.Loss.Writes) > 0 {
		t.Errorf("the cause is gone, and the plan gives up %q: %v", offer.Loss, err)
	}
}

func (l *lastMember) consent() gate.Gate {
	return gate.Gate{
		Ask:  func([]gate.Offer) (int, error) { return 0, nil },
		Open: func(context.Context, gate.Access) (*lab.Env, error) { return l.e, nil },
	}
}

// givingUp abandons an operation.
type givingUp struct{ state operation.State }

func (givingUp) Plan(context.Context, *lab.Env) (gate.Plan, error) { return gate.Plan{}, nil }

func (g givingUp) Apply(ctx context.Context, permit gate.Permit) error {
	return operation.GiveUp(ctx, permit, g.state)
}

func TestARollbackThatCannotFinishCanBeAbandoned(t *testing.T) {
	t.Parallel()
	l := newLastMember(t, "m1", "m2", "m3")
	l.next = errors.New("no luck")
	l.undo = errors.New("no way back")
	err := l.run(t.Context())
	wantError(t, err, "no way back", "rollback --abandon", l.listCopies()[0].Path)

	open, err := operation.Unfinished(l.e.Cluster)
	testenv.Must(t, err, gate.PassUnasked(t.Context(), l.e, givingUp{*open}), operation.RefuseUnfinished(l.e.Cluster))
	all, err := operation.List(l.e.Cluster)
	testenv.Must(t, err)
	if !operation.IsLeftAbandoned(all, time.Time{}) || len(l.listCopies()) != 1 {
		t.Errorf("journals %v, copies %v", all, l.listCopies())
	}

	l.next = nil
	testenv.Must(t, l.run(t.Context()))
	if all, err = operation.List(l.e.Cluster); err != nil || operation.IsLeftAbandoned(all, time.Time{}) {
		t.Errorf("the members stay held after %v: %v", all, err)
	}
}

func TestOnlyTheCopiesOfAnOperationAreListed(t *testing.T) {
	t.Parallel()
	l := newLastMember(t, "m1")
	kept := l.node.AsidePath("before-ours")
	snapshot := filepath.Join(l.node.Host.Dir(), "survivor-ours.snapshot")
	for _, file := range []string{datadir.DatabasePath(kept), datadir.DatabasePath(l.node.AsidePath("before-older")), snapshot} {
		testenv.Must(t, lab.WriteFile(t.Context(), l.node.Host, file, 0o600, nil), os.MkdirAll(l.node.AsidePath("left-ours"), 0o700))
	}
	got, err := operation.FindCopies(t.Context(), l.e.Cluster, operation.State{ID: "op", Plan: []byte(`{"Token":"ours"}`)})
	if want := []operation.Copy{{Node: "m1", Path: kept}, {Node: "m1", Path: snapshot}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}
