package reports

import (
	"fmt"
	"io"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// kindAt and textAt are the columns in which kind and text of a step begin.
const (
	kindAt = 20
	textAt = kindAt + 7
)

// line prints a step: verdict, when it began, its number, kind and text, and how
// long it took; a negative time is left out.
func (s *Story) line(v lab.Verdict, t float64, index, kind, text string, took float64) {
	s.wipe()
	text = oneLine(text)
	if kind != "" {
		text = fmt.Sprintf("%-6s %s", kind, text)
	}
	tail := ""
	if took >= 0 {
		tail = fmt.Sprintf("%8s", formatDuration(took))
	}
	room := max(20, s.o.width()-kindAt-len(tail))
	if text = shorten(text, room); tail != "" {
		text = fmt.Sprintf("%-*s%s", room, text, tail)
	}
	verdict := s.o.paint(fmt.Sprintf("%-5s", verdictWord(v)), verdictWord(v))
	fmt.Fprintf(s.w, " %s %6ss %-4s %s\n", verdict, s.clock.formatDecimal(t, 1), fmt.Sprintf("%3s", index), text)
}

// detail prints what happens within a step, with -v.
func (s *Story) detail(t float64, format string, args ...any) {
	if s.o.Verbose {
		s.aside(t, format, args...)
	}
}

// aside prints a faint line between the steps.
func (s *Story) aside(t float64, format string, args ...any) {
	s.wipe()
	for i, l := range wrap(fmt.Sprintf(format, args...), max(40, s.o.width()-textAt)) {
		at := ""
		if i == 0 {
			at = fmt.Sprintf("       %6ss", s.clock.formatDecimal(t, 1))
		}
		fmt.Fprintf(s.w, "%s\n", s.o.paint(fmt.Sprintf("%-*s%s", textAt, at, l), "faint"))
	}
}

// wipe removes the status line, so that the next line begins in its place.
func (s *Story) wipe() {
	if s.live {
		fmt.Fprint(s.w, "\r\x1b[K")
		s.live = false
	}
}

// phases say what is done while no step runs.
var phases = map[string]string{
	"up": "starting the lab", "steady": "waiting for a healthy cluster", "heal": "healing all faults",
	"prepare": "preparing the data", "end": "checking the final state", "down": "removing the lab",
}

// draw prints the status line. The terminal must not wrap it, or it could not be
// drawn again.
func (s *Story) draw(now float64) {
	if !s.o.Live || s.asking {
		return
	}
	what := phases[s.phase]
	if st := s.steps[s.current]; st != nil {
		what = title(s.current, st.kind, st.describe(false))
	}
	parts := []string{fmt.Sprintf(" ...   %6ss  %s", s.clock.formatDecimal(now, 1), oneLine(what))}
	if s.since >= 0 && !s.ended {
		parts = append(parts, s.o.paint(fmt.Sprintf("no leader for %.1fs", now-s.since), "FAIL"))
	}
	if s.silent >= 0 && !s.ended {
		parts = append(parts, s.o.paint(fmt.Sprintf("no writes for %.1fs", now-s.silent), "FAIL"))
	} else if s.loaded && !s.ended {
		parts = append(parts, fmt.Sprintf("%.0f ops/s", s.rate))
	}
	if len(s.active) > 0 {
		parts = append(parts, "active: "+oneLine(strings.Join(s.active, ", ")))
	}
	fmt.Fprint(s.w, "\r\x1b[?7l"+strings.Join(parts, " | ")+"\x1b[K\x1b[?7h")
	s.live = true
}

// Question prints a question with its numbered choices.
func Question(w io.Writer, q lab.Question, o Options) {
	fmt.Fprintln(w)
	for _, l := range wrap(q.Text, o.width()) {
		fmt.Fprintln(w, o.paint(l, "bold"))
	}
	for i, c := range q.Choices {
		for j, l := range wrap(c, o.width()-5) {
			number := ""
			if j == 0 {
				number = fmt.Sprintf("%d.", i+1)
			}
			fmt.Fprintf(w, "  %-2s %s\n", number, l)
		}
	}
}
