package drills

import (
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab/teach"
)

// levels are the tags that say for which people a lesson is.
var levels = []string{"beginner", "operator", "advanced"}

// lesson is a drill in `lessons -o json`.
type lesson struct {
	listed
	Level string `json:"level"`
}

// Level says for which people a lesson is.
func (l listed) Level() string {
	i := slices.IndexFunc(levels, func(word string) bool { return slices.Contains(l.Tags, word) })
	return levels[max(i, 0)]
}

func (a commands) lessons() *cobra.Command {
	return &cobra.Command{
		Use:   "lessons",
		Short: "List the etcd lessons in order",
		Long: `lessons lists the drills for learning etcd, in the order in which they build on each other.
A lesson asks you what will happen, runs the steps, and shows what was measured. Some end with an
exercise for you to solve. In a terminal or with --live, a lesson waits for you; otherwise, or
with --quiet, it runs unattended.`,
		Example: "  etcdrill lessons\n  etcdrill run lesson-01",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			found, err := Find(cmd.Context(), a.App, []string{teach.LessonGroup}, nil, []string{a.Driver})
			if err != nil {
				return err
			}
			var all []lesson
			minutes := 0
			for _, l := range found {
				all = append(all, lesson{l, l.Level()})
				minutes += l.Minutes
			}
			return a.Print(all, func() {
				cli.WriteTable(a.Out, "  LESSON\tMINUTES\tLEVEL\tEXERCISE\tWHAT", all, func(l lesson) []any {
					return []any{markOf(l.listed, a.Driver) + l.Name, fmt.Sprintf("%7d", l.Minutes), l.Level, map[bool]string{true: "yes", false: "-"}[l.Exercises > 0], l.Title}
				})
				fmt.Fprintln(a.Out)
				width := cli.TerminalWidth(os.Stdout, cli.HelpWidth)
				if text := a.countSkipped(found); text != "" {
					cli.WrapColumns(a.Out, width, "", 0, text)
				}
				fmt.Fprintf(a.Out, "%d lessons, %d minutes. To start the first one: etcdrill run %s\n", len(all), minutes, all[0].Name)
			})
		},
	}
}
