// Package teach lets people answer the questions and do the exercises of a lesson.
package teach

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/shlex"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/reports"
)

// Console is where people do the exercises of a run: on a terminal, on its live page, or on both. Its
// HandOver is for the engine. It is no shell: a line is one command, for the lab of the exercise.
type Console struct {
	Commands Commands
	Look     func(context.Context, *lab.Cluster) []lab.Status
	Page     *reports.Live // nil without one
	In       *os.File      // the terminal; nil without one
	Out      io.Writer     // of the terminal
	How      reports.Options
	Also     map[string]func() string // what else can be typed
}

// Commands runs a command of this program on a lab, unless allow refuses it, and returns all that it prints. record
// gets what the command does.
type Commands func(ctx context.Context, c *lab.Cluster, words []string, allow func(Typed) error, record func(lab.Event)) string

// Typed is a command that was typed, before it runs.
type Typed struct {
	Name  string         // such as "check writes"
	Group bool           // it only has other commands
	Flags *pflag.FlagSet // its own
	Args  []string       // behind the name
}

// lookEvery is the time between two looks at the goal.
const lookEvery = 2 * time.Second

// HandOver lets people work until the goal is reached, or until they leave the rest to etcdrill.
func (c *Console) HandOver(ctx context.Context, x *engine.Exercise) error {
	t := &openExercise{Exercise: x, console: c, ctx: ctx, look: make(chan struct{}, 1), skipped: make(chan struct{})}
	reading, stop := context.WithCancel(ctx)
	var typing sync.WaitGroup
	defer typing.Wait() // then it reads no more from the terminal
	defer stop()
	if c.Page != nil {
		c.Page.HandOver(&reports.HandedOver{Text: x.Text, Type: t.answer})
		defer c.Page.HandOver(nil)
	}
	if c.In != nil {
		reports.Question(c.Out, lab.Question{Text: x.Text}, c.How)
		fmt.Fprintf(c.Out, "\nThe cluster is yours until the goal is reached.\n%s\n", t.help())
		typing.Go(func() { t.read(reading, c.In, c.Out) })
	}
	for {
		goal := x.Check(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if c.Page != nil {
			c.Page.HandOver(&reports.HandedOver{Text: x.Text, Goal: goal, Type: t.answer})
		}
		if engine.IsSolved(goal) {
			if c.In != nil {
				fmt.Fprint(c.Out, "\nSolved.\n\n")
			}
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.skipped:
			return nil
		case <-t.look:
		case <-time.After(lookEvery):
		}
	}
}

// openExercise is an exercise that people do now.
type openExercise struct {
	*engine.Exercise
	console *Console
	ctx     context.Context
	look    chan struct{} // gets a value when the goal may be reached
	skipped chan struct{} // closed when etcdrill is to do the rest
	once    sync.Once
}

// prompt says what can be typed.
const prompt = "[help check hint solve back skip] $ "

// read runs the lines that are typed on a terminal until ctx ends.
func (t *openExercise) read(ctx context.Context, in *os.File, out io.Writer) {
	if err := dropTyped(in); err != nil {
		return
	}
	for ctx.Err() == nil {
		fmt.Fprint(out, prompt)
		line, err := readTyped(ctx, in)
		if errors.Is(err, io.EOF) {
			line = "skip"
		} else if err != nil {
			return
		}
		if text := t.answer(line); text != "" {
			fmt.Fprintln(out, strings.TrimRight(text, "\n"))
		}
		if line == "skip" {
			return
		}
	}
}

// Limits for one command of an exercise.
const (
	typedLimit = 5 * time.Minute
	typedBytes = 20_000 // of its output
)

// answer runs a line and returns what it prints.
func (t *openExercise) answer(line string) string {
	words, err := shlex.Split(line)
	if err != nil {
		return "Unclosed quote: " + line
	}
	if len(words) > 1 && words[0] == "etcdrill" {
		words = words[1:]
	}
	if len(words) == 0 {
		return ""
	}
	words[0] = strings.ToLower(words[0]) // phones capitalize it
	defer func() {
		select {
		case t.look <- struct{}{}:
		default: // it will look anyhow
		}
	}()
	ctx, cancel := context.WithTimeout(t.ctx, t.Cluster.Spec.Long(typedLimit))
	defer cancel()
	typed := strings.ToLower(strings.Join(words, " "))
	if do := t.console.Also[typed]; do != nil {
		return do()
	}
	switch typed {
	case "help", "?", "etcdrill":
		return t.help()
	case "check":
		return writeGoal(t.Check(ctx))
	case "hint":
		return t.hint()
	case "solve":
		return t.solve(ctx)
	case "back":
		if err := t.Back(ctx); err != nil {
			return "error: " + err.Error()
		}
		if err := os.RemoveAll(t.filesDir()); err != nil {
			return "error: " + err.Error()
		}
		return "The lab is back at the beginning of the exercise."
	case "skip", "exit", "quit":
		t.once.Do(func() { close(t.skipped) })
		return "etcdrill does the exercise from the beginning."
	}
	var out string
	if err := t.Change(line, func() { out = t.run(ctx, words) }); err != nil {
		return "error: " + err.Error()
	}
	if ctx.Err() != nil && t.ctx.Err() == nil {
		out += fmt.Sprintf("\nerror: the command was stopped after %s\n", typedLimit)
	}
	return shortenOutput(out)
}

// run runs etcdctl, or a command of this program.
func (t *openExercise) run(ctx context.Context, words []string) string {
	if words[0] == "etcdctl" {
		if err := t.rules().allow("etcdctl"); err != nil {
			return "error: " + err.Error()
		}
		out, err := t.runEtcdctl(ctx, words[1:])
		if err != nil {
			out += "error: " + err.Error()
		}
		return out
	}
	record := func(e lab.Event) {
		if slices.Contains([]string{lab.EventFault, lab.EventActive, lab.EventHeal, lab.EventHealed, lab.EventStuck, lab.EventReturn}, e.Kind) {
			e.Step = "" // that of the exercise
			t.Journal().Add(e)
		}
	}
	if words[0] == "restore" {
		for i, word := range words {
			file := filepath.Join(t.filesDir(), word)
			if _, err := os.Lstat(file); err == nil && plainName.MatchString(word) { // saved with etcdctl
				words[i] = file
			}
		}
	}
	return t.console.Commands(ctx, t.Cluster, words, t.rules().Check, record)
}

// shortenOutput leaves out the middle of a long text.
func shortenOutput(text string) string {
	if len(text) <= typedBytes {
		return text
	}
	from, to := strings.LastIndexByte(text[:typedBytes/2], '\n')+1, len(text)-typedBytes/2
	to += strings.IndexByte(text[to:], '\n') + 1
	return strings.ToValidUTF8(fmt.Sprintf("%s… %s are left out …\n%s", text[:from], lab.Counted(to-from, "byte"), text[to:]), "")
}

func (t *openExercise) hint() string {
	text, more := t.Hint()
	switch {
	case text == "" && len(t.Hints) == 0:
		return "This exercise has no hints. `solve` does the next step."
	case text == "":
		return "There are no more hints. `solve` does the next step."
	case more:
		return text + "\n(`hint` has more.)"
	}
	return text
}

func (t *openExercise) solve(ctx context.Context) string {
	done, more, err := t.Solve(ctx)
	switch {
	case err != nil:
		return fmt.Sprintf("error: %s: %s\nhint: `back` returns to the beginning, where the solution works", done, err)
	case done == "":
		return "All steps of the solution are done. If the goal is not reached soon, `back` returns to the beginning."
	case more:
		return "done: " + done + "\n(`solve` does the next step.)"
	}
	return "done: " + done
}

// writeGoal says what was found and what was expected.
func writeGoal(goal []lab.GoalResult) string {
	var b strings.Builder
	for _, g := range goal {
		fmt.Fprintf(&b, "%-9s %s", map[lab.Verdict]string{lab.Pass: "reached", lab.Fail: "not yet"}[g.Verdict], g.Text)
		if g.Verdict == lab.Error {
			b.WriteString(" (could not be checked)")
		}
		b.WriteByte('\n')
		for _, found := range [][2]string{{"expected", g.Want}, {"found", g.Got}} {
			if found[1] != "" {
				fmt.Fprintf(&b, "          %-8s  %s\n", found[0], found[1])
			}
		}
	}
	return b.String()
}

// help lists what can be typed.
func (t *openExercise) help() string {
	var b strings.Builder
	row := func(what, text string) { fmt.Fprintf(&b, "  %-18s %s\n", what, text) }
	row("status", "show the members")
	row("logs MEMBER", "show the end of a log")
	for _, name := range slices.Sorted(maps.Keys(lab.ExerciseCommands)) {
		if text := lab.ExerciseCommands[name]; !strings.HasPrefix(text, "all ") && t.rules().allow(name) == nil {
			row(name, text)
		}
	}
	b.WriteByte('\n')
	row("check", "show whether the goal is reached")
	row("hint", "get a hint")
	row("solve", "let etcdrill do the next step")
	row("back", "undo everything and return to the beginning")
	row("skip", "let etcdrill do the whole exercise")
	return b.String()
}
