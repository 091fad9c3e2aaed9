package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdrill/etcdrill/cmd/etcdrill/internal/cli"
	"github.com/etcdrill/etcdrill/drivers/existing"
	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/drill"
	"github.com/etcdrill/etcdrill/lab/exit"
	"github.com/etcdrill/etcdrill/lab/operation"
)

// nameSpares tells which hosts of the inventory an operation may make members.
func (a commands) nameSpares(op operation.Operation) {
	if a.Existing == nil {
		return
	}
	for _, f := range drill.Fields(op) {
		if !slices.Contains([]string{"with", "to", "hosts"}, f.Key) || f.Type != "list" && f.Type != "selector" {
			continue
		}
		a.Existing.Named = append(a.Existing.Named, strings.FieldsFunc(f.String(), func(r rune) bool { return strings.ContainsRune(", []", r) })...)
		a.Existing.AnySpare = a.Existing.AnySpare || f.Key == "with" && (f.Empty() || f.String() == "spare")
	}
}

// previewOnExisting plans a copy of an operation on a cluster that is only read. It returns the steps, and the offer
// that confirms them with these arguments.
func (a commands) previewOnExisting(cmd *cobra.Command, k operation.Kind, op operation.Operation, breakQuorum bool) (steps []operation.Step, offer cli.Offer, err error) {
	e, done, err := a.LabEnv(cmd.Context(), "")
	if err != nil {
		return nil, offer, err
	}
	preview, what := k.New(), []string{k.Name}
	to := drill.Fields(preview)
	for i, f := range drill.Fields(op) {
		to[i].Copy(f)
		what = append(what, f.String())
	}
	if err = operation.RefuseUnfinished(e.Cluster); err == nil {
		steps, err = operation.Preview(cmd.Context(), e, preview, breakQuorum)
	}
	if err = errors.Join(err, done()); err != nil {
		return nil, offer, cli.Judged(k.Name, fmt.Errorf("nothing was changed: %w", err))
	}
	return steps, cli.Offer{Code: operation.Code(e.Cluster, steps, what...), GivesUp: operation.GivenUp(steps)}, nil
}

// confirmOnExisting shows the plan of an operation, and returns its steps once their code is given.
func (a commands) confirmOnExisting(cmd *cobra.Command, k operation.Kind, op operation.Operation, breakQuorum bool) ([]operation.Step, error) {
	steps, offer, err := a.previewOnExisting(cmd, k, op, breakQuorum)
	if err != nil || len(steps) == 0 {
		return nil, err
	}
	var plan strings.Builder
	operation.Plan(&plan, k.Name, steps)
	fmt.Fprint(a.Err, lab.Printable(a.Retarget(cli.Typeable(cmd, plan.String()))))
	_, err = a.ConfirmCode(offer)
	return steps, err
}

// confirmOther asks for the code of a change that is no operation, if the command is about an existing cluster. describe
// says what will be done, and returns the lines that the code depends on.
func (a commands) confirmOther(ctx context.Context, name string, describe func(site *existing.Site) (what []string, givesUp string, err error)) error {
	site, err := a.Site(ctx, name)
	if site == nil || err != nil {
		return err
	}
	what, givesUp, err := describe(site)
	if err == nil {
		_, err = a.ConfirmCode(cli.Offer{Code: operation.Code(site.Bare(), nil, what...), GivesUp: givesUp})
	}
	return err
}

// confirmLoss is operation.Options.ConfirmLoss. An existing cluster needs the flag.
func (a commands) confirmLoss(given *bool) func(string) error {
	return func(writes string) error {
		a.Say("the rollback gives up %s", writes)
		if site, _ := a.Site(context.Background(), ""); site != nil && !*given {
			return exit.Usagef("nothing was rolled back, because giving up writes needs --lose-writes")
		}
		return a.Consent("Roll back and give up these writes?", "--lose-writes", *given)
	}
}
