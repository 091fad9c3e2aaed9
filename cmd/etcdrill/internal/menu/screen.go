package menu

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"
	"charm.land/huh/v2"
	"charm.land/lipgloss/v2"
)

// screen is the menu on a terminal: groups on the left, the entries of one on the right.
type screen struct {
	menu          *Menu
	ctx           context.Context
	groups        []Group
	group, entry  int
	inside        bool // the arrow keys move among the entries
	state         []string
	width, height int

	form    *huh.Form        // asks for the arguments of the chosen entry; nil: none is chosen
	fit     func(height int) // sets the height of its lists
	answers map[string]*string
	yes     bool
	notice  string // why the chosen entry could not be opened
}

// stateMsg has what Menu.State said.
type stateMsg []string

// tickMsg says that it is time to read the state again.
type tickMsg time.Time

func (s *screen) readState() tea.Msg { return stateMsg(s.menu.State(s.ctx)) }

func (s *screen) Init() tea.Cmd {
	return tea.Sequence(s.readState, tea.Tick(refresh, func(t time.Time) tea.Msg { return tickMsg(t) }))
}

func (s *screen) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case tickMsg:
		return s, s.Init()
	case stateMsg:
		s.show(msg)
		return s, nil
	case tea.WindowSizeMsg:
		s.width, s.height = msg.Width, msg.Height
		if s.form != nil {
			s.fit(s.listHeight())
		}
	case tea.KeyPressMsg:
		if msg.String() == "ctrl+c" {
			return s, tea.Quit
		}
		if s.form == nil {
			return s.press(msg.String())
		}
		if msg.String() == "esc" {
			s.form = nil
			return s, nil
		}
	}
	if s.form == nil {
		return s, nil
	}
	_, next := s.form.Update(msg)
	if s.form.State != huh.StateCompleted {
		return s, next
	}
	s.form = nil
	return s, s.start(s.chosen().command(s.answers, s.yes))
}

// show updates the screen after something may have changed. An open question stays.
func (s *screen) show(state []string) {
	s.state = state
	if s.form != nil {
		return
	}
	s.groups = s.menu.Groups()
	s.group = min(s.group, len(s.groups)-1)
	s.entry = min(s.entry, len(s.groups[s.group].Entries)-1)
}

func (s *screen) chosen() *Entry { return &s.groups[s.group].Entries[s.entry] }

// listHeight is how many lines a list of choices has, with its title. The others are the state, two
// lines, what the entry is, and the keys.
func (s *screen) listHeight() int { return max(4, s.height-len(s.state)-7) }

// press handles a key while no question is open.
func (s *screen) press(key string) (tea.Model, tea.Cmd) {
	s.notice = ""
	at, n := &s.group, len(s.groups)
	if s.inside {
		at, n = &s.entry, len(s.groups[s.group].Entries)
	}
	switch key {
	case "q":
		return s, tea.Quit
	case "up", "k":
		*at = (*at + n - 1) % n
	case "down", "j":
		*at = (*at + 1) % n
	case "left", "esc", "h":
		s.inside = false
	case "right", "l":
		s.inside = true
	case "enter":
		if !s.inside {
			s.inside = true
			break
		}
		if s.notice = s.chosen().findObstacle(); s.notice != "" {
			break
		}
		s.answers, s.yes = map[string]*string{}, false
		if s.form, s.fit = s.chosen().form(s.answers, &s.yes, s.width-7); s.form == nil {
			return s, s.start(s.chosen().command(nil, true))
		}
		s.form.WithWidth(s.width - 2)
		s.fit(s.listHeight())
		return s, s.form.Init()
	}
	if !s.inside {
		s.entry = 0
	}
	return s, nil
}

// start runs a command on the terminal, outside of the menu.
func (s *screen) start(words []string) tea.Cmd {
	if words == nil {
		return s.readState
	}
	return tea.Exec(&visible{Cmd: s.menu.Program(words), title: s.menu.printCommand(words)}, func(error) tea.Msg { return s.readState() })
}

// visible is a command whose output stays until the user has read it.
type visible struct {
	*exec.Cmd
	title string
}

func (v *visible) SetStdin(r io.Reader)  { v.Stdin = r }
func (v *visible) SetStdout(w io.Writer) { v.Stdout = w }
func (v *visible) SetStderr(w io.Writer) { v.Stderr = w }

func (v *visible) Run() error {
	fmt.Fprintf(v.Stdout, "\n%s\n\n", v.title)
	err := v.Cmd.Run()
	if err != nil {
		fmt.Fprintf(v.Stdout, "\nThe command failed: %s\n", err)
	}
	fmt.Fprint(v.Stdout, "\nPress Enter to return to the menu. ")
	bufio.NewReader(v.Stdin).ReadString('\n')
	return err
}

var strong = lipgloss.NewStyle().Bold(true)

// groupWidth is that of the left column.
const groupWidth = 22

func (s *screen) View() tea.View {
	var b strings.Builder
	line := func(text string) { b.WriteString(clip(text, s.width) + "\n") }
	for _, l := range s.state {
		line(" " + l)
	}
	line(strings.Repeat("─", s.width))
	if s.form != nil {
		line(" " + strong.Render(s.chosen().Title))
		line(" " + s.chosen().describe(s.menu.Name))
		line("")
		b.WriteString(s.form.View() + "\n\n")
		line(" ↑↓ choose   / search   Enter next   Esc back to the menu")
		return newView(b.String())
	}
	entries := s.groups[s.group].Entries
	rows := max(len(s.groups), min(len(entries), s.height-len(s.state)-6))
	first := max(0, min(s.entry-rows/2, len(entries)-rows))
	for i := range rows {
		left, right := "", ""
		if i < len(s.groups) {
			left = mark(s.groups[i].Title, i == s.group, !s.inside)
		}
		if n := first + i; n < len(entries) {
			right = mark(entries[n].Title, s.inside && n == s.entry, true)
		}
		line(left + strings.Repeat(" ", max(1, groupWidth-lipgloss.Width(left))) + right)
	}
	line(strings.Repeat("─", s.width))
	if s.inside {
		if why := cmp.Or(s.notice, s.chosen().Blocked); why != "" {
			line(" Not possible now: " + why)
		} else {
			line(" " + s.chosen().About)
		}
		line(" $ " + s.chosen().describe(s.menu.Name))
		line(" ↑↓ choose   Enter open   ← back   q quit")
	} else {
		line("")
		line("")
		line(" ↑↓ choose   Enter or → open   q quit")
	}
	return newView(strings.TrimSuffix(b.String(), "\n"))
}

func newView(text string) tea.View {
	v := tea.NewView(text)
	v.AltScreen = true
	return v
}

// mark marks a chosen title in a way that needs no colour.
func mark(title string, chosen, here bool) string {
	switch {
	case chosen && here:
		return " > " + strong.Render(title)
	case chosen:
		return " - " + title
	}
	return "   " + title
}

// clip cuts a line that is too long for the terminal.
func clip(text string, width int) string {
	if lipgloss.Width(text) <= width {
		return text
	}
	return lipgloss.NewStyle().MaxWidth(width-1).Render(text) + "…"
}
