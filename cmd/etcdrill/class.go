package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/drivers/lifecycle"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/teach/class"
)

func (a *app) class() *cobra.Command {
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
				return usage("--labs: expected a number that is not negative")
			}
			if !cmd.Flags().Changed("labs") {
				labs = countLabs(readMemory(), runtime.NumCPU())
			}
			return a.teach(cmd.Context(), listen, outDir, labs)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "", "serve the class at this `address`, such as 0.0.0.0:8379, also for other machines (default: this machine only)")
	cmd.Flags().IntVar(&labs, "labs", 0, "let this many students have a lab here at the same time (default: what the memory and the cores of this machine carry)")
	outFlag(cmd, &outDir)
	cmd.AddCommand(a.joinClass())
	return cmd
}

// teach serves a class until ctx ends.
func (a *app) teach(ctx context.Context, listen, outDir string, labs int) error {
	found, err := a.findDrills(ctx, []string{lessonGroup}, nil, []string{a.driver})
	if err != nil {
		return err
	}
	drv, err := a.openNew()
	if err != nil {
		return err
	}
	root, err := lifecycle.FindRoot(a.options().Root)
	if err != nil {
		return err
	}
	records, err := os.MkdirTemp("", "etcdrill-class-*") // of students, until the class ends
	if err != nil {
		return err
	}
	defer os.RemoveAll(records)
	o := class.Options{Listen: listen, TokenDir: root, Labs: labs, Run: func(ctx context.Context, lesson string, on *class.Stage) error {
		return a.runLesson(ctx, drv, outDir, lesson, on)
	}, Work: func(ctx context.Context, x class.Exercise, on *class.Bench) error {
		return a.workInClass(ctx, drv, records, x, on)
	}}
	for _, l := range found {
		o.Lessons = append(o.Lessons, class.Lesson{Name: l.Name, Title: l.Title, Level: l.level(), Minutes: l.Minutes, Exercises: l.Exercises, Skipped: l.Drivers[a.driver]})
	}
	a.interrupts.set(interruption{changes: true, cleans: "removing the labs of the class", left: "Labs may be left.", next: fmt.Sprintf("`%s` removes them.", a.onDriver("etcdrill gc"))})
	c, err := class.Start(o)
	if err != nil {
		return (&exit{code: exitError, text: "the class could not be served: " + err.Error(), err: err}).advise("--listen ADDRESS takes another address")
	}
	fmt.Fprintf(a.err, "Teacher:  %s\nStudents: %s   code %s\n", c.URL(), c.Address(), c.Code())
	if c.IsLocal() {
		fmt.Fprintln(a.err, "Only this machine can open the class. `etcdrill class --listen 0.0.0.0` is for a room.")
	} else {
		if isTerminal(os.Stderr) {
			fmt.Fprint(a.err, "\n", c.TerminalQR(), "\n")
		}
		fmt.Fprintln(a.err, "The teacher's address is a key: keep it to yourself. Everything is sent without encryption.")
	}
	fmt.Fprintf(a.err, "%s can have a lab here at the same time. The class ends when you press Ctrl-C.\n\n", lab.Counted(labs, "student"))
	err = a.print(map[string]string{"url": c.URL(), "students_url": c.JoinURL(), "code": c.Code(), "token_file": c.TokenFile()}, func() {})
	if err == nil {
		<-ctx.Done()
	}
	if failed := c.Close(); err == nil {
		err = failed
	}
	return err
}

// runLesson performs a lesson for all, as `etcdrill run --live` does.
func (a *app) runLesson(ctx context.Context, drv lab.Driver, outDir, name string, on *class.Stage) error {
	ds, err := a.drills(&choice{}, []string{name})
	if err != nil {
		return err
	}
	seed := anySeed()
	b := &batch{app: a, driver: drv, out: outDir, keep: engine.KeepNever, quiet: true, many: true, page: on.Live, live: on, handOver: func(ctx context.Context, x *engine.Exercise) error {
		return on.HandOver(ctx, class.Exercise{Lesson: name, Step: findExercise(ds[0], x), Text: x.Text})
	}}
	b.one(ctx, job{drill: ds[0], seed: seed, repeat: []string{"etcdrill", "run", name, "--seed", fmt.Sprint(seed)}})
	return b.failed
}

// What a lab of three members needs, see CLASS.md.
const (
	labMemory   = 200 << 20
	labsPerCore = 8
)

// countLabs says how many labs of students a machine carries. A quarter of the memory is for other programs.
func countLabs(memory uint64, cores int) int {
	labs := cores * labsPerCore
	if memory > 0 {
		labs = min(labs, int(memory/4*3/labMemory))
	}
	return max(1, labs)
}

// readMemory reads how many bytes of memory this machine has; 0 if that is not known.
func readMemory() uint64 {
	if text, err := os.ReadFile("/proc/meminfo"); err == nil {
		words := strings.Fields(string(text))
		if i := slices.Index(words, "MemTotal:"); i >= 0 && i+1 < len(words) {
			kilobytes, _ := strconv.ParseUint(words[i+1], 10, 64)
			return kilobytes << 10
		}
	}
	out, err := exec.Command("sysctl", "-n", "hw.memsize").Output() // macOS
	if err != nil {
		return 0
	}
	memory, _ := strconv.ParseUint(strings.TrimSpace(string(out)), 10, 64)
	return memory
}
