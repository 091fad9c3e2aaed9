// Package hunts has the command that looks for unknown bugs in etcd.
package hunts

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"runtime"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/base/exit"
	"github.com/etcdrill/etcdrill/lab/data/history"
	"github.com/etcdrill/etcdrill/lab/etcd/release"
	"github.com/etcdrill/etcdrill/lab/hunt"
	"github.com/etcdrill/etcdrill/reports"
)

// Command makes `etcdrill hunt`.
func Command(a *cli.App) *cobra.Command {
	var (
		h     hunt.Coordinator
		limit time.Duration
		until string
		first uint64
		store string
		many  = hunt.Pods{Version: cli.Version()}
		dry   bool

		upgradeTo string
	)
	cmd := &cobra.Command{
		Use:   "hunt [DIRECTORY...]",
		Short: "Hunt for unknown etcd bugs with random drills",
		Long: `hunt runs random drills until the time is up. It reproduces each finding and
shrinks the drill as far as possible. To resume an interrupted hunt, run it again
with the same --out. If you pass directories, the report also includes the
results of the hunts in them.

With --store, several machines hunt together. --on kubernetes starts them.`,
	}
	cmd.RunE = func(cmd *cobra.Command, others []string) error {
		h.Parts, h.Say, h.Environment, h.Works = a.Parts, a.Say, cli.Environment(), cmd.Flags().Changed("worker")
		end := time.Now().Add(limit)
		switch {
		case h.Parallel < 1:
			return exit.Usagef("--parallel: expected at least 1")
		case h.Worker < 0:
			return exit.Usagef("--worker: expected a non-negative number")
		case until != "":
			var err error
			if end, err = history.ParseDeadline(until, time.Now()); err != nil {
				return exit.Usagef("--until: %s", err)
			}
		}
		var err error
		if h.Release, err = hunt.FindRelease(cmd.Context(), h.Etcd); err != nil {
			return err
		}
		if h.Driver, err = a.OpenNew(); err != nil {
			return err
		}
		many.Parallel = 1 // that of this machine says nothing about others
		if cmd.Flags().Changed("parallel") {
			many.Parallel = h.Parallel
		}
		prepare := func() error {
			if err := h.Prepare(cmd.Context(), first, upgradeTo); err != nil || many.On == "" {
				return err
			}
			return many.Plan(&h, first, store, upgradeTo, end)
		}
		if err := prepare(); err != nil {
			return err
		}
		if dry && many.On != "" {
			return printManifests(a, many.Manifests())
		}
		if err := keepStoredRelease(cmd.Context(), &h, store, others, prepare); err != nil {
			return err
		}
		if err := h.Open(cmd.Context(), store, others); err != nil {
			return err
		}
		failed := runHunt(cmd.Context(), a, &h, &many, end)
		return cmp.Or(failed, h.Close())
	}
	f := cmd.Flags()
	f.DurationVar(&limit, "for", 30*time.Minute, "run drills for this much `time`; 0s only writes the report")
	f.StringVar(&until, "until", "", "run drills until this `time` instead, such as 06:00 or 2027-01-31T18:00Z")
	f.Uint64Var(&first, "seed", 1, "first seed")
	f.IntVar(&h.Parallel, "parallel", max(1, runtime.NumCPU()/2), "run this many drills in parallel")
	f.StringVar(&upgradeTo, "upgrade-to", "", "let some drills upgrade to this `version` (default for etcd 3.6: the embedded version)")
	f.StringVar(&h.Out, "out", "etcdrill-hunt", "keep results in this `dir`")
	f.StringVar(&store, "store", "", "share results with other machines through this `store`: a directory, or s3://BUCKET/PREFIX?endpoint=URL")
	f.IntVar(&h.Worker, "worker", 0, fmt.Sprintf("run as one of several workers: seeds start `N` x %d after --seed, and findings don't affect the exit code", hunt.Block))
	podFlags(f, &many, &dry)
	cli.EtcdFlag(cmd, &h.Etcd)
	return cmd
}

// keepStoredRelease makes a hunt without --etcd continue with the version of its results, whichever etcd is embedded today.
func keepStoredRelease(ctx context.Context, h *hunt.Coordinator, store string, others []string, prepare func() error) error {
	if h.Etcd != "" {
		return nil
	}
	stored, err := h.FindStoredRelease(ctx, store, others)
	if err != nil || stored == "" || stored == h.Release {
		return err
	}
	if release.Parse(stored) == "" {
		return exit.Usagef("the stored results are for etcd %q, which is no version", stored).Advise("name its binaries with --etcd DIR")
	}
	h.Say("The stored results are for etcd %s, so this hunt keeps that version. To hunt in %s, start a new one with --out DIR.",
		stored, h.Release)
	h.Etcd = stored
	h.Release = stored
	return prepare()
}

func printSummary(out io.Writer, h *hunt.Coordinator, s hunt.Summary) {
	fmt.Fprintf(out, "etcd %s: %s in %s of drills, %d of them judged. %s reached.\n", s.Etcd, lab.Counted(s.Runs, "run"),
		(time.Duration(s.Seconds) * time.Second).String(), s.Judged, lab.Counted(s.States, "state"))
	if len(s.Findings) > 0 {
		fmt.Fprintln(out)
		cli.WriteTable(out, "  FINDING\tSEEN AGAIN\tSTEPS\tLOOKS LIKE\tDRILL", s.Findings, func(f hunt.Finding) []any {
			return []any{"  " + f.Sign, fmt.Sprintf("%d of %d", f.Seen, f.Runs), f.Steps, cmp.Or(f.Known, "-"), h.FileOf(f)}
		})
		again := []string{"etcdrill", "run", h.FileOf(s.Findings[0])}
		if h.Etcd != "" {
			again = append(again, "--etcd", h.Etcd)
		}
		again = append(again, "--seed", fmt.Sprint(s.Findings[0].RunSeed))
		fmt.Fprintf(out, "\nRepeat: %s\n", reports.PlainCommand(again))
	}
	if n := s.Runs - s.Judged; n > 0 {
		fmt.Fprintf(out, "\nNothing is known of %s:\n", lab.Counted(n, "run"))
		reasons := s.ListReasons()
		for _, r := range reasons[:min(len(reasons), 5)] {
			fmt.Fprintf(out, "  %4d  %s\n", r.Runs, r.Why)
		}
	}
	if s.Runs > 0 {
		fmt.Fprintf(out, "\nReport: %s\n", h.Page())
	}
}

func podFlags(f *pflag.FlagSet, m *hunt.Pods, dry *bool) {
	f.StringVar(&m.On, "on", "", "run the drills on `"+hunt.OnKubernetes+"`, in the Pods of a Job")
	f.StringVar(&m.Context, "context", "", "kubeconfig `context` to use")
	f.StringVar(&m.Kubeconfig, "kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, then ~/.kube/config)")
	f.StringVar(&m.Namespace, "namespace", "", "create the Job in this `namespace` (default: the context's namespace)")
	f.IntVar(&m.Workers, "workers", 1, "number of Pods to start; each gets two CPUs per drill that --parallel allows")
	f.StringVar(&m.Memory, "memory", "1Gi", "memory `size` for each parallel drill")
	f.StringVar(&m.Image, "image", "", "container `image` for the Pods (default: "+hunt.Images+" of this release)")
	f.BoolVar(dry, "dry-run", false, "print what would be created in the cluster without creating it")
	for _, name := range []string{"on", "context", "kubeconfig", "namespace", "workers", "memory", "image", "dry-run"} {
		cli.GroupFlag(f.Lookup(name), cli.KubeFlags)
	}
}

// runHunt hunts here or in Pods, prints the result, and gives it an exit code.
func runHunt(ctx context.Context, a *cli.App, h *hunt.Coordinator, pods *hunt.Pods, end time.Time) error {
	var failed error
	if pods.On == "" {
		a.Interrupts.Set(cli.Interruption{Changes: true, Cleans: "healing faults and removing the labs", Left: "Faults may still be active, and labs may be left behind.",
			Next: fmt.Sprintf("`%s` heals and removes them.", a.OnDriver("etcdrill gc"))})
		failed = h.Search(ctx, end)
	} else {
		a.Interrupts.Set(cli.Interruption{Changes: true, Cleans: "removing the Job " + pods.Name(), Left: "The Job may be left behind.",
			Next: fmt.Sprintf("`%s` removes it; rerunning the same command resumes it.", pods.RemoveCommand())})
		if err := pods.Start(ctx, h); err != nil {
			return err
		}
		failed = pods.Follow(ctx, h)
	}
	s, err := h.Finish(ctx)
	if err == nil {
		err = a.Print(s, func() { printSummary(a.Out, h, s) })
	}
	switch {
	case err != nil || h.Works:
	case s.Verdict() == lab.Fail:
		err = &exit.Error{Code: exit.Fail}
	case s.Verdict() == lab.Inconclusive && s.Runs > 0:
		err = &exit.Error{Code: exit.Unknown}
	}
	return cmp.Or(err, failed, ctx.Err())
}

func printManifests(a *cli.App, all []any) error {
	return a.Print(map[string]any{"apiVersion": "v1", "kind": "List", "items": all}, func() {
		for _, one := range all {
			text, _ := yaml.Marshal(one) // of maps and texts
			fmt.Fprintf(a.Out, "---\n%s", text)
		}
	})
}
