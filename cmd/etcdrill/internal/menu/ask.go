package menu

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
)

// Ask is Run as plain questions: it prints numbered lists and reads answers, line by line, until
// the user chooses to leave or in ends. Another program may type the answers: a number, or the
// words of the answer, as numbers change with what there is.
func (m *Menu) Ask(ctx context.Context, in io.Reader, out io.Writer) error {
	p := prompter{in: in, typed: listen(in), out: out, echo: true}
	defer p.typed.stop()
	if f, ok := in.(*os.File); ok {
		info, err := f.Stat()
		p.echo = err == nil && info.Mode()&os.ModeCharDevice == 0
	}
	for ctx.Err() == nil {
		fmt.Fprintln(out, strings.Join(m.State(ctx), "\n"))
		entry, err := p.chooseEntry(m)
		if errors.Is(err, errBack) {
			continue
		}
		if err == nil && entry != nil {
			err = p.run(m, entry)
		}
		if errors.Is(err, io.EOF) || entry == nil && err == nil {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// errBack leads back to the first question.
var errBack = errors.New("back")

// prompter asks plain questions.
type prompter struct {
	in    io.Reader
	typed answers // of in
	out   io.Writer
	echo  bool // print answers, as a terminal does
}

// chooseEntry asks for a group and one of its entries; nil: the user leaves.
func (p prompter) chooseEntry(m *Menu) (*Entry, error) {
	groups := m.Groups()
	titles := make([]Choice, len(groups))
	for i, g := range groups {
		titles[i] = Choice{g.Title, strconv.Itoa(i)}
	}
	chosen, err := p.choose("What do you want to do?", append(titles, Choice{"Leave", ""}), "")
	if err != nil || chosen == "" {
		return nil, err
	}
	at, _ := strconv.Atoi(chosen) // made above
	group := groups[at]
	titles = nil
	for _, e := range group.Entries {
		titles = append(titles, Choice{e.Title, e.Title})
	}
	chosen, err = p.choose(group.Title, append(titles, Choice{"Back", ""}), "")
	if err != nil {
		return nil, err
	}
	// The answer may have taken a while: what the entry does depends on the state now.
	for _, g := range m.Groups() {
		for i := range g.Entries {
			if g.Title == group.Title && g.Entries[i].Title == chosen {
				return &g.Entries[i], nil
			}
		}
	}
	return nil, errBack
}

// run asks for the arguments of an entry, and runs it.
func (p prompter) run(m *Menu, e *Entry) error {
	if why := e.findObstacle(); why != "" {
		fmt.Fprintln(p.out, "This is not possible now:", why)
		return nil
	}
	fmt.Fprintln(p.out, e.About)
	answers := map[string]*string{}
	for _, q := range e.Questions {
		answer, err := p.answer(q)
		if err != nil {
			return err
		}
		answers[q.Name] = &answer
	}
	yes := ""
	if e.Confirm != "" {
		var err error
		if yes, err = p.choose(e.Confirm, []Choice{{"No", ""}, {"Yes", "yes"}}, ""); err != nil {
			return err
		}
	}
	words := e.command(answers, yes != "")
	if words == nil {
		return nil
	}
	fmt.Fprintln(p.out, m.printCommand(words))
	c := m.Program(words)
	c.Stdin, c.Stdout, c.Stderr = p.in, p.out, p.out
	if err := c.Run(); err != nil {
		fmt.Fprintln(p.out, "The command failed:", err)
	}
	p.typed.forget()
	return nil
}

// answer asks one question of an entry until the answer is valid.
func (p prompter) answer(q Question) (string, error) {
	if q.Choices != nil {
		return p.choose(q.title(), q.Choices(), q.Default)
	}
	for {
		title := q.title()
		if q.Default != "" {
			title += " [" + q.Default + "]"
		}
		fmt.Fprint(p.out, title+": ")
		line, err := p.readLine()
		if err != nil {
			return "", err
		}
		if answer := cmp.Or(line, q.Default); answer != "" || q.Optional {
			return answer, nil
		}
		fmt.Fprintln(p.out, errNoAnswer)
	}
}

// choose asks for one of several choices, by number or by its words, until there is one. An empty
// line takes the one with the value otherwise, or the first one.
func (p prompter) choose(title string, choices []Choice, otherwise string) (string, error) {
	fmt.Fprintln(p.out, title)
	preferred := 1
	for i, c := range choices {
		fmt.Fprintf(p.out, "%d. %s\n", i+1, c.Label)
		if c.Value == otherwise {
			preferred = i + 1
		}
	}
	for {
		fmt.Fprintf(p.out, "Enter a number between 1 and %d [%d]: ", len(choices), preferred)
		line, err := p.readLine()
		if err != nil {
			return "", err
		}
		line = cmp.Or(line, strconv.Itoa(preferred))
		for i, c := range choices {
			if line == strconv.Itoa(i+1) || strings.EqualFold(line, c.Label) || line == c.Value {
				return c.Value, nil
			}
		}
		fmt.Fprintf(p.out, "%q is not one of the choices.\n", line)
	}
}

// readLine reads one line and not a byte more: the rest is for the next question, or for the command
// that runs. A last line without an end counts.
func (p prompter) readLine() (answer string, err error) {
	defer func() {
		if p.echo || err != nil {
			fmt.Fprintln(p.out, answer)
		}
	}()
	var line []byte
	for b := make([]byte, 1); ; {
		n, err := p.typed.Read(b)
		if n > 0 && b[0] != '\n' {
			line = append(line, b[0])
		}
		if n > 0 && b[0] == '\n' || errors.Is(err, io.EOF) && len(line) > 0 {
			return strings.TrimSpace(string(line)), nil
		}
		if err != nil {
			return "", err
		}
	}
}
