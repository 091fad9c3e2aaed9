package clientfault

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdrill/etcdrill/lab"
	"github.com/etcdrill/etcdrill/lab/etcd"
	"github.com/etcdrill/etcdrill/lab/fault"
)

// Compaction disconnects applications, writes, and compacts. When it is healed they reconnect, and etcd cancels
// their watches, whose revision is gone.
//
// The connections are reset. A cut that only drops would deliver the events later, and no watch would notice.
type Compaction struct {
	Clients
	Write

	revision int64
}

func (*Compaction) Doc() string { return "Make applications reconnect after a compaction" }

func (f *Compaction) disconnect(e *lab.Env) (lab.Fault, error) {
	if _, err := lab.SelectedApps(e.Apps, f.Member); err != nil {
		return nil, &lab.UnchangedError{Reason: err.Error()}
	}
	return fault.Aim(&fault.Cut{Member: f.Member, Shape: "isolate", Mode: "reject"}, e.Apps)
}

func (f *Compaction) Inject(ctx context.Context, e *lab.Env) error {
	cut, err := f.disconnect(e)
	if err == nil {
		err = cut.Inject(ctx, e)
	}
	if err != nil {
		return err
	}
	return withClient(e, func(cli *clientv3.Client) (err error) {
		if err := f.put(ctx, e, cli); err != nil {
			return err
		}
		if f.revision, err = advance(ctx, e, cli, 2); err == nil {
			_, err = cli.Compact(ctx, f.revision)
		}
		return err
	})
}

func (f *Compaction) Verify(ctx context.Context, e *lab.Env) (lab.Effect, error) {
	cut, err := f.disconnect(e)
	if err != nil {
		return lab.Effect{}, err
	}
	effect, err := cut.Verify(ctx, e)
	if err != nil || effect.State != lab.Active {
		return effect, err
	}
	members, err := etcd.FindAnswering(ctx, e)
	if err != nil {
		return lab.Effect{}, err
	}
	if gone, err := etcd.Compacted(ctx, e, members[0], f.revision); err != nil || !gone {
		return lab.Effect{Evidence: "old revisions can still be read"}, err
	}
	return report(lab.Active, "revisions before %d are compacted; %s", f.revision, effect.Evidence)
}

func (f *Compaction) Heal(ctx context.Context, e *lab.Env) error {
	cut, err := f.disconnect(e)
	if err != nil {
		return err
	}
	return cut.Heal(ctx, e)
}
