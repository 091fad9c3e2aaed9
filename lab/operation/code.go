package operation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/etcdrill/etcdrill/lab"
)

// Preview decides an operation and returns its steps, or why Run would refuse it. It changes nothing.
func Preview(ctx context.Context, e *lab.Env, op Operation, breakQuorum bool) ([]Step, error) {
	return (&runner{e: e, Options: Options{BreakQuorum: breakQuorum}}).prepare(ctx, op)
}

// Code is what people type to confirm a plan. It is the same as long as the cluster, the steps and what they give up
// are the same. what has the name of the operation, and its arguments.
func Code(c *lab.Cluster, steps []Step, what ...string) string {
	all := []string{filepath.Base(c.HistoryDir())}
	if c.Spec.IsDirect() {
		all = append(all, c.Spec.Adopt.Direct.Cluster)
	}
	for _, s := range steps {
		all = append(all, cmp.Or(s.Identity, s.Name), s.GivesUp)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", all, what))
	const letters = "abcdefghjkmnpqrstuvwxyz23456789" // none looks like another
	code := sum[:6]
	for i, b := range code {
		code[i] = letters[int(b)%len(letters)]
	}
	return string(code)
}

// GivenUp names the writes that clients lose by some steps. It is empty if they lose none.
func GivenUp(steps []Step) string {
	var all []string
	for _, s := range steps {
		if s.GivesUp != "" {
			all = append(all, s.GivesUp)
		}
	}
	return strings.Join(all, "; ")
}

// OnlyAsPreviewed is an Options.Confirm that refuses other steps than those that were confirmed before.
func OnlyAsPreviewed(c *lab.Cluster, confirmed []Step) func(string, []Step) error {
	return func(_ string, steps []Step) error {
		if Code(c, steps) != Code(c, confirmed) {
			return lab.Failf("nothing was changed, because the cluster has changed since the plan was confirmed. Run the command again for a new plan")
		}
		return nil
	}
}
