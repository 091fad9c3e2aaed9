package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
)

// Consent asks a question whose answer is no unless somebody says yes: on a terminal, or with a flag
// such as --yes. given is the value of that flag.
func (a *App) Consent(question, flag string, given bool) error {
	canAsk := IsTerminal(os.Stdin) && a.Opened == nil // in an exercise, the terminal is the teacher's
	if given || canAsk && a.askYes(question) {
		return nil
	}
	if canAsk {
		return exit.Usagef("nothing was changed")
	}
	return exit.Usagef("nothing was changed, because there is no terminal to ask: %s", question).Advise("%s answers this question with yes", flag)
}

// Confirm is for the questions that scripts have always been spared: without a terminal, the flag that led
// here is the answer. New questions use consent.
func (a *App) Confirm(question string, yes bool) error {
	if yes || !IsTerminal(os.Stdin) || a.askYes(question) {
		return nil
	}
	return exit.Usagef("nothing was removed").Advise("--yes skips the question")
}

func (a *App) askYes(question string) bool {
	// Nothing is done meanwhile, so an interrupt ends the command at once.
	defer a.Interrupts.Set(a.Interrupts.Now())
	a.Interrupts.Set(Interruption{})
	fmt.Fprintf(a.Err, "%s [y/N] ", question)
	var answer string
	_, err := fmt.Scanln(&answer)
	return err == nil && strings.HasPrefix(strings.ToLower(answer), "y")
}

// ConfirmChange asks before an adopted cluster is changed for good.
func (a *App) ConfirmChange(e *lab.Env, what string) error {
	if !e.Spec.IsAdopted() || e.Spec.IsDirect() { // which was confirmed by a code
		return nil
	}
	if a.Confirm(fmt.Sprintf("%s changes the cluster %s for good. Continue?", what, e.Spec.Adopt.Name), false) != nil {
		return exit.Usagef("nothing was changed")
	}
	return nil
}

// AskAboutPrefix is backup.RestorePrefix.Ask.
func (a *App) AskAboutPrefix(question string) error {
	return a.Consent(question, "--yes", false)
}
