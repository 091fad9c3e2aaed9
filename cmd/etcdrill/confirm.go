package main

import (
	"fmt"
	"os"
	"strings"
)

// consent asks a question whose answer is no unless somebody says yes: on a terminal, or with a flag
// such as --yes. given is the value of that flag.
func (a *app) consent(question, flag string, given bool) error {
	canAsk := isTerminal(os.Stdin) && a.opened == nil // in an exercise, the terminal is the teacher's
	if given || canAsk && a.askYes(question) {
		return nil
	}
	if canAsk {
		return usage("nothing was changed")
	}
	return usage("nothing was changed, because there is no terminal to ask: %s", question).advise("%s answers this question with yes", flag)
}

// confirm is for the questions that scripts have always been spared: without a terminal, the flag that led
// here is the answer. New questions use consent.
func (a *app) confirm(question string, yes bool) error {
	if yes || !isTerminal(os.Stdin) || a.askYes(question) {
		return nil
	}
	return usage("nothing was removed").advise("--yes skips the question")
}

func (a *app) askYes(question string) bool {
	// Nothing is done meanwhile, so an interrupt ends the command at once.
	defer a.interrupts.set(a.interrupts.now())
	a.interrupts.set(interruption{})
	fmt.Fprintf(a.err, "%s [y/N] ", question)
	var answer string
	_, err := fmt.Scanln(&answer)
	return err == nil && strings.HasPrefix(strings.ToLower(answer), "y")
}
