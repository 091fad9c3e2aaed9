package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/teach/class"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/scenarios"
)

// findExercise finds the step of a lesson that an exercise is; 0 if it is within another step.
func findExercise(d *lab.Drill, x *engine.Exercise) int {
	return 1 + slices.IndexFunc(d.Steps, func(s lab.Step) bool { return s.Exercise != nil && s.Exercise.Text == x.Text })
}

// exerciseDrill returns a drill that comes to an exercise of a lesson as fast as it can: without load and
// questions, with the solutions of earlier exercises, and without the faults that were healed before. The
// lesson may be named by another machine, so it is one that this program has, and no file.
func (a *app) exerciseDrill(x class.Exercise) (*lab.Drill, error) {
	if !slices.ContainsFunc(scenarios.All(), func(f scenarios.File) bool { return f.Name == x.Lesson && f.Group == lessonGroup }) {
		return nil, fmt.Errorf("this etcdrill has no lesson %q", x.Lesson)
	}
	ds, err := a.drills(&choice{}, []string{x.Lesson})
	if err != nil {
		return nil, err
	}
	d := ds[0]
	if x.Step < 1 || x.Step > len(d.Steps) || d.Steps[x.Step-1].Exercise == nil {
		return nil, fmt.Errorf("step %d of %s is no exercise that this etcdrill has", x.Step, x.Lesson)
	}
	var steps []lab.Step
	for i := 0; i < x.Step-1; i++ {
		switch s := d.Steps[i]; s.Kind {
		case "break":
			healed := slices.IndexFunc(d.Steps[i:x.Step-1], func(h lab.Step) bool { return h.Kind == "heal" && h.Name == cmp.Or(s.As, s.Name) })
			if healed < 0 {
				steps = append(steps, s)
			}
			i += max(0, healed)
		case "ask":
		case "exercise":
			steps = append(append(steps, s.Exercise.Given...), s.Exercise.Solution...)
		default:
			steps = append(steps, s)
		}
	}
	d.Steps = append(steps, d.Steps[x.Step-1])
	d.Load, d.Expect, d.End = nil, nil, lab.End{Skip: "people have changed the cluster"}
	return d, nil
}

// workInClass lets a student do an exercise on a lab of their own. Its record is below dir.
func (a *app) workInClass(ctx context.Context, drv lab.Driver, dir string, x class.Exercise, on *class.Bench) error {
	d, err := a.exerciseDrill(x)
	if err != nil {
		return err
	}
	d.Name = fmt.Sprintf("%s-s%d", d.Name, on.Number()) // labs are named after their drills
	b := &batch{app: a, driver: drv, out: filepath.Join(dir, fmt.Sprint(on.Number())), keep: engine.KeepNever, quiet: true, json: true, page: on.Live, live: on.Page, tell: on.Note}
	b.one(ctx, job{drill: d, seed: anySeed(), repeat: []string{"etcdrill", "run", x.Lesson}})
	return b.failed
}

// workInTerminal lets a student of a class do an exercise here, on a lab of this machine.
func (t *attendance) workInTerminal(ctx context.Context, x class.Exercise) {
	d, err := t.app.exerciseDrill(x)
	if err != nil {
		t.app.say("The exercise is not possible here: %s. The browser has it: open the address of the class.", err)
		return
	}
	drv, err := t.app.openNew()
	if err != nil {
		t.app.say("The exercise is not possible here: %s", err)
		return
	}
	how := reports.Terminal(os.Stderr, os.Getenv)
	page, err := reports.NewLive(x.Text) // has the goal
	if err != nil {
		t.app.say("%s", err)
		return
	}
	console := t.app.newConsole(page, true, how)
	setStuck := func(stuck bool, said string) func() string {
		return func() string {
			if err := t.student.SetStuck(ctx, stuck); err != nil {
				return "error: " + err.Error()
			}
			return said
		}
	}
	console.also = map[string]func() string{"stuck": setStuck(true, "The teacher knows. Type `continue` when you can continue."), "continue": setStuck(false, "The teacher knows.")}
	t.app.say("\nThe next problem is for you. Type `stuck` if you need the teacher.")
	b := &batch{app: t.app, driver: drv, out: runsDir(), keep: engine.KeepNever, handOver: func(ctx context.Context, x *engine.Exercise) error {
		reporting := beginTask(ctx, func(ctx context.Context) { t.reportProgress(ctx, page) })
		defer reporting.end()
		return console.handOver(ctx, x)
	}, tell: func(e lab.Event) {
		if e.Kind == lab.EventReturned && e.Verdict == lab.Pass {
			t.report(ctx, class.Progress{Check: "all goals reached", Solved: true})
		}
	}}
	t.report(ctx, class.Progress{})
	work := job{drill: d, seed: anySeed(), repeat: []string{"etcdrill", "run", x.Lesson}}
	defer t.app.interrupts.set(t.app.interrupts.now())
	t.app.interrupts.set(b.interruption([]job{work}))
	b.one(ctx, work)
	if b.failed != nil {
		t.app.say("%s", b.failed)
	}
}

// report tells the teacher's board how far the student is.
func (t *attendance) report(ctx context.Context, p class.Progress) {
	if err := t.student.Report(ctx, p); err != nil && ctx.Err() == nil {
		t.app.say("The teacher's board could not be told: %s", err)
	}
}

// reportProgress reports the goals whenever another one is reached, or no longer.
func (t *attendance) reportProgress(ctx context.Context, page *reports.Live) {
	told := ""
	for {
		if text := class.DescribeGoal(page.Goal()); text != told {
			told = text
			t.report(ctx, class.Progress{Check: text})
		}
		select {
		case <-ctx.Done():
			return
		case <-page.Changed():
		}
	}
}
