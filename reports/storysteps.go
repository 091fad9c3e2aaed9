package reports

import (
	"fmt"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
)

type runningStep struct {
	kind, name string
	why        string
	step       *lab.Step
	start      float64
	resolved   map[string]string // selectors
	refused    map[string]bool   // commands that were printed
	remark     string
}

// begin remembers a step. Its line is printed when it has ended.
func (s *Story) begin(e lab.Event) {
	st := &runningStep{kind: e.StepKind, name: e.Name, start: e.T, why: e.Text, resolved: map[string]string{}, refused: map[string]bool{}}
	s.steps[e.Step], s.current = st, e.Step
	if e.Line == 0 { // a check of the engine's own
		st.kind, st.name = "", "cluster is healthy"
		if e.Step == "end" {
			st.name += " again"
		}
		return
	}
	if s.run != nil {
		st.step = s.run.Drill.FindStep(e.Line, e.StepKind, e.Name)
	}
}

// describe is a step without its kind: "crash leader (m1)". all adds its name, limits and refusals.
func (st *runningStep) describe(all bool) string {
	var said []string
	switch {
	case st.step == nil:
	case all:
		said = drill.DescribeStep(st.step, st.resolved)
	default:
		said = drill.ListArguments(st.step.Args, st.resolved)
	}
	return oneLine(st.name + " " + strings.Join(said, ", "))
}

func (s *Story) finish(e lab.Event) {
	st := s.steps[e.Step]
	if st == nil {
		return
	}
	delete(s.steps, e.Step)
	if e.Verdict == lab.Pass && !s.o.Verbose && s.hides(e.Step, st) {
		return
	}
	text, index := st.describe(s.o.Verbose), e.Step
	if st.remark != "" {
		remark := " (" + st.remark + ")"
		const durationWidth = 8
		room := s.o.width() - textAt - durationWidth
		text = shorten(text, max(room-len(remark), len(st.name)+1)) + remark // The arguments matter less.
	}
	if st.kind == "ask" && s.answer != "" {
		text = "answered: " + s.answer // the question is on the screen
	}
	if st.kind == "" {
		if index = ""; e.Verdict == lab.Pass && s.leader.Name != "" {
			text += ", leader " + s.leader.Name
		}
	}
	s.line(e.Verdict, st.start, index, st.kind, text, e.Seconds)
	if s.o.Verbose && st.kind != "" {
		for _, l := range wrap(st.why, s.o.width()-textAt) {
			fmt.Fprintf(s.w, "%*s%s\n", textAt, "", s.o.paint(l, "faint"))
		}
	}
}

// command prints a command with -v; one that failed and is tried again, once.
func (s *Story) command(e lab.Event) {
	c := commandOf(e)
	text := fmt.Sprintf("%s$ %s", c.Host, shorten(c.Brief, 200))
	if st := s.steps[e.Step]; st != nil && !c.Well() {
		if st.refused[text] {
			return
		}
		st.refused[text] = true
	}
	if !c.Well() {
		text += ": " + c.Ended() + describeReason(lastLine(c.Output))
	}
	s.detail(e.T, "%s", text)
}

func lastLine(s string) string {
	s = strings.TrimSpace(s)
	return shorten(s[strings.LastIndexByte(s, '\n')+1:], 160)
}
