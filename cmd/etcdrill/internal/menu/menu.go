// Package menu lets people choose a command from a list, and asks for its arguments. It knows no
// commands itself: they are a table, and each entry is run as the user could have typed it.
//
// [Menu.Run] takes the whole screen. [Menu.Ask] prints plain questions, one after the other, for
// screen readers and simple terminals.
package menu

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"
	"charm.land/huh/v2"
)

// Menu is a menu of commands.
type Menu struct {
	Groups func() []Group // asked again after each command, which may have changed what there is
	// State says in a few short lines how things are. It is asked every few seconds.
	State func(ctx context.Context) []string
	// Program runs a command, with the words of an Entry.
	Program func(words []string) *exec.Cmd
	Name    string // of the program, in front of commands
	// Quote puts words on one line, as the user could type them.
	Quote func(words []string) string
}

// Group is a list of entries.
type Group struct {
	Title   string
	Entries []Entry
}

// Entry is a command.
type Entry struct {
	Title string
	About string // a sentence about what it does
	// Blocked says why it can't run now, as a sentence; empty: it can.
	Blocked string
	// Command has the words behind the name of the program. {NAME} stands for the answer to that
	// question. A word without its answer is left out.
	Command   []string
	Questions []Question
	Confirm   string // question that must be answered with yes before it runs; empty: none
	// Set is called with the answers instead of running Command, for what concerns the menu alone.
	Set func(answers map[string]string)
}

// Question asks for one argument.
type Question struct {
	Name     string
	Title    string
	Default  string // the answer that the user can just confirm; may be empty
	Optional bool
	Choices  func() []Choice // nil: any text
	None     string          // sentence for the user if there are no Choices
}

func (q *Question) title() string {
	if q.Optional {
		return q.Title + " (may be empty)"
	}
	return q.Title
}

// Choice is one answer to a question.
type Choice struct{ Label, Value string }

// fill puts answers into the words of a command.
func fill(words []string, answers map[string]string) []string {
	var out []string
	for _, w := range words {
		name, found := "", false
		if _, rest, ok := strings.Cut(w, "{"); ok {
			name, _, found = strings.Cut(rest, "}")
		}
		switch {
		case !found:
			out = append(out, w)
		case answers[name] != "":
			out = append(out, strings.ReplaceAll(w, "{"+name+"}", answers[name]))
		}
	}
	return out
}

// describe is the command of an entry as people read it, with a word for each answer that is
// still to come.
func (e *Entry) describe(program string) string {
	answers := map[string]string{}
	for _, q := range e.Questions {
		if answers[q.Name] = strings.ToUpper(q.Name); q.Optional {
			answers[q.Name] = ""
		}
	}
	return strings.Join(append([]string{program}, fill(e.Command, answers)...), " ")
}

// errNoAnswer is of a question without an answer.
var errNoAnswer = errors.New("an answer is needed")

// findObstacle says why an entry can't run now, or why there is nothing to choose for it; empty: it can.
func (e *Entry) findObstacle() string {
	for _, q := range e.Questions {
		if e.Blocked == "" && q.None != "" && len(q.Choices()) == 0 {
			return q.None
		}
	}
	return e.Blocked
}

// form asks the questions of an entry. The answers are there once it is completed. It is nil if
// there is nothing to ask. fit sets the height of its lists.
func (e *Entry) form(answers map[string]*string, yes *bool, width int) (form *huh.Form, fit func(height int)) {
	var groups []*huh.Group
	var fits []func(height int)
	for _, q := range e.Questions {
		value, title := q.Default, q.title()
		answers[q.Name] = &value
		validate := func(s string) error {
			if s == "" && !q.Optional {
				return errNoAnswer
			}
			return nil
		}
		if q.Choices == nil {
			groups = append(groups, huh.NewGroup(huh.NewInput().Title(title).Value(&value).Validate(validate)))
			continue
		}
		var options []huh.Option[string]
		for _, c := range q.Choices() {
			options = append(options, huh.NewOption(clip(c.Label, width), c.Value))
		}
		list := huh.NewSelect[string]().Title(title).Options(options...).Value(&value).Validate(validate)
		fits = append(fits, func(height int) { list.Height(min(len(options)+1, height)) })
		groups = append(groups, huh.NewGroup(list))
	}
	if e.Confirm != "" {
		// A list marks the answer without colours.
		groups = append(groups, huh.NewGroup(huh.NewSelect[bool]().Title(e.Confirm).Options(huh.NewOption("No", false), huh.NewOption("Yes", true)).Value(yes)))
	}
	if len(groups) == 0 {
		return nil, nil
	}
	return huh.NewForm(groups...).WithShowHelp(false), func(height int) {
		for _, fit := range fits {
			fit(height)
		}
	}
}

// command returns the words of an entry with the answers to its questions; nil if there is
// nothing to run.
func (e *Entry) command(answers map[string]*string, yes bool) []string {
	if e.Confirm != "" && !yes {
		return nil
	}
	given := map[string]string{}
	for name, value := range answers {
		given[name] = strings.TrimSpace(*value)
	}
	if e.Set != nil {
		e.Set(given)
		return nil
	}
	return fill(e.Command, given)
}

const refresh = 3 * time.Second

// Run shows the menu until the user leaves it or ctx ends.
func (m *Menu) Run(ctx context.Context) error {
	_, err := tea.NewProgram(&screen{menu: m, ctx: ctx, groups: m.Groups(), width: 80, height: 24}, tea.WithContext(ctx)).Run()
	if errors.Is(err, tea.ErrProgramKilled) && ctx.Err() != nil || errors.Is(err, tea.ErrInterrupted) {
		return nil
	}
	return err
}

// printCommand tells which command runs.
func (m *Menu) printCommand(words []string) string {
	return fmt.Sprintf("$ %s %s", m.Name, m.Quote(words))
}
