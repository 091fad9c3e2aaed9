package clientfault

import (
	"context"
	"fmt"

	"github.com/etcdrill/etcdrill/lab"
)

// Silence drops all bytes on the connections that applications have open, as a firewall does that has forgotten
// them. New connections work. Healing resets the silent ones: what was dropped never arrives.
type Silence struct {
	Clients

	silenced int
}

func (*Silence) Doc() string { return "Silence the open connections of applications" }

func (f *Silence) Inject(_ context.Context, e *lab.Env) error {
	if err := f.each(e, func(a *lab.App) error { return a.Traffic.FindBypass() }); err != nil {
		return err
	}
	err := f.each(e, func(a *lab.App) error {
		f.silenced += a.Traffic.Silence(e.Owner)
		return nil
	})
	if err == nil && f.silenced == 0 {
		return &lab.UnchangedError{Reason: fmt.Sprintf("%s has no open connection", f.Member)}
	}
	return err
}

func (f *Silence) Verify(_ context.Context, e *lab.Env) (lab.Effect, error) {
	silent := 0
	err := f.each(e, func(a *lab.App) error {
		silent += a.Traffic.Usage().Silent[e.Owner]
		return nil
	})
	switch {
	case err != nil:
		return lab.Effect{}, err
	case silent == 0:
		return report(lab.Healed, "no connection is silent")
	}
	return report(lab.Active, "nothing passes on %s of %s", lab.Counted(silent, "open connection"), f.Member)
}

func (f *Silence) Heal(_ context.Context, e *lab.Env) error {
	return f.each(e, func(a *lab.App) error {
		a.Traffic.Reset(e.Owner)
		return nil
	})
}
