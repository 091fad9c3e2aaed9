package hunt_test

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/hunt"
)

const sign = "members differ"

// fakeEtcd has one bug: if a member is killed at any time after it was defragmented, its data is wrong in
// two of three runs. One run in twenty says nothing.
func fakeEtcd(t *testing.T, catalog lab.Catalog, r *rand.Rand) func(context.Context, hunt.Job) (hunt.Result, error) {
	return func(_ context.Context, j hunt.Job) (hunt.Result, error) {
		out := hunt.Result{Etcd: "3.6.16", Seed: j.Seed, Drill: j.Drill, Sign: j.Sign, Seconds: 1}
		d, err := drill.Parse("", []byte(j.Drill), catalog, nil)
		if err != nil {
			t.Error(err)
			return out, err
		}
		if r.IntN(20) == 0 {
			out.Unclear = "the machine is too slow"
			return out, nil
		}
		defragmented := ""
		for s := range d.Each {
			out.States = append(out.States, s.Kind+" "+s.Name)
			switch who := drill.FindValue(s.Args, "member"); {
			case s.Name == "defrag":
				defragmented = who
			case s.Name == "crash" && who == defragmented && r.IntN(3) > 0:
				out.Found = []string{sign}
			}
		}
		return out, nil
	}
}

// A bug is found, its odds are measured, and the drill becomes as small as it can be. A hunt that is put
// together from its results is the same, and continues from there.
func TestHunt(t *testing.T) {
	catalog := engine.NewCatalog()
	begin := func() *hunt.Hunt {
		h, err := hunt.New(hunt.Target{Etcd: "3.6.16"}, 1, catalog)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	h := begin()
	run := fakeEtcd(t, catalog, rand.New(rand.NewPCG(1, 2)))
	var results []hunt.Result
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	search := hunt.Search{Until: time.Now().Add(time.Hour), Parallel: 1, Run: run, Done: func(r hunt.Result) error {
		results = append(results, r)
		if s := h.Summary(); len(results) == 1500 || len(s.Findings) > 0 && s.Findings[0].Settled && s.Findings[0].Runs >= 3 {
			stop()
		}
		return nil
	}}
	if err := h.Search(ctx, search); err != nil {
		t.Fatal(err)
	}
	s := h.Summary()
	if len(s.Findings) == 0 || s.Findings[0].Known != "" { // some drills have the trigger of a known bug too
		t.Fatalf("after %d runs: findings %+v", len(results), s.Findings)
	}
	f := s.Findings[0]
	if f.Sign != sign || !f.Confirmed() || !f.Settled || f.Steps != 2 || f.Seen >= f.Runs+1 {
		t.Errorf("after %d runs: %+v", len(results), f)
	}
	d, err := drill.Parse("", []byte(f.File("3.6.16")), catalog, nil)
	if err != nil {
		t.Fatal(err)
	}
	if d.Load != nil || len(d.Cluster.Flags) > 0 || d.Cluster.Spares > 0 || d.Name != "members-differ" || !strings.Contains(d.Why, "etcd 3.6.16") {
		t.Errorf("the drill does more than it must:\n%s", d.Source)
	}

	again := begin()
	for _, r := range results {
		data, err := json.Marshal(r)
		var read hunt.Result
		if err == nil {
			err = json.Unmarshal(data, &read)
		}
		if err != nil {
			t.Fatal(err)
		}
		again.Add(&read)
	}
	for range 30 { // what is asked next depends on nothing but results
		if a, b := h.Next(), again.Next(); a != b {
			t.Fatalf("the hunt that was continued wants\n%+v\nthe other one\n%+v", b, a)
		}
	}
	if a, b := h.Summary(), again.Summary(); !reflect.DeepEqual(a, b) {
		t.Errorf("the hunt that was continued says\n%+v\nthe other one\n%+v", b, a)
	}
}

// Drills that say nothing are no findings, and a hunt of nothing else ends.
func TestHopelessHunt(t *testing.T) {
	h, err := hunt.New(hunt.Target{Etcd: "3.7.4"}, 1, engine.NewCatalog())
	if err != nil {
		t.Fatal(err)
	}
	runs := 0
	err = h.Search(t.Context(), hunt.Search{Until: time.Now().Add(time.Hour), Parallel: 1, Done: func(hunt.Result) error { runs++; return nil },
		Run: func(_ context.Context, j hunt.Job) (hunt.Result, error) {
			return hunt.Result{Seed: j.Seed, Drill: j.Drill, Unclear: "no port is free"}, nil
		}})
	if err == nil || !strings.Contains(err.Error(), "no port is free") || runs != 5 || len(h.Summary().Findings) > 0 {
		t.Errorf("after %d runs: %v", runs, err)
	}
}

func TestFindSigns(t *testing.T) {
	failed := func(sign lab.Sign, reason string) hunt.Record {
		return hunt.Record{Report: &lab.Report{Verdict: lab.Fail}, Events: []lab.Event{{Kind: lab.EventDone, Verdict: lab.Fail, Sign: sign, Error: reason}}}
	}
	panicked := []byte(`{"level":"panic","ts":"2026-12-24T15:35:49.138324Z","msg":"tocommit(9) is out of range [lastIndex(3)]"}
panic: tocommit(9) is out of range [lastIndex(3)]

goroutine 171 [running]:
go.uber.org/zap/zapcore.(*CheckedEntry).Write(0xc0002b8000, {0x0, 0x0, 0x0})
	go.uber.org/zap@v1.17.0/zapcore/entry.go:234 +0x499
go.etcd.io/etcd/server/v3/etcdserver.(*zapRaftLogger).Panicf(0xc0, {0x0, 0x0}, {0x0, 0x0, 0x0})
	go.etcd.io/etcd/server/v3/etcdserver/zapraft.go:101 +0x45
go.etcd.io/etcd/raft/v3.(*raftLog).commitTo(0xc00011e0e0, 0x9)
	go.etcd.io/etcd/raft/v3/log.go:237 +0x135
`)
	for _, c := range []struct {
		what string
		r    hunt.Record
		want string
	}{
		{"nothing", hunt.Record{Report: &lab.Report{Verdict: lab.Pass}}, ""},
		{"a time limit", failed("", "m4 is not promoted, because it is still 4000 entries behind the leader (limit 100)"), ""},
		{"words alone", failed("", "data of the members: want different, got 01 (m1), 01 (m2)"), ""},
		{"hashes", failed(lab.SignOf(etcd.VerifyEqual([]etcd.Hash{{Node: &lab.Node{Name: "m1"}, Hash: 1}, {Node: &lab.Node{Name: "m2"}, Hash: 2}})), "in any words"), sign},
		{"an alarm", failed("", "put: etcdserver: corrupt cluster"), "a CORRUPT alarm stops all writes"},
		{"a slow machine", hunt.Record{Report: &lab.Report{Verdict: lab.Error, Findings: []lab.Finding{{Sign: lab.SignWatchTwice}}}}, ""},
		{"judges", hunt.Record{Report: &lab.Report{Verdict: lab.Fail, Lost: []lab.Finding{{Sign: lab.SignLost}},
			Findings: []lab.Finding{{Sign: lab.SignWatchMissing}, {Judge: "revisions", What: "and 7 more"}}}}, "lost writes, watch: missing event"},
		{"a watch of a step", failed(lab.SignOf(fmt.Errorf("copy 7 of 100: %w", &lab.Failure{Sign: lab.SignWatchOrder})), ""), "watch: event out of order"},
		{"panic", hunt.Record{Report: &lab.Report{Verdict: lab.Fail}, Logs: map[string][]byte{"m1": panicked, "m2": panicked}}, "panic in raft.(*raftLog).commitTo"},
	} {
		if got := strings.Join(hunt.FindSigns(c.r), ", "); got != c.want {
			t.Errorf("%s: %q, want %q", c.what, got, c.want)
		}
	}
}

// A harmless known bug is named, and takes no more time.
func TestKnownBug(t *testing.T) {
	h, err := hunt.New(hunt.Target{Etcd: "3.7.4"}, 1, engine.NewCatalog())
	if err != nil {
		t.Fatal(err)
	}
	const panicked = "panic in membership.(*RaftCluster).IsLocalMemberLearner"
	drill := "steps:\n  - {do: member-remove, member: m1}\n"
	h.Add(&hunt.Result{Seed: "1", Drill: drill, Found: []string{panicked}})
	if s := h.Summary(); len(s.Findings) != 1 || s.Findings[0].Known != "etcd#21966" || !s.Findings[0].Harmless || s.Verdict() != lab.Pass {
		t.Errorf("%+v", s)
	}
	if j := h.Next(); j.Sign != "" {
		t.Errorf("it is repeated: %+v", j)
	}
	h.Add(&hunt.Result{Seed: "2", Drill: drill, Found: []string{panicked, "lost writes"}})
	if s := h.Summary(); len(s.Findings) != 2 || s.Findings[0].Sign != "lost writes" || s.Findings[0].Known != "" || s.Verdict() != lab.Inconclusive {
		t.Errorf("with lost writes: %+v", s)
	}
	if j := h.Next(); j.Sign != "lost writes" {
		t.Errorf("lost writes are not repeated: %+v", j)
	}
	// A part of the damage is no finding of its own. Something else is.
	h.Add(&hunt.Result{Seed: "3", Drill: drill, Found: []string{"members differ", "not linearizable"}})
	h.Add(&hunt.Result{Seed: "3", Drill: "smaller", Sign: "members differ", Found: []string{"not linearizable"}})
	h.Add(&hunt.Result{Seed: "3", Drill: "smaller", Sign: "members differ", Found: []string{"panic in mvcc.(*store).restore"}})
	if s := h.Summary(); len(s.Findings) != 4 {
		t.Errorf("beside a graver sign: %+v", s.Findings)
	}
}

func TestKnownBugNeedsItsTrigger(t *testing.T) {
	h, err := hunt.New(hunt.Target{Etcd: "3.7.4"}, 1, engine.NewCatalog())
	if err != nil {
		t.Fatal(err)
	}
	const drill = "steps:\n  - {do: requests, send: [\"txn then(del a..) then(put b value=1)\", compact rev=now]}\n"
	found := []string{"wrong answer to a read"}
	h.Add(&hunt.Result{Seed: "1", Drill: drill, Found: found, Seconds: 1})
	if f := h.Summary().Findings[0]; f.Known != "etcd#22376" {
		t.Fatalf("%+v", f)
	}

	again, control := h.Next(), h.Next()
	if next := h.Next(); again.Drill != drill || next.Sign != "" || !strings.Contains(next.Drill, "avoid: [put-and-delete]") {
		t.Errorf("after one repetition and one control, the trigger is not avoided: %+v", next)
	}
	h.Add(&hunt.Result{Seed: "1", Drill: control.Drill, Sign: control.Sign, Found: found})
	h.Add(&hunt.Result{Seed: "3", Drill: drill, Found: found})
	if all := h.Summary().Findings; len(all) != 2 || all[0].Known != "" || all[0].Name() == all[1].Name() {
		t.Errorf("the same sign without the trigger is not a new finding, and the first: %+v", all)
	}
}
