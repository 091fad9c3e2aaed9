package main

import (
	"bufio"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/creack/pty"
	"github.com/etcdrill/etcdrill/lab/gameday"
)

// practiceShell is the terminal of a practice lab.
type practiceShell struct {
	keyboard io.Writer
	screen   *bufio.Reader
}

// readPrompt returns what is printed up to and including the shell's next prompt.
func (s practiceShell) readPrompt(t *testing.T) string {
	t.Helper()
	text := ""
	for !strings.HasSuffix(text, ":~#") {
		more, err := s.screen.ReadString('#')
		text += more
		if err != nil {
			t.Fatalf("the shell has ended: %v\n%s", err, text)
		}
	}
	return regexp.MustCompile("\x1b\\[[0-9;?]*[a-zA-Z]|\r").ReplaceAllString(text, "")
}

// paste types lines all at once, and returns what they print.
func (s practiceShell) paste(t *testing.T, lines string) (printed string) {
	t.Helper()
	fmt.Fprint(s.keyboard, lines+"echo pas''ted\n")
	for !strings.Contains(printed, "pasted\n") {
		printed += s.readPrompt(t)
	}
	t.Log(printed)
	return printed
}

// followHints pastes each hint as it is shown, and returns the last one.
func (s practiceShell) followHints(t *testing.T, disaster string) (hint string) {
	t.Helper()
	broken := regexp.MustCompile(`command not found|syntax error|unknown flag|x509|bind: warning|No such file`)
	hasSurvivor := disaster == "member-loss" || disaster == "quorum-loss"
	for n := range 3 {
		hint = regexp.MustCompile(`(?ms)^# .*?^root@`).FindString(s.paste(t, "hint\n"))
		hint = strings.TrimSuffix(hint, "root@")
		if hint == "" {
			t.Errorf("there is no hint %d", n+1)
		}
		printed := s.paste(t, hint)
		if broken.MatchString(printed) {
			t.Errorf("hint %d can't be pasted:\n%s", n+1, printed)
		}
		if n == 0 && hasSurvivor && !strings.Contains(printed, " false ") {
			t.Errorf("the first hint shows no member:\n%s", printed)
		}
	}
	return hint
}

//test:needs gameday
func TestGameDayOnHostsIsSolvedByPastingHints(t *testing.T) {
	leaveToAll(t, "TestConsoleServesTheShell")
	labs := []string{"total-loss --etcd 3.4.23 --accept revision-back"}
	for _, k := range gameday.Kinds() {
		labs = append(labs, k.Name)
		if k.CheckSize(1) == nil {
			labs = append(labs, k.Name+" --kubeadm")
		}
	}
	for _, args := range labs {
		t.Run(args, func(t *testing.T) {
			needsGameDayHosts(t)
			words := strings.Fields(args)
			cmd := elsewhere(t, "local").command(append([]string{"gameday", "--within", "5m"}, words...)...)
			cmd.Env = append(cmd.Env, "TERM=vt100")
			terminal, err := pty.StartWithSize(cmd, &pty.Winsize{Rows: 50, Cols: 200})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = terminal.Close() }()

			shell := practiceShell{keyboard: terminal, screen: bufio.NewReader(terminal)}
			shell.readPrompt(t)
			solution := shell.followHints(t, words[0])
			fmt.Fprint(terminal, "done\r")
			rest, _ := io.ReadAll(shell.screen) // a terminal ends with an error
			result := strings.ReplaceAll(string(rest), "\r", "")
			if err := cmd.Wait(); err != nil || !strings.Contains(result, solution) || !strings.Contains(result, "the repair was finished") {
				t.Errorf("want a pass after done, with the last hint as the solution: %v\n%s", err, result)
			}
		})
	}
}
