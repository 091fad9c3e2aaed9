package main

import (
	"bytes"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/root"
	"github.com/etcdrill/etcdrill/fixtures/testenv"
	"github.com/etcdrill/etcdrill/lab/engine"
)

// eachCommand calls do with every command that a user can find.
func eachCommand(c *cobra.Command, do func(*cobra.Command)) {
	do(c)
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() || sub.IsAdditionalHelpTopicCommand() {
			eachCommand(sub, do)
		}
	}
}

// newApp is an app with all commands.
func newApp(out io.Writer) *cli.App {
	a := &cli.App{Out: out, Err: out, Parts: engine.NewParts()}
	root.New(a)
	return a
}

func newCommands(out io.Writer) *cobra.Command { return newApp(out).Root }

// All help fits 80 columns, and the summaries are sentences of one style.
func TestHelp(t *testing.T) {
	var out bytes.Buffer
	eachCommand(newCommands(&out), func(c *cobra.Command) {
		if c.Name() == "help" || c.Name() == "completion" || c.HasParent() && c.Parent().Name() == "completion" {
			return // cobra's own
		}
		if n := len(c.Short); n > 60 {
			t.Errorf("%s: the summary has %d characters, want at most 60: %s", c.CommandPath(), n, c.Short)
		}
		if !regexp.MustCompile(`^[A-Z].*[^.]$`).MatchString(c.Short) {
			t.Errorf("%s: the summary %q: want a capital letter first and no full stop", c.CommandPath(), c.Short)
		}
		if c.IsAdditionalHelpTopicCommand() {
			return
		}
		out.Reset()
		if err := c.Help(); err != nil {
			t.Fatal(err)
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if c.HasParent() && !f.Hidden && !strings.Contains(out.String(), "--"+f.Name) {
				t.Errorf("%s --help lacks --%s", c.CommandPath(), f.Name)
			}
		})
		for line := range strings.Lines(out.String()) {
			if line = strings.TrimRight(line, "\n"); len([]rune(line)) > cli.HelpWidth {
				t.Errorf("%s --help: %d columns: %s", c.CommandPath(), len([]rune(line)), line)
			}
		}
	})
}

// Each command has an example, and each example is a command that exists, with flags
// that it has. Actions, faults and checks show their arguments in the usage line.
func TestExamples(t *testing.T) {
	tried := 0
	eachCommand(newCommands(io.Discard), func(c *cobra.Command) {
		switch group := strings.Fields(c.CommandPath() + " . .")[1]; {
		case group == "completion", group == "help", c.IsAdditionalHelpTopicCommand():
			return
		case (group == "do" || group == "break" || group == "check") && !c.HasSubCommands():
			return
		case c.Example == "" && c.Name() != "member":
			t.Errorf("%s has no example", c.CommandPath())
		}
		for line := range strings.Lines(c.Example) {
			line = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(line), `eval "$(`), `)"`)
			words := strings.Fields(line)
			if len(words) == 0 || words[0] != "etcdrill" {
				continue // etcdctl, which the example leads to
			}
			tried++
			if i := slices.IndexFunc(words, func(w string) bool { return w == ">" || w == "--" }); i > 0 {
				words = words[:i]
			}
			root := newCommands(io.Discard)
			found, rest, err := root.Find(words[1:])
			if err == nil {
				err = found.ParseFlags(rest)
			}
			if err != nil || found == root && len(words) > 1 {
				t.Errorf("%s: example %q: %v", c.CommandPath(), line, err)
			}
		}
	})
	if tried < 50 {
		t.Errorf("tried %d examples only", tried)
	}
}

// Commands whose output is what another program prints, or is a file format.
var noJSON = map[string]string{
	"exec": "the command's own output", "schema": "JSON always", "completion": "a shell script", "help": "text",
	"menu": "for people", "shell": "a shell",
	"vm inventory": "an inventory", "vm ssh": "a shell", "vm build": "takes minutes",
}

func TestEveryCommandHasJSON(t *testing.T) {
	script := testenv.ReadFile(t, "testdata/labs/json.txtar")
	eachCommand(newCommands(io.Discard), func(c *cobra.Command) {
		path := strings.TrimPrefix(c.CommandPath(), "etcdrill ")
		first, _, _ := strings.Cut(path, " ")
		if c.HasSubCommands() || c.IsAdditionalHelpTopicCommand() || noJSON[path] != "" || noJSON[first] != "" {
			return
		}
		if first == "do" || first == "break" || first == "check" || first == "member" {
			path = first // one piece of code prints the result of all of them
		}
		if !bytes.Contains(script, []byte("\njson etcdrill "+path)) {
			t.Errorf("etcdrill %s: json.txtar does not try it with -o json", path)
		}
	})
}
