package operate

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/gate"
	"github.com/etcdrill/etcdrill/lab/undelete"
)

func (a commands) undelete() *cobra.Command {
	r := &undelete.Request{}
	cmd := &cobra.Command{
		Use:   "undelete [KIND/NAME]",
		Short: "Bring back deleted keys or objects, without downtime",
		Long: `undelete finds the last good version of deleted keys: in etcd's history, else by replaying a member's WAL, else in an
older snapshot. It shows what comes back and what can't, asks, saves a snapshot, and writes each key only if it is absent.

It undoes the last burst of deletions, so keys that were deleted on purpose earlier stay deleted. If single keys were
deleted after it, it lists the candidates instead. Kubernetes objects keep
their UIDs and bring back what they owned. For those, the controller managers are restarted first.

Exit codes: 0 all is back, 1 nothing was found, 2 not confirmed or not clear, 3 an error, 4 keys may be missing or differ.
More: etcdrill help deleted`,
		Args: cobra.MaximumNArgs(1),
	}
	dry := cmd.Flags().Bool("dry-run", false, "print the whole plan, and change nothing")
	yes := cmd.Flags().BoolP("yes", "y", false, "don't ask on a lab; an existing cluster needs the code of the plan")
	open := a.clusterFlags(cmd, r, true)
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if len(args) > 0 {
			r.Object = args[0]
		}
		e, done, err := open()
		if err != nil {
			return err
		}
		defer func() { err = cli.Judged("undelete", errors.Join(err, done())) }()
		plan, err := r.Plan(cmd.Context(), e)
		if ambiguous, ok := errors.AsType[*undelete.AmbiguousError](err); ok {
			return a.offerDeletions(ambiguous)
		}
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, plan.Close()) }()
		verb := "would come back"
		if !*dry && len(plan.Keys) > 0 {
			if err := a.applyUndelete(cmd, e, plan, *yes); err != nil {
				return err
			}
			verb = "came back"
		}
		err = a.Print(plan, func() { a.printUndelete(cmd, a.Out, plan, map[bool]int{true: -1}[*dry || plan.Snapshot == ""], verb) })
		if err == nil && !plan.IsComplete() {
			return &exit.Error{Code: exit.Unknown, Text: "undelete: some keys may be missing, or have other values than before"}
		}
		return err
	}
	return cmd
}

// offerDeletions prints the command that was typed once for each candidate.
func (a commands) offerDeletions(e *undelete.AmbiguousError) error {
	typed := lab.Quote(cli.WithoutFlag(a.Args, "--confirm"))
	for _, b := range e.Candidates {
		fmt.Fprintf(a.Err, "%s\n  etcdrill %s --since %d --until %d\n", undelete.Describe(b), typed, b.From, b.To)
	}
	if e.Omitted > 0 {
		fmt.Fprintf(a.Err, "`etcdrill history --deleted` lists %s more.\n", lab.FormatCount(e.Omitted))
	}
	return exit.Usagef("nothing was changed, because several deletions may be meant").Advise("run one of the commands above")
}

// clusterFlags adds the flags of v and all ways to name a cluster. The result checks them, and opens the cluster for reading.
func (a commands) clusterFlags(cmd *cobra.Command, v any, changes bool) func() (*lab.Env, func() error, error) {
	name := cli.LabFlag(cmd)
	fields := &cobra.Command{} // a flag can't get a shorthand once its command has it
	cli.FieldFlags(fields, v)
	fields.Flags().Lookup("namespace").Shorthand = "n"
	cmd.Flags().AddFlagSet(fields.Flags())
	hosts := cmd.Flags().StringSlice("hosts", nil, "the `hosts` as ssh takes them, instead of an inventory")
	cli.GroupFlag(cmd.Flags().Lookup("hosts"), cli.ExistingFlags)
	cli.AllowEndpoints(cli.AllowExisting(cmd, true, changes))
	return func() (*lab.Env, func() error, error) {
		if err := cli.CheckFlags(v); err != nil {
			return nil, nil, err
		}
		if f := cmd.Flags(); len(*hosts) > 0 {
			if *name != "" || f.Changed("inventory") || f.Changed("endpoints") {
				return nil, nil, exit.Usagef("--hosts can't be combined with --lab, --inventory or --endpoints: give one of them")
			}
			a.Existing.Hosts = *hosts
		}
		return a.LabEnv(cmd.Context(), *name)
	}
}

// applyUndelete asks, and applies the plan.
func (a commands) applyUndelete(cmd *cobra.Command, e *lab.Env, plan *undelete.Plan, yes bool) error {
	return a.Pass(cmd.Context(), cli.Request{
		Name:   "undelete",
		Lab:    cmd.Flag("lab").Value.String(),
		Change: plan,
		Show:   func() { a.printUndelete(cmd, a.Err, plan, 20, "will come back") },
		OnLab: func(gate.Plan) error {
			return a.Consent(fmt.Sprintf("Write %s to %s?", lab.Counted(len(plan.Keys), "key"), e.Title()), "--yes", yes)
		},
		OnAdopted: cli.CodeOfPlan,
	})
}

// printUndelete lists at most so many of the keys that come back; all if most is negative.
func (a commands) printUndelete(cmd *cobra.Command, out io.Writer, p *undelete.Plan, most int, verb string) {
	paragraph := func(indent int, format string, args ...any) {
		cli.PrintColumns(out, "", indent, a.Retarget(cli.Typeable(cmd, fmt.Sprintf(format, args...))))
	}
	for i, k := range p.Keys {
		if i == most {
			break
		}
		fmt.Fprintln(out, "+", k.Key)
	}
	if most > 0 && len(p.Keys) > most {
		fmt.Fprintf(out, "  and %s more; --dry-run lists all\n", lab.FormatCount(len(p.Keys)-most))
	}
	var reasons []string
	names := map[string][]string{}
	for _, k := range p.LeftOut {
		if most == 0 && k.Expected && k.Revision == 0 { // the plan has said so
			continue
		}
		if names[k.Why] == nil {
			reasons = append(reasons, k.Why)
		}
		names[k.Why] = append(names[k.Why], k.String())
	}
	for _, why := range reasons {
		paragraph(0, "Left out (%s): %s", lab.FormatCount(len(names[why])), why)
		fmt.Fprintf(out, "  %s\n", strings.ReplaceAll(lab.JoinFirst(names[why], 3), ", ", "\n  "))
	}
	if p.Snapshot != "" {
		paragraph(0, "%s %s.", lab.Counted(len(p.Keys), "key"), verb)
		return
	}
	for _, note := range p.Notes {
		paragraph(0, "%s", note)
	}
	if len(p.Keys) == 0 {
		paragraph(0, "Nothing to write.")
		return
	}
	if len(p.Restart) > 0 {
		paragraph(0, "kube-controller-manager is restarted first, on %s, so that its garbage collector forgets the deletion.", strings.Join(p.Restart, ", "))
	}
	paragraph(0, "%s %s, deleted in %s and found in %s.", lab.Counted(len(p.Keys), "key"), verb, p.Deleted, p.Source)
}
