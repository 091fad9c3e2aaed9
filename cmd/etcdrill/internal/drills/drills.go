package drills

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/steps/validate"
	"github.com/etcdrill/etcdrill/scenarios"
)

// Choice is how drills are named on the command line.
type Choice struct {
	Tags []string
	all  bool
	set  map[string]string
}

func (c *Choice) flags(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&c.Tags, "tag", nil, "choose the drills with this tag, of a folder or else the shipped ones (repeatable)")
	cmd.Flags().BoolVar(&c.all, "all", false, "choose all drills except those tagged damage, which show a wrong way and fail")
	cmd.Flags().StringToStringVar(&c.set, "set", nil, "set ${var:NAME} of the drill: NAME=VALUE")
	cmd.ValidArgsFunction = completeDrills
	_ = cmd.RegisterFlagCompletionFunc("tag", func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		return allTags(), cobra.ShellCompDirectiveNoFileComp
	})
}

func completeDrills(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return drillNames(), cobra.ShellCompDirectiveDefault
}

// drillNames lists the names of shipped drills.
func drillNames() []string {
	var out []string
	for _, f := range scenarios.All() {
		out = append(out, f.Name)
	}
	return out
}

// find reads a drill by the name of a shipped one or by its file; "-" is
// standard input.
func find(name string) (source, error) {
	if name == "-" {
		text, err := lab.ReadAtMost(os.Stdin, lab.MaxYAML)
		if err != nil {
			return source{}, exit.Usagef("stdin: %s", err)
		}
		return source{file: "stdin", text: text, origin: fromStdin}, nil
	}
	isFile := strings.ContainsRune(name, filepath.Separator) || strings.HasSuffix(name, ".yaml") || strings.HasSuffix(name, ".yml")
	if f, err := scenarios.Find(name); err == nil && !isFile {
		return source{file: f.Path, text: f.Source}, nil
	}
	text, err := lab.ReadInput(name, lab.MaxYAML)
	if errors.Is(err, fs.ErrNotExist) && !isFile {
		return source{}, explainUnknown(name)
	}
	if err != nil {
		return source{}, exit.Usagef("%s", err)
	}
	return source{file: name, text: text, origin: fromFile}, nil
}

// explainUnknown points to the drills that have a word in their name, those for beginners first.
func explainUnknown(name string) error {
	var alike []string
	for _, other := range slices.Concat(first, drillNames()) {
		if slices.Contains(strings.Split(other, "-"), strings.ToLower(name)) && !slices.Contains(alike, other) {
			alike = append(alike, other)
		}
	}
	if len(alike) > 0 {
		return exit.Usagef("no drill and no file is named %q. Did you mean %s?", name, lab.JoinFirst(alike, 3)).Advise("`etcdrill list %s` shows their titles", strings.ToLower(name))
	}
	return exit.Usagef("no drill and no file is named %q%s", name, drill.SuggestWord(name, drillNames())).Advise("`etcdrill list` shows the drills")
}

// readTags finds the tags of a drill file without parsing it.
func readTags(src []byte) []string {
	for l := range strings.Lines(string(src)) {
		if rest, ok := strings.CutPrefix(l, "tags:"); ok {
			return strings.FieldsFunc(rest, func(r rune) bool { return strings.ContainsRune(" [],\n", r) })
		}
	}
	return nil
}

// allTags lists the tags of all shipped drills.
func allTags() []string {
	var out []string
	for _, f := range scenarios.All() {
		out = append(out, readTags(f.Source)...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func (a commands) validate() *cobra.Command {
	var c Choice
	cmd := &cobra.Command{
		Use:   "validate NAME|FILE|FOLDER...",
		Short: "Find all mistakes in drill files",
		RunE: func(_ *cobra.Command, args []string) error {
			a.SayClusterIsUnused("")
			ds, err := chooseChecked(a.App, &c, args, validate.Drill)
			if err != nil {
				return err
			}
			var valid []map[string]any
			for _, d := range ds {
				valid = append(valid, map[string]any{"file": d.File, "name": d.Name, "steps": len(d.Steps)})
			}
			return a.Print(valid, func() {
				for _, d := range ds {
					fmt.Fprintf(a.Out, "%s: ok: %s, %s\n", lab.ShowKey(d.File), d.Name, lab.Counted(len(d.Steps), "step"))
				}
			})
		},
	}
	c.flags(cmd)
	return cmd
}

// refuseProblems returns what check finds in all drills as one usage error.
func refuseProblems(ds []*lab.Drill, check func(*lab.Drill) error) error {
	var problems []error
	for _, d := range ds {
		problems = append(problems, check(d))
	}
	return joinUsage(problems)
}

// checkBeforeRun refuses unknown etcd settings. The other findings of validate are warnings, because a drill may be meant to fail.
func (a commands) checkBeforeRun(ds []*lab.Drill) error {
	if err := refuseProblems(ds, validate.SettingNames); err != nil {
		return err
	}
	for _, d := range ds {
		if a.Quiet || !d.Cluster.Target().CanDestroy {
			continue
		}
		problems, _ := errors.AsType[drill.Problems](validate.Drill(d))
		for _, p := range problems {
			a.Say("warning: %s:%d: %s", p.File, p.Line, p.What)
		}
	}
	return nil
}

// schemaLink begins the shipped drills. It leads nowhere outside of the repository.
const schemaLink = "# yaml-language-server: $schema=../drill.schema.json\n"

func (a commands) show() *cobra.Command {
	return &cobra.Command{
		Use:               "show NAME",
		Short:             "Print a drill file, for example to start your own",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeDrills,
		RunE: func(_ *cobra.Command, args []string) error {
			s, err := find(args[0])
			if err != nil {
				return err
			}
			s.text = bytes.TrimPrefix(s.text, []byte(schemaLink))
			return a.Print(map[string]string{"file": s.file, "source": string(s.text)}, func() { _, _ = cli.ForData(a.Out).Write(s.text) })
		},
	}
}

func (a commands) plan() *cobra.Command {
	var c Choice
	var adopts cli.Adoption
	cmd := &cobra.Command{
		Use:   "plan NAME|FILE|FOLDER...",
		Short: "Show what a drill would do, without doing it",
		RunE: func(cmd *cobra.Command, args []string) error {
			ds, err := Choose(a.App, &c, args)
			if err != nil {
				return err
			}
			a.SayInventoryIsUnused()
			if err := adopts.Of(ds); err != nil {
				return err
			}
			if err := a.checkBeforeRun(ds); err != nil {
				return err
			}
			var work []Job
			for _, d := range ds {
				work = append(work, Job{Drill: d})
			}
			return a.printPlans(cmd.Context(), work)
		},
	}
	c.flags(cmd)
	adopts.Flags(cmd)
	return cmd
}
