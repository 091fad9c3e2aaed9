package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/cluster/inspect/found"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor"
	"github.com/etcdrill/etcdrill/lab/cluster/supervisor/supervisors"
	"github.com/etcdrill/etcdrill/lab/data/history"
	"github.com/etcdrill/etcdrill/lab/data/salvage"
)

func (a commands) salvage() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "salvage PATH... --save FILE",
		Short: "Make a snapshot from damaged files, or of an earlier moment",
		Long: `salvage reads whatever files are left of a cluster and writes an ordinary snapshot. A PATH is the data
directory of a stopped member, its member folder, a tar archive of these, a lone database or WAL, or an older
snapshot. Give all that you have: they fill each other's gaps. They are only read.

It says what is damaged, and which keys are confirmed, doubtful or missing.

Exit codes: 0 there is no sign of a loss, 4 something is missing or in doubt, 1 nothing is usable, 2 the files don't
belong together.`,
		Args: cobra.MinimumNArgs(1),
	}
	o := salvage.Options{Say: func(what string) { a.Say("%s", what) }}
	target := cmd.Flags().String("save", "", "write the snapshot to this new `file`")
	until := cmd.Flags().String("until", "", "stop at this `moment`: a revision, or with Kubernetes data a time (default: as late as possible)")
	cmd.Flags().StringVar(&o.RestoredFrom, "restored-from", "", "the snapshot `file` that the cluster was restored from, if nothing proves it")
	cmd.Flags().StringVar(&o.Identity, "identity", "", cli.IdentityDoc)
	dry := cmd.Flags().Bool("dry-run", false, "say what can be salvaged, and keep no snapshot")
	cmd.RunE = func(cmd *cobra.Command, paths []string) error {
		if a.HasTypedInventory() {
			return exit.Usagef("salvage reads files on this machine, not on the hosts of %s", a.Inventory).
				Advise("copy the files here, and leave out --inventory")
		}
		save := saveSalvaged
		if *dry {
			save = trySalvage
		} else if *target == "" || *target == "-" {
			return exit.Usagef("--save is missing: where should the snapshot go?").Advise("%s", lab.Quote(append(append([]string{"etcdrill", "salvage"}, paths...), "--save", "salvaged.db")))
		}
		a.Interrupts.Set(cli.Temporary)
		account, err := save(cmd.Context(), paths, o, *target, *until)
		if err != nil {
			return cli.Judged("", err)
		}
		if err := a.Print(account, func() { printAccount(a.Out, account, paths) }); err != nil || account.Exact {
			return err
		}
		return &exit.Error{Code: exit.Unknown}
	}
	return cmd
}

// trySalvage returns an account without a file. Only making the snapshot shows what it would have.
func trySalvage(ctx context.Context, paths []string, o salvage.Options, _, until string) (*salvage.Account, error) {
	dir, err := os.MkdirTemp("", "etcdrill-salvage-")
	if err != nil {
		return nil, err
	}
	account, err := saveSalvaged(ctx, paths, o, filepath.Join(dir, "salvaged.db"), until)
	if err == nil {
		account.File = ""
	}
	return account, errors.Join(err, os.RemoveAll(dir))
}

func saveSalvaged(ctx context.Context, paths []string, o salvage.Options, target, until string) (*salvage.Account, error) {
	if _, _, err := history.ParseMoment(until, time.Now()); until != "" && err != nil {
		return nil, err
	}
	if err := salvage.CheckTarget(target); err != nil {
		return nil, err
	}
	files, err := salvage.Open(ctx, paths, o)
	if err != nil {
		return nil, err
	}
	account, err := history.SaveUntil(ctx, files, target, until)
	return account, errors.Join(err, files.Close())
}

func printAccount(out io.Writer, a *salvage.Account, paths []string) {
	const mostLines, mostKeys = 8, 10
	list := func(name string, lines ...string) {
		for i, line := range lines {
			if i == mostLines {
				line = fmt.Sprintf("and %d more; -o json lists all", len(lines)-i)
			}
			if i <= mostLines {
				cli.PrintColumns(out, name, 12, line)
			}
			name = ""
		}
	}
	keys := func(name string, all []string) {
		if len(all) > mostKeys {
			list(name, lab.JoinFirst(all, mostKeys)+"; -o json lists all")
		} else if len(all) > 0 {
			list(name, strings.Join(all, ", "))
		}
	}
	headline := "Would save "
	if a.File != "" {
		headline = "Saved " + a.File + ": "
	}
	cli.PrintColumns(out, "", 0, headline+a.Summary())
	fmt.Fprintln(out)
	list("Damaged", a.ListDamage()...)
	list("Made from", a.DescribeSource())
	list("Confirmed", a.DescribeProof())
	list("Not exact", a.ListDoubts()...)
	keys("From WAL", a.FromWAL)
	keys("Doubtful", a.Doubtful)
	keys("Missing", a.Missing)
	if len(a.Missing) > 0 {
		list("", "and any lost key that the files no longer name")
	}
	keys("Unverified", a.Unverified)
	list("Note", a.Notes...)
	if a.File != "" {
		printRestoreAdvice(out, a, paths)
	}
}

func printRestoreAdvice(out io.Writer, a *salvage.Account, paths []string) {
	fmt.Fprintln(out, "\nRestore it as a new cluster, and keep the old files until that works:")
	for _, line := range adviseRestore(a, paths) {
		if line.Place == lab.PlaceNone {
			cli.PrintColumns(out, "", 0, line.Text)
		} else {
			fmt.Fprintln(out, "  "+line.String())
		}
	}
}

// adviseRestore has the commands of whatever runs the cluster, as far as the keys and the paths tell.
func adviseRestore(a *salvage.Account, paths []string) []lab.Advice {
	where, _ := filepath.Abs(paths[0])
	file := a.File
	commands := []lab.Advice{lab.Here("etcdrill restore FILE --inventory hosts.yaml --force")}
	var server found.Server
	switch a.Distribution {
	case salvage.OpenShift:
		commands = supervisors.FindManager(found.OpenShift).Restore
	case salvage.K3s:
		manager := found.K3s
		if a.IsRKE2 || strings.Contains(where, "rke2") {
			manager = found.RKE2
		}
		file, _ = filepath.Abs(file)
		server.DataDir = "/var/lib/rancher/" + strings.ToLower(manager) + "/server/db/etcd"
		commands = supervisors.FindManager(manager).Restore
	case salvage.Kubernetes:
		commands = append(commands, supervisor.RestoreOnTalos()...)
	default:
		commands = slices.Concat(commands, supervisor.RestoreInContainers(), supervisors.FindManager(found.Unit).Restore)
	}

	return lab.FillAdvice(server.Fill(commands), strings.NewReplacer("FILE", lab.Quote([]string{file})))
}

// adviseSalvage adds a hint to the failure of a file that is damaged.
func adviseSalvage(err error, file string) error {
	var failure *lab.Failure
	info, missing := os.Stat(file)
	if missing != nil || info.Size() == 0 || !errors.As(err, &failure) {
		return err
	}
	refusal := &exit.Error{Code: exit.Fail, Text: err.Error(), Err: err}
	isOfMember := slices.ContainsFunc([]string{"member", "snap", "wal"}, func(name string) bool {
		_, missing := os.Stat(filepath.Join(file, name))
		return missing == nil
	})
	if info.IsDir() && !isOfMember {
		return refusal.Advise("this tests the newest snapshot of a directory:\n  %s", lab.Quote([]string{"etcdrill", "rehearse", file}))
	}
	command := lab.Quote([]string{"etcdrill", "salvage", file, "--save", "salvaged.db"})
	return refusal.Advise("if it is damaged, this saves what is left:\n  %s", command)
}
