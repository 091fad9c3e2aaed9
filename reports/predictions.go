package reports

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// rightLabel says what the answer of a drill is worth after a run; empty if the drill has none.
func rightLabel(p lab.Prediction) string {
	switch {
	case p.Right == "":
		return ""
	case len(p.Choices) == 0:
		return "A good answer"
	case p.IsProven():
		return "Right answer"
	case p.Proof == lab.Fail:
		return "Expected, but this run contradicts it"
	}
	return "Expected, but not confirmed by this run"
}

// describeTerm says in a few words what a term such as outage.first measures.
func describeTerm(text string) string {
	term, _, _ := strings.Cut(text, ".")
	what, _, _ := strings.Cut(lab.FindTerm(term).Doc, ";")
	return what
}

// answerText is what people answered, and whether they were right if that is known.
func answerText(p lab.Prediction) string {
	if mark := p.Mark(p.Answer); mark != "" {
		return fmt.Sprintf("%s (%s)", p.Answer, mark)
	}
	return cmp.Or(p.Answer, noAnswer)
}

// rightText is the answer of the drill with what it is worth; empty if the drill has none.
func rightText(p lab.Prediction) string {
	if p.Right == "" {
		return ""
	}
	return rightLabel(p) + ": " + p.Right
}

// WritePrediction prints a question with the answer that was given, the right one, and why.
func WritePrediction(w io.Writer, p lab.Prediction, o Options) {
	p = scrub(p)
	fmt.Fprintln(w)
	for _, l := range wrap(p.Question, o.width()-4) {
		fmt.Fprintf(w, "  %s\n", o.paint(l, "bold"))
	}
	row := func(label, text, colour string) {
		for _, l := range wrap(text, o.width()-16) {
			fmt.Fprintf(w, "    %-10s%s\n", label, o.paint(l, colour))
			label = ""
		}
	}
	row("Answer:", answerText(p), map[lab.Mark]string{lab.MarkRight: "pass", lab.MarkWrong: "fail"}[p.Mark(p.Answer)])
	if p.IsProven() {
		row("Right:", p.Right, "bold")
	} else {
		row("", rightText(p), "")
	}
	row("Measured:", measuredText(p), "")
	label := "Seen:"
	for _, seen := range p.Seen {
		row(label, seen, "")
		label = ""
	}
	if p.Right != "" {
		label = "Why:"
	} else {
		label = ""
	}
	row(label, p.Because, "")
}

// Reveal makes the page show an answer; nil: none.
func (l *Live) Reveal(r *lab.Prediction) {
	l.mu.Lock()
	l.reveal = r
	l.mu.Unlock()
	l.notify()
}

func (l *Live) revealed() *lab.Prediction {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.reveal
}
