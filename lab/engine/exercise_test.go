package engine_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
)

const exercise = `- exercise: Repair m2.
  given: [{break: hurt, member: m2}]
  hints: [Look., Mend it.]
  solution: [{do: mend, member: m2}, {do: say, say: done}]
  goal: [{check: whole, member: m2, within: 1s}]
- do: say
  say: next
`

func TestExercise(t *testing.T) {
	upTo, rest := []string{"up 3", "final 3"}, []string{"say next", "final 3", "down"}
	solution := []string{"mend m2", "say done", "heal m2"}
	back := []string{"heal m2", "restore", "heal m2", "inject m2"}
	for name, c := range map[string]struct {
		people engine.HandOver
		told   []string // between the start and the next step
		ends   lab.Verdict
		help   []string
	}{
		"without people": {told: slices.Concat([]string{"inject m2"}, solution)},
		"solved": {func(ctx context.Context, x *engine.Exercise) error {
			got := x.Check(ctx)
			if want := (lab.GoalResult{Text: "whole m2", Verdict: lab.Fail, Want: "whole", Got: "broken"}); len(got) != 1 || got[0] != want || engine.IsSolved(got) {
				t.Errorf("goal %+v, want %+v", got, want)
			}
			if text, more := x.Hint(); text != "Look." || !more {
				t.Errorf("hint %q, %v", text, more)
			}
			if done, more, err := x.Solve(ctx); done != "do mend m2" || !more || err != nil {
				t.Errorf("solved %q, %v, %v", done, more, err)
			}
			if got := x.Check(ctx); !engine.IsSolved(got) {
				t.Errorf("goal %+v", got)
			}
			return nil
		}, []string{"save", "inject m2", "mend m2", "heal m2"}, lab.Pass, []string{"hint", "solve"}},
		"back, and all hints and steps": {func(ctx context.Context, x *engine.Exercise) error {
			for range 2 {
				x.Solve(ctx)
				x.Hint()
			}
			if err := x.Back(ctx); err != nil {
				t.Error(err)
			}
			if text, more := x.Hint(); text != "" || more {
				t.Errorf("hint %q, %v after the last one", text, more)
			}
			for range 2 {
				x.Solve(ctx)
			}
			if done, more, err := x.Solve(ctx); done != "" || more || err != nil {
				t.Errorf("solved %q, %v, %v after the last step", done, more, err)
			}
			return nil
		}, slices.Concat([]string{"save", "inject m2", "mend m2", "say done"}, back, solution), lab.Pass, []string{"solve", "hint", "solve", "hint", "back", "solve", "solve"}},
		"given up":                {func(context.Context, *engine.Exercise) error { return nil }, slices.Concat([]string{"save", "inject m2"}, solution), lab.Fail, nil},
		"given up after a change": {func(_ context.Context, x *engine.Exercise) error { return x.Change("stop", func() {}) }, slices.Concat([]string{"save", "inject m2"}, back, solution), lab.Fail, nil},
		"can't hand over":         {func(context.Context, *engine.Exercise) error { return errors.New("no screen") }, slices.Concat([]string{"save", "inject m2"}, solution), lab.Fail, nil},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			r := w.run(t.Context(), exercise, engine.Options{HandOver: c.people})
			if want := slices.Concat(upTo, c.told, rest); r.Verdict != lab.Pass || !slices.Equal(w.told, want) {
				t.Errorf("%s %s, told %q, want %q", r.Verdict, r.Reason, w.told, want)
			}
			ends, help := lab.Verdict(""), []string(nil)
			for _, e := range w.events() {
				switch e.Kind {
				case lab.EventReturned:
					ends = e.Verdict
				case lab.EventHelp:
					help = append(help, e.Text)
				}
			}
			if ends != c.ends || !slices.Equal(help, c.help) {
				t.Errorf("the record says %q with help %q, want %q with %q", ends, help, c.ends, c.help)
			}
		})
	}
}

// An exercise that can't teach is an error, also in a run without people.
func TestWrongExercises(t *testing.T) {
	for name, c := range map[string]struct{ steps, reason string }{
		"nothing to do":  {"- exercise: Repair m2.\n  solution: [{do: mend, member: m2}]\n  goal: [{check: whole, member: m2}]\n", "drill.yaml:6: exercise Repair m2.: the goal is reached before the solution, so there would be nothing to solve"},
		"fault before":   {"- break: hurt\n- exercise: Repair m1.\n  solution: [{do: mend, member: m1}]\n  goal: [{check: whole, member: m1}]\n", "drill.yaml:7: exercise Repair m1.: the goal is reached before the solution, so there would be nothing to solve"},
		"wrong solution": {"- exercise: Repair m2.\n  given: [{break: hurt, member: m2}]\n  solution: [{do: mend, member: m1}]\n  goal: [{check: whole, member: m2}]\n", "drill.yaml:6: exercise Repair m2.: line 9: member: want whole, got broken"},
	} {
		t.Run(name, func(t *testing.T) {
			if r := newWorld(t).run(t.Context(), c.steps, engine.Options{}); r.Verdict == lab.Pass || r.Reason != c.reason {
				t.Errorf("got %s %q, want %q", r.Verdict, r.Reason, c.reason)
			}
		})
	}
}

// An interrupt ends the exercise, and nothing more is done to the lab.
func TestExerciseInterrupted(t *testing.T) {
	w := newWorld(t)
	ctx, interrupt := context.WithCancel(t.Context())
	r, err := engine.Run(ctx, w.drill(exercise), w, engine.Options{Parts: w.parts(), Out: t.TempDir(), ID: "r", HandOver: func(ctx context.Context, _ *engine.Exercise) error {
		interrupt()
		return ctx.Err()
	}})
	if want := []string{"up 3", "final 3", "save", "inject m2", "heal m2", "down"}; err != nil || !r.Interrupted || !slices.Equal(w.told, want) {
		t.Errorf("%+v, %v, told %q, want %q", r, err, w.told, want)
	}
}
