package menu

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
)

// Another program types all answers at once: each question gets its own, and the rest is for the
// command that runs.
func TestAsk(t *testing.T) {
	down, ran := 0, []string{}
	m := &Menu{
		Name:  "drill",
		State: func(context.Context) []string { return []string{fmt.Sprintf("%d down", down)} },
		Quote: func(words []string) string { return strings.Join(words, " ") },
		Program: func(words []string) *exec.Cmd {
			ran = append(ran, strings.Join(words, " "))
			if words[0] == "kill" {
				down++
			}
			return exec.Command("true")
		},
		Groups: func() []Group {
			return []Group{{"Look", nil}, {"Break", []Entry{
				{Title: "Kill", Command: []string{"kill", fmt.Sprintf("m%d", down+1)}, Confirm: "Sure?", Blocked: map[bool]string{true: "all are down."}[down == 2]},
				{Title: "Write", Command: []string{"put", "{key}", "--value={value}", "--member={member}"}, Questions: []Question{
					{Name: "key", Title: "Key", Default: "color"}, {Name: "value", Title: "Value"},
					{Name: "member", Title: "Member", Optional: true, Choices: func() []Choice { return []Choice{{"any", ""}, {"first", "m1"}} }}}},
				{Title: "Restore", Command: []string{"restore", "{name}"}, Questions: []Question{{Name: "name", Choices: func() []Choice { return nil }, None: "there is none."}}},
			}}}
		},
	}
	for _, c := range []struct {
		typed, ran, says string
	}{
		{"2\n1\n2\n3\n", "kill m1", "1 down"},
		{"break\nkill\n\nLeave\n", "", "1 down"},               // not confirmed
		{"Break\nKill\nYes", "kill m2", "2 down"},              // the input ends
		{"Break\nKill\nLeave\n", "", "now: all are down."},     // blocked
		{"Break\nRestore\nLeave\n", "", "now: there is none."}, // nothing to choose
		{"Break\nWrite\n\n\nblue\nm1\n", "put color --value=blue --member=m1", "an answer is needed"},
		{"Break\nWrite\nshape\nround\n\n", "put shape --value=round", "Enter a number between 1 and 2 [1]"},
		{"Break\nWrite\nshape\n", "", ""}, // no answer is no default
		{"9\nbroken\n", "", `"broken" is not one of the choices`},
	} {
		var out bytes.Buffer
		ran = nil
		if err := m.Ask(t.Context(), strings.NewReader(c.typed), &out); err != nil {
			t.Errorf("%q: %v", c.typed, err)
		}
		if got := strings.Join(ran, "; "); got != c.ran || !strings.Contains(out.String(), c.says) {
			t.Errorf("%q: ran %q, want %q, and %q in:\n%s", c.typed, got, c.ran, c.says, &out)
		}
	}
}

// An interrupt that comes shortly before a question ends the menu too.
func TestInterruptBeforeQuestion(t *testing.T) {
	came := make(chan os.Signal, 1)
	signal.Notify(came, os.Interrupt)
	defer signal.Stop(came)
	in, typing := io.Pipe() // nothing is typed
	defer typing.Close()
	m := &Menu{Groups: func() []Group { return nil }, State: func(context.Context) []string {
		if err := syscall.Kill(os.Getpid(), syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		<-came
		return nil
	}}
	if err := m.Ask(t.Context(), in, io.Discard); !errors.Is(err, ErrInterrupted) {
		t.Errorf("got %v, want %v", err, ErrInterrupted)
	}
}
