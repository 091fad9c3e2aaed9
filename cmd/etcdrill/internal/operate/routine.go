package operate

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/gate"
	"github.com/etcdrill/etcdrill/lab/cluster/operation"
	"github.com/etcdrill/etcdrill/lab/data/backup"
	"github.com/etcdrill/etcdrill/lab/recovery/members"
)

// routine is how a routine operation is run, see operation.Routine.
type routine struct {
	unattended bool // --yes
	asClient   bool // only the client ports are within reach
	noBackup   bool
}

func (r *routine) addFlags(cmd *cobra.Command, op operation.Routine) {
	usage := "for cron: don't ask, and act only on a NOSPACE alarm, after a snapshot"
	if _, defragments := op.(*members.DefragAll); defragments {
		usage = "for cron: don't ask, and skip members with little to gain"
	}
	cmd.Flags().BoolVar(&r.unattended, "yes", false, usage)
	cli.AllowEndpoints(cmd)
}

// restrain makes an operation that nobody watches do only what is clearly needed.
func (r *routine) restrain(cmd *cobra.Command, op operation.Operation) error {
	if !r.unattended {
		return nil
	}
	switch op := op.(type) {
	case *members.DefragAll:
		op.OnlyIfWorthwhile = !cmd.Flags().Changed("gain")
		r.noBackup = true // It changes no key, and nightly snapshots that nobody prunes would fill a disk.
	case *members.FreeSpace:
		op.OnlyOnAlarm = true
		if r.noBackup {
			return exit.Usagef("--yes can't be combined with --no-backup, because nobody would see that the history is lost for good").
				Advise("leave out one of them")
		}
	}
	return nil
}

// performRoutine is perform that also reports the members which were left out.
func (a commands) performRoutine(ctx context.Context, r routine, request cli.Request, change *operation.Change) error {
	if r.unattended || r.asClient {
		change.Backup = nil
		if !r.noBackup {
			change.Backup = saveSnapshotBefore(change.Name)
		}
		request.Change = operation.Unjournaled{Change: change}
		request.Unattended = r.unattended
		request.Done = nil // It reads the journal.
	}
	if r.asClient {
		change.Access = gate.Keys
	}

	if err := a.Pass(ctx, request); err != nil {
		return err
	}
	if omitted := change.Decided().(operation.Routine).Omitted(); omitted != nil {
		return cli.Judged(request.Name, omitted)
	}
	return a.PrintPass(request.Name)
}

func saveSnapshotBefore(command string) func(context.Context, *lab.Env) error {
	return func(ctx context.Context, e *lab.Env) error {
		store, err := backup.OpenStore(e, "")
		if err != nil {
			return fmt.Errorf("nothing was changed, because there is no place for a snapshot: %w", err)
		}
		e.Note("", "saving a snapshot in %s", store.Dir)
		_, err = backup.SaveKeysBefore(ctx, e, command)
		return err
	}
}
