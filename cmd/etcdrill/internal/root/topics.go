package root

import (
	"os"
	"path"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/docs"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/reports"
)

// topic is a page of the manual that `etcdrill help` shows.
type topic struct {
	name, short string
	also        []string // words that people guess for it
}

func topics() []topic {
	return []topic{
		{"getting-started", "A first drill, and a lab to break by hand", nil},
		{"install", "Install, upgrade and remove etcdrill", []string{"uninstall"}},
		{"reports", "Read the report of a run", nil},
		{"troubleshooting", "When a lab doesn't start", nil},
		{"drills", "Write a drill", nil},
		{"applications", "Test your own software against etcd faults", []string{"apps"}},
		{"runbooks", "Test my runbook, alerts and people: game days", []string{"runbook", "alert", "alerts", "disaster", "staging", "cka"}},
		{"ci", "Drills in CI and in Go tests", nil},
		{"choosing", "Choose a setting: compare variants of a drill", []string{"vary", "statistics"}},
		{"incidents", "When a cluster is down: from symptom to command", nil},
		{"containers", "Clusters in a StatefulSet or in Compose", []string{"statefulset", "helm", "compose"}},
		{"undo", "Which command undoes what", nil},
		{"diagnosis", "What doctor and recover check", nil},
		{"repairs", "Which repair recover chooses, and when it refuses", nil},
		{"damaged", "Damaged files, and going back in time", nil},
		{"deleted", "Bring back deleted keys and namespaces", nil},
		{"moving", "Replace members, move and upgrade a cluster", nil},
		{"maintenance", "Defragment, and clear NOSPACE, also from cron", []string{"defragment", "nospace", "cron"}},
		{"backups", "Save, test and restore snapshots and backups", nil},
		{"nightly", "Test backups every night, with alerts and a history", nil},
		{"hosts", "Reach your cluster: ssh, logins, confirmation codes", nil},
		{"inventory", "Inventory formats, jump hosts and NAT", nil},
		{"safeguards", "What is checked before your cluster is changed", nil},
		{"drivers", "Where drills run: processes, containers, ssh hosts", nil},
		{"kubernetes", "API servers, nodes and load balancers", nil},
		{"teaching", "Lessons, exercises, and a class in the browser", nil},
		{"hunting", "Look for unknown etcd bugs", nil},
		{"live-page", "Watch runs and labs in the browser", nil},
		{"reference", "Limits, what was tried, and more pages", nil},
		{"glossary", "The terms", nil},
		{"numbers", "What the numbers in reports mean", nil},
		{"exit-codes", "Exit codes", nil},
		{"environment", "Environment variables", nil},
		{"facts", "Facts about etcd that matter in an incident", nil},
		{"found", "Bugs in etcd that drills have found", nil},
		// The reference leads to these.
		{name: "commands"}, {name: "steps"}, {name: "catalogue"}, {name: "matrix"}, {name: "kubernetes-matrix"}, {name: "benchmarks"}, {name: "versions"},
		{name: "drill-file"}, {name: "drill-rules"}, {name: "salvage-method"}, {name: "gameday-rules"}, {name: "project-ci"}, {name: "changelog"},
	}
}

// folder is where the page is, below docs.
func (t topic) folder() string {
	if t.name == "project-ci" {
		return "contributing"
	}
	return "."
}

func (t topic) text() []byte {
	text, err := docs.Pages.ReadFile(path.Join(t.folder(), t.name+".md"))
	if err != nil {
		panic(err) // embedded, so it is there
	}
	return text
}

// addTopics adds the pages as commands that only have help.
func addTopics(a *cli.App, root *cobra.Command) {
	for _, t := range topics() {
		c := &cobra.Command{Use: t.name, Short: t.short, Aliases: t.also, Hidden: t.short == ""}
		c.SetHelpFunc(func(*cobra.Command, []string) {
			o := reports.Options{}
			if f, ok := cli.ForChild(a.Out).(*os.File); ok {
				o = reports.Terminal(f, os.Getenv)
			}
			_ = reports.Manual(cli.Verbatim(a.Out), t.text(), o, t.link)
		})
		root.AddCommand(c)
	}
}

// link says what stands behind a link of the page: the topic, or the file in the repository.
func (t topic) link(address string) string {
	if strings.Contains(address, "://") {
		return ""
	}
	address, _, _ = strings.Cut(address, "#") // a section of it
	if address == "" {
		return "see below"
	}
	address = path.Join(t.folder(), address)
	for _, other := range topics() {
		if address == path.Join(other.folder(), other.name+".md") {
			return "etcdrill help " + other.name
		}
	}
	return path.Join("docs", address)
}

// helpCommand replaces cobra's command, which takes any word.
func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "help [COMMAND|TOPIC]",
		Short: "Print help about a command or a topic",
		ValidArgsFunction: func(c *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			var names []string
			if about, rest, err := c.Root().Find(args); err == nil && len(rest) == 0 {
				for _, sub := range about.Commands() {
					if sub.IsAvailableCommand() || sub.IsAdditionalHelpTopicCommand() {
						names = append(names, cobra.CompletionWithDesc(sub.Name(), sub.Short))
					}
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(c *cobra.Command, args []string) error {
			if slices.Equal(args, []string{"all"}) {
				c.Root().InitDefaultHelpFlag()
				return cli.PrintUsage(c.Root())
			}
			about, rest, err := c.Root().Find(args)
			if err != nil {
				return err
			}
			if len(rest) > 0 && about.HasSubCommands() {
				return exit.Usagef("no command or topic %q%s: see `etcdrill help all`", rest[0], cli.SuggestCommand(about, rest[0]))
			}
			about.InitDefaultHelpFlag()
			return about.Help()
		},
	}
}
