package classes

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/teach"
	"github.com/etcdrill/etcdrill/lab/teach/class"
	"github.com/etcdrill/etcdrill/reports"
)

// workInClass lets a student do an exercise on a lab of their own. Its record is below dir.
func workInClass(ctx context.Context, a *cli.App, drv lab.Driver, dir string, x class.Exercise, on *class.Bench) error {
	d, err := teach.ExerciseDrill(a.Parts.Catalog, x)
	if err != nil {
		return err
	}
	d.Name = fmt.Sprintf("%s-s%d", d.Name, on.Number()) // labs are named after their drills
	b := &drills.Batch{App: a, Driver: drv, Out: filepath.Join(dir, fmt.Sprint(on.Number())), Keep: engine.KeepNever, Quiet: true, Json: true, Page: on.Live, Live: on.Page, Tell: on.Note}
	b.One(ctx, drills.Job{Drill: d, Seed: cli.AnySeed(), Repeat: []string{"etcdrill", "run", x.Lesson}})
	return b.Failed
}

// workInTerminal lets a student of a class do an exercise here, on a lab of this machine.
func (t *attendance) workInTerminal(ctx context.Context, x class.Exercise) {
	d, err := teach.ExerciseDrill(t.app.Parts.Catalog, x)
	if err != nil {
		t.app.Say("The exercise can't run here: %s. To do it in the browser, open the class address.", err)
		return
	}
	drv, err := t.app.OpenNew()
	if err != nil {
		t.app.Say("The exercise can't run here: %s", err)
		return
	}
	how := reports.Terminal(os.Stderr, os.Getenv)
	page, err := reports.NewLive(x.Text) // has the goal
	if err != nil {
		t.app.Say("%s", err)
		return
	}
	console := t.app.NewConsole(page, true, how)
	setStuck := func(stuck bool, said string) func() string {
		return func() string {
			if err := t.student.SetStuck(ctx, stuck); err != nil {
				return "error: " + err.Error()
			}
			return said
		}
	}
	console.Also = map[string]func() string{"stuck": setStuck(true, "The teacher has been notified. Type `continue` once you're unstuck."), "continue": setStuck(false, "The teacher knows.")}
	t.app.Say("\nThe next problem is yours to solve. Type `stuck` if you need the teacher.")
	b := &drills.Batch{App: t.app, Driver: drv, Out: drills.RunsDir(), Keep: engine.KeepNever, HandOver: func(ctx context.Context, x *engine.Exercise) error {
		reporting := beginTask(ctx, func(ctx context.Context) { t.reportProgress(ctx, page) })
		defer reporting.end()
		return console.HandOver(ctx, x)
	}, Tell: func(e lab.Event) {
		if e.Kind == lab.EventReturned && e.Verdict == lab.Pass {
			t.report(ctx, class.Progress{Check: "all goals reached", Solved: true})
		}
	}}
	t.report(ctx, class.Progress{})
	work := drills.Job{Drill: d, Seed: cli.AnySeed(), Repeat: []string{"etcdrill", "run", x.Lesson}}
	defer t.app.Interrupts.Set(t.app.Interrupts.Now())
	t.app.Interrupts.Set(b.Interruption([]drills.Job{work}))
	b.One(ctx, work)
	if b.Failed != nil {
		t.app.Say("%s", b.Failed)
	}
}

// report tells the teacher's board how far the student is.
func (t *attendance) report(ctx context.Context, p class.Progress) {
	if err := t.student.Report(ctx, p); err != nil && ctx.Err() == nil {
		t.app.Say("Could not update the teacher's board: %s", err)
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
