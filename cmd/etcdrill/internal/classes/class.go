// Package classes has the commands for teachers and students of a class.
package classes

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/labs"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/teach"
	"github.com/etcdrill/etcdrill/lab/teach/class"
	"github.com/etcdrill/etcdrill/lab/teach/playground"
)

// Command makes `etcdrill class`.
func Command(a *cli.App) *cobra.Command {
	var listen, outDir string
	var labs int
	cmd := &cobra.Command{
		Use:   "class",
		Short: "Teach the lessons to a class in the browser",
		Long: `class prints the address of the teacher's page, plus an address and a join code for students, who only
need a browser. Everyone predicts what a lesson will show, watches it happen, and does the exercises in
their own lab. Without --listen, only this machine can open the pages. Ctrl-C ends the class and
discards its names and labs. ` + "`etcdrill help teaching`" + ` explains how to teach with it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if labs < 0 {
				return exit.Usagef("--labs: expected a non-negative number")
			}
			if !cmd.Flags().Changed("labs") {
				labs = teach.CountLabs()
			}
			return serveClass(cmd.Context(), a, listen, outDir, labs)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "", "serve the class on this `address`, such as 0.0.0.0:8379, so that other machines can join (default: this machine only)")
	cmd.Flags().IntVar(&labs, "labs", 0, "maximum number of student labs running here at once (default: as many as this machine's memory and cores allow)")
	drills.OutFlag(cmd, &outDir)
	cmd.AddCommand(joinClass(a))
	return cmd
}

// serveClass serves a class until ctx ends.
func serveClass(ctx context.Context, a *cli.App, listen, outDir string, capacity int) error {
	found, err := drills.Find(ctx, a, []string{teach.LessonGroup}, nil, []string{a.Driver})
	if err != nil {
		return err
	}
	drv, err := a.OpenNew()
	if err != nil {
		return err
	}
	root, err := lifecycle.FindRoot(a.Options().Root)
	if err != nil {
		return err
	}
	records, err := os.MkdirTemp("", "etcdrill-class-*") // of students, until the class ends
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(records) }()
	o := class.Options{Listen: listen, TokenDir: root, Labs: capacity, Run: func(ctx context.Context, lesson string, on *class.Stage) error {
		return runLesson(ctx, a, drv, outDir, lesson, on)
	}, Work: func(ctx context.Context, x class.Exercise, on *class.Bench) error {
		return workInClass(ctx, a, drv, records, x, on)
	}}
	o.NewPlayground = func() (class.Playground, error) { return playground.New(labs.NewAccess(a, false), drv) }
	for _, l := range found {
		o.Lessons = append(o.Lessons, class.Lesson{Name: l.Name, Title: l.Title, Level: l.Level(), Minutes: l.Minutes, Exercises: l.Exercises, Skipped: l.Drivers[a.Driver]})
	}
	a.Interrupts.Set(cli.Interruption{Changes: true, Cleans: "removing the class's labs", Left: "Labs may be left behind.", Next: fmt.Sprintf("`%s` removes them.", a.OnDriver("etcdrill gc"))})
	c, err := class.Start(o)
	if err != nil {
		return (&exit.Error{Code: exit.Trouble, Text: "the class could not be served: " + err.Error(), Err: err}).Advise("choose another address with --listen ADDRESS")
	}
	fmt.Fprintf(a.Err, "Teacher:  %s\nStudents: %s   code %s\n", c.URL(), c.Address(), c.Code())
	if c.IsLocal() {
		fmt.Fprintln(a.Err, "Only this machine can open the class. To teach a room, run `etcdrill class --listen 0.0.0.0`.")
	} else {
		if cli.IsTerminal(os.Stderr) {
			fmt.Fprint(cli.Verbatim(a.Err), "\n", c.TerminalQR(), "\n")
		}
		fmt.Fprintln(a.Err, "The teacher's address works like a password, so keep it to yourself. Traffic is not encrypted.")
	}
	fmt.Fprintf(a.Err, "%s can have a lab here at the same time. The class ends when you press Ctrl-C.\n\n", lab.Counted(capacity, "student"))
	err = a.Print(map[string]string{"url": c.URL(), "students_url": c.JoinURL(), "code": c.Code(), "token_file": c.TokenFile()}, func() {})
	if err == nil {
		<-ctx.Done()
	}
	if failed := c.Close(); err == nil {
		err = failed
	}
	return err
}

// runLesson performs a lesson for all, as `etcdrill run --live` does.
func runLesson(ctx context.Context, a *cli.App, drv lab.Driver, outDir, name string, on *class.Stage) error {
	ds, err := drills.Choose(a, &drills.Choice{}, []string{name})
	if err != nil {
		return err
	}
	seed := cli.AnySeed()
	b := &drills.Batch{App: a, Driver: drv, Out: outDir, Keep: engine.KeepNever, Quiet: true, Many: true, Page: on.Live, Live: on, HandOver: func(ctx context.Context, x *engine.Exercise) error {
		turnout, err := on.HandOver(ctx, class.Exercise{Lesson: name, Step: teach.FindExercise(ds[0], x), Text: x.Text})
		x.Journal().Add(lab.Event{Kind: lab.EventTurnout, Turnout: &turnout})
		return err
	}}
	b.One(ctx, drills.Job{Drill: ds[0], Seed: seed, Repeat: []string{"etcdrill", "run", name, "--seed", fmt.Sprint(seed)}})
	return b.Failed
}
