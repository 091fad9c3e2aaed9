package lab

import (
	"fmt"
	"regexp"
)

// KeyError is an error that names keys of a drill file. A command line has other words for them.
type KeyError struct {
	format string
	args   []any
	plain  error
}

var markedKey = regexp.MustCompile(`\{[a-z][a-z0-9-]*\}`)

// KeyErrorf is fmt.Errorf for a format in which keys stand in braces, as in "{from}, {to}: expected both".
func KeyErrorf(format string, args ...any) error {
	e := &KeyError{format: format, args: args}
	e.plain = e.spell(func(key string) string { return key })
	return e
}

func (e *KeyError) Error() string { return e.plain.Error() }

func (e *KeyError) Unwrap() error { return e.plain }

// Spell is the message with other words for its keys.
func (e *KeyError) Spell(word func(key string) string) string { return e.spell(word).Error() }

func (e *KeyError) spell(word func(key string) string) error {
	return fmt.Errorf(markedKey.ReplaceAllStringFunc(e.format, func(marked string) string { return word(marked[1 : len(marked)-1]) }), e.args...)
}
