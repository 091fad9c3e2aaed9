package operation_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/harm"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/survey"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

// world is what an operation of these tests works on.
type world struct {
	have  []string // what is done, in order
	calls []string
}

// build makes things one after the other, each of which needs the one before.
type build struct {
	Things []string
	Point  string // the thing behind which nothing is undone
	Token  string // decided

	w       *world
	fail    string // Do of this thing fails once it has had its effect
	refuse  error
	noquota bool
	decided int
}

func (b *build) Decide(_ context.Context, _ *lab.Env, reader *survey.Reader) error {
	if b.noquota {
		addVoters(reader, 3)
	}
	b.Token = "drawn"
	b.decided++
	return b.refuse
}

func (b *build) Steps(*lab.Env) ([]operation.Step, error) {
	if b.Token == "" {
		return nil, errors.New("nothing was decided")
	}
	var out []operation.Step
	for i, t := range b.Things {
		s := operation.Step{
			Name: "make " + t,
			Before: func(context.Context, *lab.Env) error {
				want := b.Things[:i]
				if !slices.Equal(b.w.have, want) && !slices.Equal(b.w.have, b.Things[:i+1]) {
					return &lab.Failure{What: "things", Want: fmt.Sprint(want), Got: fmt.Sprint(b.w.have)}
				}
				return nil
			},
			Do: func(context.Context, *lab.Env) error {
				b.w.calls = append(b.w.calls, "+"+t)
				if !slices.Contains(b.w.have, t) {
					b.w.have = append(b.w.have, t)
				}
				if b.fail == t {
					return &lab.Failure{What: t, Want: "luck", Got: "none"}
				}
				return nil
			},
			Verify: func(context.Context, *lab.Env) error {
				if !slices.Contains(b.w.have, t) {
					return lab.Failf("%s is not there", t)
				}
				return nil
			},
			Undo: func(context.Context, *lab.Env) error {
				b.w.calls = append(b.w.calls, "-"+t)
				b.w.have = slices.DeleteFunc(b.w.have, func(h string) bool { return h == t })
				return nil
			},
		}
		if t == b.Point {
			s.NoReturn = "it was sold"
		}
		if b.noquota {
			s.Acts = []lab.Act{lab.NewAct(lab.VerbStop, "v1", "v2")}
		}
		out = append(out, s)
	}
	return out, nil
}

// addVoters puts members that serve into a survey. Their names are v1, v2 and so on.
func addVoters(reader *survey.Reader, count int) {
	for i := range count {
		r := &survey.Record{Name: fmt.Sprint("v", i+1)}
		r.Answer.Status = lab.Status{Up: true, Leader: "1"}
		reader.Records = append(reader.Records, r)
		reader.List.Members = append(reader.List.Members, etcd.Listed{ID: uint64(i + 1), Node: &lab.Node{Name: r.Name}})
	}
}

func env(t *testing.T) *lab.Env {
	return &lab.Env{Cluster: &lab.Cluster{ID: "test", Dir: t.TempDir()}}
}

func table(w *world) operation.Table {
	return operation.Table{{Name: "build", New: func() operation.Operation { return &build{w: w} }}}
}

var abc = []string{"a", "b", "c"}

// TestKilledAnywhere cuts an operation after every record, and the way back as
// well, and goes on or back from there.
func TestKilledAnywhere(t *testing.T) {
	for n := 1; ; n++ {
		for _, way := range []string{"resume", "rollback"} {
			w, e := &world{}, env(t)
			err := operation.Run(t.Context(), e, "build", &build{Things: abc, w: w}, operation.Options{Written: operation.Cut(n)})
			if !operation.WasCut(err) {
				t.Fatalf("cut after %d records: %v", n, err)
			}
			if s, err := operation.Unfinished(e.Cluster); err != nil {
				t.Fatal(err)
			} else if s == nil { // the last record was the end
				if n != 8 || !slices.Equal(w.have, abc) {
					t.Errorf("over after %d records with %v", n, w.have)
				}
				return
			}
			next, want := operation.Resume, abc
			if way == "rollback" {
				next, want = operation.Rollback, nil
			}
			for cut := n + 2; cut < 60; cut += 3 { // the second one is killed as well, again and again
				if err = next(t.Context(), e, table(w), operation.Options{Written: operation.Cut(cut)}); !operation.WasCut(err) {
					break
				}
				if s, _ := operation.Unfinished(e.Cluster); s == nil {
					err = nil
					break
				}
				next = operation.Resume // whichever way it was on
			}
			if err != nil || !slices.Equal(w.have, want) {
				t.Errorf("%s after %d records: %v, have %v", way, n, err, w.have)
			}
			if s, err := operation.Unfinished(e.Cluster); err != nil || s != nil {
				t.Errorf("%s after %d records left %v, %v", way, n, s, err)
			}
		}
	}
}

func TestFailedStepGoesBack(t *testing.T) {
	w, e := &world{}, env(t)
	err := operation.Run(t.Context(), e, "build", &build{Things: abc, w: w, fail: "c"}, operation.Options{})
	var f *lab.Failure
	if !errors.As(err, &f) || !strings.Contains(err.Error(), "all steps were undone") || len(w.have) != 0 {
		t.Errorf("%v, have %v", err, w.have)
	}
	if want := []string{"+a", "+b", "+c", "-c", "-b", "-a"}; !slices.Equal(w.calls, want) {
		t.Errorf("calls %v, want %v", w.calls, want)
	}
	all, err := operation.List(e.Cluster)
	if err != nil || len(all) != 1 || !all[0].Over || !all[0].Back || all[0].Reason == "" {
		t.Errorf("%+v, %v", all, err)
	}
}

func TestNoWayBackBehindThePoint(t *testing.T) {
	w, e := &world{}, env(t)
	op := &build{Things: abc, Point: "b", w: w, fail: "c"}
	err := operation.Run(t.Context(), e, "build", op, operation.Options{})
	if err == nil || !strings.Contains(err.Error(), "it was sold") || !slices.Equal(w.have, abc) {
		t.Errorf("%v, have %v", err, w.have)
	}
	if err := operation.Rollback(t.Context(), e, table(w), operation.Options{}); err == nil || !slices.Equal(w.have, abc) {
		t.Errorf("went back behind the point: %v, have %v", err, w.have)
	}
	if err := operation.Resume(t.Context(), e, table(w), operation.Options{}); err != nil {
		t.Error(err)
	}
}

func TestInterruptedIsUnfinished(t *testing.T) {
	w, e := &world{}, env(t)
	ctx, cancel := context.WithCancel(t.Context())
	op := &build{Things: abc, w: w, fail: "b"}
	op.Things = abc
	err := operation.Run(ctx, e, "build", op, operation.Options{Written: func(n int) error {
		if n == 4 { // b is begun
			cancel()
		}
		return nil
	}})
	if err == nil || !slices.Equal(w.have, []string{"a", "b"}) {
		t.Fatalf("%v, have %v", err, w.have)
	}
	err = operation.Run(t.Context(), e, "build", op, operation.Options{})
	if err == nil || !strings.Contains(err.Error(), "has an unfinished operation") {
		t.Errorf("another one was begun: %v", err)
	}
	w.have = []string{"x"}
	err = operation.Resume(t.Context(), e, table(w), operation.Options{})
	if err == nil || !strings.Contains(err.Error(), "got [x]") || !slices.Equal(w.have, []string{"x"}) {
		t.Errorf("resumed in another world: %v, have %v", err, w.have)
	}
}

func TestNothingTouched(t *testing.T) {
	w, e := &world{}, env(t)
	for _, op := range []*build{
		{Things: abc, w: w, refuse: lab.Failf("no")},
		{Things: abc, w: w, noquota: true},
		{Things: []string{"a", "a"}, w: w},
	} {
		if err := operation.Run(t.Context(), e, "build", op, operation.Options{}); err == nil {
			t.Errorf("%+v was done", op)
		}
	}
	if all, err := operation.List(e.Cluster); len(w.calls) > 0 || len(all) > 0 || err != nil {
		t.Errorf("calls %v, operations %v, %v", w.calls, all, err)
	}
	if err := operation.Run(t.Context(), e, "build", &build{Things: abc, w: w, noquota: true}, operation.Options{BreakQuorum: true}); err != nil {
		t.Errorf("with leave to break the quorum: %v", err)
	}
}

// What was confirmed is what is done: the operation decides once.
func TestConfirm(t *testing.T) {
	w, e := &world{}, env(t)
	no := errors.New("no")
	var seen []string
	for _, answer := range []error{no, nil} {
		op := &build{Things: abc, w: w}
		err := operation.Run(t.Context(), e, "build", op, operation.Options{Planned: func(name string, steps []operation.Step) error {
			seen = append(seen, name)
			for _, s := range steps {
				seen = append(seen, s.Name)
			}
			if len(w.have) > 0 {
				t.Errorf("asked after %v were made", w.have)
			}
			return answer
		}})
		if !errors.Is(err, answer) || op.decided != 1 {
			t.Errorf("%v after %d decisions, want %v after one", err, op.decided, answer)
		}
	}
	if want := []string{"build", "make a", "make b", "make c", "build", "make a", "make b", "make c"}; !slices.Equal(seen, want) || !slices.Equal(w.have, abc) {
		t.Errorf("asked for %q, made %q", seen, w.have)
	}
}

func TestOneAtATime(t *testing.T) {
	w, e := &world{}, env(t)
	second := errors.New("not tried")
	op := &build{Things: abc, w: w}
	err := operation.Run(t.Context(), e, "build", op, operation.Options{Written: func(n int) error {
		if n == 3 {
			second = operation.Resume(t.Context(), e, table(w), operation.Options{})
		}
		return nil
	}})
	if err != nil || second == nil || !strings.Contains(second.Error(), "another process") {
		t.Errorf("first %v, second %v", err, second)
	}
}

func TestTornRecord(t *testing.T) {
	w, e := &world{}, env(t)
	operation.Run(t.Context(), e, "build", &build{Things: abc, w: w}, operation.Options{Written: operation.Cut(4)})
	files, _ := filepath.Glob(filepath.Join(e.Dir, "operations", "*.ndjson"))
	if len(files) != 1 {
		t.Fatal(files)
	}
	f, err := os.OpenFile(files[0], os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	f.WriteString(`{"mark":"do`)
	f.Close()
	if err := operation.Resume(t.Context(), e, table(w), operation.Options{}); err != nil || !slices.Equal(w.have, abc) {
		t.Errorf("%v, have %v", err, w.have)
	}
}

func TestPlan(t *testing.T) {
	var b strings.Builder
	operation.Plan(&b, "grow", []operation.Step{
		{Name: "add m2", Details: []string{"m2 has no data yet"}, Forecast: &harm.Forecast{Voters: 1, Up: 1, Learners: 1}},
		{Name: "start m2", Forecast: &harm.Forecast{Voters: 1, Up: 1, Learners: 1}},
		{Name: "promote m2", Forecast: &harm.Forecast{Voters: 2, Up: 2}, NoReturn: "it votes"},
	})
	want := `grow: 3 steps
  1  add m2
       m2 has no data yet
       then 1 of 1 voting members up, tolerates no failure, 1 learner
  2  start m2
  3  promote m2
       then 2 of 2 voting members up, tolerates no failure
       no rollback after this step: it votes
`
	if b.String() != want {
		t.Errorf("got\n%s", b.String())
	}
}
