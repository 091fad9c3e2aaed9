package drills

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/engine"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

// rehearse runs the drill rehearse-my-snapshot with a file of the user's.
func (a commands) rehearse() *cobra.Command {
	var store, identity, out, keep, etcd string
	cmd := &cobra.Command{
		Use:   "rehearse FILE",
		Short: "Test a snapshot file by restoring it in a lab",
		Long: `rehearse verifies the file, restores it into a lab cluster, and compares every key
and value. The members must then agree and accept a write. The file is never modified.
FILE may be compressed or an archive, as created by k3s, RKE2, OpenShift, kOps, k0s and
etcd-druid. With --store, FILE is the name or label of a snapshot in the store, or latest.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			asJSON, err := a.JSON()
			if err != nil {
				return err
			}
			if err := checkKeep(keep); err != nil {
				return err
			}
			f, done, err := rehearsal.OpenSnapshot(cmd.Context(), a.Parts.NewEnv(&lab.Cluster{}), args[0], store, identity)
			if wrong := (*exit.Error)(nil); errors.As(err, &wrong) {
				return err
			} else if err != nil {
				return cli.Judged("rehearse", err)
			}
			defer func() { err = errors.Join(err, done()) }()
			for _, newer := range f.Newer {
				a.Say("%s", newer)
			}
			before, _, err := lab.HashFile(f.From)
			if err != nil {
				return err
			}
			drills, err := Choose(a.App, &Choice{set: map[string]string{"SNAPSHOT": f.Path}}, []string{"rehearse-my-snapshot"})
			if err != nil {
				return err
			}
			drills[0].Cluster.Etcd = etcd
			drv, err := a.OpenNew()
			if err != nil {
				return err
			}
			b := &Batch{App: a.App, Driver: drv, Out: out, Keep: engine.Keep(keep), Quiet: a.Quiet || asJSON, Json: asJSON}
			ended := b.run(cmd.Context(), []Job{{Drill: drills[0], Seed: cli.AnySeed()}}, 1)
			after, _, err := lab.HashFile(f.From)
			if err != nil || after != before {
				return errors.Join(ended, err, fmt.Errorf("%s has changed: SHA-256 %s before, %s now", args[0], before, after))
			}
			fmt.Fprintf(a.Err, "%s is unchanged, SHA-256 %s\n", args[0], before)
			for _, r := range b.reports {
				for _, s := range r.Steps {
					if s.Name == "restore" && s.Verdict == lab.Pass {
						fmt.Fprintf(a.Err, "restored on %d members in %.1fs\n", drills[0].Cluster.Members, s.Duration)
					}
				}
			}
			return ended
		},
	}
	f := cmd.Flags()
	f.StringVar(&store, "store", "", "take the snapshot from this store: DIRECTORY, ssh://HOST/PATH or s3://BUCKET/PREFIX?endpoint=URL")
	f.StringVar(&identity, "identity", "", cli.IdentityDoc)
	OutFlag(cmd, &out)
	cli.EtcdFlag(cmd, &etcd)
	f.StringVar(&keep, "keep", "never", "keep the lab: never, on-failure or always")
	return cmd
}
