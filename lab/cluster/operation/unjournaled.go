package operation

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab/cluster/gate"
)

// Unjournaled is the Change of a Routine that keeps no journal. If it is interrupted or fails, it is
// simply run again. A journal would block each later run of a cron job until somebody ends it.
type Unjournaled struct{ *Change }

// Apply does the steps, and stops at the first one that fails.
func (c Unjournaled) Apply(ctx context.Context, permit gate.Permit) error {
	if len(c.steps) == 0 {
		return nil
	}
	r := &runner{e: permit.Env(), Options: c.Options}
	r.Numbering = r.Numbering.complete(c.Name, len(c.steps))
	if c.BacksUpFirst() {
		if err := c.Backup(ctx, r.e); err != nil {
			return err
		}
	}

	for i, s := range c.steps {
		number := r.Numbering.of(i)
		r.Numbering.Announce(r.e, number, s.Title())
		if err := r.doStep(ctx, s); err != nil {
			return fmt.Errorf("stopped at step %s, %s: %w", r.Numbering.place(number), s.Title(), err)
		}
	}
	for _, s := range c.steps {
		if err := r.call(ctx, s, "outcome", s.Outcome); err != nil {
			return err
		}
	}
	return nil
}
