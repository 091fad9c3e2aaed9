package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"text/tabwriter"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/reports"
)

// JSON tells whether the result is to be JSON.
func (a *App) JSON() bool { return a.Output == "json" }

// Print writes a result, as JSON where that is wanted.
func (a *App) Print(v any, text func()) error {
	if a.Interrupts.voids() {
		return context.Canceled
	}
	if !a.JSON() {
		text()
		return nil
	}
	if list := reflect.ValueOf(v); list.Kind() == reflect.Slice && list.IsNil() {
		v = []any{} // scripts expect a list, not null
	}
	return json.NewEncoder(Verbatim(a.Out)).Encode(v)
}

// WriteTable writes a heading and a row for each of some things, in columns. The heading has tabs
// between its words.
func WriteTable[T any](out io.Writer, heading string, all []T, cells func(T) []any) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, heading)
	escape := strings.NewReplacer("\n", `\n`, "\t", `\t`)
	for _, one := range all {
		var row []string
		for _, cell := range cells(one) {
			row = append(row, escape.Replace(fmt.Sprint(cell)))
		}
		_, _ = fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	_ = w.Flush()
}

// PrintPass prints that something was done, or holds.
func (a *App) PrintPass(what string) error {
	return a.Print(map[string]any{"verdict": lab.Pass, "what": what}, func() { fmt.Fprintf(a.Out, "pass: %s\n", what) })
}

// Say prints what happens on the way to a result, unless --quiet is given.
func (a *App) Say(format string, args ...any) {
	if !a.Quiet {
		fmt.Fprintf(a.Err, format+"\n", args...)
	}
}

// Recording returns the same app, which also gives each event to record.
func (a *App) Recording(record func(lab.Event)) *App {
	with := *a
	with.record = func(e lab.Event) {
		if record(e); a.record != nil {
			a.record(e)
		}
	}
	return &with
}

// Tell prints what a single step does. Commands are for --verbose.
func (a *App) Tell(e lab.Event) {
	if a.record != nil {
		a.record(e)
	}
	switch e.Kind {
	case lab.EventResolved:
		if e.Selector.String() != e.Selector.Text {
			format := "%s is %s"
			if len(e.Selector.Names) > 1 {
				format = "%s: %s"
			}
			a.Say(format, e.Selector.Text, strings.Join(e.Selector.Names, ", "))
		}
	case lab.EventCommand:
		if a.Verbose {
			a.Say("%s$ %s  (exit %d, %.2fs)", e.Host, reports.PlainCommand(e.Argv), e.Exit, e.Seconds)
		}
	case lab.EventActive:
		a.Say("active: %s  (%.2fs)", e.Text, e.Seconds)
	case lab.EventHealed:
		a.Say("healed: %s  (%.2fs)", e.Text, e.Seconds)
	case lab.EventWarning:
		a.Say("warning: %s", e.Text)
	case lab.EventNote, lab.EventProgress:
		if e.Routine && !a.Verbose && a.isOnHosts() {
			return
		}
		if e.Message != nil {
			e.Text = Wording{Aim: a.Aim}.OfMessage(*e.Message)
		}
		a.Say("%s", strings.TrimPrefix(e.Host+": "+e.Text, ": "))
	}
}

// failed is how an error looks as JSON.
type failed struct {
	Verdict lab.Verdict `json:"verdict"`
	Code    int         `json:"exit_code"`
	Error   string      `json:"error"`
	Want    string      `json:"want,omitempty"`
	Got     string      `json:"got,omitempty"`
	Hint    string      `json:"hint,omitempty"`
}

// PrintError prints why a command failed and what to do about it: on standard error, or as
// JSON on standard output. It returns the exit code.
func PrintError(stdout, stderr io.Writer, asJSON bool, err error, words Wording) int {
	out := failed{Verdict: lab.Error, Code: exit.Trouble, Error: words.OfError(err)}
	if e, ok := errors.AsType[*exit.Error](err); ok {
		out.Code, out.Hint = e.Code, words.OfMessage(e.Hint)
	}
	if out.Error == "" {
		return out.Code // it was said already
	}
	if out.Code == exit.Fail {
		out.Verdict = lab.Fail
	}
	if asJSON {
		if f, ok := errors.AsType[*lab.Failure](err); ok {
			out.Want, out.Got = f.Want, f.Got
		}
		if json.NewEncoder(Verbatim(stdout)).Encode(out) == nil {
			return out.Code
		}
	}
	fmt.Fprintf(stderr, "%s: %s\n", out.Verdict, out.Error)
	if out.Hint != "" {
		fmt.Fprintf(stderr, "hint: %s\n", out.Hint)
	}
	return out.Code
}
