package recovery_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

// Two disks are replaced by older images, and only the third member has a write. No operation
// gives up its data without a question, and no question is asked while nothing would be lost.
//
//test:needs labs
func TestOnlyCopy(t *testing.T) {
	t.Parallel()
	b := up(t, 3, 1)
	old := b.Nodes[1:3]
	restartOld := func(meanwhile string) {
		t.Helper()
		for _, m := range old {
			testenv.Must(t, m.Etcd.Stop(t.Context()))
			b.onHost(m, "sh", "-c", meanwhile, "sh", m.Etcd.DataDir)
		}
		for _, m := range old {
			testenv.Must(t, m.Etcd.Start(t.Context()))
		}
		testenv.Must(t, etcd.WaitReady(t.Context(), b.Cluster, old...))
	}
	named := func(text string) (s lab.Selector) { return lab.Selector{Text: text, Names: []string{text}} }
	decide := func(op operation.Operation) string {
		t.Helper()
		if err := op.Decide(t.Context(), b.Env, survey.New(b.Env)); err != nil {
			return err.Error()
		}
		return ""
	}

	b.Put(t, "color", "blue")
	restartOld(`cp -a "$1/member" "$1.image"`)

	// m1 is down, and all that it has is on the others too. The last write is not yet known to be
	// committed in its log.
	b.Put(t, "last", "write")
	b.knows(0, "last", "write")
	testenv.Must(t, b.Nodes[0].Etcd.Stop(t.Context()))
	replace := &members.Replace{Member: named("m1"), With: named("m4")}
	if err := decide(replace); err != "" || len(replace.Decided.Only) > 0 {
		t.Errorf("a member that has nothing alone: %s, %+v", err, replace.Decided.Only)
	}
	if err := decide(&members.Repair{}); !strings.Contains(err, "m1 is not running") || !strings.Contains(err, "it has no known changes that the others lack") {
		t.Errorf("repair: %s", err)
	}

	restartOld(`rm -r "$1/member" && cp -a "$1.image" "$1/member"`)
	b.Put(t, "color", "red")
	const want = `m1 has changes of 1 key ("last") that the other members never had`
	for name, op := range map[string]operation.Operation{
		"repair":  &members.Repair{},
		"replace": &members.Replace{Member: named("m1"), With: named("m4")},
		"shrink":  &members.Shrink{To: 2},
	} {
		if err := decide(op); !strings.Contains(err, want) {
			t.Errorf("%s: %s, want %s", name, err, want)
		}
	}
	if err := decide(&members.Replace{Member: named("m1"), With: named("m4"), Force: true}); err != "" {
		t.Errorf("replace with force: %s", err)
	}

	// Its data is kept, and the plan says what only it has.
	began := time.Now()
	repair := &members.Repair{Member: named("m1"), CatchUp: time.Minute}
	err := operation.Run(t.Context(), b.Env, "repair", repair, operation.Options{Planned: func(_ string, steps []operation.Step) error {
		if !slices.ContainsFunc(steps, func(s operation.Step) bool { return slices.Contains(s.Details, want) }) {
			t.Errorf("the plan does not say %s", want)
		}
		return nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	b.Has(t, "last", "")
	kept, err := recovery.FindKept(t.Context(), b.Env, began)
	if err != nil || len(kept) != 2 || !kept[0].Data || kept[0].Node != "m1" || len(kept[0].Only) != 1 || kept[0].Only[0].String() != want {
		t.Errorf("kept %+v, %v, want data of m1 with its only copy, and its configuration", kept, err)
	}
	if err := gate.PassUnasked(t.Context(), b.Env, &recovery.Discard{}); err != nil {
		t.Fatal(err)
	}
	if kept, err := recovery.FindKept(t.Context(), b.Env, began); len(kept) > 0 || err != nil {
		t.Errorf("kept after all was discarded: %s, %v", fmt.Sprint(kept), err)
	}
}
