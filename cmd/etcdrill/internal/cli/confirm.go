package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/etcdrill/etcdrill/lab/base/exit"
)

// Consent asks a question whose answer is no unless somebody says yes: on a terminal, or with a flag
// such as --yes. given is the value of that flag.
func (a *App) Consent(question, flag string, given bool) error {
	canAsk := a.CanAsk()
	if given || canAsk && a.askYes(question) {
		return nil
	}
	if canAsk {
		return exit.Usagef("nothing was changed")
	}
	return exit.Usagef("nothing was changed, because there is no terminal to ask: %s", question).Advise("%s answers this question with yes", flag)
}

// CanAsk tells whether somebody is there to answer. In an exercise, the terminal is the teacher's.
func (a *App) CanAsk() bool { return IsTerminal(os.Stdin) && a.Opened == nil }

func (a *App) askYes(question string) bool {
	// Nothing is done meanwhile, so an interrupt ends the command at once.
	defer a.Interrupts.Set(a.Interrupts.Now())
	a.Interrupts.Set(Interruption{})
	fmt.Fprintf(a.Err, "%s [y/N] ", question)
	var answer string
	_, err := fmt.Scanln(&answer)
	return err == nil && strings.HasPrefix(strings.ToLower(answer), "y")
}

// AskAboutPrefix is undelete.RestorePrefix.Ask.
func (a *App) AskAboutPrefix(question string) error {
	return a.Consent(question, "--yes", false)
}
