package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

// HandOver lets people do an exercise. It returns when they have solved it or given up, or when ctx
// ends. If the goal isn't reached then, the run goes back and performs the solution. After an error it
// does the same.
type HandOver func(ctx context.Context, x *Exercise) error

// Exercise is an exercise that people do now. All methods may be called concurrently; those that
// change the lab wait for each other.
type Exercise struct {
	lab.Exercise
	Cluster *lab.Cluster

	session *Session
	index   string // of the step
	journal *lab.Journal
	saved   *savedLab

	changing sync.Mutex // held while the lab is changed
	over     bool       // people may change nothing more
	begun    int        // steps so far. Each has a number of its own, and so its faults have
	done     int        // steps of the solution

	changes atomic.Int64 // begun and ended: odd while one runs
	reached atomic.Int64 // changes+1 when the goal was reached last

	mu    sync.Mutex
	hints int // that were given
}

// IsSolved tells whether all checks of a goal hold.
func IsSolved(goal []lab.GoalResult) bool {
	return !slices.ContainsFunc(goal, func(g lab.GoalResult) bool { return g.Verdict != lab.Pass })
}

// deadlineLook is how long one look at the goal takes at most.
const deadlineLook = 5 * time.Second

// Check looks at each goal. What holds in the middle of a change, such as the way back, doesn't count:
// then it waits for the end of the change, and looks again.
func (x *Exercise) Check(ctx context.Context) []lab.GoalResult {
	for {
		before := x.changes.Load()
		goal := x.look(ctx)
		if !IsSolved(goal) {
			return goal
		}
		if before%2 == 0 && before == x.changes.Load() {
			x.reached.Store(before + 1)
			return goal
		}
		func() { // wait for the end of the change
			x.changing.Lock()
			defer x.changing.Unlock()
		}()
	}
}

// look looks once at each goal.
func (x *Exercise) look(ctx context.Context) []lab.GoalResult {
	ctx, cancel := context.WithTimeout(ctx, x.session.long(deadlineLook))
	defer cancel()
	out := make([]lab.GoalResult, len(x.Goal))
	lab.Each(x.Goal, func(i int, goal lab.Step) error {
		goal.Within, goal.For = 0, 0
		err := x.session.runCheck(ctx, &goal, fmt.Sprintf("%s.goal%d", x.index, i+1), nil)
		out[i] = lab.GoalResult{Text: drill.DescribeGoal(&goal), Verdict: lab.VerdictOf(err)}
		var f *lab.Failure
		switch {
		case errors.As(err, &f) && f.Want+f.Got != "":
			out[i].Want, out[i].Got = f.Want, f.Got
		case err != nil:
			out[i].Got = err.Error()
		}
		return nil
	})
	return out
}

// Hint returns the next hint, and whether there are more. The text is empty if all were given.
func (x *Exercise) Hint() (text string, more bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.hints == len(x.Hints) {
		return "", false
	}
	text = x.Hints[x.hints]
	x.hints++
	x.journal.Add(lab.Event{Kind: lab.EventHelp, Text: lab.HelpHint})
	return text, x.hints < len(x.Hints)
}

// errOver is for what people ask for when the exercise has just ended.
var errOver = errors.New("the exercise is over")

// errNothing is for a change that had nothing to do.
var errNothing = errors.New("nothing is left to do")

// change does something to the lab for people. The record says what, and how long it took.
func (x *Exercise) change(e lab.Event, do func() error) error {
	x.changing.Lock()
	defer x.changing.Unlock()
	if x.over {
		return errOver
	}
	x.changes.Add(1)
	defer x.changes.Add(1)
	start := time.Now()
	err := do()
	if err == errNothing {
		return nil
	}
	e.Seconds = time.Since(start).Seconds()
	x.journal.Add(e)
	return err
}

// Solve performs the next step of the solution, and says which one that was. A step that fails is the
// next one again: people may have changed what it expects, and Back helps.
func (x *Exercise) Solve(ctx context.Context) (done string, more bool, err error) {
	err = x.change(lab.Event{Kind: lab.EventHelp, Text: lab.HelpSolve}, func() error {
		if x.done == len(x.Solution) {
			return errNothing
		}
		step := &x.Solution[x.done]
		done = strings.TrimSpace(step.Kind + " " + step.Name + " " + strings.Join(drill.DescribeStep(step, nil), ", "))
		err := x.perform(ctx, x.Solution[x.done:x.done+1])
		if err == nil {
			x.done++
		}
		more = x.done < len(x.Solution)
		return err
	})
	return done, more, err
}

// Back returns the lab to the beginning of the exercise, whatever was done to it.
func (x *Exercise) Back(ctx context.Context) error {
	return x.change(lab.Event{Kind: lab.EventHelp, Text: lab.HelpBack}, func() error { return x.goBack(ctx) })
}

func (x *Exercise) goBack(ctx context.Context) error {
	start := time.Now()
	if err := x.saved.restore(ctx); err != nil {
		return err
	}
	x.journal.Add(lab.Event{Kind: lab.EventReset, Seconds: time.Since(start).Seconds()})
	x.done = 0
	return x.perform(ctx, x.Given)
}

// Change does what people have typed, and records it. One change at a time works on the lab.
func (x *Exercise) Change(typed string, do func()) error {
	return x.change(lab.Event{Kind: lab.EventTyped, Text: typed}, func() error { do(); return nil })
}

// Journal takes what commands of people do to the lab, such as faults and restores.
func (x *Exercise) Journal() *lab.Journal { return x.journal }

// perform runs steps of the exercise.
func (x *Exercise) perform(ctx context.Context, steps []lab.Step) error {
	for i := range steps {
		x.begun++
		if err := x.session.RunStep(ctx, &steps[i], fmt.Sprintf("%s.%d", x.index, x.begun)); err != nil {
			return wrapStep(&steps[i], "", err)
		}
	}
	return nil
}

// runExercise makes the problem, lets people solve it, and solves it if they have not. No fault is
// active before it, so that the way back leads there, and none afterwards: what people have repaired may
// still have old data beside it.
func (s *Session) runExercise(ctx context.Context, step *lab.Step, index string, j *lab.Journal) error {
	if err := s.HealAll(ctx); err != nil {
		return err
	}
	x := &Exercise{Exercise: *step.Exercise, Cluster: s.Cluster, session: s, index: index, journal: j}
	solved := false
	if s.HandOver == nil {
		if err := x.perform(ctx, x.Given); err != nil {
			return err
		}
		if IsSolved(x.look(ctx)) && ctx.Err() == nil {
			return errors.New("the goal is reached before the solution, so there would be nothing to solve")
		}
	} else {
		var err error
		if x.saved, err = s.saveLab(ctx); err != nil {
			return fmt.Errorf("could not save the lab for going back: %w", err)
		}
		defer x.saved.remove()
		if err := x.perform(ctx, x.Given); err != nil {
			return err
		}
		if solved, err = x.handOver(ctx); err != nil {
			return err
		}
	}
	if !solved {
		if err := x.perform(ctx, x.Solution); err != nil {
			return err
		}
	}
	if err := x.perform(ctx, x.Goal); err != nil {
		return err
	}
	return s.HealAll(ctx)
}

// handOver gives the cluster to people. If they don't solve the exercise, it goes back.
func (x *Exercise) handOver(ctx context.Context) (solved bool, err error) {
	x.journal.Add(lab.Event{Kind: lab.EventExercise, Text: x.Text})
	err = x.session.HandOver(ctx, x)
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	x.changing.Lock() // a command may still run
	defer x.changing.Unlock()
	x.over = true
	solved = x.reached.Load() == x.changes.Load()+1 || IsSolved(x.look(ctx))
	e := lab.Event{Kind: lab.EventReturned, Verdict: map[bool]lab.Verdict{true: lab.Pass, false: lab.Fail}[solved]}
	if err != nil {
		e.Error = err.Error()
	}
	x.journal.Add(e)
	if solved || x.changes.Load() == 0 { // a lab that nobody has touched is still at the beginning
		return solved, nil
	}
	if err := x.goBack(ctx); err != nil {
		return false, fmt.Errorf("could not reset the lab to the start of the exercise: %w", err)
	}
	return false, nil
}
