package split_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/drivers/local/labtest"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/etcd/datadir"
	"github.com/etcdrill/etcdrill/lab/etcd/settings"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/control"
	"github.com/etcdrill/etcdrill/lab/recovery/internal/decide"
	"github.com/etcdrill/etcdrill/lab/recovery/plan"
	"github.com/etcdrill/etcdrill/lab/recovery/quorum"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
	"github.com/etcdrill/etcdrill/lab/recovery/split"
)

// pair is a lab of two members that have the key "old".
type pair struct {
	*labtest.Lab
	t      *testing.T
	m1, m2 *lab.Node
}

func upPair(t *testing.T) pair {
	testenv.SkipIfQuick(t)
	return startPair(t)
}

func startPair(t *testing.T) pair {
	b := labtest.Up(t, 2, 0, func(s *lab.Spec) { s.Flags = map[string]string{"strict-reconfig-check": "false"} })
	b.Put(t, "old", "1")
	return pair{Lab: b, t: t, m1: b.Nodes[0], m2: b.Nodes[1]}
}

func (b pair) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b pair) stop(nodes ...*lab.Node) { b.must(control.Stop(b.t.Context(), b.Env, nodes)) }

// force starts a stopped member as a cluster of its own.
func (b pair) force(m *lab.Node) {
	ctx := b.t.Context()
	b.must(settings.Reconfigure(ctx, m, func(s *settings.Settings) { s.Set("force-new-cluster", true) }))
	b.must(etcd.Start(ctx, b.Env, m))
	b.putOn(m, "on/"+m.Name, 1)
	b.must(settings.Reconfigure(ctx, m, func(s *settings.Settings) { s.Delete("force-new-cluster") }))
}

// forceApart leaves m1 stopped, which would tell m2 that it was removed, and so end it.
func (b pair) forceApart() {
	b.stop(b.m1, b.m2)
	b.force(b.m1)
	b.stop(b.m1)
	b.force(b.m2)
}

func (b pair) putOn(m *lab.Node, key string, times int) {
	cli := labtest.Connect(b.t, b.Cluster, m)
	for i := range times {
		testenv.Until(b.t, time.Minute, "a write", func(ctx context.Context) error {
			_, err := cli.Put(ctx, key, fmt.Sprint(i))
			return err
		})
	}
}

func keep(member string) *split.KeepSide {
	return &split.KeepSide{Keep: []string{member}, Backup: func(string) func(context.Context, *lab.Env) error { return nil }}
}

// pass confirms a plan, and lets something happen before the second look.
func (b pair) pass(offer gate.Offer, meanwhile func()) error {
	return gate.Gate{
		Ask:  func([]gate.Offer) (int, error) { meanwhile(); return 0, nil },
		Open: func(context.Context, gate.Access) (*lab.Env, error) { return b.Env, nil },
	}.Pass(b.t.Context(), offer)
}

func (b pair) preview(side *split.KeepSide) gate.Offer {
	b.t.Helper()
	offer, err := gate.Preview(b.t.Context(), b.Env, side)
	b.must(err)
	return offer
}

// findUndos returns the restores that are advised for what was done since a time.
func (b pair) findUndos(since time.Time) (undos []*restore.Restore) {
	b.t.Helper()
	kept, err := recovery.FindKept(b.t.Context(), b.Env, since)
	b.must(err)
	b.Notes()
	recovery.NoteUndo(b.t.Context(), b.Env, "it", kept)
	command := regexp.MustCompile(`^to undo it later: etcdrill restore (\S+) --from (\S+) --force --foreign --inexact --lab t$`)
	for note := range strings.Lines(b.Notes()) {
		words := command.FindStringSubmatch(strings.TrimSpace(note))
		if words == nil {
			b.t.Fatalf("no undo: %s", note)
		}
		undo := &restore.Restore{}
		b.must(labtest.Fill(undo, "file="+words[1], "from="+words[2], "force=true", "foreign=true", "inexact=true"))
		undos = append(undos, undo)
	}
	return undos
}

func (b pair) undo(since time.Time) {
	b.t.Helper()
	undos := b.findUndos(since)
	if len(undos) != 1 {
		b.t.Fatalf("%d commands undo it, want one", len(undos))
	}
	b.must(operation.Run(b.t.Context(), b.Env, "restore", undos[0], operation.Options{}))
	b.hasTwoVoters()
}

func (b pair) hasTwoVoters() {
	b.t.Helper()
	if list := b.ListMembers(b.t); list.Voters() != 2 || list.Learners() != 0 {
		b.t.Errorf("the members are %s", list)
	}
}

func (b pair) listWays() []plan.Way {
	ways, err := decide.With(b.t.Context(), survey.New(b.Env), func(p *plan.Planner) ([]plan.Way, error) {
		sides, err := p.FindHistories()
		return p.ListWays(sides), err
	})
	b.must(err)
	return ways
}

// rebuildWithoutM2 repairs m1 as if the host of m2 was switched off, and returns the directory with the old data of m1.
func (b pair) rebuildWithoutM2() string {
	b.t.Helper()
	alone := *b.Env
	alone.Cluster = b.Only(func(m *lab.Node) bool { return m == b.m1 })
	rebuild := &quorum.RecoverQuorum{Member: lab.Selector{Text: "m1"}}
	b.must(operation.Run(b.t.Context(), &alone, "recover-quorum", rebuild, operation.Options{}))
	b.putOn(b.m1, "new", 1)
	kept, err := filepath.Glob(b.m1.AsidePath("before-*"))
	b.must(err)
	return kept[0]
}

//test:needs labs
func TestAChoiceIsVoidedByWritesAndUndoneByOneCommand(t *testing.T) {
	t.Parallel()
	b := upPair(t)
	b.forceApart()
	b.must(etcd.Start(t.Context(), b.Env, b.m1))
	b.putOn(b.m2, "late", 2)

	side := keep("m1")
	offer := b.preview(side)
	if loss := offer.Loss.String(); loss != "the writes that are only on m2 (3 so far)" || fmt.Sprint(side.Decided().Serving) != "[m2]" {
		t.Fatalf("it gives up %s, and %s take writes", loss, side.Decided().Serving)
	}
	if err := b.pass(offer, func() { b.putOn(b.m2, "late", 4) }); !errors.As(err, new(*gate.OutdatedError)) {
		t.Fatalf("3 writes were confirmed, and there are 7: %v", err)
	}

	began := time.Now()
	b.must(b.pass(b.preview(side), func() { b.putOn(b.m2, "late", 7) }))
	b.Has(t, "on/m1", "0")
	b.Has(t, "late", "")

	undone := time.Now()
	b.undo(began)
	b.Has(t, "old", "1")
	b.Has(t, "late", "6")
	b.Has(t, "on/m1", "")
	if undos := b.findUndos(undone); len(undos) != 1 {
		t.Errorf("%d commands undo the undo, want one", len(undos))
	}

	kept := b.findUndos(began)[0].File
	b.must(os.RemoveAll(filepath.Join(kept, "member", "wal")))
	if undos := b.findUndos(began); len(undos) != 1 || undos[0].File == kept {
		t.Errorf("%s has lost its WAL, and the undos are %+v", kept, undos)
	}
	noDir := &restore.Restore{File: filepath.Join(kept, "member", "snap", "db"), From: "m2"}
	if _, err := operation.DryRun(t.Context(), b.Env, "restore", noDir); !strings.Contains(fmt.Sprint(err), "no etcd data directory") {
		t.Errorf("a database as the directory: %v", err)
	}
}

//test:needs labs
func TestTheChoiceOfADamagedSideIsVoidedToo(t *testing.T) {
	t.Parallel()
	b := upPair(t)
	b.forceApart()
	b.must(os.WriteFile(datadir.DatabasePath(b.m1.Etcd.DataDir), bytes.Repeat([]byte("x"), 1<<16), 0o600))

	request := plan.Request{Action: plan.SalvagePart, Members: []string{"m1"}, Hosts: []string{"m1", "m2"}}
	restoring := &operation.Change{Name: "restore", New: func() operation.Operation { return new(restore.Restore).For(request) }}
	offer, err := gate.Preview(t.Context(), b.Env, &split.SalvageSide{Change: restoring, Keep: request.Members})
	b.must(err)
	if err := b.pass(offer, func() { b.putOn(b.m2, "late", 2) }); !errors.As(err, new(*gate.OutdatedError)) {
		t.Errorf("it gives up %s, and two more writes follow: %v", offer.Loss, err)
	}
	if other := b.preview(keep("m2")); fmt.Sprint(other.NoUndo) != "[the files of m1 are damaged]" {
		t.Errorf("the other plan has no undo because %q", other.NoUndo)
	}
}

//test:needs labs
func TestALeftOutHostWithNothingOfItsOwnJustJoins(t *testing.T) {
	t.Parallel()
	b := upPair(t)
	b.stop(b.m2)
	began := time.Now()
	kept := b.rebuildWithoutM2()
	b.must(b.m2.Etcd.Start(t.Context()))
	before, err := b.m1.Etcd.State(t.Context())
	b.must(err)

	b.must(os.Rename(kept, kept+".gone"))
	if ways := b.listWays(); len(ways) != 2 || ways[0].Keep[0] != "m1" || !ways[0].Grow || !ways[0].GivesUpOthers() {
		t.Errorf("without the old data nothing is proved, and the ways are %+v", ways)
	}
	b.must(os.Rename(kept+".gone", kept))
	advice := incident.Advise(t.Context(), b.Cluster, b.Look(t.Context()))
	if len(advice) != 2 || advice[1].Command != "etcdrill do stop m2 && etcdrill member grow 2 --with m2" {
		t.Errorf("status advises %+v", advice)
	}

	offer := b.preview(keep("m1"))
	if ways := b.listWays(); len(ways) != 1 || offer.Loss.String() != "" {
		t.Fatalf("it gives up %q, and the ways are %+v", offer.Loss, ways)
	}
	b.must(b.pass(offer, func() {}))
	b.hasTwoVoters()
	b.Has(t, "new", "0")
	if after, err := b.m1.Etcd.State(t.Context()); err != nil || after.PID != before.PID {
		t.Errorf("m1 was restarted: %v", err)
	}
	if undos := b.findUndos(began); len(undos) > 0 {
		t.Errorf("nothing was given up, but this would undo it: %+v", undos[0])
	}
}

//test:needs labs
func TestALeftOutHostWithWritesOfItsOwnIsAChoice(t *testing.T) {
	t.Parallel()
	b := upPair(t)
	b.stop(b.m2)
	b.rebuildWithoutM2()
	b.must(b.m2.Etcd.Start(t.Context()))
	outlived := b.listWays()[0].LeftOut
	b.stop(b.m2)
	b.force(b.m2)

	// The write comes after the last look.
	isolate := &split.Isolate{Stop: []string{"m2"}, Outlived: outlived}
	said := fmt.Sprint(operation.Run(t.Context(), b.Env, split.IsolatePart, isolate, operation.Options{}))
	if !strings.Contains(said, "all steps were undone") || !strings.Contains(said, `"on/m2"`) {
		t.Errorf("got %s, want a rollback that names the key", said)
	}
	b.putOn(b.m2, "on/m2", 2)

	offer := b.preview(keep("m1"))
	if ways := b.listWays(); len(ways) != 2 || ways[0].Keep[0] != "m1" || !ways[0].Grow || offer.Loss.Count == nil {
		t.Fatalf("it gives up %q, and the ways are %+v", offer.Loss, ways)
	}
	began := time.Now()
	b.must(b.pass(offer, func() {}))
	b.undo(began)
	b.Has(t, "on/m2", "1")
	b.Has(t, "new", "")
}

//test:needs labs
func TestOnlyTheSurvivorsLogProvesThatAHostHasNothingOfItsOwn(t *testing.T) {
	t.Parallel()
	b := startPair(t)
	b.stop(b.m2, b.m1)
	whole := survey.Rebuild{Survivor: "m1", KeptDir: b.m1.Etcd.DataDir, Revision: 2}
	b.must(whole.VerifyOutlived(t.Context(), b.Cluster, "m2"))

	refuses := func(rebuild survey.Rebuild, want string) {
		t.Helper()
		if err := rebuild.VerifyOutlived(t.Context(), b.Cluster, "m2"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	refuses(survey.Rebuild{Revision: 2}, "restored from a snapshot")
	refuses(survey.Rebuild{Survivor: "m1", KeptDir: t.TempDir(), Revision: 2}, "missing or damaged")
	b.force(b.m2)
	refuses(whole, `"on/m2"`)
}

// foundAlone starts a member without data as a cluster of its own, as one does whose initial-cluster-state is "new".
func (b pair) foundAlone(m *lab.Node) {
	ctx := b.t.Context()
	b.must(os.RemoveAll(control.MemberDir(m)))
	b.must(settings.Reconfigure(ctx, m, func(s *settings.Settings) { s.Set("initial-cluster", m.Name+"="+m.Etcd.PeerURL) }))
	b.must(etcd.Start(ctx, b.Env, m))
	cli := labtest.Connect(b.t, b.Cluster, m)
	testenv.Until(b.t, time.Minute, "a read", func(ctx context.Context) error {
		_, err := cli.Get(ctx, "old")
		return err
	})
}

//test:needs labs
func TestAnEmptyStrayJoinsWhileTheClusterServes(t *testing.T) {
	t.Parallel()
	for _, isAdded := range []bool{false, true} {
		t.Run(fmt.Sprint("added as a learner: ", isAdded), func(t *testing.T) {
			t.Parallel()
			b := upPair(t)
			b.stop(b.m1, b.m2)
			b.force(b.m1)
			if isAdded {
				_, err := labtest.Connect(t, b.Cluster, b.m1).MemberAddAsLearner(t.Context(), []string{b.m2.Etcd.PeerURL})
				b.must(err)
			}
			b.foundAlone(b.m2)
			before, err := b.m1.Etcd.State(t.Context())
			b.must(err)

			b.must(b.pass(b.preview(keep("m1")), func() {}))
			b.hasTwoVoters()
			b.Has(t, "old", "1")
			if after, err := b.m1.Etcd.State(t.Context()); err != nil || after.PID != before.PID {
				t.Errorf("m1 was restarted: %v", err)
			}
		})
	}
}
