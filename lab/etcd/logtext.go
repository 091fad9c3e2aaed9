package etcd

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/etcdrill/etcdrill/lab"
)

// LogBytes is how much of a log has the reason for a crash, behind the stacks of all goroutines.
const LogBytes = 128 << 10

// lastLines is how many lines of a log an error has.
const lastLines = 6

// ReadTellingLines reads the end of a service's log, see FindTellingLines. It returns nothing if the log
// can't be read.
func ReadTellingLines(ctx context.Context, s lab.Service) []string {
	out, err := s.Log(ctx, LogBytes)
	if err != nil || len(out) == 0 {
		return nil
	}
	return FindTellingLines(string(out))
}

// readLastLines reads what an error says of a log.
func readLastLines(ctx context.Context, s lab.Service) []string {
	all := ReadTellingLines(ctx, s)
	return all[max(0, len(all)-lastLines):]
}

// LogError is an error that ends with raw lines of a log.
type LogError struct {
	Cause error
	Last  string // the last line, unless Cause has it

	log string
}

func (e *LogError) Error() string { return e.Cause.Error() + "; " + e.log }

func (e *LogError) Unwrap() error { return e.Cause }

// WithLog adds the last lines of a service's log to an error.
func WithLog(ctx context.Context, s lab.Service, err error) error {
	lines := readLastLines(ctx, s)
	if len(lines) == 0 {
		return err
	}
	return &LogError{Cause: err, Last: lines[len(lines)-1], log: "the last lines of its log:\n  " + strings.Join(lines, "\n  ")}
}

// WithCause puts the last line of a service's log before an error: it says why a process has ended,
// or what it waits for.
func WithCause(ctx context.Context, s lab.Service, err error) error {
	lines := readLastLines(ctx, s)
	if len(lines) == 0 {
		return err
	}
	last := len(lines) - 1
	cause := lines[last]
	if level, text, found := strings.Cut(cause, ": "); found && slices.Contains([]string{"warn", "error", "fatal", "panic"}, level) {
		cause = text
	}
	err = fmt.Errorf("%s (%w)", cause, err)
	if last == 0 {
		return err
	}
	return &LogError{Cause: err, log: "before that, its log has:\n  " + strings.Join(lines[:last], "\n  ")}
}

// message is a line of a log that is no part of a stack trace.
type message struct {
	text  string // with its level, such as "fatal: discovery failed: walpb: crc mismatch"
	grave bool   // a warning or worse
	fatal bool   // the program ends after it
}

// textLine is a line as etcd 3.4 writes it by default: time, level, package and text.
var textLine = regexp.MustCompile(`^[0-9-]{10} [0-9:.]+ ([CEWNID]) \| [^ ]+: (.*)`)

// plainFatal is how Go and the parser of flags begin their last words.
var plainFatal = regexp.MustCompile(`^(panic: |fatal error: |flag provided but not defined: |invalid (boolean )?value ".*" for )`)

var stackFrame = regexp.MustCompile(`^[^ ]+\(.*\)$`)

// kubernetesError is how an error begins in the log of a Kubernetes program.
var kubernetesError = regexp.MustCompile(`^(Error: |[EF][0-9]{4} )`)

func parseMessage(line string) (m message, ok bool) {
	var l struct {
		Level, Msg, Error string
		Variable          string `json:"environment-variable"`
	}
	if old := textLine.FindStringSubmatch(line); old != nil {
		l.Level, l.Msg = map[string]string{"C": "fatal", "E": "error", "W": "warn", "N": "info", "I": "info", "D": "debug"}[old[1]], old[2]
	} else if json.Unmarshal([]byte(line), &l) != nil {
		l.Msg = ""
	}
	switch {
	case l.Msg != "":
		parts := slices.DeleteFunc([]string{l.Level, l.Msg, l.Error, l.Variable}, func(part string) bool { return part == "" })
		return message{strings.Join(parts, ": "), l.Level != "info" && l.Level != "debug", l.Level == "fatal" || l.Level == "panic"}, true
	case plainFatal.MatchString(line):
		return message{line, true, true}, true
	case kubernetesError.MatchString(line):
		return message{text: line, grave: true}, true
	case strings.HasPrefix(line, "goroutine "), strings.HasPrefix(line, "\t"), stackFrame.MatchString(line), line == "":
		return m, false // a stack trace
	}
	return message{text: line}, true // not etcd's own: a wrapper, a linker
}

func parseLog(log string) (out []message) {
	log = string(HidePasswords([]byte(log)))
	for line := range strings.Lines(log) {
		m, ok := parseMessage(strings.TrimRight(line, "\r\n"))
		m.text = strings.Join(strings.FieldsFunc(m.text, unicode.IsControl), " ") // it is shown in terminals
		// After etcd has logged a panic, Go prints it again without its error.
		again, isPanic := strings.CutPrefix(m.text, "panic: ")
		if n := len(out); ok && (!isPanic || n == 0 || !out[n-1].fatal || !strings.Contains(out[n-1].text, again)) {
			out = append(out, m)
		}
	}
	return out
}

// FindTellingLines picks the warnings, errors and panics of a log, without stack
// traces. If there are none, it returns all messages.
func FindTellingLines(log string) []string {
	var grave, all []string
	for _, m := range parseLog(log) {
		if all = append(all, m.text); m.grave {
			grave = append(grave, m.text)
		}
	}
	if len(grave) > 0 {
		return grave
	}
	return all
}

// FindLastRun returns the messages that etcd has logged since its last start, and its fatal one. That is empty
// if the run has not ended with one.
func FindLastRun(log string) (messages []string, fatal string) {
	for _, m := range parseLog(log) {
		if strings.HasPrefix(m.text, "info: Running: ") || strings.HasPrefix(strings.TrimPrefix(m.text, "info: "), "etcd Version: ") ||
			strings.HasPrefix(m.text, "Starting ") && strings.HasSuffix(m.text, "...") { // systemd, also if etcd doesn't get that far
			messages, fatal = nil, ""
		}
		// Under systemd, etcd 3.4 writes to the journal itself. Its lines have no level then.
		if n := len(messages); fatal == "" && n > 0 && strings.Contains(m.text, ".service: Main process exited, code=exited") {
			fatal = messages[n-1]
			if strings.HasPrefix(fatal, "Start") { // the journal may miss the lines of a process that ends at once
				fatal = m.text
			}
		}
		if messages = append(messages, m.text); m.fatal {
			fatal = m.text
		}
	}
	return messages, fatal
}
