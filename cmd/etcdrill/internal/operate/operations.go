package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/gameday"
	"github.com/etcdrill/etcdrill/lab/recovery"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
	"github.com/etcdrill/etcdrill/lab/recovery/renew"
	"github.com/etcdrill/etcdrill/lab/recovery/restore"
)

// The commands that change a lab that stays by an operation: one that is
// written down before it is done, and can be gone on with or back on.

// addOperations makes the commands of all operations, each below the command of
// its group.
func (a commands) addOperations(root *cobra.Command) {
	for _, k := range recovery.Operations() {
		if k.Doc == "" {
			continue
		}
		parent := root
		for _, c := range root.Commands() {
			if c.Name() == k.Group {
				parent = c
			}
		}
		parent.AddCommand(a.operate(k))
		if snapshot, _, err := root.Find([]string{"snapshot"}); err == nil && k.Name == "restore" { // as etcdctl has it
			guessed := a.operate(k)
			guessed.Hidden = true
			snapshot.AddCommand(guessed)
		}
	}
}

func (a commands) member() *cobra.Command {
	return &cobra.Command{Use: "member", Short: "Add, remove, replace or restart members",
		Args: cobra.NoArgs, RunE: func(c *cobra.Command, _ []string) error { return c.Help() }}
}

const onlyLabsHelp = `It changes only labs. For your own cluster, use the tool that set it up. To try it
first, --rehearse runs it on a copy of any cluster: name that with --inventory,
--endpoints or --statefulset.`

// operate makes the command of an operation.
func (a commands) operate(k operation.Kind) *cobra.Command {
	cmd := &cobra.Command{Use: strings.TrimPrefix(k.Name, k.Group+"-"), Short: k.Doc, Args: cobra.NoArgs}
	labName := cli.LabFlag(cmd)
	var op operation.Operation
	var dry, rehearse, breakQuorum, noBackup, force bool
	if k.New != nil {
		cmd.Flags().BoolVar(&rehearse, "rehearse", false, "do it on a copy of the cluster instead, and print how long each step takes")
		op = k.New()
		cmd.Flags().BoolVar(&dry, "dry-run", false, "print the steps and do nothing")
		cmd.Flags().BoolVar(&breakQuorum, "break-quorum", false, "continue even if a step will lose the quorum")
		cli.FieldFlags(cmd, op)
		cli.AllowPlain(cmd, op)
	}
	cmd.Flags().BoolVar(&noBackup, "no-backup", false, "don't save a backup first")
	if !k.Backup { // only existing clusters get one
		cli.GroupFlag(cmd.Flags().Lookup("no-backup"), cli.ExistingFlags)
	}
	var empty restore.OnEmpty
	plain, _ := op.(*restore.Restore)
	if plain != nil {
		file := cmd.Flag("file")
		file.Usage = strings.Replace(file.Usage, "(required)", "(required without --until)", 1)
	}
	restore, _ := op.(*restore.BackupRestore)
	if restore != nil {
		addEmptyFlags(cmd, &empty)
		cmd.Flags().BoolVar(&force, "force", false, "don't ask on a lab, even if writes are lost; an existing cluster needs the code")
	}
	cli.AllowExisting(cmd, true, true)
	if maySign(op) {
		cli.AllowCAKey(cmd)
	}
	if k.InContainers {
		cli.AllowContainers(cmd)
	}
	if k.OnlyLabs {
		cmd.Long = k.Doc + ".\n\n" + onlyLabsHelp
		cli.AllowCopyOfAnyCluster(cmd)
	}
	var how routine
	routineOp, isRoutine := op.(operation.Routine)
	if isRoutine {
		how.addFlags(cmd, routineOp)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if plain != nil && plain.ResetPassword && plain.PasswordFile == "" {
			forget, err := a.askNewPassword(plain)
			if err != nil {
				return err
			}
			defer func() { forget(cmd.Context()) }()
		}
		if plain != nil && plain.Until != "" && len(args) == 0 { // the members' files may have everything
			cmd.Flag("file").Changed = true
		}
		if op != nil {
			if err := cli.CheckArgs(cmd, op, args); err != nil {
				return err
			}
		}
		if restore != nil && isOnEmpty(cmd) {
			return a.restoreOnEmpty(cmd, k, restore, &empty, dry, rehearse)
		}
		a.nameSpares(op)
		how.noBackup = noBackup
		if err := how.restrain(cmd, op); err != nil {
			return err
		}
		if isRoutine || k.OnlyLabs {
			if how.asClient, err = a.AddressMembers(cmd.Context(), *labName); err != nil {
				return err
			}
		}
		if rehearse {
			return a.rehearseOperation(cmd.Context(), *labName, k, op, breakQuorum)
		}
		if dry {
			return a.printPlan(cmd, *labName, k.Name, op)
		}
		change := newChange(k, op)
		change.BreakQuorum = breakQuorum
		request := a.newRequest(*labName, k, change, noBackup)
		if isRoutine {
			return a.performRoutine(cmd.Context(), how, request, change)
		}
		if restore != nil && !force {
			request.OnLab = a.askBeforeLoss
		}
		return a.perform(cmd.Context(), request)
	}
	return cmd
}

func (a commands) askBeforeLoss(plan gate.Plan) error {
	lost := plan.Loss.String()
	return a.Consent("This gives up "+lost+". Restore anyway?", "--force", lost == "")
}

// newChange leaves op as it was typed: each plan is made by a copy.
func newChange(k operation.Kind, op operation.Operation) *operation.Change {
	return &operation.Change{Name: k.Name, New: func() operation.Operation { return drill.Copy(op).(operation.Operation) }}
}

func (a commands) newRequest(labName string, k operation.Kind, change *operation.Change, noBackup bool) cli.Request {
	change.BackupMayFollow = !noBackup
	change.Backup = func(ctx context.Context, e *lab.Env) error {
		if noBackup || !k.Backup && e.Spec.Target().CanDestroy {
			return nil
		}
		return backup.SaveBefore(k)(ctx, e)
	}

	began := time.Now()
	done := func(ctx context.Context, e *lab.Env) {
		a.sayKept(ctx, e, k.Name, began)
		if err := a.compareForecast(e.Cluster, k.Name); err != nil {
			a.Say("forecast: %s", err) // the operation is done all the same
		}
	}
	return cli.Request{Name: k.Name, Lab: labName, Change: change, Needs: k.Needs, OnAdopted: cli.YesAtTerminal, Done: done}
}

func (a commands) perform(ctx context.Context, request cli.Request) error {
	if err := a.Pass(ctx, request); err != nil {
		return err
	}
	return a.PrintPass(request.Name)
}

// printPlan prints the steps of an operation. It changes nothing, so the lab may be a cluster that
// was adopted read-only.
func (a commands) printPlan(cmd *cobra.Command, name, what string, op operation.Operation) error {
	ctx := cmd.Context()
	e, done, err := a.LabEnv(ctx, name)
	if err != nil {
		return err
	}
	plan, err := operation.DryRun(ctx, e, what, op)
	if err == nil && len(plan.Steps) > 0 {
		err = a.CheckHosts(ctx)
	}
	if err := errors.Join(err, done()); err != nil {
		return cli.Judged(what, err)
	}
	text := a.Wording(cmd).OfPlan(plan.Text, plan.Advice)
	return a.Print(map[string]string{"operation": what, "plan": text}, func() { fmt.Fprint(a.Out, text) })
}

// resume and rollback end an operation that did not end.
func (a commands) resume() *cobra.Command {
	return a.endOperation(operation.Forward, "Continue an interrupted operation")
}

func (a commands) rollback() *cobra.Command {
	return a.endOperation(operation.Backward, "Undo an interrupted operation")
}

func (a commands) endOperation(direction operation.Direction, short string) *cobra.Command {
	use := string(direction)
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs}
	labName := cli.LabFlag(cmd)
	lose := cmd.Flags().Bool("lose-writes", false, "roll back even if clients lose writes that a restored cluster has accepted")
	dry := cmd.Flags().Bool("dry-run", false, "print the plan, and change nothing")
	var abandon bool
	if direction == operation.Backward {
		cmd.Flags().BoolVar(&abandon, "abandon", false, "give up on the operation: undo and delete nothing, and say where its data is")
	}
	cli.AllowExisting(cmd, true, true)
	if direction == operation.Forward {
		cli.AllowCAKey(cmd)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		c, err := a.History(cmd.Context(), *labName)
		if err != nil {
			return err
		}
		if abandon {
			return a.abandon(cmd.Context(), c, *labName, *dry)
		}
		undo, err := gameday.FindInterruptedUndo(c)
		if err != nil {
			return err
		}
		if undo != nil {
			return a.endUndo(cmd.Context(), undo, direction, *dry)
		}
		switch open, err := operation.Unfinished(c); {
		case err != nil:
			return err
		case open != nil && open.Name == renew.Name:
			return exit.Usagef("%s was interrupted", open.ID).Advise("`%s` resumes it or rolls it back", lab.Etcdrill("recover"))
		}

		ending := &operation.Ending{Direction: direction, Table: recovery.Operations()}
		ending.ConfirmLoss = a.confirmLoss(lose)
		done := func(ctx context.Context, e *lab.Env) {
			a.sayKept(ctx, e, ending.State().Name, ending.State().Began)
			a.sayIfDown(ctx, e)
		}
		// What has begun may always be ended.
		request := cli.Request{Name: use, Lab: *labName, Change: ending, Needs: lab.NeedRequests, Done: done, DryRun: *dry}
		if err := a.Pass(cmd.Context(), request); err != nil || *dry {
			return err
		}
		return a.printEnded(direction, ending.State())
	}
	return cmd
}

// endUndo ends the undo of a game day, which only existing clusters have.
func (a commands) endUndo(ctx context.Context, undo *gameday.UndoEnding, direction operation.Direction, dry bool) error {
	target, err := a.Target(ctx, "")
	if err != nil {
		return err
	}
	undo.Site = target.(gameday.Site)
	undo.Direction = direction
	request := cli.Request{Name: string(direction), Change: undo, Needs: lab.NeedRequests, Bare: true, DryRun: dry}
	if err := a.Pass(ctx, request); err != nil || dry {
		return err
	}
	return a.PrintPass(string(direction))
}

func (a commands) sayIfDown(ctx context.Context, e *lab.Env) {
	for _, next := range incident.AdviseIfDown(ctx, e) {
		next = next.With(a.NextCommands(e.Cluster, next.Commands)...)
		a.Say("%s", strings.TrimSuffix(next.What+". Next: "+next.Command, ". Next: "))
	}
}

func (a commands) operations() *cobra.Command {
	var discard, yes, dry bool
	cmd := &cobra.Command{
		Use:   "operations",
		Short: "List operations: done, rolled back, interrupted",
		Args:  cobra.NoArgs,
	}
	labName := cli.LabFlag(cmd)
	cmd.Flags().BoolVar(&discard, "discard", false, "delete the old data that finished operations have kept")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask before --discard")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "print what --discard would delete, and delete nothing")
	cli.AllowExisting(cmd, true, true)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if discard {
			return a.discard(cmd.Context(), *labName, yes, dry)
		}
		c, err := a.History(cmd.Context(), *labName)
		if err != nil {
			return err
		}
		all, err := operation.List(c)
		undos, unread := gameday.ListUndos(c)
		if err := errors.Join(err, unread); err != nil {
			return err
		}
		all = append(all, undos...)
		slices.SortStableFunc(all, func(a, b operation.State) int { return a.Began.Compare(b.Began) })
		return a.Print(all, func() {
			if len(all) == 0 {
				a.Say("no operations yet")
				return
			}
			cli.WriteTable(a.Out, "OPERATION\tSINCE\tSTATE", all, func(s operation.State) []any {
				return []any{s.ID, s.Began.Local().Format("2006-01-02 15:04:05"), s.Where()}
			})
		})
	}
	return cmd
}

// discard deletes what operations have kept. On a lab, a script needs --yes only for the only copy of something.
func (a commands) discard(ctx context.Context, name string, yes, dry bool) error {
	ask := func(plan gate.Plan) error {
		if len(plan.Loss.Writes) > 0 {
			return a.Consent("The old data may be the only copy of these changes. Delete it?", "--yes", yes)
		}
		return a.Consent("Delete the old data that finished operations have kept?", "--yes", yes || !a.CanAsk())
	}
	c, err := a.History(ctx, name)
	if err == nil {
		err = gameday.RefuseInterruptedUndo(c) // its rollback needs what is kept
	}
	if err != nil {
		return err
	}
	discard := &recovery.Discard{FindMore: gameday.FindKept}
	request := cli.Request{Name: "operations", Lab: name, Change: discard, Needs: lab.NeedRestore, OnLab: ask, DryRun: dry}
	if err := a.Pass(ctx, request); err != nil || dry {
		return err
	}
	return a.PrintPass("operations --discard")
}

// sayKept says where an operation has kept old data, and how to go back to it.
func (a commands) sayKept(ctx context.Context, e *lab.Env, name string, since time.Time) {
	kept, err := recovery.FindKept(ctx, e, since)
	if err != nil {
		a.Say("old data that was kept: %s", err) // the operation is done all the same
	}
	for _, k := range kept {
		if k.Data {
			a.Say("the old data of %s is kept in %s on its host, until `%s`", k.Node, k.Path, a.Aim(lab.Etcdrill("operations", "--discard")))
		}
	}
	recovery.NoteUndo(ctx, e, name, kept)
}
