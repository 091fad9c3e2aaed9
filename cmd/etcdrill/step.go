package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/action"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd"
)

func (a *app) do() *cobra.Command {
	return stepCommands(a, "do", "Do one thing to a lab, as a drill's `do` step", a.parts.Catalog.Do)
}

func (a *app) injectFault() *cobra.Command {
	return stepCommands(a, "break", "Inject a fault into a lab, as a drill's `break` step", a.parts.Catalog.Break)
}

func (a *app) check() *cobra.Command {
	return stepCommands(a, "check", "Check something about a lab, as a drill's `check` step", a.parts.Catalog.Check)
}

// stepCommands makes a command for each action, fault or check of a table.
func stepCommands[V interface{ Doc() string }](a *app, word, short string, table map[string]func() V) *cobra.Command {
	parent := &cobra.Command{Use: word, Short: short, Args: cobra.NoArgs, RunE: func(c *cobra.Command, _ []string) error { return c.Help() }}
	for name, make := range table {
		v := make()
		s := &lab.Step{Kind: word, Name: name, Args: v}
		cmd := &cobra.Command{Use: name, Short: v.Doc(), Args: cobra.NoArgs}
		labName := labFlag(cmd)
		seed := cmd.Flags().Uint64("seed", 0, "repeat the choices of selectors such as random")
		fieldFlags(cmd, v)
		allowPlain(cmd, v)
		if cmd.Flags().Lookup("for") == nil {
			cmd.Flags().DurationVar(&s.For, "for", 0, lab.StepKeys["for"])
		}
		cmd.Flags().DurationVar(&s.Within, "within", 0, lab.StepKeys["within"])
		if word == "break" {
			cmd.Flags().StringVar(&s.As, "as", name, lab.StepKeys["as"])
		}
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			if err := checkArgs(cmd, v, args); err != nil {
				return err
			}
			if !cmd.Flags().Changed("seed") {
				*seed = anySeed()
			}
			return a.step(cmd.Context(), *labName, s, *seed)
		}
		parent.AddCommand(cmd)
	}
	return parent
}

// plainFields are the fields of v that may be given without their flags, in order:
// those that are required, and the member if it can't be taken for one of them.
func plainFields(v any) []drill.Field {
	var required, member []drill.Field
	text := false
	for _, f := range drill.Fields(v) {
		switch {
		case f.Need:
			required = append(required, f)
			text = text || f.Type == "text" || f.Type == "list" || f.Type == "map" || f.Type == "selector"
		case f.Key == "member":
			member = append(member, f)
		}
	}
	if text {
		return required
	}
	return append(required, member...)
}

// allowPlain lets a command take its plainFields without their flags.
func allowPlain(cmd *cobra.Command, v any) {
	plain := plainFields(v)
	for _, f := range plain {
		cmd.Use += " [" + strings.ToUpper(f.Key) + "]"
	}
	cmd.Args = cobra.MaximumNArgs(len(plain))
}

// setPlain gives a plain argument to the first field that takes it, and returns the others.
func setPlain(cmd *cobra.Command, free []drill.Field, arg string) ([]drill.Field, error) {
	var wrong error
	for i, f := range free {
		if cmd.Flags().Changed(f.Key) {
			wrong = cmp.Or(wrong, error(usage("--%s is given twice, also as %q", f.Key, arg)))
			if f.Type == "text" {
				break
			}
			continue
		}
		if err := f.Set(arg); err != nil {
			wrong = cmp.Or(wrong, error(usage("--%s: %s", f.Key, err)))
			continue
		}
		cmd.Flags().Lookup(f.Key).Changed = true
		return slices.Delete(slices.Clone(free), i, i+1), nil
	}
	return nil, wrong
}

// checkArgs sets the arguments that were given without their flags. It refuses what
// is missing, and what v refuses.
func checkArgs(cmd *cobra.Command, v any, args []string) error {
	free := plainFields(v)
	for _, arg := range args {
		var err error
		if free, err = setPlain(cmd, free, arg); err != nil {
			return err
		}
	}
	for _, f := range drill.Fields(v) {
		if f.Need && !cmd.Flags().Changed(f.Key) {
			return usage("%s: --%s is missing: %s", commandName(cmd), f.Key, f.Doc).advise("%s --help", cmd.CommandPath())
		}
	}
	if err := drill.Check(v); err != nil {
		return usage("%s: %s", commandName(cmd), err).advise("%s --help", cmd.CommandPath())
	}
	return nil
}

func (a *app) heal() *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:               "heal [NAME]",
		Short:             "Heal an active fault",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: a.completeFaults,
	}
	name := labFlag(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "heal all active faults")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if all == (len(args) == 1) {
			return usage("heal what? give the fault's name, or --all").advise("`etcdrill status` lists the active faults")
		}
		if !all {
			return a.step(cmd.Context(), *name, &lab.Step{Kind: "heal", Name: args[0]}, 0)
		}
		c, err := a.cluster(cmd.Context(), *name)
		if err != nil {
			return err
		}
		h, done, err := a.openSession(c, 0)
		if err != nil {
			return err
		}
		a.interrupts.set(unhealed(c, "--all"))
		if err := judged("heal --all", errors.Join(h.HealAll(cmd.Context()), done())); err != nil {
			return err
		}
		return a.printPass("heal --all")
	}
	return cmd
}

// completeFaults completes the names of active faults.
func (a *app) completeFaults(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	c, err := a.cluster(cmd.Context(), "")
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names, _ := activeFaults(c)
	return names, cobra.ShellCompDirectiveNoFileComp
}

// activeFaults names the faults of a lab that are to be healed, the last one first.
func activeFaults(c *lab.Cluster) ([]string, error) {
	pending, err := engine.OpenCleanupLog(c.Dir).Pending()
	var names []string
	for _, f := range pending {
		names = append(names, f.Name)
	}
	return names, err
}

// sessionFile has what single steps did, in the directory of their lab.
const sessionFile = "session.ndjson"

// openSession opens a lab for single steps. What they do is told on standard error
// and kept in the lab's directory.
func (a *app) openSession(c *lab.Cluster, seed uint64) (*engine.Session, func() error, error) {
	f, err := os.OpenFile(filepath.Join(c.Dir, sessionFile), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, nil, err
	}
	j := lab.NewJournal(f, time.Now(), a.tell)
	return &engine.Session{Cluster: c, Parts: a.parts, Journal: j, Cleanups: engine.OpenCleanupLog(c.Dir), Seed: seed,
		OwnerSuffix: time.Now().UTC().Format("-150405.000")}, j.Close, nil
}

// checkNames refuses a step that names a node or a fault that the lab doesn't have.
func checkNames(c *lab.Cluster, s *lab.Step) error {
	if s.Kind != "heal" {
		for _, t := range drill.FindSelectors(s.Args) {
			if err := drill.CheckSelector(t.Text, c.Names()); err != nil {
				return err
			}
		}
		return nil
	}
	active, err := activeFaults(c)
	if err != nil {
		return err
	}
	if !slices.Contains(active, s.Name) {
		return fmt.Errorf("no active fault has that name%s. Active: %s", drill.SuggestWord(s.Name, active), cmp.Or(strings.Join(active, ", "), "none"))
	}
	return nil
}

// interruptionOf says what an interrupt does to a step. A fault that was injected in part
// is healed.
func interruptionOf(c *lab.Cluster, s *lab.Step) interruption {
	switch s.Kind {
	case "break":
		out := unhealed(c, s.As)
		out.cleans = "healing the fault"
		return out
	case "heal":
		return unhealed(c, s.Name)
	case "do":
		return interruption{changes: true, left: "What it has done until then stays."}
	}
	return interruption{}
}

// unhealed is the interruption of what heals a fault.
func unhealed(c *lab.Cluster, fault string) interruption {
	return interruption{changes: true, left: "The fault may still be active.", next: fmt.Sprintf("`etcdrill heal %s --lab %s` heals it.", fault, c.ID)}
}

func (a *app) step(ctx context.Context, name string, s *lab.Step, seed uint64) error {
	c, err := a.cluster(ctx, name)
	if err != nil {
		return err
	}
	if adopted := c.Spec.Adopt; adopted != nil {
		if err := adopted.CheckStep(s); err != nil {
			return usage("%s", err)
		}
	}
	needs := (&lab.Drill{Steps: []lab.Step{*s}}).AllNeeds()
	if why := c.Capabilities[lab.CapChange]; why != "" && slices.Contains(needs, lab.CapChange) {
		return usage("%s %s: not possible with this lab: %s", s.Kind, s.Name, why)
	}
	if err := checkNames(c, s); err != nil {
		return usage("%s %s: %s", s.Kind, s.Name, err).advise("`etcdrill status` shows the members and active faults of the lab")
	}
	if r, ok := s.Args.(*action.RestorePrefix); ok {
		r.Ask = a.askAboutPrefix
	}
	h, done, err := a.openSession(c, seed)
	if err != nil {
		return err
	}
	what := s.Kind + " " + s.Name
	a.interrupts.set(interruptionOf(c, s))
	if err := judged(what, errors.Join(h.RunStep(ctx, s, "hand"), done())); err != nil {
		return err
	}
	var keys []string
	for _, k := range etcd.ListPlacedKeys(c, s) {
		keys = append(keys, c.Key(k.Key))
	}
	if len(keys) > 0 { // also with --quiet, a pass says what it is for
		return a.print(map[string]any{"verdict": lab.Pass, "what": what, "keys": keys}, func() { _, _ = fmt.Fprintf(a.out, "pass: %s on %q\n", what, keys) })
	}
	return a.printPass(what)
}

// fieldFlags makes a flag of every field of v and fills the defaults.
func fieldFlags(cmd *cobra.Command, v any) {
	drill.Defaults(v)
	for _, f := range drill.Fields(v) {
		if f.Type == "keys" {
			continue // has flags of its own
		}
		doc := f.Doc
		if f.Need {
			doc += " (required)"
		}
		flag := cmd.Flags().VarPF(&fieldValue{Field: f}, f.Key, "", doc)
		if f.Type == "yes/no" {
			flag.NoOptDefVal = "true"
		}
		flag.DefValue = f.Default
		if f.Type == "selector" {
			cmd.RegisterFlagCompletionFunc(f.Key, cobra.FixedCompletions(lab.SelectorNames(), cobra.ShellCompDirectiveNoFileComp))
		}
	}
}

// fieldValue makes a lab.Field a flag.
type fieldValue struct {
	drill.Field
	given string // behind the flag, so far
}

func (f *fieldValue) Type() string { return f.Field.Type }

func (f *fieldValue) String() string { return f.given }

// Set adds to a list, a map or a selector if the flag is given again.
func (f *fieldValue) Set(text string) error {
	if f.given != "" && slices.Contains([]string{"list", "map", "selector"}, f.Field.Type) {
		text = f.given + "," + text
	}
	f.given = text
	return f.Field.Set(text)
}
