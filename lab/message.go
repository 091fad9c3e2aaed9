package lab

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Message is a text for people that keeps the Advice among its arguments as values, so that a command line can complete it.
type Message struct {
	text   string
	format string
	args   []any // nil if it has no advice
}

// Messagef formats as fmt.Errorf does. Advice may also be in an argument that is a Message or an error.
func Messagef(format string, args ...any) Message {
	m := Message{text: fmt.Errorf(format, args...).Error()}
	if slices.ContainsFunc(args, hasAdvice) {
		m.format, m.args = format, args
	}
	return m
}

func hasAdvice(arg any) bool {
	switch arg := arg.(type) {
	case Advice:
		return true
	case Message:
		return arg.args != nil
	case error:
		return errors.As(arg, new(*AdviceError))
	}
	return false
}

// JoinMessage is strings.Join for parts that may have advice.
func JoinMessage[T any](parts []T, separator string) Message {
	var args []any
	for _, part := range parts {
		args = append(args, separator, part)
	}
	if len(args) == 0 {
		return Message{}
	}
	return Messagef(strings.Repeat("%s", len(args)-1), args[1:]...)
}

func (m Message) String() string { return m.text }

// Spell formats a message that has advice again, with what word returns for each argument.
func (m Message) Spell(word func(arg any) any) string {
	if m.args == nil {
		return m.text
	}
	var args []any
	for _, arg := range m.args {
		args = append(args, word(arg))
	}
	return fmt.Errorf(m.format, args...).Error()
}

// Wrap adds the advice of the message, if it has any, to an error with the same text.
func (m Message) Wrap(err error) error {
	if m.args == nil {
		return err
	}
	return &AdviceError{Message: m, cause: err}
}

// AdviceError is an error whose text has advice.
type AdviceError struct {
	Message Message
	cause   error
}

func (e *AdviceError) Error() string { return e.Message.text }

func (e *AdviceError) Unwrap() error { return e.cause }

// Errorf is fmt.Errorf that keeps the advice among its arguments.
func Errorf(format string, args ...any) error {
	return Messagef(format, args...).Wrap(fmt.Errorf(format, args...))
}
