package root

import (
	"embed"
	"os"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/docs"
	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/reports"
	"github.com/etcdrill/etcdrill/scenarios"
)

// topic is a page of this repository that `etcdrill help` shows.
type topic struct {
	name, short string
	file        string // in the repository, for links between pages
	text        func() string
}

func topics() []topic {
	in := func(files embed.FS, dir, name, short, file string) topic {
		return topic{name, short, path.Join(dir, file), func() string {
			text, err := files.ReadFile(file)
			if err != nil {
				panic(err) // embedded, so it is there
			}
			return string(text)
		}}
	}
	return []topic{
		in(lab.Pages, "lab", "drills", "Write a drill", "drill/README.md"),
		in(lab.Pages, "lab", "numbers", "What the numbers in reports mean", "judge/README.md"),
		{"drivers", "Where drills run: processes, containers, hosts over ssh", "drivers/README.md", func() string { return drivers.Page }},
		in(lab.Pages, "lab", "kubernetes", "API servers beside etcd", "kube/README.md"),
		in(lab.Pages, "lab", "backups", "Snapshots and backups", "backup/README.md"),
		in(lab.Pages, "lab", "recovery", "Restore, replace, move and upgrade a cluster", "recovery/README.md"),
		in(lab.Pages, "lab", "diagnosis", "Split brain, and members that can't start", "recovery/DIAGNOSIS.md"),
		in(lab.Pages, "lab", "elsewhere", "Bring a cluster back at other addresses or on other hosts", "recovery/ELSEWHERE.md"),
		in(lab.Pages, "lab", "facts", "Facts about etcd that matter in an incident", "etcd/FACTS.md"),
		{"found", "Bugs in etcd that drills have found", "scenarios/FOUND.md", func() string { return scenarios.Found }},
		in(docs.Pages, "docs", "live-page", "Runs and labs in the browser, while things happen", "live-page.md"),
		in(docs.Pages, "docs", "classes", "Teach a class in the browser", "classes.md"),
		{"teaching", "Teach etcd with the lessons", "scenarios/lessons/README.md", func() string { return scenarios.Teaching }},
		in(docs.Pages, "docs", "hunting", "Look for unknown bugs of etcd", "hunting.md"),
		in(docs.Pages, "docs", "exit-codes", "Exit codes", "exit-codes.md"),
		in(docs.Pages, "docs", "environment", "Environment variables", "environment.md"),
	}
}

// addTopics adds the pages as commands that only have help.
func addTopics(a *cli.App, root *cobra.Command) {
	for _, t := range topics() {
		c := &cobra.Command{Use: t.name, Short: t.short}
		c.SetHelpFunc(func(*cobra.Command, []string) {
			o := reports.Options{}
			if f, ok := a.Out.(*os.File); ok {
				o = reports.Terminal(f, os.Getenv)
			}
			_ = reports.Manual(a.Out, []byte(t.text()), o, t.link)
		})
		root.AddCommand(c)
	}
}

// link says what stands behind a link of the page: the topic or the address.
func (t topic) link(address string) string {
	if strings.Contains(address, "://") {
		return ""
	}
	address, _, _ = strings.Cut(address, "#") // a section of it
	file := path.Join(path.Dir(t.file), address)
	for _, other := range topics() {
		if other.file == file {
			return "etcdrill help " + other.name
		}
	}
	return "https://github.com/etcdrill/etcdrill/blob/main/" + file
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
			about, rest, err := c.Root().Find(args)
			if err != nil {
				return err
			}
			if len(rest) > 0 && about.HasSubCommands() {
				return exit.Usagef("no command or topic %q%s: see `etcdrill help`", rest[0], cli.SuggestCommand(about, rest[0]))
			}
			about.InitDefaultHelpFlag()
			return about.Help()
		},
	}
}
