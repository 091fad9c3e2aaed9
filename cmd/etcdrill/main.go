// Command etcdrill rehearses the worst day of etcd and of the control plane
// that stands on it. Started under the name etcd, etcdctl or etcdutl it is
// that tool.
//
// Here are flags and exit codes; what a drill is and does is in package lab.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/drivers"
	"github.com/etcdrill/etcdrill/drivers/local/tools"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/kube/provision"
	"github.com/etcdrill/etcdrill/lab/operation"
)

func main() {
	if handled, code := tools.Main(os.Args); handled {
		os.Exit(code)
	}
	os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
}

// The exit codes, a contract: see EXIT-CODES.md.
const (
	exitPass        = 0
	exitFail        = 1
	exitUsage       = 2
	exitError       = 3
	exitUnknown     = 4
	exitLeft        = 5
	exitInterrupted = 130
)

// exit is an error with its exit code. An empty text was said already.
type exit struct {
	code int
	text string
	hint string // what to do about it
	err  error  // what was found, if anything
}

func (e *exit) Error() string { return e.text }

func (e *exit) Unwrap() error { return e.err }

// usage makes an error for a wrong command line.
func usage(format string, args ...any) *exit {
	return &exit{code: exitUsage, text: fmt.Sprintf(format, args...)}
}

// advise adds what to do about an error.
func (e *exit) advise(format string, args ...any) *exit {
	e.hint = fmt.Sprintf(format, args...)
	return e
}

// judged gives how a step or a command ended its exit code.
func judged(what string, err error) error {
	if err == nil {
		return nil
	}
	e := &exit{code: exitError, text: err.Error(), err: err}
	if !strings.HasPrefix(e.text, what) {
		e.text = what + ": " + e.text
	}
	var unknown *lab.UnknownNodeError
	var asked *exit
	var loss *operation.LossError
	switch {
	case errors.As(err, &asked):
		e.code, e.hint = asked.code, asked.hint
	case errors.As(err, &loss):
		e.code = exitUsage
	case errors.As(err, &unknown):
		e.code, e.hint = exitUsage, "`etcdrill up --spares 3` makes a lab with three nodes more"
	case errors.As(err, new(*etcd.ForeignKeyError)):
		e.code = exitUsage
	case lab.VerdictOf(err) == lab.Fail:
		e.code = exitFail
	}
	return e
}

// app is what the commands share.
type app struct {
	out, err   io.Writer // result, talk
	parts      *engine.Parts
	driver     string
	inventory  string
	acceptNew  bool
	kubeDir    string
	kind       string // configuration file of kind
	output     string
	quiet      bool
	verbose    bool
	root       *cobra.Command
	interrupts *interrupts

	opened *lab.Cluster    // the lab that all commands use; nil: the one that is named
	record func(lab.Event) // also gets what steps and operations do; may be nil
}

func run(args []string, out, err io.Writer) int {
	a := &app{out: out, err: err, parts: engine.NewParts()}
	a.parts.InventoryHost = a.inventoryHost
	asJSON := asksForJSON(args) // a wrong flag before it keeps cobra from seeing it
	var stop func()
	a.interrupts, stop = interruptible(func(text string) { fmt.Fprintln(err, text) }, func(e *exit) { printError(out, err, asJSON, e, func(text string) string { return text }) })
	defer stop()
	root := a.command()
	root.SetArgs(args)
	root.SetOut(out)
	root.SetErr(err)
	c, failed := root.ExecuteContextC(a.interrupts.ctx)
	if a.interrupts.ctx.Err() != nil {
		failed = a.interrupts.explain(commandName(c), failed)
	}
	if failed == nil {
		return exitPass
	}
	return printError(out, err, asJSON || a.output == "json", failed, func(text string) string { return typeable(c, text) })
}

// commandName is how people call a command, such as "check writes".
func commandName(c *cobra.Command) string { return strings.TrimPrefix(c.CommandPath(), "etcdrill ") }

func asksForJSON(args []string) bool {
	joined := " " + strings.Join(args, " ") + " "
	return slices.ContainsFunc([]string{" -o json ", " -ojson ", " -o=json ", " --output json ", " --output=json "}, func(flag string) bool { return strings.Contains(joined, flag) })
}

func (a *app) command() *cobra.Command {
	root := &cobra.Command{
		Use:   "etcdrill",
		Short: "Practise the worst day of etcd before it comes",
		Long: `Practise the worst day of etcd before it comes. A drill brings up a real
cluster, puts load on it, breaks it and repairs it. It reports, with evidence
from the clients, how long writes were down and what was lost.`,
		Example: `  etcdrill run leader-kill       run a drill
  etcdrill list                  find a drill
  etcdrill up                    start a lab of your own`,
		Version:       version(),
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.NoArgs,
	}
	root.RunE = func(c *cobra.Command, _ []string) error {
		if isTerminal(os.Stdin) && isTerminal(os.Stdout) {
			a.interrupts.set(interruption{passes: true})
			return a.newMenu().Run(c.Context())
		}
		return c.Help()
	}
	root.PersistentPreRunE = func(*cobra.Command, []string) error {
		_, err := a.json() // before anything is done
		return err
	}
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error { return wrongFlag(c, err) })
	root.SetHelpFunc(printHelp)
	root.SetUsageFunc(printUsage)
	root.PersistentFlags().StringVar(&a.driver, "driver", cmp.Or(os.Getenv("ETCDRILL_DRIVER"), "local"), "run labs on local (processes), docker (containers), kind, or ssh (hosts of --inventory); $ETCDRILL_DRIVER")
	root.PersistentFlags().StringVarP(&a.output, "output", "o", "text", "output `format`: text or json")
	root.PersistentFlags().BoolVarP(&a.quiet, "quiet", "q", false, "print only the result")
	root.PersistentFlags().BoolVarP(&a.verbose, "verbose", "v", false, "also print the commands that run on hosts, and more of what happens")
	root.PersistentFlags().StringVar(&a.inventory, "inventory", os.Getenv("ETCDRILL_INVENTORY"), "`file` with the hosts; $ETCDRILL_INVENTORY")
	root.PersistentFlags().BoolVar(&a.acceptNew, "accept-new-host-keys", false, "add unknown ssh host keys to known_hosts (changed keys are still refused)")
	root.PersistentFlags().StringVar(&a.kubeDir, "kube-dir", "", "`directory` with kube-apiserver (default: $"+provision.AssetsVariable+", then the cache)")
	root.PersistentFlags().StringVar(&a.kind, "kind-config", os.Getenv("ETCDRILL_KIND_CONFIG"), "configuration `file` of kind for new clusters; $ETCDRILL_KIND_CONFIG")
	groupFlag(root.PersistentFlags().Lookup("kube-dir"), kubeFlags)
	groupFlag(root.PersistentFlags().Lookup("kind-config"), kubeFlags)
	groupFlag(root.PersistentFlags().Lookup("inventory"), sshFlags)
	groupFlag(root.PersistentFlags().Lookup("accept-new-host-keys"), sshFlags)
	root.RegisterFlagCompletionFunc("driver", cobra.FixedCompletions(drivers.Names(), cobra.ShellCompDirectiveNoFileComp))
	root.RegisterFlagCompletionFunc("output", cobra.FixedCompletions([]string{"text", "json"}, cobra.ShellCompDirectiveNoFileComp))
	a.root = root
	root.AddGroup(&cobra.Group{ID: "drill", Title: "Drills:"}, &cobra.Group{ID: "lab", Title: "Interactive lab:"},
		&cobra.Group{ID: "operation", Title: "Cluster operations (resumable after a crash):"})
	for _, c := range []*cobra.Command{a.run(), a.list(), a.lessons(), a.class(), a.show(), a.plan(), a.validate(), a.report(), a.rehearse(), a.hunt()} {
		c.GroupID = "drill"
		root.AddCommand(c)
	}
	for _, c := range []*cobra.Command{a.up(), alsoByFlag(a.down()), alsoByFlag(a.status()), a.live(), a.exec(), alsoByFlag(a.shell()), a.logs(), a.env(), a.do(), a.injectFault(), a.check(), a.heal(), a.snapshot(), a.backup()} {
		c.GroupID = "lab"
		root.AddCommand(c)
	}
	for _, c := range []*cobra.Command{a.member(), a.restorePrefix(), a.resume(), a.rollback(), a.operations()} {
		c.GroupID = "operation"
		root.AddCommand(c)
	}
	a.addOperations(root)
	root.AddCommand(a.openMenu(), a.gc(), a.doctor(), a.knownBugs(), a.host(), a.vm(), a.schema(), a.version())
	a.addTopics(root)
	root.SetHelpCommand(a.help())
	addExamples(root)
	wrapArgs(root)
	return root
}

// wrapArgs gives wrong arguments the exit code of wrong usage.
func wrapArgs(c *cobra.Command) {
	if check := c.Args; check != nil {
		c.Args = func(c *cobra.Command, args []string) error {
			if err := check(c, args); err != nil {
				if len(args) > 0 && c.HasSubCommands() {
					return wrongCommand(c, args)
				}
				return wrongArguments(c, args)
			}
			return nil
		}
	}
	for _, sub := range c.Commands() {
		wrapArgs(sub)
	}
}

// suggestFlag finds a flag like the unknown one that an error is about.
func suggestFlag(c *cobra.Command, err error) string {
	word, ok := strings.CutPrefix(err.Error(), "unknown flag: --")
	if !ok {
		return ""
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	return drill.SuggestWord(word, names)
}
