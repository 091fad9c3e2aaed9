package labs

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/rehearsal"
)

// likeness is what the command line says about a copy of another lab.
type likeness struct {
	name    string
	options rehearsal.Options
	cmd     *cobra.Command
}

func (l *likeness) flags(cmd *cobra.Command) {
	l.cmd = cmd
	cmd.Flags().StringVar(&l.name, "like", "", "copy this `lab` or adopted cluster, including its data; the original is not changed")
	cmd.Flags().BoolVar(&l.options.WithoutSecrets, "without-secrets", false, "leave Kubernetes Secrets out of the copy")
}

// driver makes a driver for copies, and changes the spec to that of a copy. Without --like it
// returns the given driver. The caller calls done.
func (l *likeness) driver(ctx context.Context, a *cli.App, d lab.Driver, spec *lab.Spec) (_ lab.Driver, done func() error, err error) {
	if l.name == "" {
		if l.options.WithoutSecrets {
			return nil, nil, exit.Usagef("--without-secrets: expected with --like only")
		}
		return d, func() error { return nil }, nil
	}
	if l.cmd.Flags().Changed("members") || l.cmd.Flags().Changed("adopt") {
		return nil, nil, exit.Usagef("--like %s: the copy has the same members as the original: omit --members and --adopt", l.name)
	}
	c, err := a.CopyLab(ctx, l.name, d, l.options)
	if err != nil {
		return nil, nil, err
	}
	given := *spec
	*spec = c.Spec
	to := drill.Fields(spec)
	for i, f := range drill.Fields(&given) {
		if l.cmd.Flags().Changed(f.Key) {
			to[i].Copy(f)
		}
	}
	if l.cmd.Flags().Changed("flags") {
		spec.FlagsAreCopied = false
		if err := completeSpec(spec); err != nil {
			return nil, nil, errors.Join(err, c.Close())
		}
	}
	return c.Driver(d, a.Parts.Look), c.Close, nil
}
