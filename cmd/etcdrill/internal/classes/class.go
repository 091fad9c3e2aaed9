// Package classes has the commands for teachers and students of a class.
package classes

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/drills"
	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/teach"
	"github.com/etcdrill/etcdrill/lab/teach/class"
)

// Command makes `etcdrill class`.
func Command(a *cli.App) *cobra.Command {
	var listen, outDir string
	var labs int
	cmd := &cobra.Command{
		Use:   "class",
		Short: "Teach a class with the lessons, in the browser",
		Long: `class prints the address of the teacher's page, and an address and a code for students, who need
nothing but a browser. All predict what a lesson will show, see it happen, and do its exercises on
labs of their own. Without --listen, only this machine can open the pages. The class, its names and
its labs end with Ctrl-C. ` + "`etcdrill help classes`" + ` says how to teach with it.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if labs < 0 {
				return exit.Usagef("--labs: expected a number that is not negative")
			}
			if !cmd.Flags().Changed("labs") {
				labs = teach.CountLabs()
			}
			return serveClass(cmd.Context(), a, listen, outDir, labs)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "", "serve the class at this `address`, such as 0.0.0.0:8379, also for other machines (default: this machine only)")
	cmd.Flags().IntVar(&labs, "labs", 0, "let this many students have a lab here at the same time (default: what the memory and the cores of this machine carry)")
	drills.OutFlag(cmd, &outDir)
	cmd.AddCommand(joinClass(a))
	return cmd
}

// serveClass serves a class until ctx ends.
func serveClass(ctx context.Context, a *cli.App, listen, outDir string, labs int) error {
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
	o := class.Options{Listen: listen, TokenDir: root, Labs: labs, Run: func(ctx context.Context, lesson string, on *class.Stage) error {
		return runLesson(ctx, a, drv, outDir, lesson, on)
	}, Work: func(ctx context.Context, x class.Exercise, on *class.Bench) error {
		return workInClass(ctx, a, drv, records, x, on)
	}}
	for _, l := range found {
		o.Lessons = append(o.Lessons, class.Lesson{Name: l.Name, Title: l.Title, Level: l.Level(), Minutes: l.Minutes, Exercises: l.Exercises, Skipped: l.Drivers[a.Driver]})
	}
	a.Interrupts.Set(cli.Interruption{Changes: true, Cleans: "removing the labs of the class", Left: "Labs may be left.", Next: fmt.Sprintf("`%s` removes them.", a.OnDriver("etcdrill gc"))})
	c, err := class.Start(o)
	if err != nil {
		return (&exit.Error{Code: exit.Trouble, Text: "the class could not be served: " + err.Error(), Err: err}).Advise("--listen ADDRESS takes another address")
	}
	fmt.Fprintf(a.Err, "Teacher:  %s\nStudents: %s   code %s\n", c.URL(), c.Address(), c.Code())
	if c.IsLocal() {
		fmt.Fprintln(a.Err, "Only this machine can open the class. `etcdrill class --listen 0.0.0.0` is for a room.")
	} else {
		if cli.IsTerminal(os.Stderr) {
			fmt.Fprint(a.Err, "\n", c.TerminalQR(), "\n")
		}
		fmt.Fprintln(a.Err, "The teacher's address is a key: keep it to yourself. Everything is sent without encryption.")
	}
	fmt.Fprintf(a.Err, "%s can have a lab here at the same time. The class ends when you press Ctrl-C.\n\n", lab.Counted(labs, "student"))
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
		return on.HandOver(ctx, class.Exercise{Lesson: name, Step: teach.FindExercise(ds[0], x), Text: x.Text})
	}}
	b.One(ctx, drills.Job{Drill: ds[0], Seed: seed, Repeat: []string{"etcdrill", "run", name, "--seed", fmt.Sprint(seed)}})
	return b.Failed
}
