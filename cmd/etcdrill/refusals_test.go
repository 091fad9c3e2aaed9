package main

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
)

var (
	quotedCommand = regexp.MustCompile("`[^`]*`")
	advisedFlag   = regexp.MustCompile(`(?:^|\s)--([a-z][a-z0-9-]*)`)
)

// listLackingFlags lists the flags in a hint that a command lacks. Those of quoted commands belong to them, see checkHints.
func listLackingFlags(c *cobra.Command, hint string) (lacking []string) {
	c.InitDefaultHelpFlag()
	for _, match := range advisedFlag.FindAllStringSubmatch(quotedCommand.ReplaceAllString(hint, ""), -1) {
		if c.Flag(match[1]) == nil {
			lacking = append(lacking, match[1])
		}
	}
	return lacking
}

// Each command gets each flag of all other commands, and arguments that people type by mistake.
func TestNoRefusalAdvisesAFlagThatTheCommandLacks(t *testing.T) {
	root := newCommands(io.Discard)
	root.InitDefaultHelpCmd()
	if len(listLackingFlags(root, "name them with --inventory FILE, or --statefulset NAMESPACE/NAME")) != 1 {
		t.Fatal("a wrong hint is accepted")
	}
	allFlags := map[string]bool{}
	eachCommand(root, func(c *cobra.Command) { c.Flags().VisitAll(func(f *pflag.Flag) { allFlags[f.Name] = true }) })

	eachCommand(root, func(c *cobra.Command) {
		var refusals []*exit.Error
		for name := range allFlags {
			if c.Flag(name) == nil && !c.DisableFlagParsing {
				if err := c.Flags().Parse([]string{"--" + name + "=1"}); err != nil { // Some are aliases.
					refusals = append(refusals, cli.WrongFlag(c, err))
				}
			}
		}
		for _, args := range []string{"", "prod", "10.0.0.1", "a b c d"} {
			refusals = append(refusals, cli.WrongArguments(c, strings.Fields(args)))
		}
		for _, refusal := range refusals {
			hint := refusal.Hint.String()
			if wrong := append(listLackingFlags(c, hint), checkHints(root, hint)...); len(wrong) > 0 {
				t.Errorf("%s: %s: the hint %q has %q", c.CommandPath(), refusal.Text, hint, wrong)
			}
		}
	})
}

func TestAdvisedCommandsGetNoWayInThatTheyLack(t *testing.T) {
	a := newApp(io.Discard)
	eachCommand(a.Root, func(c *cobra.Command) {
		if c.Flag("unit") == nil {
			return
		}
		for _, way := range []string{"--endpoints 127.0.0.1:2379", "--statefulset shop/etcd --context prod"} {
			line := a.Aim(lab.Etcdrill(strings.Fields(cli.CommandName(c) + " " + way)...)).String()
			namesCluster := strings.HasSuffix(line, way) || strings.HasSuffix(line, "--inventory FILE")
			if len(listLackingFlags(c, line)) > 0 || !namesCluster {
				t.Errorf("a command with %s advises `%s`", way, line)
			}
		}
	})
}
