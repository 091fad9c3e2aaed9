package operate

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/existing"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/gameday"
	"github.com/etcdrill/etcdrill/lab/recovery/incident"
)

func (a commands) recoverCluster() *cobra.Command {
	r := &incident.Recovery{NewEnv: a.Parts.NewEnv, Tell: a.Tell, CheckHosts: a.CheckHosts}
	cmd := &cobra.Command{
		Use:   "recover [HOST...]",
		Short: "Find out why a cluster is down, and repair it",
		Long: `recover reads the hosts of an etcd cluster over ssh, and shows what is wrong, what it would do, what
would be lost and how long it should take. Nothing is changed until you type the code of that plan. Then it
repairs, verifies, and writes an incident report. The plan says when a backup is saved.

Give the hosts as ssh takes them ([user@]host[:port], or an alias), or with --inventory, or a lab with --lab.
On the host itself, localhost needs no ssh. You need root or sudo there, or for Compose access to Docker.
For a Helm chart, --statefulset needs only your kubeconfig. After an interruption, run the same command again.

It chooses the gentlest repair that helps: start members, fix the owner of their data, free space, renew expired
certificates, move to new addresses, rebuild a member, recover the quorum, salvage damaged files, or restore
--snapshot. Old data is never deleted.

Exit codes: 0 healthy (or, with --dry-run, there is a plan), 1 still broken, 2 not confirmed, 3 an error, 4 could not tell.`,
	}
	name := cli.LabFlag(cmd)
	f := cmd.Flags()
	dry := f.Bool("dry-run", false, "stop after the plan")
	f.StringVar(&r.Code, "confirm", "", "the `code` that the plan prints, instead of typing it")
	lose := f.Bool("lose-writes", false, "allow a plan that gives up writes")
	f.BoolVar(&r.NoBackup, "no-backup", false, "don't save a backup")
	f.StringVar(&r.Restore.File, "snapshot", "", "if no member can start with its data: replay their WALs onto this snapshot `file`, or restore it")
	f.StringVar(&r.Restore.Store, "store", "", "`store` in which --snapshot is a name, a label or latest")
	f.StringVar(&r.Restore.Identity, "identity", "", "`file` with age secret keys, for an encrypted snapshot")
	cli.AllowExisting(cmd, true, true)
	cli.AllowCAKey(cmd)
	cmd.RunE = func(cmd *cobra.Command, hosts []string) (err error) {
		ctx := cmd.Context()
		if r.Target, err = a.findTarget(cmd, *name, hosts); err != nil {
			return err
		}
		if err := gameday.RefuseInterruptedUndo(r.Target.Bare()); err != nil {
			return cli.Judged("", err)
		}
		if _, err := os.Stat(r.Restore.File); err == nil && r.Restore.Store == "" {
			if r.Restore.File, err = filepath.Abs(r.Restore.File); err != nil {
				return err
			}
		}
		r.Survey = a.thorough()
		a.Interrupts.Set(cli.Temporary)
		s := screen{commands: a, cmd: cmd, cluster: r.Target.Bare(), labName: *name}
		a.Say("reading %s", cli.WordsFor(s.cluster).Subject)
		if *dry {
			found, err := r.Assess(ctx)
			if err != nil {
				return err
			}
			return s.end(&incident.Outcome{Assessment: found, Done: []string{}})
		}
		r.Choose, r.ConfirmLoss = s.choose, a.confirmLoss(lose)
		out, err := r.Run(ctx)
		if err != nil {
			s.writeFiles(a.Err, out)
			return cli.OrAdvise(cli.Judged("", err), "to see what can be done now (--verbose adds details):\n  %s", a.Repeating())
		}
		if len(out.Done) > 0 {
			if err := a.HealEnded(ctx, s.cluster); err != nil {
				return err
			}
		}
		return s.end(out)
	}
	return cmd
}

// findTarget finds the cluster that recover means.
func (a commands) findTarget(cmd *cobra.Command, name string, hosts []string) (incident.Target, error) {
	if len(hosts) > 0 && (name != "" || cmd.Flags().Changed("inventory")) {
		return nil, exit.Usagef("recover takes hosts, or --inventory, or --lab, but only one of them")
	}
	if len(hosts) == 1 && slices.Contains([]string{".yaml", ".yml", ".ini"}, filepath.Ext(hosts[0])) {
		return nil, exit.Usagef("%s looks like a file, not a host", hosts[0]).Advise("etcdrill recover --inventory %s", lab.Quote(hosts))
	}
	a.Existing.Hosts = hosts
	target, err := a.Target(cmd.Context(), name)
	if errors.Is(err, cli.ErrNoLab) && name == "" {
		if existing.IsOnThisMachine() {
			return nil, exit.Usagef("which cluster? Give its hosts").Advise(recoverHere)
		}
		return nil, exit.Usagef("which cluster? Give its hosts as ssh takes them").Advise("etcdrill recover root@host1 root@host2 root@host3, or etcdrill recover --inventory FILE")
	}
	return target, err
}

const recoverHere = "for the etcd on this machine, followed by its other hosts: sudo etcdrill recover localhost"
