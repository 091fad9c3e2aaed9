package teach

import (
	"bytes"
	"context"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/reports"
)

// person types the next of some lines each time a prompt is printed.
type person struct {
	bytes.Buffer
	t     *testing.T
	types *os.File
	lines []string
	quit  func() // called when there are no more lines; nil: the end of the input
}

func (p *person) Write(text []byte) (int, error) {
	if strings.HasSuffix(string(text), "(Enter to skip): ") || string(text) == prompt {
		switch {
		case len(p.lines) > 0:
			if _, err := io.WriteString(p.types, p.lines[0]+"\n"); err != nil {
				p.t.Error(err)
			}
			p.lines = p.lines[1:]
		case p.quit != nil:
			p.quit()
		default:
			p.types.Close()
		}
	}
	return p.Buffer.Write(text)
}

func TestAskQuestion(t *testing.T) {
	choice := lab.Question{Text: "What happens to \x1b[31mwrites?", Choices: []string{"they wait for another leader, which takes " + strings.Repeat("very ", 12) + "long", "Nothing"}}
	for name, c := range map[string]struct {
		question lab.Question
		early    string // typed before the question
		lines    []string
		want     string
		says     string
	}{
		"by number":           {question: choice, lines: []string{"2"}, want: "Nothing", says: "  2. Nothing\nYour answer, 1 to 2"},
		"by its words":        {question: choice, lines: []string{" nothing "}, want: "Nothing"},
		"none of them":        {question: choice, lines: []string{"0", "3", "2"}, want: "Nothing", says: "\"3\" is not one of the choices.\n"},
		"skipped":             {question: choice, lines: []string{""}},
		"the end":             {question: choice},
		"typed too early":     {question: choice, early: "1\n", lines: []string{"2"}, want: "Nothing"},
		"any text":            {question: lab.Question{Text: "Why?"}, lines: []string{"because 2 > 1"}, want: "because 2 > 1", says: "\nWhy?\nYour answer (Enter"},
		"escapes are no text": {question: choice, lines: []string{"2"}, want: "Nothing", says: "What happens to writes?"},
	} {
		t.Run(name, func(t *testing.T) {
			in, types, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			defer in.Close()
			defer types.Close()
			io.WriteString(types, c.early)
			p := &person{t: t, types: types, lines: c.lines}
			got, err := AskQuestion(t.Context(), c.question, in, p, reports.Options{Width: 80})
			if err != nil || got != c.want {
				t.Errorf("answer %q, %v; want %q", got, err, c.want)
			}
			if !strings.Contains(p.String(), c.says) {
				t.Errorf("printed %q; want %q in it", p.String(), c.says)
			}
			for line := range strings.Lines(p.String()) {
				if len([]rune(line)) > 81 {
					t.Errorf("%d columns: %s", len([]rune(line)), line)
				}
			}
		})
	}
}

// An interrupt ends the question, and what is typed later is for another program.
func TestAskInterrupted(t *testing.T) {
	in, types, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	defer types.Close()
	ctx, cancel := context.WithCancel(t.Context())
	if _, err := AskQuestion(ctx, lab.Question{Text: "Why?"}, in, &person{t: t, types: types, quit: cancel}, reports.Options{}); err != context.Canceled {
		t.Errorf("got %v", err)
	}
	io.WriteString(types, "later")
	types.Close()
	if left, err := io.ReadAll(in); string(left) != "later" {
		t.Errorf("left %q, %v", left, err)
	}
}
