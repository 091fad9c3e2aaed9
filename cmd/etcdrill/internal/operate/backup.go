package operate

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/backup"
)

const storeHelp = `Snapshots and backups are kept in a store: --store, or by default a directory
on this machine. That of a lab is removed with the lab.

  DIRECTORY                         on this machine
  ssh://HOST/PATH                   on a host of --inventory
  s3://BUCKET/PREFIX?endpoint=URL   in an object store, with the usual AWS
                                    variables, profiles and roles
`

func (a commands) backup() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Save and restore data, configuration and members",
		Long: `A backup has the data of a cluster, the configuration of all hosts, the members
and certificates of one moment.

` + storeHelp + `
A backup is named by its whole name, by a label that it alone has, or as
"latest", which is the last one that you saved.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	cmd.AddCommand(cli.AllowExisting(a.backupSave(), true, false))
	cmd.AddCommand(a.stored(backup.OfHosts)...)
	return cmd
}

func (a commands) backupSave() *cobra.Command {
	s := &backup.Save{}
	cmd := &cobra.Command{Use: "save", Short: "Save a backup of all hosts and print its name", Args: cobra.NoArgs}
	name := cli.LabFlag(cmd)
	cli.FieldFlags(cmd, s)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.CheckFlags(s); err != nil {
			return err
		}
		e, done, err := a.LabEnv(cmd.Context(), *name)
		if err != nil {
			return err
		}
		saved, b, err := s.Do(cmd.Context(), e)
		if err := errors.Join(err, done()); err != nil {
			return cli.Judged("backup save", err)
		}
		a.sayStore(e, s.Store)
		return a.Print(map[string]any{"name": saved, "backup": b}, func() { fmt.Fprintln(a.Out, saved) })
	}
	return cmd
}

// sayStore says where a snapshot or a backup was saved, unless the user has chosen that.
func (a commands) sayStore(e *lab.Env, store string) {
	dir := e.HistoryDir()
	if dir != "" && store == "" {
		a.Say("saved in %s (--store chooses another place)", filepath.Join(dir, lab.BackupsDir))
	}
}

// stored are the commands for what is in a store, the same ones for snapshots and
// for backups.
func (a commands) stored(kind backup.Kind) []*cobra.Command {
	prune := cli.AllowContainers(a.storedPrune(kind))
	all := []*cobra.Command{cli.AllowContainers(a.storedList(kind)), a.storedShow(kind), a.storedExport(kind), a.storedImport(kind),
		a.storedDelete(kind), prune}
	for _, cmd := range all {
		cli.AllowExisting(cmd, false, false)
	}
	diff := cli.AllowExisting(cli.AllowContainers(a.storedDiff(kind)), true, false)
	if kind == backup.OfData {
		cli.AllowEndpoints(all[0])
		cli.AllowEndpoints(prune)
		cli.AllowEndpoints(diff)
	}
	return append(all, diff)
}

// storeEnv opens a lab where the store is the lab's own, and nothing else.
func (a commands) storeEnv(ctx context.Context, name, ref string) (*lab.Env, error) {
	if ref != "" {
		a.SayClusterIsUnused(ref)
	}
	return a.findStoreEnv(ctx, name, ref)
}

// findStoreEnv is storeEnv for a command that may still need the cluster for something else.
func (a commands) findStoreEnv(ctx context.Context, name, ref string) (*lab.Env, error) {
	a.Interrupts.Set(cli.Temporary)
	e := a.Parts.NewEnv(&lab.Cluster{})
	if ref != "" {
		return e, nil
	}
	var err error
	e.Cluster, err = a.History(ctx, name)
	return e, err
}

// storeCommand is a command that needs a lab only for where its store is.
func (a commands) storeCommand(use, short string, args cobra.PositionalArgs, run func(ctx context.Context, s backup.Store, args []string) error) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: args}
	name := cli.LabFlag(cmd)
	ref := cmd.Flags().String("store", "", backup.StoreDoc)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		e, err := a.storeEnv(cmd.Context(), *name, *ref)
		if err != nil {
			return err
		}
		s, err := backup.OpenStore(e, *ref)
		if err != nil {
			return exit.Usagef("%s", err)
		}
		return run(cmd.Context(), s, args)
	}
	return cmd
}

// storedEntry is an entry of a store as JSON.
type storedEntry struct {
	Name    string         `json:"name"`
	File    string         `json:"file,omitempty"`
	Problem string         `json:"problem,omitempty"`
	Backup  *backup.Backup `json:"backup,omitempty"`
	Hold    *backup.Hold   `json:"hold,omitempty"`
}

func (a commands) storedList(kind backup.Kind) *cobra.Command {
	return a.storeCommand("list", fmt.Sprintf("List the %ss of a store", kind), cobra.NoArgs, func(ctx context.Context, s backup.Store, _ []string) error {
		all, err := s.List(ctx, kind)
		if err != nil {
			return err
		}
		out := []storedEntry{}
		for _, e := range all {
			l := storedEntry{Name: e.Name, File: e.File, Backup: e.Backup, Hold: e.Hold}
			if e.Problem != nil {
				l.Problem = e.Problem.Error()
			}
			out = append(out, l)
		}
		return a.Print(out, func() {
			if len(all) == 0 {
				fmt.Fprintf(a.Out, "no %ss in %s\n", kind, s.Where)
				return
			}
			cli.WriteTable(a.Out, "NAME\tREVISION\tKEYS\tBYTES\tSOURCE\tNOTES", all, columns)
		})
	})
}

// columns are what `list` says of a backup.
func columns(e backup.Entry) []any {
	if e.Problem != nil {
		return []any{e.Name, "-", "-", "-", "-", e.Problem.Error()}
	}
	var notes []string
	note := func(is bool, text string) {
		if is {
			notes = append(notes, text)
		}
	}
	b := e.Backup
	if b.Kind() == backup.OfHosts {
		notes = append(notes, "voters "+strings.Join(b.Members(backup.Voter), ","))
		note(!b.Served, "the cluster did not serve")
	}
	note(e.IsAutomatic(), "saved before "+b.Before)
	if e.Hold != nil {
		notes = append(notes, e.Hold.String())
	}
	if b.Data == nil {
		return []any{e.Name, "-", "-", "-", "-", strings.Join(append(notes, "no data that could be restored"), "; ")}
	}
	note(b.Data.Boot != nil, "a member was booted from it")
	return []any{e.Name, b.Data.Revision, b.Data.Keys, b.Data.Size, b.Data.Source, strings.Join(notes, "; ")}
}

func (a commands) storedShow(kind backup.Kind) *cobra.Command {
	var identity string
	cmd := a.storeCommand("show NAME", fmt.Sprintf("Verify all parts of a %s and print what is in it", kind), cobra.ExactArgs(1), func(ctx context.Context, s backup.Store, args []string) error {
		e, err := s.Find(ctx, kind, args[0])
		if err == nil {
			err = e.Verify(ctx, identity)
		}
		if err == nil {
			err = e.VerifyDirs(ctx)
		}
		if err != nil {
			return cli.Judged(string(kind)+" show", err)
		}
		return a.Print(e.Backup, func() { fmt.Fprint(a.Out, e.Backup) })
	})
	cmd.Flags().StringVar(&identity, "identity", "", cli.IdentityDoc)
	return cmd
}

func (a commands) storedDiff(kind backup.Kind) *cobra.Command {
	d := backup.Diff{Kind: kind}
	var max int
	cmd := &cobra.Command{
		Use:   "diff BEFORE AFTER",
		Short: fmt.Sprintf("Compare two %ss, or one with the cluster", kind),
		Long: fmt.Sprintf(`diff prints what was added (+), changed (~) and is gone (-) from one %s to another: keys, users, roles, and
whether a key has a lease. The word live stands for the cluster as it is now.%s`,
			kind, map[backup.Kind]string{backup.OfData: " Files need no lab."}[kind]),
		Args: cobra.ExactArgs(2),
	}
	name := cli.LabFlag(cmd)
	cmd.Flags().StringVar(&d.Store, "store", "", backup.StoreDoc)
	cmd.Flags().StringVar(&d.Identity, "identity", "", cli.IdentityDoc)
	cmd.Flags().IntVar(&max, "max", 1000, "maximum number of lines (0 = all)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		open := func() (*lab.Env, func() error, error) { return a.readingEnv(cmd.Context(), *name, args, kind) }
		if kind == backup.OfData {
			open = func() (*lab.Env, func() error, error) {
				return a.snapshotEnv(cmd.Context(), *name, d.Store, false, args)
			}
		}
		e, done, err := open()
		if err != nil {
			return err
		}
		out, err := d.Do(cmd.Context(), e, args[0], args[1])
		if err := errors.Join(err, done()); err != nil {
			return cli.Judged(string(kind)+" diff", err)
		}
		return a.Print(out, func() {
			for i, l := range out.Lines() {
				if max == 0 || i < max {
					fmt.Fprintln(a.Out, l)
				}
			}
			if kind == backup.OfHosts {
				fmt.Fprintf(a.Err, "members: %d changes; configuration: %d changes\n", len(out.Members), len(out.Configuration))
			}
			if len(out.Access) > 0 {
				fmt.Fprintf(a.Err, "users, roles and leases: %s\n", lab.Counted(len(out.Access), "change"))
			}
			for _, file := range out.NoChecksum {
				fmt.Fprintf(a.Err, "%s has no checksum: a damaged value looks like a change, and the last writes of its member may be missing\n", filepath.Clean(file))
			}
			if out.NoKeys != "" {
				fmt.Fprintf(a.Err, "keys were not compared: %s\n", out.NoKeys)
				return
			}
			count := out.CountKeys()
			fmt.Fprintf(a.Err, "keys: %d added, %d changed, %d gone\n", count.Added, count.Changed, count.Gone)
		})
	}
	return cmd
}

func (a commands) storedExport(kind backup.Kind) *cobra.Command {
	var how backup.Packing
	var identity string
	cmd := a.storeCommand("export NAME FILE", fmt.Sprintf("Copy a %s out of a store, into one file", kind), cobra.ExactArgs(2), func(ctx context.Context, s backup.Store, args []string) error {
		if err := cli.CheckFlags(&how); err != nil {
			return err
		}
		e, err := s.Find(ctx, kind, args[0])
		if err == nil {
			err = e.Export(ctx, args[1], identity, how)
		}
		if err != nil {
			return cli.Judged(string(kind)+" export", err)
		}
		return a.Print(args[1], func() { fmt.Fprintln(a.Out, args[1]) })
	})
	cmd.Long = `FILE.db gets the snapshot alone, as etcdutl reads it, with its index beside it as
FILE.json. FILE.tar gets all parts, for import.`
	cmd.Flags().StringVar(&identity, "identity", "", cli.IdentityDoc)
	cmd.Flags().BoolVar(&how.Compress, "compress", false, "compress the archive (zstd); FILE ends with .tar.zst")
	cmd.Flags().StringSliceVar(&how.Recipients, "recipients", nil, "encrypt the archive (age) for these public keys, or files with them; FILE ends with .age")
	return cmd
}

func (a commands) storedImport(kind backup.Kind) *cobra.Command {
	i := &backup.Import{}
	cmd := &cobra.Command{Use: "import FILE", Short: fmt.Sprintf("Take a %s from an archive into the store", kind), Args: cobra.ExactArgs(1)}
	name := cli.LabFlag(cmd)
	cli.FieldFlags(cmd, i)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		e, err := a.storeEnv(cmd.Context(), *name, i.Store)
		if err != nil {
			return err
		}
		taken, err := i.Do(cmd.Context(), e, args[0])
		if err != nil {
			return cli.Judged(string(kind)+" import", err)
		}
		return a.Print(taken, func() { fmt.Fprintln(a.Out, taken) })
	}
	return cmd
}

func (a commands) storedDelete(kind backup.Kind) *cobra.Command {
	cmd := &cobra.Command{Use: "delete NAME", Short: fmt.Sprintf("Delete a %s", kind), Args: cobra.ExactArgs(1)}
	name := cli.LabFlag(cmd)
	ref := cmd.Flags().String("store", "", backup.StoreDoc)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		e, err := a.storeEnv(cmd.Context(), *name, *ref)
		if err != nil {
			return err
		}
		if _, err := backup.OpenStore(e, *ref); err != nil {
			return exit.Usagef("%s", err)
		}
		deleted, err := backup.Delete(cmd.Context(), e, *ref, kind, args[0])
		if err != nil {
			return cli.Judged(string(kind)+" delete", err)
		}
		return a.Print(deleted.Name, func() { fmt.Fprintln(a.Out, deleted.Name) })
	}
	return cmd
}

func (a commands) storedPrune(kind backup.Kind) *cobra.Command {
	p := &backup.Prune{Kind: kind}
	cmd := &cobra.Command{Use: "prune", Short: fmt.Sprintf("Delete old %ss, never the last sound one", kind), Args: cobra.NoArgs}
	cmd.Long = fmt.Sprintf(`prune applies its rule to each cluster in the store separately, and always keeps a cluster's newest valid %s.
The last one before a large loss of keys is held for 30 more days: at most one a day.`, kind)
	name := cli.LabFlag(cmd)
	dry := cmd.Flags().Bool("dry-run", false, "print what would be deleted, and delete nothing")
	cli.FieldFlags(cmd, p)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cli.CheckFlags(p); err != nil {
			return err
		}
		e, err := a.storeEnv(cmd.Context(), *name, p.Store)
		if err != nil {
			return err
		}
		pruned, err := p.Do(cmd.Context(), e, *dry)
		if err != nil {
			return cli.Judged("prune", err)
		}
		for _, note := range pruned.Notes {
			a.Say("%s", note)
		}
		names := []string{}
		for _, e := range pruned.Gone {
			names = append(names, e.Name)
		}
		return a.Print(names, func() {
			for _, n := range names {
				fmt.Fprintln(a.Out, n)
			}
			fate := "are gone"
			if *dry {
				fate = "would go"
			}
			fmt.Fprintf(a.Err, "%d %s, %d stay\n", len(pruned.Gone), fate, len(pruned.Kept))
		})
	}
	return cmd
}
